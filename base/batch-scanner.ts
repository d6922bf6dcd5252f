/** The part of the `Work` port that decompresses record batches and walks their records on other threads. */

/** What a leader must know of records that are well-formed and have consecutive offsets. It depends on no setting. */
export interface RecordScan {
  readonly timestampMin: number;
  readonly timestampMax: number;
  readonly hasNullKey: boolean;
  /** Of the uncompressed records. */
  readonly recordsBytes: number;
}

export interface BatchScanner {
  /** Whether such a batch is worth a thread. */
  wants(sizeBytes: number, isCompressed: boolean): boolean;
  /**
   * Returns null if no thread is free. The promise never rejects; it resolves to null if the batch is invalid or the
   * thread failed. After either null the caller validates the batch itself.
   */
  scan(batch: Uint8Array): Promise<RecordScan | null> | null;
}
