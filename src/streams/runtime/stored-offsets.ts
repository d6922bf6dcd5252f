/** How much of each task's state an instance has, so that the group gives it the tasks that it need not restore. */

import type { StoreFiles } from "../ports.ts";
import { ByteStore } from "../state/byte-store.ts";
import type { Plan } from "../topology/plan.ts";
import { splitTaskId } from "./group-member.ts";
import type { Session } from "./session.ts";

export class StoredOffsets {
  readonly #directory: StoreFiles;
  readonly #byTask = new Map<string, number>();

  /** Before any task is open. A file that cannot be read counts as empty: its task reports it, if it gets one. */
  static async read({ subtopologies }: Plan, directory: StoreFiles): Promise<StoredOffsets> {
    const stored = new StoredOffsets(directory);
    for (const task of directory.tasks()) {
      const { subtopologyId, partition } = splitTaskId(task);
      const stores = subtopologies.find(({ id }) => id === subtopologyId)?.stores ?? [];
      for (const spec of stores.filter(({ name }) => directory.hasFile(task, name))) {
        const read = async (): Promise<number> => {
          const store = new ByteStore(directory.database(task, spec.name), spec);
          try {
            return store.load()?.offsets[partition] ?? 0;
          } finally {
            await store.close();
          }
        };
        stored.#byTask.set(task, (stored.#byTask.get(task) ?? 0) + (await read().catch(() => 0)));
      }
    }
    return stored;
  }

  private constructor(directory: StoreFiles) {
    this.#directory = directory;
  }

  /** By task: the sum of its changelogs' offsets. */
  current(session: Session | null): ReadonlyMap<string, number> {
    for (const [id, { restorations }] of session === null ? [] : [...session.tasks, ...session.standbys]) {
      if (restorations.length > 0)
        this.#byTask.set(
          id,
          restorations.reduce((sum, each) => sum + each.offsetSum, 0),
        );
    }
    for (const id of this.#byTask.keys()) if (!this.#directory.hasFile(id)) this.#byTask.delete(id);
    return this.#byTask;
  }
}
