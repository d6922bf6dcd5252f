/** What the commands that produce or consume have in common: property flags, deprecated spellings and exit codes. */
import { constants } from "node:os";
import type { ToolContext } from "../../frame/context.ts";
import { type OptionSpec, ToolError } from "../../frame/tool.ts";

export type Entry = readonly [name: string, value: string];

export function propertyOption<const Aliases extends readonly string[]>(what: string, aliases: Aliases) {
  return {
    value: "name=value",
    repeatable: true,
    aliases,
    help: `A property of the ${what}.`,
  } as const satisfies OptionSpec;
}

/** A name without "=" has the empty value. */
export function parseEntries(texts: readonly string[]): Entry[] {
  return texts.map((text) => {
    const equals = text.indexOf("=");
    return equals < 0 ? [text, ""] : [text.slice(0, equals), text.slice(equals + 1)];
  });
}

/** The entries whose flags were given. */
export function givenEntries(values: Readonly<Record<string, string | number | bigint | undefined>>): Entry[] {
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, String(value)] as const],
  );
}

/** Apache's scripts print a notice on standard output for each deprecated spelling; `odradek NAME` prints none. */
export function noteDeprecated(
  context: ToolContext,
  replacements: Readonly<Record<string, string>>,
  notice: (old: string, replacement: string) => string,
): void {
  const used = Object.entries(replacements).filter(([old]) => context.spellings.has(old));
  for (const [old, replacement] of used) {
    if (context.spellings.has(replacement)) {
      throw new ToolError(`Options --${old} and --${replacement} cannot be specified together.`);
    }
  }
  if (context.isScript) for (const [old, replacement] of used) context.print(notice(`--${old}`, `--${replacement}`));
}

/** Returns the exit code that a signal asks for, or null while there was none. */
export function onInterrupt(context: ToolContext, stop: () => void): () => number | null {
  let exitCode: number | null = null;
  context.io.onInterrupt((signal) => {
    exitCode = 128 + constants.signals[signal];
    stop();
  });
  return () => exitCode;
}

/** Prints each distinct message once. */
export function warnings(context: ToolContext): (message: string) => void {
  const printed = new Set<string>();
  return (message) => {
    if (!printed.has(message)) context.printError(`WARN ${message}`);
    printed.add(message);
  };
}

/** A separator that Java reads as a regular expression. @throws ToolError */
export function regexOf(name: string, text: string): RegExp {
  try {
    return new RegExp(text);
  } catch (cause) {
    throw new ToolError(`${name} must be a regular expression, and '${text}' is not one.`, { cause });
  }
}
