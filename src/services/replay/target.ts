/** The topic that a replay produces to. The console reaches it over HTTP, and `odradek replay` with the client. */
import type { RegistryApi } from "../foreign-schemas/exported-schema.ts";
import type { SearchQuery } from "../search/types.ts";
import type { Content, Replayed } from "./record-file.ts";

/** Without a partition, the hash of its key decides. Without a timestamp, it gets the current time. */
export type OutgoingRecord<Field extends Content = string> = Pick<
  Replayed<Field>,
  "key" | "value" | "headers" | "partition" | "timestamp"
>;

export interface FoundKey {
  /** In base64. */
  readonly key: unknown;
  readonly partition: number;
}

/** A key or value of a file, and the text that the file has for it. */
export interface DecodedField {
  /** These two are in base64. The header is the one that names its schema. */
  readonly bytes: string;
  readonly header: string | null;
  /** `schema`, or the format of a guess. */
  readonly format: string;
  readonly text: string;
}

/** It gets records in the form in which the replay was given them, or in which `recordAt` returns them. */
export interface ReplayTarget<Field extends Content = string> {
  readonly name: string;
  readonly partitions: number;
  /** Ends the replay after the request that is in flight. */
  readonly signal: AbortSignal;
  setStatus(text: string): void;
  /** Resolves with whether it has examined every record: false also if the user may not read the topic. */
  search(query: SearchQuery, signal: AbortSignal, onRecord: (record: FoundKey) => void): Promise<boolean>;
  /** Null if the user may not see it. */
  cleanupPolicy(): Promise<string | null>;
  /** A record of any topic of the cluster; null if there is none at that offset, or no such topic. */
  recordAt(topic: string, partition: number, offset: number): Promise<Replayed<Field> | null>;
  /** Null if none is known. */
  registry(): Promise<RegistryApi | null>;
  /** The index of the first field that does not decode to its text here, and how many were too large to check. */
  checkDecoded(fields: readonly DecodedField[]): Promise<{ mismatch: number | null; skipped: number }>;
  /**
   * For each record: null if it is stored, why it was rejected, or the error after which it may be stored or not.
   * @throws if that is unknown for all of them
   */
  produce(records: readonly OutgoingRecord<Field>[]): Promise<(string | Error | null)[]>;
}
