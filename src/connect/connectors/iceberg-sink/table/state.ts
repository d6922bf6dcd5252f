/**
 * What the sink keeps in a table besides rows, such as its offsets. Every snapshot of the sink has all of it, so it is
 * committed with the rows and rolled back with them. The table's properties have the latest copy, for when another
 * engine has expired those snapshots.
 *
 * A short value is in the snapshot's summary. The metadata file holds every summary, so a long value is in the header
 * of the snapshot's manifest list instead, and the summary has its hash.
 */
import { hash } from "node:crypto";
import { readAvroFile } from "../format/avro-file.ts";
import {
  ancestorsOf,
  currentSchemaOf,
  numberProperty,
  type Properties,
  type Snapshot,
  type Update,
} from "../format/metadata.ts";
import { markOf, STATE_SNAPSHOT, sequenceOf, snapshotWithState } from "./lineage.ts";
import { progressNameOf, rolledBack, topicsNameOf } from "./progress.ts";
import { CREATED_BY, RETYPED_AT } from "./properties.ts";
import { hiddenListIn, REBUILD, rebuildAfterRollback, rebuildIn } from "./rebuild-state.ts";
import type { TableVersion } from "./table.ts";

const STATE_NAME = /^odradek\.(offsets|topics|key-log|rebuild)\./;
const SUMMARY_VALUE_LENGTH_MAX = 500;
/** Not JSON, so that version 0.4 stops at it instead of taking older offsets. */
const HASH_PREFIX = "sha256:";

const hashOf = (value: string): string => HASH_PREFIX + hash("sha256", value, "base64url").slice(0, 22);

const stateIn = (properties: Properties = {}): Properties =>
  Object.fromEntries(Object.entries(properties).filter(([name]) => STATE_NAME.test(name)));

export const hasState = ({ summary = {} }: Snapshot): boolean =>
  Object.keys(summary).some((name) => STATE_NAME.test(name));

/** That of all connectors, as of the current snapshot. @throws if a rollback has made it unknown */
export async function stateOf(table: TableVersion): Promise<Properties> {
  const latest = stateIn(table.metadata.properties);
  const source = await snapshotWithState(table, hasState);
  if (source === null) return latest;
  const state = { ...stateIn(source.summary) };
  for (const [name, value] of Object.entries(state)) {
    if (value.startsWith(HASH_PREFIX)) state[name] = await longValueOf(table, source, name);
  }
  // Only after a rollback do the properties differ.
  for (const [name, value] of Object.entries(latest).filter(([each, own]) => own !== state[each])) {
    // The topics stay, so that the table gets their deletions while it is written again.
    if (name.startsWith(topicsNameOf(""))) state[name] = value;
    if (name.startsWith(progressNameOf(""))) state[name] = progressAfterRollback(table, name, state[name] ?? "{}");
  }
  if (latest[REBUILD] !== undefined && latest[REBUILD] !== state[REBUILD]) {
    Object.assign(state, rebuildAfterRollback(latest, state, currentSchemaOf(table.metadata)));
  }
  // A rebuild that starts without files replaces the older ones anyway.
  const startsEmpty = rebuildIn(state)?.hiddenSchema && hiddenListIn(state) === null;
  if (!startsEmpty) checkNotBeforeRetype(table, source);
  return state;
}

async function longValueOf(table: TableVersion, source: Snapshot, name: string): Promise<string> {
  const value = source.summary?.[name];
  const latest = table.metadata.properties?.[name];
  if (latest !== undefined && hashOf(latest) === value) return latest;
  for (const { summary, "manifest-list": list } of [source, ...ancestorsOf(table.metadata)]) {
    const bytes = summary?.[name] === value ? await table.files.find(list) : null;
    const text = bytes === null ? undefined : readAvroFile(bytes).header.get(name);
    if (text !== undefined && hashOf(text) === value) return text;
  }
  throw new Error(
    `Cannot tell which records table ${table.name} has: it was rolled back to a snapshot whose value of ${name} ` +
      "has expired. Write to a new table.",
  );
}

function progressAfterRollback(
  { name: table, metadata: { properties = {} } }: TableVersion,
  name: string,
  restored: string,
): string {
  const isOwn = name === progressNameOf(properties[CREATED_BY] ?? "");
  const progress = rolledBack(JSON.parse(properties[name] as string), JSON.parse(restored), isOwn);
  if (progress !== null) return JSON.stringify(progress);
  throw new Error(
    `Cannot tell which records table ${table} has: it was rolled back to before the first commit of version 0.4. Move ` +
      `the connector's offsets back to where it began, remove the table property ${name}, and restart the task.`,
  );
}

/** A rollback brings back the old files but not the old schema. @throws if the table has such files */
function checkNotBeforeRetype({ name, metadata }: TableVersion, snapshot: Snapshot): void {
  const isEmpty = snapshot.summary?.["total-data-files"] === "0" && hiddenListIn(snapshot.summary) === null;
  if (isEmpty || sequenceOf(snapshot) >= numberProperty(metadata, RETYPED_AT, 0)) return;
  throw new Error(
    `Table ${name} was rolled back to before a column got another type, so its older rows have no value there. ` +
      `Set a later snapshot as the current one, or remove the table property ${RETYPED_AT} to accept that.`,
  );
}

/** Copies the state of a new snapshot to the table's properties. */
export function propertyUpdatesOf({ metadata }: TableVersion, snapshot: Snapshot, state: Properties): Update[] {
  if (!hasState(snapshot)) return [];
  const differing = Object.entries(state).filter(([name, value]) => metadata.properties?.[name] !== value);
  return [
    { action: "set-properties", updates: { ...Object.fromEntries(differing), [STATE_SNAPSHOT]: markOf(snapshot) } },
  ];
}

export function splitState(state: Properties): { summary: Properties; header: Properties } {
  const long = Object.entries(state).filter(([, value]) => value.length > SUMMARY_VALUE_LENGTH_MAX);
  return {
    summary: { ...state, ...Object.fromEntries(long.map(([name, value]) => [name, hashOf(value)])) },
    header: Object.fromEntries(long),
  };
}
