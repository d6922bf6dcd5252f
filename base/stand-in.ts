/**
 * Bytes that take the place of records in a response, for a connection that gets the records from their file. Only
 * their length and identity count. A mapped view would bring the next garbage collection nearer (ADR 8).
 */

/** Eight times a consumer's default `max.partition.fetch.bytes`. */
export const STAND_IN_BYTES_MAX = 8 << 20;

/** Never read or written, so its pages are not resident. */
let memory: Uint8Array | null = null;

export function standIn(length: number): Uint8Array {
  memory ??= new Uint8Array(STAND_IN_BYTES_MAX);
  return memory.subarray(0, length);
}

export const isStandIn = (bytes: Uint8Array): boolean => memory !== null && bytes.buffer === memory.buffer;
