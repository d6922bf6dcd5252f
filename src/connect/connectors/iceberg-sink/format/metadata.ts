/** A table's metadata file, and the updates of the REST catalog's protocol that the sink makes to it. */
import { type JsonValue, jsonText, parseJson } from "../../../../common/schemas/codec/json-value.ts";
import { lastIdOf, type TableSchema } from "./types.ts";

/** A bigint only beyond 2^53, so equal ids are identical. */
export type SnapshotId = number | bigint;
export type Properties = Readonly<Record<string, string>>;

export interface PartitionField {
  readonly "source-id": number;
  readonly "field-id": number;
  readonly name: string;
  readonly transform: string;
}

export interface PartitionSpec {
  readonly "spec-id": number;
  readonly fields: readonly PartitionField[];
}

interface SortField {
  readonly "source-id": number;
}

export interface Snapshot {
  readonly "snapshot-id": SnapshotId;
  readonly "parent-snapshot-id"?: SnapshotId;
  readonly "sequence-number": number;
  readonly "timestamp-ms": number;
  readonly "manifest-list": string;
  readonly "schema-id"?: number;
  readonly summary?: Properties;
}

export interface TableMetadata {
  readonly "format-version": number;
  readonly "table-uuid": string;
  readonly location: string;
  readonly "last-sequence-number": number;
  readonly "last-updated-ms": number;
  readonly "last-column-id": number;
  readonly "current-schema-id": number;
  readonly schemas: readonly TableSchema[];
  readonly "default-spec-id": number;
  readonly "partition-specs": readonly PartitionSpec[];
  readonly "last-partition-id": number;
  readonly "default-sort-order-id": number;
  readonly "sort-orders": readonly { readonly "order-id": number; readonly fields: readonly SortField[] }[];
  readonly properties?: Properties;
  readonly "current-snapshot-id"?: SnapshotId | null;
  readonly refs?: Readonly<Record<string, { readonly "snapshot-id": SnapshotId; readonly type: string }>>;
  readonly snapshots?: readonly Snapshot[];
  readonly statistics?: readonly { readonly "snapshot-id": SnapshotId }[];
  readonly "snapshot-log"?: readonly { readonly "snapshot-id": SnapshotId; readonly "timestamp-ms": number }[];
  readonly "metadata-log"?: readonly { readonly "metadata-file": string; readonly "timestamp-ms": number }[];
}

export interface NewTable {
  readonly schema: TableSchema;
  readonly spec: PartitionSpec;
  readonly properties: Properties;
}

export type Update =
  | { readonly action: "add-schema"; readonly schema: TableSchema; readonly "last-column-id": number }
  /** -1 stands for the schema that was added last. */
  | { readonly action: "set-current-schema"; readonly "schema-id": number }
  | { readonly action: "remove-schemas"; readonly "schema-ids": readonly number[] }
  | { readonly action: "add-snapshot"; readonly snapshot: Snapshot }
  | {
      readonly action: "set-snapshot-ref";
      readonly "ref-name": "main";
      readonly type: "branch";
      readonly "snapshot-id": SnapshotId;
    }
  | { readonly action: "remove-snapshots"; readonly "snapshot-ids": readonly SnapshotId[] }
  | { readonly action: "set-properties"; readonly updates: Properties };

export const FIRST_PARTITION_FIELD_ID = 1_000;

export const toJson = (value: object): string => jsonText(value as JsonValue);
export const fromJson = <T>(text: string): T => parseJson(text) as T;

/** @throws if the sink cannot write to such a table */
export function checkMetadata(name: string, metadata: TableMetadata | undefined): TableMetadata {
  const version = metadata?.["format-version"];
  if (version !== 2) throw new Error(`Table ${name} has format version ${version}; only version 2 is supported`);
  if (metadata?.properties?.["encryption.key-id"] !== undefined) {
    throw new Error(`Table ${name} is encrypted (encryption.key-id), which is not supported`);
  }
  return metadata as TableMetadata;
}

export function currentSchemaOf(metadata: TableMetadata): TableSchema {
  return metadata.schemas.find((schema) => schema["schema-id"] === metadata["current-schema-id"]) as TableSchema;
}

export function specOf(metadata: TableMetadata, id: number): PartitionSpec {
  return metadata["partition-specs"].find((spec) => spec["spec-id"] === id) as PartitionSpec;
}

/** The ids of the columns that a partition spec or a sort order refers to, also an earlier one. */
export function sourceIdsOf({ "partition-specs": specs, "sort-orders": orders }: TableMetadata): Set<number> {
  return new Set([...specs, ...orders].flatMap(({ fields }) => fields.map((field) => field["source-id"])));
}

