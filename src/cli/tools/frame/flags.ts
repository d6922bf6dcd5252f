/** Rewrites the spellings that Apache's parsers accept (`-topic`, old names, prefixes) to `--name` and `--name=value`. */
import { type OptionSpec, type OptionSpecs, type Tool, ToolError } from "./tool.ts";

type Syntax = Pick<Tool, "options" | "leftOut" | "parser" | "stopsAtOperand">;

export interface Words {
  readonly flags: string[];
  /** The names as they were given, aliases included, without dashes. */
  readonly spellings: Set<string>;
  /** Each with its position among the arguments. */
  readonly operands: { readonly word: string; readonly index: number }[];
}

export const standardOptions: OptionSpecs = {
  help: { short: "h", help: "Print this help." },
  version: { help: "Print the version." },
};

const TYPOGRAPHIC_DASH = /^-?[\u2010-\u2015\u2212\ufe58\ufe63\uff0d][-\u2010-\u2015]*/;
export const leftOutEverywhere: Readonly<Record<string, string>> = {
  zookeeper: "Only the commands that list it have this flag; use --bootstrap-server with the address of a broker.",
};

/** An unknown flag is passed on, for the parser to reject with a suggestion. @throws ToolError */
export function canonicalWords(args: readonly string[], syntax: Syntax): Words {
  const words: Words = { flags: [], spellings: new Set(), operands: [] };
  const options = { ...standardOptions, ...syntax.options };
  for (let index = 0; index < args.length; index++) {
    const word = args[index] as string;
    if (syntax.stopsAtOperand && words.operands.length > 0) {
      words.operands.push({ word, index });
      continue;
    }
    if (TYPOGRAPHIC_DASH.test(word)) {
      const plain = word.split("=", 1)[0]?.replace(TYPOGRAPHIC_DASH, "--");
      throw new ToolError(
        `The flag ${plain} was given with a typographic dash, as pasted from a web page; retype it with two hyphens.`,
      );
    }
    const [, spaced] = /^\s+(--?[a-z][\w.-]*)/.exec(word) ?? [];
    if (spaced !== undefined) {
      throw new ToolError(`The flag ${spaced} begins with a space; remove the backslash or no-break space before it.`);
    }
    const [, given, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (given === undefined) {
      if (word !== "--") words.operands.push({ word, index });
      continue;
    }
    const name = resolveName(given, options, syntax);
    if (name === undefined) {
      words.flags.push(`--${given}`);
      continue;
    }
    const spec = options[name] as OptionSpec;
    words.spellings.add(spec.aliases?.includes(given) ? given : name);
    const takesNext = attached === undefined && takesAsValue(spec, args[index + 1]);
    const value = takesNext ? args[++index] : attached;
    // An empty shell variable leaves "--topic --if-not-exists", which would name a topic after the flag.
    if (takesNext && value?.startsWith("--") && Object.hasOwn(options, value.slice("--".length))) {
      throw new ToolError(
        `--${given} needs a value, but ${value} follows; if that is the value, write --${given}=${value}.`,
      );
    }
    words.flags.push(value === undefined ? `--${name}` : `--${name}=${value}`);
    while (spec.variadic && isOperand(args[index + 1])) words.flags.push(`--${name}=${args[++index]}`);
  }
  return words;
}

function takesAsValue({ value, valueOptional }: OptionSpec, next: string | undefined): boolean {
  return value !== undefined && (valueOptional ? isOperand(next) : next !== undefined);
}

function isOperand(word: string | undefined): boolean {
  return word !== undefined && !word.startsWith("-") && !TYPOGRAPHIC_DASH.test(word);
}

function resolveName(given: string, options: OptionSpecs, syntax: Syntax): string | undefined {
  if (Object.hasOwn(options, given)) return given;
  const names = Object.keys(options);
  const exact = names.find((name) => options[name]?.short === given || options[name]?.aliases?.includes(given));
  if (exact !== undefined) return exact;
  const leftOut = { ...leftOutEverywhere, ...syntax.leftOut };
  if (Object.hasOwn(leftOut, given)) throw new ToolError(`--${given} is not supported. ${leftOut[given]}`);
  if (syntax.parser !== "argparse4j") return undefined;
  const matches = names.filter((name) => name.startsWith(given));
  if (matches.length > 1) throw new ToolError(`--${given} is ambiguous: it could be --${matches.join(" or --")}.`);
  return matches[0];
}
