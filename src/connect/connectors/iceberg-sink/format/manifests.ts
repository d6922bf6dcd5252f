/** Reads and writes manifests, which list a table's files, and manifest lists. */
import { decimalOf, decimalValue } from "../../../../common/schemas/codec/decimal.ts";
import { doubleValue, type JsonObject, type JsonValue } from "../../../../common/schemas/codec/json-value.ts";
import { bufferOf } from "../../../values/schemas.ts";
import { readAvroFile, writeAvroFile } from "./avro-file.ts";
import { avroNameOf, FILE_FIELDS, MANIFEST_LIST, manifestSchemaOf } from "./manifest-schemas.ts";
import {
  currentSchemaOf,
  type Properties,
  type Snapshot,
  type SnapshotId,
  specOf,
  type TableMetadata,
  toJson,
} from "./metadata.ts";
import { type Partition, partitionTypesOf } from "./partitioning.ts";
import { bytesOfScalar, compareScalars } from "./scalars.ts";
import { decimalTypeOf, fixedBytesOf, type Scalar } from "./types.ts";

export const Content = { DATA: 0, POSITION_DELETES: 1, EQUALITY_DELETES: 2 } as const;
export const Status = { EXISTING: 0, ADDED: 1, DELETED: 2 } as const;

export interface TableFile {
  readonly content: number;
  readonly path: string;
  readonly format: string;
  readonly specId: number;
  readonly partition: Partition;
  readonly rows: number;
  readonly sizeBytes: number;
  /** The optional fields of its entry, such as the statistics, as Avro has them. */
  readonly details: JsonObject;
}

export interface Entry {
  readonly status: number;
  readonly snapshotId: SnapshotId;
  readonly sequence: number;
  readonly fileSequence: number | null;
  readonly file: TableFile;
}

/** An entry of a manifest list. `content` is 0 for data and 1 for deletes. */
export interface Manifest extends JsonObject {
  manifest_path: string;
  partition_spec_id: number;
  content: number;
  sequence_number: number;
  added_snapshot_id: SnapshotId;
}

const DETAILS = FILE_FIELDS.filter((field) => field.default === null).map(({ name }) => name);

export function readManifestList(bytes: Uint8Array): Manifest[] {
  const { type, records } = readAvroFile(bytes);
  // Writers differ in the names of the counts.
  const names = new Map(type.fields.map(({ name, properties }) => [idOf(properties.get("field-id")), name]));
  return records.map((record) => {
    const fields = MANIFEST_LIST.fields.map((field) => [
      field.name,
      record[names.get(field["field-id"]) ?? field.name] ?? (field.default === null ? null : 0),
    ]);
    return Object.fromEntries(fields);
  });
}

const idOf = (json: unknown): number | undefined => (json as { value?: number } | undefined)?.value;

/** `properties` go into the file's header, where readers ignore them. */
export function writeManifestList(
  snapshot: Snapshot,
  manifests: readonly Manifest[],
  properties: Properties,
): Uint8Array[] {
  const header = {
    ...properties,
    "snapshot-id": `${snapshot["snapshot-id"]}`,
    "parent-snapshot-id": `${snapshot["parent-snapshot-id"] ?? null}`,
    "sequence-number": `${snapshot["sequence-number"]}`,
    "format-version": "2",
  };
  return writeAvroFile(MANIFEST_LIST, header, manifests);
}

const liveRecordsIn = (bytes: Uint8Array): JsonObject[] =>
  readAvroFile(bytes).records.filter(({ status }) => status !== Status.DELETED);

/** The paths of the files that are still in the table. */
export const readManifestPaths = (bytes: Uint8Array): string[] =>
  liveRecordsIn(bytes).map((record) => (record.data_file as JsonObject).file_path as string);

/** The entries of the files that are still in the table. */
export function readManifest(metadata: TableMetadata, manifest: Manifest, bytes: Uint8Array): Entry[] {
  const specId = manifest.partition_spec_id;
  const types = partitionTypesOf(metadata, specOf(metadata, specId));
  return liveRecordsIn(bytes).map((record) => {
    const file = record.data_file as JsonObject;
    const values = Object.values(file.partition as JsonObject);
    const inherited = record.status === Status.ADDED ? manifest.sequence_number : null;
    return {
      status: record.status as number,
      snapshotId: (record.snapshot_id as SnapshotId | null) ?? manifest.added_snapshot_id,
      sequence: (record.sequence_number as number | null) ?? inherited ?? 0,
      fileSequence: (record.file_sequence_number as number | null) ?? inherited,
      file: {
        content: Number(file.content ?? Content.DATA),
        path: file.file_path as string,
        format: (file.file_format as string).toUpperCase(),
        specId,
        partition: types.map((type, at) => scalarOfAvro(type, values[at] ?? null)),
        rows: Number(file.record_count),
        sizeBytes: Number(file.file_size_in_bytes),
        details: Object.fromEntries(DETAILS.map((name) => [name, file[name] ?? null])),
      },
    };
  });
}

