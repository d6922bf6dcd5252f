/** A `state.dir` in memory. It outlives its processes, and a kill leaves each store at its last commit, as LMDB does. */
import { GLOBAL_TASK, type StoreFiles } from "../../streams/ports.ts";
import { BufferedDatabase } from "../../streams/state/buffered-database.ts";
import { type Database, MemoryDatabase } from "../../streams/state/database.ts";
import type { World } from "../world.ts";

class StoreFile extends MemoryDatabase {
  changedMs: number;
  readonly #world: World;

  constructor(world: World) {
    super();
    this.#world = world;
    this.changedMs = world.nowMs;
  }

  override commit(): void {
    this.changedMs = this.#world.nowMs;
  }
}

export class SimStoreFiles implements StoreFiles {
  readonly processId: string;
  readonly #world: World;
  readonly #tasks = new Map<string, Map<string, StoreFile>>();

  constructor(world: World, processId: string) {
    this.#world = world;
    this.processId = processId;
  }

  database(task: string, store: string): Database {
    const stores = this.#tasks.getOrInsertComputed(task, () => new Map());
    return new BufferedDatabase(stores.getOrInsertComputed(store, () => new StoreFile(this.#world)));
  }

  hasFile(task: string, store?: string): boolean {
    return store === undefined ? this.#tasks.has(task) : this.#tasks.get(task)?.has(store) === true;
  }

  tasks(): string[] {
    return [...this.#tasks.keys()].filter((task) => task !== GLOBAL_TASK);
  }

  deleteUnused(inUse: ReadonlySet<string>, ageMs: number): void {
    for (const task of this.tasks().filter((each) => !inUse.has(each))) {
      const changedMs = Math.max(0, ...Array.from(this.#tasks.get(task)?.values() ?? [], (each) => each.changedMs));
      if (this.#world.nowMs - changedMs >= ageMs) this.#tasks.delete(task);
    }
  }

  clear(): void {
    this.#tasks.clear();
  }

  async release(): Promise<void> {}
}
