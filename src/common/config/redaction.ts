/** Finds the secrets of a connector's config by their names and form, and keeps them out of texts. */

export const HIDDEN = "[hidden]";

/** For settings that no plugin declares: those of clients, of unknown classes, and misspelled ones. */
const SECRET_NAME = /passw|passphrase|pwd|secret|sensitive|credential|authorization|jaas|user.info|token$/i;
const KEY_NAME = /(api|access|account|customer|private|store).?key$/i;
/** The variable of a config provider says where a secret is, not what it is. */
const VARIABLE = /^\$\{[^}:]+:[^}]+\}$/;
/** Up to the last `@`: users do not always escape a password. */
const URL_PASSWORD = /(?<=:\/\/)([^\s:/@]{0,256}:)(?!\d+[/?])(\S{1,1024})(?=@)/g;
/** Of any length, and for each URL of a list. */
const ESCAPED_URL_PASSWORD = /(?<=:\/\/)([^\s:/@]*:)([^\s/]+)(?=@)/g;
const PARAMETER_PASSWORD = /((?:password|pwd|secret|token|api[_-]?key|signature|\bsig)=)("[^"]*"|'[^']*'|[^\s&;]+)/gi;
const WORD_CHARACTER = /[A-Za-z0-9]/;

export const isSecretName = (name: string): boolean => SECRET_NAME.test(name) || KEY_NAME.test(name);

/** What a text shows to be passwords: in the user part of a URL, or in a parameter of a URL or a JAAS entry. */
export function inlineSecretsIn(text: string): string[] {
  const inUrls = text.includes("@") ? [...text.matchAll(URL_PASSWORD), ...text.matchAll(ESCAPED_URL_PASSWORD)] : [];
  return [...text.matchAll(PARAMETER_PASSWORD), ...inUrls]
    .map(([, , secret = ""]) => secret.replace(/^(["'])(.*)\1$/s, "$2"))
    .filter((secret) => secret !== "");
}

export function hideInline(text: string): string {
  const hide = (whole: string, before: string, secret: string): string =>
    VARIABLE.test(secret) ? whole : before + HIDDEN;
  const rest = text.replace(PARAMETER_PASSWORD, hide);
  return rest.includes("@") ? rest.replace(ESCAPED_URL_PASSWORD, hide).replace(URL_PASSWORD, hide) : rest;
}

/**
 * Hides the values of the named settings, and the passwords in them. Matches whole words only, so that a short password
 * leaves other words alone. One regular expression for all of them could exceed the engine's size limit.
 */
export function redactorOf(
  config: Readonly<Record<string, string>>,
  secretNames: Iterable<string>,
): (message: string) => string {
  const texts = [...secretNames].map((name) => config[name]?.trim() ?? "").filter((text) => text !== "");
  const secrets = new Set(texts.flatMap((text) => [text, ...inlineSecretsIn(text)]));
  return (message) => {
    const ranges = [...secrets].flatMap((secret) => wordsIn(message, secret)).sort(([a], [b]) => a - b);
    let [result, copied] = ["", 0];
    for (const [start, end] of ranges) {
      if (start >= copied) result += message.slice(copied, start) + HIDDEN;
      copied = Math.max(copied, end);
    }
    return result + message.slice(copied);
  };
}

function wordsIn(text: string, word: string): [start: number, end: number][] {
  const ranges: [number, number][] = [];
  for (let start = text.indexOf(word); start >= 0;) {
    const end = start + word.length;
    const isWhole = !WORD_CHARACTER.test(text.charAt(start - 1) + text.charAt(end));
    if (isWhole) ranges.push([start, end]);
    start = text.indexOf(word, isWhole ? end : start + 1);
  }
  return ranges;
}

/**
 * A URL, or a list of them, without its user part, and without all that follows the name of its first secret parameter,
 * since users do not always escape a password. What remains says where the URL leads. Null for any other text.
 */
export function addressIn(text: string): string | null {
  const [, scheme, head = "", query = ""] = /^((?:jdbc:)?[a-z][a-z\d]*:\/\/)([^\s?;#]*)([?;#]\S*)?$/i.exec(text) ?? [];
  // In the second case the head may end within a password.
  if (scheme === undefined || (query.includes("@") && !/^[\w.-]+(:\d+)?\/[^@]*$/.test(head))) return null;
  if (inlineSecretsIn(head).length > 0) return null;
  const secret = query
    .matchAll(/([^?;#&=]*)=/g)
    .find(([parameter, name = ""]) => isSecretName(name) || inlineSecretsIn(`${parameter}x`).length > 0);
  const shownQuery = secret === undefined ? query : query.slice(0, secret.index + secret[0].length) + HIDDEN;
  const shown = scheme + head.replace(/^.*@/, `${HIDDEN}@`) + shownQuery;
  return inlineSecretsIn(shown).every((each) => each === HIDDEN) ? shown : null;
}
