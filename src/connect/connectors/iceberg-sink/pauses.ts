/**
 * Keeps one table's trouble from stopping the copies of the other tables.
 *
 * When a change event does not fit its table, the task pauses that partition instead of failing: it skips the
 * partition's records, commits no offset past the one that did not fit, and says so in its status. Nothing is lost,
 * because a restarted task begins at that record again. The pause ends without a restart when the source reads the
 * table again, since that reading replaces everything that was skipped.
 */
import type { SinkTaskContext } from "../../api/connector.ts";
import type { DataError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import { type ReadingMark, rereadCommand } from "../sink-support/readings.ts";
import type { Assigned, Assignment } from "./assignment.ts";
import type { OpenTables } from "./open-tables.ts";
import { isChangeEvent } from "./rows/changes.ts";

export class Pauses {
  readonly #context: SinkTaskContext;
  readonly #assignment: Assignment;
  readonly #tables: OpenTables;
  readonly #upserts: boolean;

  constructor(context: SinkTaskContext, assignment: Assignment, tables: OpenTables, upserts: boolean) {
    this.#context = context;
    this.#assignment = assignment;
    this.#tables = tables;
    this.#upserts = upserts;
  }

  get warnings(): string[] {
    return this.#assignment.partitions.flatMap(({ pause }) => pause?.warning ?? []);
  }

  /** False if the record is to be rejected instead. `tables` is empty if a route field chooses them. */
  pause(record: SinkRecord, mark: ReadingMark | null, tables: readonly string[], error: DataError): boolean {
    const { "errors.tolerance": tolerance = "", topics = "", "topics.regex": pattern = "" } = this.#context.rawConfig;
    if (tolerance.trim().toLowerCase() === "all") return false;
    const assigned = this.#assignment.of(record.origin);
    const hasOtherTopics = topics.includes(",") || pattern.trim() !== "";
    const lacksKey = this.#upserts && (record.key ?? null) === null;
    const isCaptured = mark !== null || isChangeEvent(record);
    const obstacles = tables.flatMap((name) => this.#tables.get(name)?.obstacleTo(assigned.topic) ?? []);
    const canRebuild = isCaptured && this.#upserts && tables.length > 0 && obstacles.length === 0;
    if (!canRebuild && !(hasOtherTopics && (isCaptured || lacksKey))) return false;

    const command = rereadCommand(mark?.topic ?? assigned.topic);
    let advice = "Change the table or the connector so that the record fits, and restart the task.";
    if (lacksKey) advice = "Give the source table a primary key, or leave its topic out.";
    // If the reading's own row does not fit the new version, another reading would end the same way.
    else if (canRebuild && (mark === null || mark.phase === "done")) advice = `To rebuild it, run: ${command}`;
    else if (obstacles[0]?.remedy) advice += ` Or ${obstacles[0].remedy}, restart the task, and run: ${command}`;
    const subject = tables.length > 0 ? `Table ${tables.join(", ")}` : `The table of topic ${assigned.topic}`;
    const { offset } = record.origin;
    const warning = `${subject} is paused at offset ${offset} of ${assigned.name}. ${error.message}. ${advice}`;
    const readingIds = tables.map((name) => this.#tables.get(name)?.table.readingId ?? 0);
    const readingId = canRebuild ? Math.max(mark?.id ?? 0, ...readingIds) : Infinity;
    assigned.pause = { offset, tables, readingId, warning };
    this.#context.log("warn", warning);
    return true;
  }

  /** The hot path. Whether the partition's record is skipped. The first record of a later reading ends the pause. */
  skips(assigned: Assigned, mark: ReadingMark | null): boolean {
    const { pause, topic } = assigned;
    if (pause === null) return false;
    if ((mark?.id ?? 0) <= pause.readingId) return true;
    if (pause.tables.some((name) => this.#tables.get(name)?.obstacleTo(topic))) return true;
    assigned.pause = null;
    return false;
  }

  /** A partition may get no record of the later reading. Its pause then ends when its tables are being rebuilt. */
  async endObsolete(): Promise<void> {
    for (const assigned of this.#assignment.partitions) {
      const { pause } = assigned;
      if (pause === null || pause.readingId === Infinity) continue;
      let isObsolete = true;
      for (const name of pause.tables) {
        const writer = await this.#tables.claimed(name);
        await writer?.table.refresh();
        isObsolete &&= writer !== null && writer.table.readingId > pause.readingId;
      }
      if (isObsolete) assigned.pause = null;
    }
  }
}
