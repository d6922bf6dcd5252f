/**
 * What the tasks of a sink share about each copy. It is in a table beside the copies, which is created on first need.
 */
import { createHash } from "node:crypto";
import * as v from "valibot";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { rereadCommand } from "../sink-support/readings.ts";
import { rereadRemedy } from "../sink-support/table-states.ts";
import { plainText } from "../sink-support/values.ts";
import type { Target, TargetName } from "./dialect.ts";

const readingSchema = v.object({
  /**
   * - `upsert`: the records are written as any others, and no row is removed.
   * - `undecided`: no record has shown the table's columns yet.
   * - `fresh`: there was no table, so there is nothing to remove.
   * - `merge`: rows go to the table, and their keys to the work table. Rows of other keys are removed at the end.
   * - `rebuild`: rows go to the work table, which replaces the table at the end.
   */
  mode: v.picklist(["upsert", "undecided", "fresh", "merge", "rebuild"]),
  /** The sink's columns that the source no longer has. A merge drops them at its end. */
  obsolete: v.array(v.string()),
  /** A record of the phase `open` or `last` has arrived. */
  hasRows: v.boolean(),
  /** A record of the reading was skipped, so its result is not the whole table. */
  isSpoiled: v.boolean(),
  /** The work table may already have replaced the table. */
  isPublishing: v.boolean(),
});

const stateSchema = v.object({
  /** The topic that the sink reads, and the one that the source gave the table. */
  topic: v.string(),
  sourceTopic: v.string(),
  /** Of the latest reading, or 0. */
  id: v.number(),
  /** Null once that has ended. */
  reading: v.nullable(readingSchema),
  /** Records of earlier readings are superseded by it. */
  supersedes: v.boolean(),
  /** The high watermarks, and the record's timestamp, when its end was first seen. */
  end: v.nullable(v.object({ offsets: v.array(v.number()), timestamp: v.nullable(v.number()) })),
  /** Which of two names the work table has. A new one never takes the name of one that tasks may still write. */
  slot: v.picklist([0, 1]),
  /** Several topics or source tables feed the table, so no reading is of all its rows. */
  isShared: v.boolean(),
  /** Why the copy may differ from its source. */
  trouble: v.nullable(v.string()),
  /** The rows whose latest change the table could not take: a digest of each key, and why the last one failed. */
  rejected: v.optional(v.object({ keys: v.array(v.string()), reason: v.string() })),
  /** When the sink last found records missing from the topic. A reading that began earlier may lack rows. */
  gapMs: v.optional(v.number()),
  /** The topic that fed the table before its source table was renamed, such as from "Users" to users. */
  formerTopic: v.optional(v.string()),
  /** Counts the changes, so that a task notices that its table was replaced. */
  revision: v.number(),
});

export type CopyReading = v.InferOutput<typeof readingSchema>;
export type CopyState = v.InferOutput<typeof stateSchema>;

const digest = (...parts: string[]): string => createHash("sha256").update(parts.join("\0")).digest("hex").slice(0, 16);

export const keyDigest = ({ key = null, keySchema = null }: SinkRecord): string =>
  digest(key === null ? "" : plainText(keySchema, key));

const SKIPPED_REMEDY = "Repair those rows in the source. If you change the copy's table instead";

/** For the task's status. Null if the copy is complete. `blocked` says why its new version cannot be published. */
export function tableStateOf(table: string, state: CopyState, blocked: string | undefined): TableState | null {
  const { trouble, rejected, reading, end, sourceTopic: topic, isShared } = state;
  const incomplete = (reason: string, remedy: string): TableState => ({
    table,
    topic,
    state: "incomplete",
    reason,
    remedy,
  });
  if (blocked !== undefined)
    return incomplete(`its new version cannot be published yet: ${blocked}`, "Remove the cause. The sink keeps trying");
  if (trouble !== null && reading?.isSpoiled !== false)
    return incomplete(
      trouble,
      rereadRemedy(topic, isShared ? "Give each source table a copy of its own" : "Remove the cause if it remains"),
    );
  if (rejected !== undefined) {
    const reason = `the last change of ${rejected.keys.length} of its rows was skipped. ${rejected.reason}`;
    return incomplete(reason, `${SKIPPED_REMEDY}, run: ${rereadCommand(topic)}`);
  }
  if (reading === null) return null;
  const reason = end === null ? "the source has not ended its snapshot" : "not all tasks have written its snapshot";
  return { table, topic, state: "snapshotting", reason, remedy: null };
}

