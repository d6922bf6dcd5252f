/**
 * Debezium's source offsets. `file`, `pos` and `gtids` are the start of a transaction. Debezium's own count of what it
 * has read of that transaction is not used, nor is ours by Debezium: each then reads the transaction again.
 */
import type { SourceMap } from "../../api/records.ts";

export interface ResumePoint {
  readonly file: string;
  readonly pos: number;
  readonly gtids: string | null;
  /** The server whose files these are. Null in Debezium's offsets. */
  readonly server: string | null;
  /** When `file` was created, in seconds, if that is known. */
  readonly fileCreated: number | null;
  /** The tables' definitions at this point, in the form of `schema/definitions.ts`. */
  readonly definitions: string | null;
  /** False for a connector that release 0.4 started: its records keep their types. */
  readonly hasDebeziumTypes: boolean;
}

/** The effect of a lost position if the server has lost or rolled back changes that were read. */
export const TOPICS_ARE_AHEAD = "The topics may have changes that the tables lack";

/** The server can no longer send the changes that follow the offset. */
export class PositionLostError extends Error {
  readonly summary: string;

  constructor(reason: string, effect = "The binlog no longer has the changes that follow the offset") {
    const summary = `${effect}: ${reason.replace(/\.$/, "")}`;
    super(
      `${summary}. To start again with a snapshot, set snapshot.mode=when_needed, or stop the connector and reset ` +
        "its offsets. The offsets store the renames of masked and excluded columns, so add the new names to those " +
        "settings before a reset.",
    );
    this.summary = summary;
  }
}

interface LastChange {
  /** The position of its event in the offset's `file`. */
  readonly pos: number;
  /** Its index in that event. */
  readonly row: number;
  /** See `StreamOffsets.begin`. Releases up to 1.0.0-rc.1 did not store it. */
  readonly countsBegin?: boolean;
}

export interface StoredPoint extends ResumePoint {
  /** The last change that was read of the transaction. */
  readonly partial: LastChange | null;
  /** The GTID of that transaction, which `gtids` does not have yet. */
  readonly partialGtid: string | null;
  readonly isSnapshotIncomplete: boolean;
}

/** Releases up to 0.9 did not derive the positions that MariaDB 11.4 leaves out. Their offsets lack this field. */
export const EXACT_POSITIONS = { odradek_positions: "exact" } as const;

/** Makes the stream repeat the whole transaction at `pos`, and still expect its commit. */
export const beforeFirstChange = (pos: number): StoredPoint["partial"] => ({ pos, row: -1 });

/** Releases up to 0.9 stored a negative position on MariaDB 11.4, which names no change. */
function partialOf(start: number, offset: SourceMap): StoredPoint["partial"] {
  const { odradek_pos: pos, odradek_row: row, odradek_counts_begin: countsBegin } = offset;
  if (typeof pos !== "number" || typeof row !== "number") return null;
  return pos < 0 ? beforeFirstChange(start) : { pos, row, ...(typeof countsBegin === "boolean" && { countsBegin }) };
}

export function parseOffset(offset: SourceMap): StoredPoint {
  const { file, pos, gtids, snapshot, odradek_server: server } = offset;
  if (typeof file !== "string" || typeof pos !== "number" || pos !== pos >>> 0) {
    throw new Error("The offset must have a file, and a pos that is an unsigned 32-bit integer");
  }
  const isSnapshot = snapshot === "INITIAL" || snapshot === true || snapshot === "true";
  return {
    file,
    pos,
    gtids: typeof gtids === "string" ? gtids : null,
    server: typeof server === "string" ? server : null,
    fileCreated: typeof offset.odradek_file_created === "number" ? offset.odradek_file_created : null,
    definitions: typeof offset.odradek_tables === "string" ? offset.odradek_tables : null,
    hasDebeziumTypes: typeof server !== "string" || offset.odradek_types === "debezium",
    partial: partialOf(pos, offset),
    partialGtid: typeof offset.odradek_gtid === "string" ? offset.odradek_gtid : null,
    isSnapshotIncomplete: isSnapshot && offset.snapshot_completed !== true,
  };
}

/**
 * Keeps the last change that was read of a transaction, so that the stream after a snapshot still expects its commit.
 */
export function offsetAt(point: ResumePoint & Partial<Pick<StoredPoint, "partial">>, timeMicros: number): SourceMap {
  const { file, pos, gtids, server, fileCreated, definitions, hasDebeziumTypes } = point;
  const offset: Record<string, SourceMap[string]> = { ts_sec: Math.floor(timeMicros / 1e6), file, pos };
  if (gtids !== null) offset.gtids = gtids;
  offset.odradek_server = server;
  offset.odradek_positions = EXACT_POSITIONS.odradek_positions;
  if (fileCreated !== null) offset.odradek_file_created = fileCreated;
  if (hasDebeziumTypes) offset.odradek_types = "debezium";
  if (definitions !== null) offset.odradek_tables = definitions;
  if (point.partial) [offset.odradek_pos, offset.odradek_row] = [point.partial.pos, point.partial.row];
  if (point.partial?.countsBegin !== undefined) offset.odradek_counts_begin = point.partial.countsBegin;
  return offset;
}

export function withDefinitions(offset: SourceMap, definitions: string | null): SourceMap {
  return definitions === null ? offset : { ...offset, odradek_tables: definitions };
}

export function withSnapshot(offset: SourceMap, isComplete: boolean): SourceMap {
  return { ...offset, snapshot: "INITIAL", snapshot_completed: isComplete };
}
