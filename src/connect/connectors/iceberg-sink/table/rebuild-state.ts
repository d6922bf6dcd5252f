/**
 * What a table remembers about the latest time that its source table was read again (ADR 59), and where the new version
 * of the table is while readers still see the old one (ADR 60).
 *
 * The new version is not a second table. Each snapshot that the sink commits during a rebuild has two manifest lists:
 * the ordinary one, which keeps listing the old files, and a hidden one, which only the sink's state names. The new
 * schema is in that state too. So claims, offsets and rollbacks cover both versions with one commit.
 */
import { type CopyState, NEW_SNAPSHOT, newCopy, type SnapshotEnd } from "../../sink-support/copy-machine.ts";
import type { Properties, TableMetadata } from "../format/metadata.ts";
import { lastIdOf, type TableSchema } from "../format/types.ts";

export const REBUILD = "odradek.rebuild.state";
/** The file name of the hidden manifest list. It is short, so it is always in a snapshot's summary. */
export const HIDDEN_LIST = "odradek.rebuild.files";
/** Stands for no hidden files. The state cannot lose an entry, because the table's properties would keep it. */
export const NO_HIDDEN_LIST = "none";

export interface RebuildState {
  /** The topic that the sink consumes. Ids of different topics cannot be compared. */
  readonly topic: string;
  /** The name that the source has for that topic, for the command that asks for another reading. */
  readonly sourceTopic: string;
  readonly readingId: number;
  /** False while only records from after the reading were seen. Retention may have deleted the reading itself. */
  readonly hasSeenReading: boolean;
  /** False while only deletions without a schema were seen. They show the new key, but not the other columns. */
  readonly knowsColumns: boolean;
  /** Null until a task has seen that the source has finished. */
  readonly end: SnapshotEnd | null;
  /** The schema of the new version. Null once that version is published. */
  readonly hiddenSchema: TableSchema | null;
  /** The source table was dropped during its reading, so there is no new version. */
  readonly isAbandoned?: boolean;
}

/** The state for `stepCopy`. Its snapshot never ends, because a rollback can take the publication back. */
export function copyStateOf({ topic, sourceTopic, readingId: id, hasSeenReading, end }: RebuildState): CopyState {
  const snapshot = { ...NEW_SNAPSHOT, mode: "rebuild", hasRows: hasSeenReading } as const;
  return { ...newCopy({ topic, sourceTopic }), id, snapshot, supersedes: true, end };
}

/** What a table stores of a result of `stepCopy`. */
export function storedPartOf({
  topic,
  sourceTopic,
  id,
  snapshot,
  end,
}: CopyState): Omit<RebuildState, "knowsColumns" | "hiddenSchema"> {
  return { topic, sourceTopic, readingId: id, hasSeenReading: snapshot?.hasRows ?? true, end };
}

export const rebuildIn = (state: Properties): RebuildState | null => JSON.parse(state[REBUILD] ?? "null");

export function hiddenListIn(state: Properties = {}): string | null {
  const name = state[HIDDEN_LIST] ?? NO_HIDDEN_LIST;
  return name === NO_HIDDEN_LIST ? null : name;
}

/** The metadata as it would be if the hidden schema were the current one. */
export function withHiddenSchema(metadata: TableMetadata, schema: TableSchema | null): TableMetadata {
  if (schema === null) return metadata;
  const id = schema["schema-id"];
  return {
    ...metadata,
    schemas: [...metadata.schemas.filter((each) => each["schema-id"] !== id), schema],
    "current-schema-id": id,
    "last-column-id": Math.max(metadata["last-column-id"], lastIdOf(schema)),
  };
}

/**
 * The state's entries for a table that was rolled back from the state `latest` to the state `restored`.
 *
 * A rollback takes back files and offsets, but never the schema. What the sink has learned about the reading also stays
 * true. So the latest entry is kept, and only the hidden files follow the offsets: after a rollback to the middle of a
 * rebuild they are those of that moment, and after one to before its start there are none, because all records of the
 * reading will be read again.
 */
export function rebuildAfterRollback(latest: Properties, restored: Properties, schema: TableSchema): Properties {
  const [now, then] = [rebuildIn(latest) as RebuildState, rebuildIn(restored)];
  const hadStarted = then?.readingId === now.readingId && then.knowsColumns === now.knowsColumns;
  const wasPublished = now.isAbandoned || (hadStarted && then.hiddenSchema === null);
  return {
    [REBUILD]: JSON.stringify({ ...now, hiddenSchema: wasPublished ? null : (now.hiddenSchema ?? schema) }),
    [HIDDEN_LIST]: (hadStarted ? hiddenListIn(restored) : null) ?? NO_HIDDEN_LIST,
  };
}
