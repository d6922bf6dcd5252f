/**
 * The rows of a grown table that belong to this task, but that it has not got: they are known from the first records of
 * their former partitions. A lookup that misses any other key is right to do so, as for a deleted row. No I/O.
 */
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { fromLatin1, latin1 } from "../bytes.ts";
import type { SourceSpec } from "../topology/specs.ts";
import type { FirstKeys } from "./first-keys.ts";

/** The task has got a record for each of these rows, so no later start takes a deleted row for a stranded one. */
const REWRITTEN_MARK = "o.r";

export interface TaskPlace {
  readonly partition: number;
  readonly marks: Map<string, number>;
}

export class StrandedRows {
  readonly #marks: Map<string, number>;
  /** By the name of the table's source. */
  readonly #keys = new Map<string, Set<string>>();

  constructor(
    { places }: FirstKeys,
    tables: readonly SourceSpec[],
    { partition, marks }: TaskPlace,
    partitionCount: (topic: string) => number,
  ) {
    this.#marks = marks;
    for (const [id, own] of marks.has(REWRITTEN_MARK) ? [] : places) {
      for (const place of own) {
        if (!tables.includes(place.source) || place.partition === partition || place.isDeleted) continue;
        if (partitionForKey(fromLatin1(id), partitionCount(place.topic)) !== partition) continue;
        this.#keys.getOrInsertComputed(place.source.name, () => new Set()).add(id);
      }
    }
  }

  has(source: SourceSpec, key: Uint8Array): boolean {
    return this.#keys.get(source.name)?.has(latin1(key)) === true;
  }

  /** The table has a record of the key in this task's partition. */
  arrived(source: SourceSpec, key: Uint8Array): void {
    const keys = this.#keys.get(source.name);
    if (keys?.delete(latin1(key)) !== true || keys.size > 0) return;
    this.#keys.delete(source.name);
    if (this.#keys.size === 0) this.#marks.set(REWRITTEN_MARK, 1);
  }

  /** After a restart, the table's store has what arrived before. */
  restored(source: SourceSpec, isStored: (key: Uint8Array) => boolean): void {
    const keys = Array.from(this.#keys.get(source.name) ?? [], fromLatin1);
    for (const key of keys) if (isStored(key)) this.arrived(source, key);
  }
}
