/** Lets an iterator see a database as it was when the iteration began, while its caller writes to it. */
import { compareBytes } from "../bytes.ts";
import { type Database, MemoryDatabase, type Pair } from "./database.ts";

/** No row is empty: each starts with its timestamp. */
const ABSENT = new Uint8Array(0);

export class Snapshot {
  /** The earlier state of the keys that have been written before the iterator has reached them. */
  readonly #before = new MemoryDatabase();
  #readTo: Uint8Array = new Uint8Array(0);

  beforeWrite(database: Database, key: Uint8Array): void {
    if (compareBytes(key, this.#readTo) < 0 || this.#before.get(key) !== undefined) return;
    this.#before.put(key, database.get(key) ?? ABSENT);
  }

  /** What a range held, given what it holds now. Ranges must be read in ascending order. */
  read(from: Uint8Array, to: Uint8Array, current: readonly Pair[]): readonly Pair[] {
    this.#readTo = to;
    const changed = this.#before.scan(from, to, Infinity);
    if (changed.length === 0) return current;
    const unchanged = current.filter(([key]) => this.#before.get(key) === undefined);
    const restored = changed.filter(([, value]) => value !== ABSENT);
    return [...unchanged, ...restored].sort(([left], [right]) => compareBytes(left, right));
  }
}
