/** The sorted map of bytes below a store, and its implementation in memory for `TopologyTestDriver`. */
import { latin1 } from "../bytes.ts";

export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** Keys have 1 to 1,900 bytes. Reads see all writes, committed or not. */
export interface Database {
  /** On disk, at the last commit. */
  readonly sizeBytes: number;
  /** When its file was last written before it was opened. */
  readonly modifiedMs: number;
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  /** In key order, from `from` up to but without `to`. */
  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[];
  /** The last pair of such a range. */
  last(from: Uint8Array, to: Uint8Array): Pair | undefined;
  /** Fsyncs the writes so far, atomically. */
  commit(): void;
  /** Deletes everything, for good. */
  clear(): Promise<void>;
  /** Discards the writes since the last commit. */
  close(): Promise<void>;
}

export class MemoryDatabase implements Database {
  readonly sizeBytes = 0;
  readonly modifiedMs = Infinity;
  readonly #pairs = new Map<string, Pair>();
  readonly #sorted: string[] = [];

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#pairs.get(latin1(key))?.[1];
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const id = latin1(key);
    if (!this.#pairs.has(id)) this.#sorted.splice(this.#indexOf(id), 0, id);
    this.#pairs.set(id, [key, value]);
  }

  delete(key: Uint8Array): void {
    const id = latin1(key);
    if (this.#pairs.delete(id)) this.#sorted.splice(this.#indexOf(id), 1);
  }

  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    const start = this.#indexOf(latin1(from));
    const end = Math.min(start + limit, this.#indexOf(latin1(to)));
    return this.#sorted.slice(start, end).map((id) => this.#pairs.get(id) as Pair);
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    const id = this.#sorted[this.#indexOf(latin1(to)) - 1];
    return id === undefined || id < latin1(from) ? undefined : this.#pairs.get(id);
  }

  commit(): void {}

  async clear(): Promise<void> {
    this.#pairs.clear();
    this.#sorted.length = 0;
  }

  async close(): Promise<void> {}

  /** Of the first key that is not below `id`. */
  #indexOf(id: string): number {
    let low = 0;
    for (let high = this.#sorted.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if ((this.#sorted[middle] as string) < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
