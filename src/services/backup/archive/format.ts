/** The JSON objects of a backup: manifests and indexes (ADR 43). Segments are plain record batches. */
import * as v from "valibot";
import { crc32c } from "../../../../protocol/records/crc32c.ts";
import { BackupError, DamagedObject } from "../errors.ts";

export const FORMAT_VERSION = 1;

const integer = v.pipe(v.number(), v.safeInteger());
const count = v.pipe(integer, v.minValue(0));
const timeMs = v.pipe(count, v.maxValue(8.64e15));
/** Such keys are read and deleted, so none may lead out of the location. */
const key = v.pipe(v.string(), v.regex(/^data\/\d+-[\da-f]+\/\w[\w.-]*$/));

const storedObject = v.object({ key, sizeBytes: count, crc32c: count });
export type StoredObject = v.InferOutput<typeof storedObject>;

/** A transaction without its marker. The timestamp is that of its last batch. */
const openTransaction = v.object({ producerId: v.number(), epoch: integer, timestamp: v.number() });
export type OpenTransaction = v.InferOutput<typeof openTransaction>;

const segment = v.object({
  ...storedObject.entries,
  logId: v.string(),
  /** The end of the segment before it. Compaction may have removed the first offsets. */
  fromOffset: count,
  endOffset: count,
  maxTimestamp: v.number(),
  /** The lowest of its batches' maximum timestamps. Absent in backups of 0.4. */
  minTimestamp: v.optional(v.number()),
  /** Those that are open before its first batch. Null if it has no transactional batch. */
  transactions: v.nullable(v.array(openTransaction)),
});
export type Segment = v.InferOutput<typeof segment>;

export const indexSchema = v.array(segment);

const partition = v.object({
  /** Segments with one id are one unbroken history. A gap or a divergence begins a new one. */
  logId: v.string(),
  startOffset: count,
  /** The high watermark at the time of the backup. */
  endOffset: count,
  /** Beyond `endOffset` there may be more, which shows the transactions that were being committed. */
  copiedOffset: count,
  /** The log had everything that the partition had at this time, or was begun then. */
  caughtUpMs: timeMs,
  /** When the log was begun. Absent in backups up to 0.7. */
  begunMs: v.optional(timeMs),
  /** The partition's, when `lastBatch` was last found there. */
  leaderEpoch: integer,
  lastBatch: v.nullable(v.object({ baseOffset: count, lastOffset: count, leaderEpoch: integer, crc: v.number() })),
  highestEpoch: integer,
  highestProducerId: v.number(),
  /** The log was begun because the partition had lost copied records. */
  followsDivergence: v.optional(v.boolean()),
  /** No broker accepts a batch of this log, so it cannot be restored until its start has passed the offset. */
  unrestorable: v.optional(v.object({ offset: count, cause: v.string() })),
  /** At `copiedOffset`. */
  transactions: v.array(openTransaction),
});
export type PartitionState = v.InferOutput<typeof partition>;

const topic = v.object({
  name: v.pipe(v.string(), v.regex(/^[\w.-]+$/)),
  topicId: v.string(),
  replicationFactor: count,
  settings: v.record(v.string(), v.string()),
  /** The retention and cleanup settings that the broker reported as defaults. Absent in backups of 0.4. */
  defaults: v.optional(v.record(v.string(), v.string())),
  partitions: v.array(partition),
});
export type TopicState = v.InferOutput<typeof topic>;

const group = v.object({
  groupId: v.string(),
  offsets: v.array(v.object({ topic: v.string(), partition: count, offset: count, metadata: v.string() })),
  /** Of a Streams application: its transactions in the backup are exactly those that led to these offsets (ADR 47). */
  matchesChangelogs: v.optional(v.boolean()),
});
export type GroupState = v.InferOutput<typeof group>;

const acl = v.object({
  resourceType: integer,
  resourceName: v.string(),
  patternType: integer,
  principal: v.string(),
  host: v.string(),
  operation: integer,
  permissionType: integer,
});

const quota = v.object({
  entity: v.array(v.object({ entityType: v.string(), entityName: v.nullable(v.string()) })),
  values: v.array(v.object({ key: v.string(), value: v.number() })),
});
export type Quota = v.InferOutput<typeof quota>;

const base64 = v.pipe(v.string(), v.base64());

/** One SCRAM credential. `mechanism` is Kafka's id. */
const user = v.object({
  name: v.string(),
  mechanism: v.picklist([1, 2]),
  iterations: count,
  /** Only if the operator has asked for credentials. */
  keys: v.optional(v.object({ salt: base64, storedKey: base64, serverKey: base64 })),
});
export type ScramUser = v.InferOutput<typeof user>;

/** The dynamic settings of one resource. The broker "" stands for all. A null value is one that Kafka's API hides. */
const dynamicSettings = v.object({
  type: v.picklist(["broker", "group", "clientMetrics"]),
  name: v.string(),
  settings: v.record(v.string(), v.nullable(v.string())),
});
export type DynamicSettings = v.InferOutput<typeof dynamicSettings>;

