/** Caches the states of the copies, and applies events to them under the database's lock. */
import type { SinkTaskContext } from "../../api/connector.ts";
import type { TableState } from "../../api/table-state.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import { type CopyEvent, type CopyTopics, newCopy, stepCopy } from "../sink-support/copy-machine.ts";
import { rereadRemedy } from "../sink-support/table-states.ts";
import { type Destination, shown } from "./changes.ts";
import { CopyStates, type StoredCopy } from "./copy-states.ts";
import type { Dialect, Target } from "./dialect.ts";
import { FeedRecords } from "./feed-records.ts";
import type { SinkOptions } from "./options.ts";
import { Rebuilds, type SaveState } from "./rebuilds.ts";
import type { Tables } from "./tables.ts";

export const CACHED_COPIES_MAX = 10_000;
const GRANT_STEP = "Grant the sink's user CREATE, restart the task";
export const UNTRACKED = "The sink's user may not create its table of states, so a snapshot removes no rows";

/** What the classes that track the copies of one connection share. */
export interface CopyParts {
  readonly target: Target;
  readonly tables: Tables;
  readonly dialect: Dialect;
  readonly options: SinkOptions;
  readonly context: SinkTaskContext;
}

/**
 * An event for a table's state machine, or a function that derives the event from the table's stored state, while a
 * lock keeps other tasks from changing that state. The function returns null if there is nothing to apply.
 */
export type EventSource = CopyEvent | ((now: StoredCopy, save: SaveState) => Promise<CopyEvent | null>);

export function topicsOf({ record: { origin }, mark }: Destination): CopyTopics {
  return { topic: origin.topic, sourceTopic: mark?.topic ?? origin.topic };
}

export class CopyStore {
  readonly states: CopyStates;
  readonly rebuilds: Rebuilds;
  readonly feeds: FeedRecords;
  /** Each target table's snapshot state, as this task last read it from the database. Null if none is stored. */
  cache = new BoundedCache<StoredCopy | null>(CACHED_COPIES_MAX);
  /**
   * The target tables whose snapshot state the sink could not store, for lack of a privilege or a valid table name. The
   * value is the table's entry in the task's status, or null if there is nothing to report yet.
   */
  readonly unstored = new Map<string, TableState | null>();
  /** This task has changed the snapshot state or the status of a target table since the last upkeep. */
  hasChanged = false;
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #dialect: Dialect;
  readonly #context: SinkTaskContext;

  constructor(parts: CopyParts) {
    this.#target = parts.target;
    this.#tables = parts.tables;
    this.#dialect = parts.dialect;
    this.#context = parts.context;
    this.states = new CopyStates(parts.target, parts.context.connectorName);
    this.feeds = new FeedRecords(parts.target, parts.context);
    this.rebuilds = new Rebuilds(parts.target, parts.tables, this.states);
  }

  clear(): void {
    this.cache = new BoundedCache(CACHED_COPIES_MAX);
    this.states.clear();
  }

  /**
   * Whether the tables' stored states are still those with which the batch was planned. The write transaction calls it
   * twice. Before its writes (`isBefore`), it checks the tables that had a state, and locks those states until it ends.
   * After its writes, it checks that the other tables still have none, since a new state means that another task has
   * begun a snapshot, which may have written the same rows.
   */
  async areCurrent(planned: ReadonlyMap<string, StoredCopy | null>, isBefore: boolean): Promise<boolean> {
    const copies = [...planned].filter(([, state]) => (state !== null) === isBefore).map(([copy]) => copy);
    const states = await this.states.read(copies, this.#target.shareLock);
    return copies.every((copy) => states.get(copy)?.revision === planned.get(copy)?.revision);
  }

  /** See `FeedRecords.otherFeed`. */
  async otherFeedOf(copy: string, topic: string): Promise<string | null> {
    return this.feeds.otherFeed(await this.#target.describe(this.#tables.nameOf(copy)), topic);
  }

  noteUnstored({ table, mark, record }: Destination, reason: string, step = GRANT_STEP): void {
    const topic = mark?.topic ?? record.origin.topic;
    this.hasChanged ||= !this.unstored.get(table);
    this.unstored.set(table, { table, topic, state: "incomplete", reason, remedy: rereadRemedy(topic, step) });
  }

  /**
   * Gives `event`, such as "a snapshot has begun", to the state machine of `destination.table`. Returns that table's
   * new snapshot state, which is also stored in the database. Null if none is stored, as when the sink lacks the
   * privilege to create its table of states.
   */
  async apply(destination: Destination, event: EventSource): Promise<StoredCopy | null> {
    const copy = destination.table;
    try {
      await this.states.prepare(copy);
    } catch (error) {
      if (!this.#dialect.failureOf(error).isDenied) throw error;
      this.unstored.set(copy, null);
      this.hasChanged = true;
      this.#tables.clear();
      return null;
    }
    return this.transition(copy, { ...newCopy(topicsOf(destination)), revision: 0 }, event);
  }

  /**
   * Applies an event to the snapshot state that the database has for the target table `copy`, or to `initial` if it has
   * none. It then makes the table changes that the state machine asks for, such as deleting rows. A database lock keeps
   * other tasks from doing the same meanwhile.
   */
  async transition(copy: string, initial: StoredCopy, source: EventSource): Promise<StoredCopy | null> {
    const target = this.#target;
    try {
      const result = await target.exclusively(this.#tables.nameOf(copy), async () => {
        let state = (await this.states.read([copy], "FOR UPDATE")).get(copy) ?? null;
        const now = state ?? initial;
        const save: SaveState = async (next) => {
          const revised = { ...next, revision: (state?.revision ?? Date.now()) + 1 };
          await this.states.write(copy, revised, state === null);
          state = revised;
        };
        const event = typeof source === "function" ? await source(now, save) : source;
        if (event === null) return state;
        const step = stepCopy(now, event);
        const perform = (): Promise<void> => this.rebuilds.perform(copy, now, step, save);
        await (event.type === "written" ? target.impatiently(perform) : perform());
        if (now.snapshot && !step.state.snapshot)
          this.#context.log("info", `Snapshot ${now.id} of ${shown(copy)} has ended`);
        return state;
      });
      return this.cache.set(copy, result);
    } catch (error) {
      this.cache.delete(copy);
      throw error;
    } finally {
      this.#tables.clear();
      this.hasChanged = true;
    }
  }
}
