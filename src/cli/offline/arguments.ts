/** Parses the options of `odradek verify` and `odradek recover`. */
import { type Syntax, UsageError } from "../frame/options/syntax.ts";
import { optionValues } from "../frame/options/values.ts";
import { readWords } from "../frame/options/words.ts";

export interface VerifyArguments {
  readonly command: "verify";
  /** A data directory: an entry of `log.dirs`. */
  readonly directory: string;
  readonly json: boolean;
}

export interface RecoverArguments {
  readonly command: "recover";
  /** Prints the records of a skipped journal instead. */
  readonly print?: boolean;
  /** An entry of `log.dirs`. */
  readonly directory: string;
}

export interface StorageCommandArguments {
  readonly command: "storage";
  /** As Apache's `kafka-storage` takes them. */
  readonly argv: readonly string[];
}

const verifySyntax = { options: { json: {} }, operands: "DIRECTORY" } as const satisfies Syntax;
const recoverSyntax = { options: { print: {} }, operands: "DIRECTORY" } as const satisfies Syntax;

export function parseVerify(argv: readonly string[]): VerifyArguments {
  const words = readWords(argv, verifySyntax);
  const { json } = optionValues(words, verifySyntax, "odradek");
  return { command: "verify", directory: oneDirectory(words.operands, "verify"), json };
}

export function parseRecover(argv: readonly string[]): RecoverArguments {
  const words = readWords(argv, recoverSyntax);
  const { print } = optionValues(words, recoverSyntax, "odradek");
  return { command: "recover", directory: oneDirectory(words.operands, "recover"), ...(print && { print }) };
}

function oneDirectory(operands: readonly { readonly word: string }[], command: string): string {
  const [directory, second] = operands.map(({ word }) => word);
  if (directory === undefined) throw new UsageError(`A log directory is required, as in: odradek ${command} data.`);
  if (second !== undefined) throw new UsageError(`Expected one directory, but got ${directory} and ${second}.`);
  return directory;
}
