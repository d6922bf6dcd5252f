/**
 * The last changes that the stream had for a table that is being read again. A commit is in the log a moment before
 * queries see it, so a chunk's query can return a row that the stream has already replaced.
 */
import { type ChunkWindow, rowId } from "./chunk-window.ts";
import type { Row, TableDescription } from "./tables.ts";

const CHANGES_MAX = 10_000;
const CHARACTERS_MAX = 4 << 20;

interface RecentChange {
  readonly table: TableDescription;
  readonly row: Row;
  readonly isDelete: boolean;
  readonly characters: number;
}

export class RecentChanges {
  /** By key, from the oldest. */
  readonly #changes = new Map<string, RecentChange>();
  #characters = 0;

  add(table: TableDescription, row: Row, isDelete: boolean): void {
    const id = rowId(table, table.keyColumns, row);
    const characters = row.reduce((sum, text) => sum + (text?.length ?? 0), 0);
    this.#remove(id);
    this.#changes.set(id, { table, row, isDelete, characters });
    this.#characters += characters;
    while (this.#changes.size > CHANGES_MAX || (this.#characters > CHARACTERS_MAX && this.#changes.size > 1))
      this.#remove(this.#changes.keys().next().value as string);
  }

  /** Gives the chunk's rows the stream's values. If the query's were newer, the stream brings those again. */
  applyTo(window: ChunkWindow): void {
    for (const id of window.ids) {
      const change = this.#changes.get(id);
      if (change?.isDelete) window.delete(change.table, change.row);
      else if (change !== undefined) window.write(change.table, null, change.row, true);
    }
  }

  /** Returns whether there were any changes. */
  clear(): boolean {
    const hadChanges = this.#changes.size > 0;
    this.#changes.clear();
    this.#characters = 0;
    return hadChanges;
  }

  #remove(id: string): void {
    this.#characters -= this.#changes.get(id)?.characters ?? 0;
    this.#changes.delete(id);
  }
}