/** The coordinator has shown a transaction of this epoch and start time as ongoing. */
const transactionStart = v.object({ producerId: v.number(), epoch: integer, timeMs: v.number() });
export type TransactionStart = v.InferOutput<typeof transactionStart>;

/** Where the transactions of each producer end in a backup (ADR 47). Backups of 0.4 have only the first list. */
const producerCuts = v.object({
  /** The partitions' `endOffset` splits none of their transactions. */
  settledProducers: v.array(v.number()),
  /** The same for later readings. `ends` has the partitions, by name, whose offset is not their `endOffset`. */
  laterCuts: v.optional(v.array(v.object({ producerIds: v.array(v.number()), ends: v.record(v.string(), count) })), []),
  /** For the producers that no reading has settled. All of these transactions were ongoing after the first reading. */
  transactionStarts: v.optional(v.array(transactionStart), []),
});
export type ProducerCuts = v.InferOutput<typeof producerCuts>;

/** Topics or partitions that vanished from the cluster between two backups. */
const loss = v.object({
  /** The first few. */
  names: v.array(v.string()),
  count,
  /** The time of the last backup that has them. */
  lastGoodMs: timeMs,
  noticedMs: timeMs,
  /** When a run warned that `--keep` will remove that backup. */
  warnedMs: v.nullable(timeMs),
  /** No topic was left, and the operator has neither restored them nor accepted the loss. */
  isTotal: v.boolean(),
});
export type Loss = v.InferOutput<typeof loss>;

export const manifestSchema = v.object({
  sequence: count,
  /** Its new objects are in `data/SEQUENCE-WRITER/`. */
  writer: v.string(),
  clusterId: v.string(),
  timeMs,
  /** False for the checkpoint of a long run, which the next run continues but which cannot be restored. */
  isComplete: v.boolean(),
  topics: v.array(topic),
  groups: v.array(group),
  /** With their start offsets. These three are absent in backups up to 0.7. */
  shareGroups: v.optional(v.array(group)),
  groupConfigs: v.optional(v.array(v.omit(dynamicSettings, ["type"]))),
  /** A phrase for each kind of state that the cluster had, and that the backup was not asked or able to keep. */
  leftOut: v.optional(v.array(v.string())),
  ...producerCuts.entries,
  /** The offsets of all `groups` match the transactions (ADR 88). Absent in backups up to 0.8, like `features`. */
  isRecoveryPoint: v.optional(v.boolean()),
  features: v.optional(v.record(v.string(), count)),
  /** Of a few topics that are not in the backup. Absent in backups of 0.4, like `losses`. */
  otherTopicIds: v.optional(v.array(v.string())),
  /** Those whose last good backup the location still had, oldest first. A checkpoint lists none. */
  losses: v.optional(v.array(loss)),
  acls: v.array(acl),
  quotas: v.array(quota),
  /** Each with its JSON. Missing if there are none. */
  topicPolicies: v.optional(v.array(v.object({ name: v.string(), text: v.string() }))),
  maskingRules: v.optional(v.array(v.object({ name: v.string(), text: v.string() }))),
  /** These two are there only if the operator has asked for them. */
  users: v.optional(v.array(user)),
  dynamicSettings: v.optional(v.array(dynamicSettings)),
  /** The selected topics that are left out because a restore was filling them, with the time that it restores. */
  beingRestored: v.optional(v.array(v.object({ name: v.string(), timeMs }))),
  /** What the backup lacks. */
  problems: v.array(v.string()),
  /** They list all segments of the topics, oldest first, and may list some that are no longer needed. */
  indexes: v.array(storedObject),
  /** Objects that no manifest from this one on needs. */
  released: v.array(key),
});
export type Manifest = v.InferOutput<typeof manifestSchema>;

const checksumOf = (content: unknown): number => crc32c(Buffer.from(JSON.stringify(content)));

export function encode(content: unknown): Uint8Array {
  return Buffer.from(`${JSON.stringify({ version: FORMAT_VERSION, crc32c: checksumOf(content), content })}\n`);
}

const envelope = v.object({ version: count, crc32c: count, content: v.nonOptional(v.unknown()) });

/** @throws DamagedObject, BackupError */
export function decode<Content>(name: string, bytes: Uint8Array, schema: v.GenericSchema<unknown, Content>): Content {
  let outer: v.InferOutput<typeof envelope>;
  let checksum: number;
  try {
    outer = v.parse(envelope, JSON.parse(new TextDecoder().decode(bytes)));
    checksum = checksumOf(outer.content);
  } catch {
    throw new DamagedObject(name, "is corrupt: it is not the JSON of a backup");
  }
  if (outer.version !== FORMAT_VERSION) {
    throw new BackupError(`Object ${name} has format version ${outer.version}; this release reads ${FORMAT_VERSION}.`);
  }
  if (checksum !== outer.crc32c) throw new DamagedObject(name, "is corrupt: its checksum is wrong");
  const result = v.safeParse(schema, outer.content, { abortEarly: true });
  if (result.success) return result.output;
  throw new DamagedObject(name, `is corrupt: ${v.getDotPath(result.issues[0]) ?? "its content"} is invalid`);
}

export const timeText = (ms: number): string => new Date(ms).toISOString();
