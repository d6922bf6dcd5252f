/**
 * Keeps one table's trouble from stopping the copies of the other tables.
 *
 * When a change event does not fit its table, the task pauses that partition instead of failing: it skips the
 * partition's records, commits no offset past the one that did not fit, and says so in its status. Nothing is lost,
 * because a restarted task begins at that record again. The pause ends without a restart when the source reads the
 * table again, since that reading replaces everything that was skipped. It also ends when the row is repaired: the task
 * then reads the partition again, and leaves out the records that do not fit if their keys have later ones. The task
 * reads it again, too, when the table's definition has changed.
 */
import type { SinkTaskContext } from "../../api/connector.ts";
import { DataError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import { type ReadingMark, rereadCommand } from "../sink-support/readings.ts";
import { plainText } from "../sink-support/values.ts";
import type { Assigned, Assignment } from "./assignment.ts";
import type { OpenTables } from "./open-tables.ts";
import { changeOf, isChangeEvent } from "./rows/changes.ts";
import { COPY_OF, ONLY_CONNECTOR } from "./table/properties.ts";
import { TableGone } from "./table/table.ts";
import { hasUnavailableValue } from "./writer/unavailable.ts";

const LATER_KEYS_MAX = 10_000;
/** A row can change often, and never fit. */
const RETRY_PAUSE_MS = 30_000;

const keyOf = ({ key = null, keySchema = null }: SinkRecord): string | null =>
  key === null ? null : plainText(keySchema, key);

export class Pauses {
  readonly #context: SinkTaskContext;
  readonly #assignment: Assignment;
  readonly #tables: OpenTables;
  readonly #upserts: boolean;
  readonly #placeholder: Placeholder;
  /** By partition and key: the offset of the last whole row or deletion that a pause has skipped. */
  readonly #laterOffsets = new Map<string, Map<string | null, number>>();
  #retryAtMs = 0;

  constructor(
    context: SinkTaskContext,
    assignment: Assignment,
    tables: OpenTables,
    upserts: boolean,
    placeholder: string,
  ) {
    this.#placeholder = new Placeholder(placeholder);
    this.#context = context;
    this.#assignment = assignment;
    this.#tables = tables;
    this.#upserts = upserts;
  }

  get states(): TableState[] {
    return this.#assignment.partitions.flatMap(({ pause }) => pause?.state ?? []);
  }

  /** False if the record is to be rejected instead. `tables` is empty if a route field chooses them, as `routed`. */
  pause(
    record: SinkRecord,
    mark: ReadingMark | null,
    tables: readonly string[],
    routed: readonly string[] | null,
    error: DataError,
  ): boolean {
    const { "errors.tolerance": tolerance = "", topics = "", "topics.regex": pattern = "" } = this.#context.rawConfig;
    if (tolerance.trim().toLowerCase() === "all") return false;
    const assigned = this.#assignment.of(record.origin);
    const hasOtherTopics = topics.includes(",") || pattern.trim() !== "";
    const lacksKey = this.#upserts && (record.key ?? null) === null;
    const isCaptured = mark !== null || isChangeEvent(record);
    const obstacles = tables.flatMap((name) => this.#tables.get(name)?.obstacleTo(assigned.topic) ?? []);
    const canRebuild = isCaptured && this.#upserts && tables.length > 0 && obstacles.length === 0;
    if (!canRebuild && !(hasOtherTopics && (isCaptured || lacksKey))) return false;

    const key = this.#upserts ? keyOf(record) : null;
    if (record.origin.offset < (this.#laterOf(assigned).get(key) ?? 0)) return true;
    this.#laterOf(assigned).clear();

    const topic = mark?.topic ?? assigned.topic;
    const command = rereadCommand(topic);
    let advice = "Change the table or the connector so that the record fits";
    if (lacksKey) advice = "Give the source table a primary key, or leave its topic out";
    // If the reading's own row does not fit the new version, another reading would end the same way.
    else if (canRebuild && (mark === null || mark.phase === "done"))
      advice = `Repair that row in the source. Or, to rebuild the table, run: ${command}`;
    else if (obstacles[0]?.remedy) advice += `. Or ${obstacles[0].remedy}, and run: ${command}`;
    const table = tables.join(", ") || assigned.topic;
    const { offset } = record.origin;
    const reason = `it is paused at offset ${offset} of ${assigned.name}. ${error.message}`;
    const readingIds = tables.map((name) => this.#tables.get(name)?.table.readingId ?? 0);
    const readingId = canRebuild ? Math.max(mark?.id ?? 0, ...readingIds) : Infinity;
    const suspects = routed ?? this.#tables.writers.map((writer) => writer.table.name);
    assigned.pause = {
      key,
      offset,
      tables,
      readingId,
      definitions: new Map([...tables, ...suspects].map((name) => [name, this.#definitionOf(name)])),
      state: { table, topic, state: "incomplete", reason, remedy: advice },
    };
    this.#context.log("warn", `Table ${table}: ${reason}. ${advice}`);
    return true;
  }

  /** The hot path. Whether the partition's record is skipped. The first record of a later reading ends the pause. */
  skips(assigned: Assigned, record: SinkRecord, mark: ReadingMark | null): boolean {
    const { pause, topic } = assigned;
    if (pause === null) return false;
    const [later, key] = [this.#laterOf(assigned), pause.key && mark?.phase !== "dropped" ? keyOf(record) : null];
    if (key !== null && (key === pause.key || later.size < LATER_KEYS_MAX) && this.#isWhole(record))
      later.set(key, record.origin.offset);
    if ((mark?.id ?? 0) <= pause.readingId) return true;
    if (pause.tables.some((name) => this.#tables.get(name)?.obstacleTo(topic))) return true;
    assigned.pause = null;
    return false;
  }

  /**
   * Refreshes the paused tables. A partition may get no record of the later reading. Its pause then ends when its
   * tables are being rebuilt.
   */
  async endObsolete(): Promise<void> {
    for (const assigned of this.#assignment.partitions) {
      const { pause } = assigned;
      if (pause === null) continue;
      if (pause.readingId === Infinity) {
        for (const name of pause.definitions.keys()) await this.#refresh(name);
        continue;
      }
      let isObsolete = true;
      for (const name of pause.tables) {
        const writer = await this.#tables.claimed(name);
        await writer?.table.refresh();
        isObsolete &&= writer !== null && writer.table.readingId > pause.readingId;
      }
      if (isObsolete) assigned.pause = null;
    }
  }

  /** Whether the task should read its partitions again now, because the row or the table of a pause has changed. */
  takeRetry(): boolean {
    const isRepaired = this.#assignment.partitions.some(
      (each) =>
        each.pause &&
        (this.#laterOf(each).has(each.pause.key) ||
          [...each.pause.definitions].some(([name, old]) => this.#definitionOf(name) !== old)),
    );
    if (!isRepaired || performance.now() < this.#retryAtMs) return false;
    this.#retryAtMs = performance.now() + RETRY_PAUSE_MS;
    return true;
  }

  /** A table that was dropped, or is one too many to open, stays paused and does not stop the others. */
  async #refresh(name: string): Promise<void> {
    try {
      await (this.#tables.get(name)?.table.refresh() ?? this.#tables.claimed(name));
    } catch (failure) {
      if (!(failure instanceof TableGone || failure instanceof DataError)) throw failure;
    }
  }

  /** What decides whether a record fits the table, and whether the table may be rebuilt. */
  #definitionOf(name: string): string | null {
    const table = this.#tables.get(name)?.table;
    if (table === undefined) return null;
    const { properties = {}, "default-spec-id": specId } = table.metadata;
    return [table.schema["schema-id"], specId, properties[COPY_OF], properties[ONLY_CONNECTOR]].join(" ");
  }

  #laterOf({ name, topic }: Assigned): Map<string | null, number> {
    return this.#laterOffsets.getOrInsertComputed(`${name} ${this.#context.topicId(topic)}`, () => new Map());
  }

  #isWhole(record: SinkRecord): boolean {
    try {
      const change = changeOf(record, true);
      return change !== null && (change.kind === "delete" || !hasUnavailableValue(change, this.#placeholder));
    } catch (error) {
      if (error instanceof DataError) return false;
      throw error;
    }
  }
}
