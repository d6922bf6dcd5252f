/**
 * Keeps a store's writes in memory until the commit, so that its file has a write transaction only during that call.
 * On macOS each open transaction holds a System V semaphore, and a process may hold ten (`kern.sysv.semume`).
 */
import { compareBytes, fromLatin1, latin1, successor } from "../bytes.ts";
import type { Database, Pair } from "./database.ts";
import { SortedKeys } from "./sorted-keys.ts";

/** Above every key, whose characters are bytes. */
const AFTER_ALL_KEYS = "\u0100";

/** Keys and values are held as Latin-1 strings, which take a fraction of the memory of small arrays. */
export class BufferedDatabase implements Database {
  readonly #file: Database;
  readonly #written = new Map<string, string>();
  #writtenKeys = new SortedKeys();
  /** The file's rows that were deleted. A key stays here if it is written again. */
  readonly #deleted = new Set<string>();
  /**
   * By the start of a scan: a key before which the file has only deleted rows. Expiry deletes the first rows of a range
   * again and again, and would otherwise pass over all the earlier ones each time.
   */
  readonly #scanStarts = new Map<string, Uint8Array>();

  constructor(file: Database) {
    this.#file = file;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  get modifiedMs(): number {
    return this.#file.modifiedMs;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const id = latin1(key);
    const value = this.#written.get(id);
    if (value !== undefined) return fromLatin1(value);
    return this.#deleted.has(id) ? undefined : this.#file.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const id = latin1(key);
    if (!this.#written.has(id)) this.#writtenKeys.add(id);
    this.#written.set(id, latin1(value));
  }

  delete(key: Uint8Array): void {
    const id = latin1(key);
    if (this.#written.delete(id)) this.#writtenKeys.delete(id);
    if (this.#file.get(key) !== undefined) this.#deleted.add(id);
  }

  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    const written = this.#writtenKeys.range(latin1(from), latin1(to), limit).map((id) => this.#writtenPair(id));
    const end = written[limit - 1]?.[0] ?? to;
    const unchanged = this.#scanFile(from, end, limit).filter(([key]) => !this.#written.has(latin1(key)));
    return [...written, ...unchanged].sort(([left], [right]) => compareBytes(left, right)).slice(0, limit);
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    const id = this.#writtenKeys.before(latin1(to));
    const written = id === undefined || id < latin1(from) ? undefined : this.#writtenPair(id);
    const start = written === undefined ? from : successor(written[0]);
    let stored = this.#file.last(start, to);
    while (stored !== undefined && this.#deleted.has(latin1(stored[0]))) stored = this.#file.last(start, stored[0]);
    return stored ?? written;
  }

  commit(): void {
    for (const id of this.#deleted) this.#file.delete(fromLatin1(id));
    for (const id of this.#writtenKeys.range("", AFTER_ALL_KEYS, Infinity)) this.#file.put(...this.#writtenPair(id));
    this.#file.commit();
    this.#discard();
  }

  clear(): Promise<void> {
    this.#discard();
    return this.#file.clear();
  }

  close(): Promise<void> {
    this.#discard();
    return this.#file.close();
  }

  #writtenPair(id: string): Pair {
    return [fromLatin1(id), fromLatin1(this.#written.get(id) as string)];
  }

  /** The file's rows that are not deleted: at least `limit`, if there are so many. */
  #scanFile(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    const pairs: Pair[] = [];
    const scanId = latin1(from);
    let start = this.#scanStarts.get(scanId) ?? from;
    while (pairs.length < limit && compareBytes(start, to) < 0) {
      const page = this.#file.scan(start, to, limit);
      for (const pair of page) {
        if (!this.#deleted.has(latin1(pair[0]))) pairs.push(pair);
        else if (pairs.length === 0) this.#scanStarts.set(scanId, successor(pair[0]));
      }
      if (page.length < limit) break;
      start = successor((page.at(-1) as Pair)[0]);
    }
    return pairs;
  }

  #discard(): void {
    this.#written.clear();
    this.#writtenKeys = new SortedKeys();
    this.#deleted.clear();
    this.#scanStarts.clear();
  }
}