/** The entries have one spec, and are all data or all deletes. */
export function writeManifest(
  metadata: TableMetadata,
  snapshot: Snapshot,
  path: string,
  entries: readonly Entry[],
): { manifest: Manifest; chunks: Uint8Array[] } {
  const { specId, content } = (entries[0] as Entry).file;
  const spec = specOf(metadata, specId);
  const types = partitionTypesOf(metadata, spec);
  const names = spec.fields.map(({ name }) => avroNameOf(name));
  const records = entries.map(({ status, snapshotId, sequence, fileSequence, file }) => ({
    status,
    snapshot_id: snapshotId,
    sequence_number: sequence,
    file_sequence_number: fileSequence,
    data_file: {
      ...file.details,
      content: file.content,
      file_path: file.path,
      file_format: file.format,
      partition: Object.fromEntries(names.map((name, at) => [name, avroOfScalar(types[at]!, file.partition[at]!)])),
      record_count: file.rows,
      file_size_in_bytes: file.sizeBytes,
    },
  }));
  const header = {
    schema: toJson(currentSchemaOf(metadata)),
    "schema-id": `${metadata["current-schema-id"]}`,
    "partition-spec": toJson(spec.fields),
    "partition-spec-id": `${specId}`,
    "format-version": "2",
    content: content === Content.DATA ? "data" : "deletes",
  };
  const chunks = writeAvroFile(manifestSchemaOf(spec, types), header, records);
  const manifest: Manifest = {
    manifest_path: path,
    manifest_length: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
    partition_spec_id: specId,
    content: Math.min(content, 1),
    sequence_number: snapshot["sequence-number"],
    min_sequence_number: entries.reduce(
      (min, { status, sequence }) => (status === Status.DELETED ? min : Math.min(min, sequence)),
      snapshot["sequence-number"],
    ),
    added_snapshot_id: snapshot["snapshot-id"],
    partitions: summariesOf(types, entries),
  };
  for (const [name, status] of Object.entries(Status)) {
    const matching = entries.filter((entry) => entry.status === status);
    manifest[`${name.toLowerCase()}_files_count`] = matching.length;
    manifest[`${name.toLowerCase()}_rows_count`] = matching.reduce((sum, { file }) => sum + file.rows, 0);
  }
  return { manifest, chunks };
}

/**
 * Null if a reader would skip the manifest by mistake: Java orders UUIDs as signed numbers, and SQL engines order NaN
 * above the upper bound. A summary without bounds would mean that all values are null, so all summaries are left out.
 */
function summariesOf(types: readonly string[], entries: readonly Entry[]): JsonObject[] | null {
  const columns = types.map((_, at) => entries.map(({ file }) => file.partition[at] ?? null));
  if (types.includes("uuid") || columns.some((values) => values.some(Number.isNaN))) return null;
  return types.map((type, at) => summaryOf(type, columns[at] as Partition));
}

function summaryOf(type: string, values: Partition): JsonObject {
  const sorted = values.filter((value): value is Scalar => value !== null).sort(compareScalars);
  const [lower = null, upper = null] = [sorted[0], sorted.at(-1)].map((end) =>
    end === undefined ? null : bytesOfScalar(type, end).toString("base64"),
  );
  return {
    contains_null: values.includes(null),
    contains_nan: false,
    lower_bound: lower,
    upper_bound: upper,
  };
}

function scalarOfAvro(type: string, json: JsonValue): Scalar | null {
  if (json === null || type === "string" || type === "boolean") return json as Scalar | null;
  if (type.startsWith("decimal")) return decimalOf(json)?.unscaled ?? null;
  if (type === "uuid" && (json as string).length === 36)
    return Buffer.from((json as string).replaceAll("-", ""), "hex");
  if (type === "binary" || fixedBytesOf(type) !== null) return Buffer.from(json as string, "base64");
  if (type === "float") return Math.fround(Number(json));
  return type === "long" || type.startsWith("time") ? BigInt(json as number) : Number(json);
}

function avroOfScalar(type: string, value: Scalar | null): JsonValue {
  const decimal = decimalTypeOf(type);
  if (value !== null && decimal !== null) return decimalValue({ unscaled: value as bigint, scale: decimal.scale });
  if (value instanceof Uint8Array) return bufferOf(value).toString("base64");
  return typeof value === "number" ? doubleValue(value) : value;
}