/** A copy is identified by the table's name as its records give it. */
export class CopyStates {
  readonly #target: Target;
  readonly #connector: string;
  readonly #name: string;
  /** The quoted names of the state tables that are known to exist. */
  readonly #existing = new Set<string>();

  constructor(target: Target, connector: string) {
    this.#target = target;
    this.#connector = connector;
    this.#name = `odradek_state_${digest(connector)}`;
  }

  clear(): void {
    this.#existing.clear();
  }

  workName(copy: string, schema: string | null, slot: number): TargetName {
    return { schema, name: `odradek_work_${digest(this.#connector, copy)}_${slot}` };
  }

  /** `lock` follows the SELECT. A copy without a state is not in the result. */
  async read(copies: readonly string[], lock = ""): Promise<Map<string, CopyState>> {
    const target = this.#target;
    const states = new Map<string, CopyState>();
    for (const [schema, own] of Map.groupBy(copies, (copy) => target.nameOf(copy).schema)) {
      if (!(await this.#exists(schema))) continue;
      const names = own.map((copy) => target.literal(copy));
      await this.#select(states, schema, `WHERE table_name IN (${names}) ORDER BY table_name ${lock}`);
    }
    return states;
  }

  /** A connector of the same name may have copies in another schema, so only names are taken from the tables found. */
  async readAll(): Promise<Map<string, CopyState>> {
    const target = this.#target;
    const copies = new Set<string>();
    for (const schema of await target.schemasWith(this.#name))
      for (const [copy] of await target.query(`SELECT table_name FROM ${this.#quoted(schema)}`))
        copies.add(copy as string);
    return this.read([...copies]);
  }

  async prepare(copy: string): Promise<void> {
    const target = this.#target;
    const { schema } = target.nameOf(copy);
    if (await this.#exists(schema)) return;
    const columns = `table_name ${target.nameType} PRIMARY KEY, state text NOT NULL`;
    await target.exclusively({ schema, name: this.#name }, () =>
      target.query(`CREATE TABLE IF NOT EXISTS ${this.#quoted(schema)} (${columns})`),
    );
  }

  /** Call it inside `exclusively`. It waits for the writes that rely on the earlier state. */
  async write(copy: string, state: CopyState, isNew: boolean): Promise<void> {
    const target = this.#target;
    // Only ASCII, whatever the database's character set is.
    const json = JSON.stringify(state).replace(
      /[^ -~]/g,
      (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );
    const [table, name, text] = [this.#quoted(target.nameOf(copy).schema), target.literal(copy), target.literal(json)];
    await target.query(
      isNew
        ? `INSERT INTO ${table} VALUES (${name}, ${text})`
        : `UPDATE ${table} SET state = ${text} WHERE table_name = ${name}`,
    );
  }

  #quoted(schema: string | null): string {
    return this.#target.quote({ schema, name: this.#name });
  }

  async #exists(schema: string | null): Promise<boolean> {
    const quoted = this.#quoted(schema);
    if (!this.#existing.has(quoted) && (await this.#target.exists({ schema, name: this.#name })))
      this.#existing.add(quoted);
    return this.#existing.has(quoted);
  }

  async #select(into: Map<string, CopyState>, schema: string | null, rest: string): Promise<void> {
    const table = this.#quoted(schema);
    for (const [copy, text] of await this.#target.query(`SELECT table_name, state FROM ${table} ${rest}`)) {
      try {
        into.set(copy as string, v.parse(stateSchema, JSON.parse(text as string)));
      } catch (cause) {
        throw new Error(`The row of ${JSON.stringify(copy)} in ${table} is corrupt, or of a later release: delete it`, {
          cause,
        });
      }
    }
  }
}
