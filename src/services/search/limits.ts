/** The limits of a search, which docs/limits.md states. */
import { KafkaError } from "../../../protocol/errors.ts";

export const searchLimits = {
  /** Of each filter. */
  filterCharacters: 2_000,
  expressionNodes: 250,
  expressionDepth: 32,
  regexInstructions: 500,
  /** What an expression or a regular expression may spend on one record. `filter/budget.ts` has the prices. */
  recordCost: 1_000_000,
  /** Of a value that an operator or function gets. The library compares such values by recursion. */
  operandDepth: 500,
  /** Of a key or value in a binary format. */
  decodedBytes: 1 << 20,
  decodedDepth: 32,
  /** Of one batch, and of one of its records. */
  decompressedBytes: 16 << 20,
  headers: 10_000,
  /** Of the matches that wait for their turn. */
  pendingBytes: 2 << 20,
  /** Of one step. */
  stepMatches: 1_000,
  /** How far to read for the marker of a transaction. */
  markerBytes: 64 << 20,
} as const;

export const invalidFilter = (message: string): KafkaError => new KafkaError("INVALID_REQUEST", message);

/** The record is beyond a limit, so it is not known whether it matches. */
export class RecordSkipped extends Error {}

/** Ends the whole search, where another KafkaError leaves one partition unread. */
export class SearchAborted extends KafkaError {
  constructor(message: string) {
    super("UNKNOWN_SERVER_ERROR", message);
  }
}

export const tooDeep = (): RecordSkipped => new RecordSkipped("its JSON is nested too deeply");

/** @throws RecordSkipped if the error is a stack overflow */
export function skipIfTooDeep(error: unknown): void {
  if (error instanceof RangeError && error.message.includes("call stack")) throw tooDeep();
}
