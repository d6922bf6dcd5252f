/** Ends the snapshots that all tasks have written, and lists the copies that are not complete. */
import { printable } from "../../../common/runtime/object-store/s3-errors.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { TableState } from "../../api/table-state.ts";
import { awaitsTasks, type CopyEvent } from "../sink-support/copy-machine.ts";
import { hasCommitted, readingEnds } from "../sink-support/readings.ts";
import { Misfit } from "./changes.ts";
import type { CopyFaults } from "./copy-faults.ts";
import { type StoredCopy, tableStateOf } from "./copy-states.ts";
import type { CopyParts, CopyStore } from "./copy-store.ts";
import type { Dialect } from "./dialect.ts";
import type { SinkOptions } from "./options.ts";

const PUBLISH_RETRY_MS = 5_000;

export class CopyUpkeep {
  /**
   * The source has finished a snapshot of some table, but the sink has not yet removed the target table's rows that the
   * snapshot lacks.
   */
  isBusy = false;
  readonly #store: CopyStore;
  readonly #faults: CopyFaults;
  readonly #dialect: Dialect;
  readonly #options: SinkOptions;
  readonly #context: SinkTaskContext;
  /**
   * By target table: the error that kept the sink from ending its snapshot (by deleting the rows that the snapshot
   * lacks, or swapping in a new table), and when to try again.
   */
  readonly #blocked = new Map<string, { readonly problem: string; readonly retryAtMs: number }>();

  constructor(parts: CopyParts, store: CopyStore, faults: CopyFaults) {
    this.#store = store;
    this.#faults = faults;
    this.#dialect = parts.dialect;
    this.#options = parts.options;
    this.#context = parts.context;
  }

  /**
   * Ends each snapshot whose records all tasks have written. It deletes the target table's rows that the snapshot
   * lacks, or swaps in the new table that the snapshot has filled. Returns the status of each table that is not
   * complete.
   */
  async run(): Promise<TableState[]> {
    const states = await this.#store.states.readAll();
    for (const [copy, state] of states)
      if (state.pausedAt) states.set(copy, await this.#faults.followPause(copy, state));
    for (const [copy, state] of states) {
      if (state.end === null || !awaitsTasks(state)) continue;
      // A task sees how far the other tasks have written only in their committed offsets, so each task commits now.
      this.#context.requestCommit();
      if (performance.now() < (this.#blocked.get(copy)?.retryAtMs ?? 0)) continue;
      if (
        (await hasCommitted(this.#context, state.topic, state.end.offsets)) &&
        (await this.#hasDrained(state.formerTopic))
      )
        states.set(copy, await this.#tryToEnd(copy, state));
    }
    const open = [...states.values()].filter(({ snapshot }) => snapshot !== null);
    for (const copy of this.#blocked.keys()) if (!states.get(copy)?.snapshot) this.#blocked.delete(copy);
    [this.isBusy, this.#store.hasChanged] = [open.some(awaitsTasks), false];
    this.#context.setMetric("RebuildingTables", open.length);
    const stored = [...states].map(([copy, state]) => tableStateOf(copy, state, this.#blocked.get(copy)?.problem));
    return [...stored, ...this.#store.unstored.values()].filter((each) => each !== null);
  }

  async #hasDrained(topic: string | undefined): Promise<boolean> {
    return topic === undefined || hasCommitted(this.#context, topic, await readingEnds(this.#context, topic));
  }

  /**
   * Tries to end a table's snapshot, by deleting the rows that the snapshot lacks or swapping in a new table. A view
   * that depends on the table, or a long query, can block that. The task then shows the error in its status and tries
   * again later, so that the other tables are not held up.
   */
  async #tryToEnd(copy: string, state: StoredCopy): Promise<StoredCopy> {
    try {
      return (await this.#store.transition(copy, state, (now) => this.written(copy, now, state.id))) ?? state;
    } catch (error) {
      if (!(error instanceof Misfit) && /^0?$/.test(this.#dialect.failureOf(error).code)) throw error;
      const problem = printable((error as Error).message, []);
      this.#blocked.set(copy, { problem, retryAtMs: performance.now() + PUBLISH_RETRY_MS });
      return state;
    }
  }

  async written(copy: string, now: StoredCopy, id: number): Promise<CopyEvent> {
    return {
      type: "written",
      id,
      deletes: this.#options.deletes,
      hasTables: await this.#store.rebuilds.hasTables(copy, now),
      otherFeed: await this.#store.otherFeedOf(copy, now.topic),
    };
  }
}
