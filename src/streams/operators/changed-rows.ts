/**
 * What a node knows of the keys that have changed in some tables since the task was last flushed.
 *
 * A table's store has a change before the table's children get it: a cache holds it back, and the children get it one
 * after the other. So between two flushes, a lookup can show what has not been forwarded yet. After a flush both agree
 * again, which is why these notes need no store of their own.
 */
import { StreamsError } from "../errors.ts";
import type { StateStore } from "../state/state-store.ts";
import type { StoreSpec, TaskServices } from "../topology/specs.ts";

/** About what a note and its values take. */
const NOTE_BYTES = 400;

export class ChangedRows<Note> {
  readonly #notes = new Map<string, Note | undefined>();
  readonly #first: StateStore;

  /** `noteOf` is called before the first change of a key in any of the stores. */
  constructor(task: TaskServices, specs: readonly StoreSpec[], noteOf: (key: unknown) => Note) {
    const stores = [...new Set(specs)].map(({ name }) => task.store(name));
    this.#first = stores[0] as StateStore;
    const watcher = (key: unknown): void => {
      const id = this.#first.idOf(key);
      if (this.#notes.has(id)) return;
      this.#notes.set(id, unlessFailed(noteOf, key));
      task.noteBytes += NOTE_BYTES;
    };
    for (const store of stores) store.watchers.push(watcher);
    task.afterFlush.push(() => this.#notes.clear());
  }

  get(key: unknown): Note | undefined {
    return this.#notes.size === 0 ? undefined : this.#notes.get(this.#first.idOf(key));
  }

  delete(key: unknown): void {
    this.#notes.delete(this.#first.idOf(key));
  }
}

/** A mapper may reject the present row, which has then failed already. That must not fail the row that replaces it. */
function unlessFailed<Note>(noteOf: (key: unknown) => Note, key: unknown): Note | undefined {
  try {
    return noteOf(key);
  } catch (failure) {
    if (failure instanceof StreamsError) throw failure;
    return undefined;
  }
}
