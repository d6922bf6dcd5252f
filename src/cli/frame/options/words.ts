/** Splits the arguments of any command into flags and operands, in every spelling that Apache's parsers accept. */
import { type OptionSpec, type OptionSpecs, type Syntax, UsageError } from "./syntax.ts";

export interface Flag {
  /** The name of its option. For an unknown flag, as it was given, without dashes. */
  readonly name: string;
  /** The alias that was used, or else the name. */
  readonly spelling: string;
  readonly value: string | undefined;
  /** The argument that contains it. */
  readonly word: string;
}

export interface Words {
  /** In the order given. */
  readonly flags: Flag[];
  /** Each with its position among the arguments. */
  readonly operands: { readonly word: string; readonly index: number }[];
}

const TYPOGRAPHIC_DASH = /^-?[\u2010-\u2015\u2212\ufe58\ufe63\uff0d][-\u2010-\u2015]*/;
/** After one dash, a shorter prefix of a name is read as short flags: "-st" is "-s -t", not "--standalone". */
const SINGLE_DASH_PREFIX_MIN = 4;

/** Unknown flags and missing values are left to `optionValues`, so that `--help` works beside them. @throws UsageError */
export function readWords(args: readonly string[], syntax: Syntax): Words {
  const words: Words = { flags: [], operands: [] };
  let hasSeparator = false;
  for (let index = 0; index < args.length; index++) {
    const word = args[index] as string;
    const hasStopped = syntax.stopsAtOperand && words.operands.length > 0;
    if (word === "--" && !hasStopped) {
      hasSeparator = true;
      continue;
    }
    const flags = hasStopped ? [] : flagsIn(word, syntax);
    const last = flags.pop();
    const spec = last && specOf(last.name, syntax.options);
    // Known flags may follow "--", which npm and npx sometimes pass on.
    if (last === undefined || (spec === undefined && hasSeparator && syntax.operands !== undefined)) {
      words.operands.push({ word, index });
      continue;
    }
    const takesNext = last.value === undefined && takesAsValue(last, args[index + 1], syntax);
    words.flags.push(...flags, takesNext ? { ...last, value: args[++index] } : last);
    while (spec?.variadic && isOperand(args[index + 1])) words.flags.push({ ...last, value: args[++index] });
  }
  return words;
}

export function hasFlag({ flags }: Words, name: string): boolean {
  return flags.some((flag) => flag.name === name);
}

export function specOf(name: string, options: OptionSpecs): OptionSpec | undefined {
  return Object.hasOwn(options, name) ? options[name] : undefined;
}

/** As argparse4j names an option in its errors: "--config/-c". */
export function argparseName(name: string, options: OptionSpecs): string {
  const short = specOf(name, options)?.short;
  return short === undefined ? `--${name}` : `--${name}/-${short}`;
}

/** Empty for an operand. */
function flagsIn(word: string, syntax: Syntax): Flag[] {
  rejectPastedFlag(word);
  const [, dashes, given, value] = /^(--?)([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  if (given === undefined) return [];
  const { options, leftOut = {}, parser } = syntax;
  const names = Object.keys(options);
  const isAlias = (name: string): boolean => options[name]?.aliases?.includes(given) === true;
  const exact = names.includes(given) ? given : names.find((name) => options[name]?.short === given || isAlias(name));
  if (exact !== undefined) return [{ name: exact, spelling: isAlias(exact) ? given : exact, value, word }];
  if (Object.hasOwn(leftOut, given)) throw new UsageError(`--${given} is not supported. ${leftOut[given]}`);
  if (parser !== "argparse4j") return [{ name: given, spelling: given, value, word }];
  const matches = names.filter((name) => name.startsWith(given));
  const isPrefix = dashes === "--" || (matches.length > 0 && given.length >= SINGLE_DASH_PREFIX_MIN);
  const bundle = isPrefix ? null : shortFlagsIn(word, options);
  if (bundle !== null) return bundle;
  if (matches.length > 1) {
    throw new UsageError(
      `--${given} is ambiguous: it could be --${matches.join(" or --")}.`,
      `ambiguous option: --${given} could match --${matches.join(", --")}`,
    );
  }
  const [name = given] = matches;
  return [{ name, spelling: name, value, word }];
}

/** Switches, and then at most one flag with its value: "-sg", "-r4.0", "-st=ID". Null if a letter is no flag. */
function shortFlagsIn(word: string, options: OptionSpecs): Flag[] | null {
  const flags: Flag[] = [];
  for (let at = 1; at < word.length; at++) {
    const name = Object.keys(options).find((each) => options[each]?.short === word[at]);
    if (name === undefined) return null;
    const rest = word.slice(at + 1);
    const hasValue = options[name]?.value !== undefined && rest !== "";
    flags.push({ name, spelling: name, value: hasValue ? rest.replace(/^=/, "") : undefined, word });
    if (hasValue) break;
  }
  return flags;
}

function rejectPastedFlag(word: string): void {
  if (TYPOGRAPHIC_DASH.test(word)) {
    const plain = word.split("=", 1)[0]?.replace(TYPOGRAPHIC_DASH, "--");
    throw new UsageError(
      `The flag ${plain} was given with a typographic dash, as pasted from a web page; retype it with two hyphens.`,
    );
  }
  const [, spaced] = /^\s+(--?[a-z][\w.-]*)/.exec(word) ?? [];
  if (spaced !== undefined) {
    throw new UsageError(`The flag ${spaced} begins with a space; remove the backslash or no-break space before it.`);
  }
}

function takesAsValue({ name }: Flag, next: string | undefined, syntax: Syntax): boolean {
  const { options } = syntax;
  const spec = specOf(name, options);
  if (spec?.value === undefined || next === undefined) return false;
  if (spec.valueOptional) return isOperand(next);
  // An empty shell variable leaves "--topic --if-not-exists", which would name a topic after the flag.
  if (!looksLikeFlag(next, syntax)) return true;
  const shown = next.replace(/=.*/s, "=...");
  throw new UsageError(
    `--${name} needs a value, but ${shown} follows; if that is the value, write --${name}=${shown}.`,
    `argument ${argparseName(name, options)}: expected one argument`,
  );
}

/** Any other word is a value, even with a dash: an id in base64, a delimiter, a negative number. */
function looksLikeFlag(word: string, { options, parser, rejectsDashedValues }: Syntax): boolean {
  if (rejectsDashedValues) return /^--?\w/.test(word) && Number.isNaN(Number(word));
  const [, dashes, given] = /^(--?)([^-=][^=]*)/.exec(word) ?? [];
  if (given === undefined) return false;
  if (parser !== "argparse4j") return dashes === "--" && Object.hasOwn(options, given);
  return Object.entries(options).some(([name, { short, aliases = [] }]) =>
    dashes === "--" ? name.startsWith(given) || aliases.includes(given) : given === short,
  );
}

function isOperand(word: string | undefined): boolean {
  return word !== undefined && !word.startsWith("-") && !TYPOGRAPHIC_DASH.test(word);
}
