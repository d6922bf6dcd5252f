/** What a search takes and returns. Types only: the console imports them. */

/** How to read a key or a value. `auto` guesses for each record. */
export type DecodeAs = "auto" | "text" | "latin1" | "int64" | "double" | "msgpack" | "protobuf";

/** A record must pass all filters that are given. */
export interface Filters {
  /** The whole key, as stored or as decoded. */
  readonly exactKey?: string;
  /** In the key, the value or a header, in any case. */
  readonly text?: string;
  /** RE2 syntax, in the same places. */
  readonly regex?: string;
  /** A CEL expression. */
  readonly filter?: string;
  /** Record timestamps from `since` to before `until`, in ms. */
  readonly since?: number;
  readonly until?: number;
  /** The stored bytes contain this text. */
  readonly key?: string;
  readonly value?: string;
  /** NAME, or NAME=TEXT. */
  readonly header?: string;
  readonly keyAs?: DecodeAs;
  readonly valueAs?: DecodeAs;
}

/** What each partition is asked for. */
export interface ScanQuery extends Filters {
  readonly isolation?: "read_uncommitted" | "read_committed";
  /** Default: text. Bytes that are not UTF-8 are returned as base64. */
  readonly format?: "text" | "base64";
  /** Cuts each key, value, header value and decoded text to this length. */
  readonly truncate?: number;
}

export interface SearchQuery extends ScanQuery {
  readonly partition?: number;
  /** Default: forward, the oldest first. */
  readonly direction?: "forward" | "backward";
  /** Forward, the search starts at this offset of each partition; backward, before it. */
  readonly offset?: number;
  /** The `cursor` or `origin` of an earlier search. It overrides `offset`. */
  readonly cursor?: string;
  /** Of matches. */
  readonly limit?: number;
}

export interface Decoded {
  /** Such as avro, msgpack or latin1. */
  readonly format: string;
  /** JSON, except for the formats latin1 and text. */
  readonly text: string;
  /** Of a schema registry. */
  readonly schemaId?: number;
}

/** `unknown`: the transaction has ended, but its marker is too far away to be looked up. */
export type TransactionState = "committed" | "aborted" | "open" | "unknown";

/** What is known of a record besides its bytes. */
export interface Annotations {
  /** Only for a transactional record, as of when it was read. */
  readonly transaction?: TransactionState;
  /** Only for bytes that are not plain text, and that a decoder accepts. */
  readonly keyDecoded?: Decoded;
  readonly valueDecoded?: Decoded;
}

export interface SearchProgress {
  readonly scannedRecords: number;
  /** As stored, so compressed. */
  readonly scannedBytes: number;
  /** Offsets also count transaction markers and records that compaction removed. */
  readonly scannedOffsets: number;
  readonly totalOffsets: number;
}

/** A number of records, and the reason for the first. */
export interface Tally {
  readonly records: number;
  readonly reason: string;
}

export interface UnreadPartition {
  readonly partition: number;
  readonly error: string;
  readonly message: string;
}

export interface SearchSummary extends SearchProgress {
  /** `end` means that every record was examined; `incomplete`, all but `unread` and `skipped`. */
  readonly stopped: "end" | "incomplete" | "limit" | "cancelled";
  readonly matches: number;
  /** Continues in the same direction. */
  readonly cursor: string;
  /** Where the search began. The other direction from there gives the previous page. */
  readonly origin: string;
  readonly unread: readonly UnreadPartition[];
  /** Records after the cursor that were deleted before the search reached them. */
  readonly deletedRecords?: number;
  /** Records beyond a limit, which may or may not match. */
  readonly skipped: Tally | null;
  /** Records for which the expression has no result, as when a field is missing. They do not match. */
  readonly failed: Tally | null;
}
