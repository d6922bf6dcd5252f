/** The sorted map of bytes below a store, and its implementation in memory for `TopologyTestDriver`. */
import { latin1 } from "../bytes.ts";
import { SortedKeys } from "./sorted-keys.ts";

export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** Keys have 1 to 1,900 bytes. Reads see all writes, committed or not. */
export interface Rows {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  /** In key order, from `from` up to but without `to`. */
  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[];
  /** The last pair of such a range. */
  last(from: Uint8Array, to: Uint8Array): Pair | undefined;
}

export interface Database extends Rows {
  /** Of a B-tree on disk, at the last commit. */
  readonly sizeBytes: number;
  /** When its file was last written before it was opened. */
  readonly modifiedMs: number;
  /** The next commit writes only the changes. Otherwise it writes each page that has one. */
  readonly commitsByAppending?: boolean;
  /** Stores the writes so far, atomically. */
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
  #sorted = new SortedKeys();

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#pairs.get(latin1(key))?.[1];
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const id = latin1(key);
    if (!this.#pairs.has(id)) this.#sorted.add(id);
    this.#pairs.set(id, [key, value]);
  }

  delete(key: Uint8Array): void {
    const id = latin1(key);
    if (this.#pairs.delete(id)) this.#sorted.delete(id);
  }

  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    return this.#sorted.range(latin1(from), latin1(to), limit).map((id) => this.#pairs.get(id) as Pair);
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    const id = this.#sorted.before(latin1(to));
    return id === undefined || id < latin1(from) ? undefined : this.#pairs.get(id);
  }

  commit(): void {}

  async clear(): Promise<void> {
    this.#pairs.clear();
    this.#sorted = new SortedKeys();
  }

  async close(): Promise<void> {}
}