export function currentIdOf(metadata: TableMetadata): SnapshotId | null {
  const id = metadata["current-snapshot-id"] ?? -1;
  return id === -1 ? null : id;
}

/** The snapshot and those of its ancestors that have not expired, newest first. */
export function ancestorsOf(metadata: TableMetadata, id: SnapshotId | null = currentIdOf(metadata)): Snapshot[] {
  const unvisited = new Map(metadata.snapshots?.map((snapshot) => [snapshot["snapshot-id"], snapshot]));
  const ancestors: Snapshot[] = [];
  for (let next = unvisited.get(id ?? -1); next !== undefined; next = unvisited.get(next["parent-snapshot-id"] ?? -1)) {
    unvisited.delete(next["snapshot-id"]);
    ancestors.push(next);
  }
  return ancestors;
}

export function numberProperty(metadata: TableMetadata, name: string, fallback: number): number {
  const text = metadata.properties?.[name] ?? "";
  return /^\d+$/.test(text) ? Number(text) : fallback;
}

export const nextSchemaIdOf = ({ schemas }: TableMetadata): number =>
  1 + schemas.reduce((last, each) => Math.max(last, each["schema-id"]), 0);

export function schemaUpdatesOf(metadata: TableMetadata, schema: TableSchema): Update[] {
  const id = nextSchemaIdOf(metadata);
  const lastId = Math.max(metadata["last-column-id"], lastIdOf(schema));
  return [
    { action: "add-schema", schema: { ...schema, "schema-id": id }, "last-column-id": lastId },
    { action: "set-current-schema", "schema-id": -1 },
  ];
}

export function firstMetadata(location: string, { schema, spec, properties }: NewTable): TableMetadata {
  return {
    "format-version": 2,
    "table-uuid": crypto.randomUUID(),
    location,
    "last-sequence-number": 0,
    "last-updated-ms": Date.now(),
    "last-column-id": lastIdOf(schema),
    "current-schema-id": schema["schema-id"],
    schemas: [schema],
    "default-spec-id": spec["spec-id"],
    "partition-specs": [spec],
    "last-partition-id": FIRST_PARTITION_FIELD_ID + spec.fields.length - 1,
    "default-sort-order-id": 0,
    "sort-orders": [{ "order-id": 0, fields: [] }],
    properties,
    refs: {},
    snapshots: [],
    "snapshot-log": [],
  };
}

export function applyUpdate(metadata: TableMetadata, update: Update): TableMetadata {
  const { snapshots = [], "snapshot-log": log = [] } = metadata;
  switch (update.action) {
    case "add-schema":
      return { ...metadata, schemas: [...metadata.schemas, update.schema], "last-column-id": update["last-column-id"] };
    case "set-current-schema": {
      const lastAdded = (metadata.schemas.at(-1) as TableSchema)["schema-id"];
      return { ...metadata, "current-schema-id": update["schema-id"] === -1 ? lastAdded : update["schema-id"] };
    }
    case "remove-schemas":
      return {
        ...metadata,
        schemas: metadata.schemas.filter((each) => !update["schema-ids"].includes(each["schema-id"])),
      };
    case "add-snapshot": {
      const { snapshot } = update;
      return {
        ...metadata,
        snapshots: [...snapshots, snapshot],
        "last-sequence-number": snapshot["sequence-number"],
        "last-updated-ms": Math.max(metadata["last-updated-ms"], snapshot["timestamp-ms"]),
      };
    }
    case "set-snapshot-ref": {
      const id = update["snapshot-id"];
      return {
        ...metadata,
        "current-snapshot-id": id,
        refs: { ...metadata.refs, main: { ...metadata.refs?.main, "snapshot-id": id, type: "branch" } },
        "snapshot-log": [...log, { "snapshot-id": id, "timestamp-ms": metadata["last-updated-ms"] }],
      };
    }
    case "remove-snapshots": {
      const removed = new Set(update["snapshot-ids"]);
      return {
        ...metadata,
        snapshots: snapshots.filter((snapshot) => !removed.has(snapshot["snapshot-id"])),
        // With a gap in the log, time travel would return a snapshot that was not current at that time.
        "snapshot-log": log.slice(log.findLastIndex((entry) => removed.has(entry["snapshot-id"])) + 1),
        ...(metadata.statistics && {
          statistics: metadata.statistics.filter((each) => !removed.has(each["snapshot-id"])),
        }),
      };
    }
    case "set-properties":
      return { ...metadata, properties: { ...metadata.properties, ...update.updates } };
  }
}
