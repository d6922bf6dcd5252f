/** Keeps a table fast to read. It runs after a task's commit. */
import { namedColumnsOf } from "../format/schema-rules.ts";
import { Cleaner } from "../table/cleaner.ts";
import type { Deletes } from "../table/deletes.ts";
import { filesToRepair, mergeFiles } from "../table/merge.ts";
import { stateOf } from "../table/state.ts";
import type { Table } from "../table/table.ts";

const ORPHANS_INTERVAL_MS = 3_600_000;

export class Upkeep {
  readonly #table: Table;
  readonly #deletes: Deletes;
  readonly #cleaner: Cleaner;
  #orphansAtMs = 0;
  /**
   * The orphans of the previous search. A file's age comes from another worker's clock, so a file that seems old may
   * be about to be committed. It is removed only if it is still an orphan an hour later.
   */
  #suspects: ReadonlySet<string> = new Set();
  /** What the last run could not do. */
  warning: string | null = null;
  /** Files of version 0.4 may need a rewrite, which does not wait for a commit. */
  hasRepairs: boolean;

  constructor(table: Table, deletes: Deletes) {
    this.#table = table;
    this.#deletes = deletes;
    this.#cleaner = new Cleaner(table);
    this.hasRepairs = namedColumnsOf(table.schema).some(({ column }) => column.type === "uuid");
  }

  /** A failure is reported by the next `run`. */
  async removeSchemas(): Promise<void> {
    await this.#cleaner.removeSchemas().catch(() => {});
  }

  /** A step that fails leaves the table valid, and is tried again after the next commit. */
  async run(signal: AbortSignal): Promise<void> {
    const table = this.#table;
    const steps = {
      "merge files": async () => {
        if (this.hasRepairs) await table.refresh();
        const reason = await mergeFiles(table, this.#deletes, () => stateOf(table), signal);
        if (reason === null) await this.#deletes.sync();
        this.hasRepairs = reason === null && filesToRepair(table, this.#deletes).length > 0;
        return reason;
      },
      "expire snapshots": () => this.#cleaner.expireSnapshots(Date.now()),
      "remove old schemas": () => this.#cleaner.removeSchemas(),
      "remove orphan files": async () => {
        if (Date.now() < this.#orphansAtMs) return;
        let found: string[] = [];
        await this.#cleaner.removeOrphans(Date.now(), (orphans) => {
          found = orphans;
          return orphans.filter((path) => this.#suspects.has(path));
        });
        this.#suspects = new Set(found);
        this.#orphansAtMs = Date.now() + ORPHANS_INTERVAL_MS;
      },
    };
    this.warning = null;
    for (const [name, step] of Object.entries(steps)) {
      if (signal.aborted) return;
      const reason = await step().catch((failure: Error) => failure.message);
      if (reason) this.warning ??= `Cannot ${name} of table ${table.name}: ${reason}`;
    }
  }
}
