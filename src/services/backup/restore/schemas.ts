/**
 * The schemas of a restore into a cluster that has a registry of its own. The records keep their bytes, so their
 * schemas must keep their ids.
 */
import { free } from "../../../../base/free-buffer.ts";
import { firstNames } from "../../../../base/text.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { FetchedRecords } from "../../../client/requests/fetched-records.ts";
import { RegistryComparison, SchemaConflict } from "../../foreign-schemas/same-ids.ts";
import { applySchemaRecords, SchemasTopicReader } from "../../foreign-schemas/schemas-topic.ts";
import { UsedVersions } from "../../foreign-schemas/used-versions.ts";
import type { ImportCommand } from "../../registry/id-import.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import { RegistryState, type StoredVersion } from "../../registry/state.ts";
import type { Archive } from "../archive/archive.ts";
import type { Segment } from "../archive/format.ts";
import { BackupError } from "../errors.ts";
import type { Transfer } from "../transfer.ts";
import { segmentsToRestore } from "./partition-restore.ts";
import { type PartitionPlan, planRestore, type TopicPlan, topicsAt } from "./plan.ts";
import type { SegmentReader } from "./segment-reader.ts";
import type { Selection } from "./selection.ts";
import type { Target } from "./target.ts";

export interface SchemaPlan {
  /** By their names in the backup. */
  readonly refusedTopics: ReadonlySet<string>;
  readonly imports: readonly ImportCommand[];
  /** Otherwise the imports only add subjects, and the records can be read without them. */
  readonly addsIds: boolean;
}

interface Sources {
  readonly client: Client;
  readonly archive: Archive;
  readonly transfer: Transfer;
  /** The readers use another registry than the cluster's. */
  readonly hasOtherRegistry?: boolean;
}

interface Planned {
  readonly topics: readonly TopicPlan[];
  readonly reader: SegmentReader;
  readonly problems: string[];
}

const NOTHING: SchemaPlan = { refusedTopics: new Set(), imports: [], addsIds: false };
const REMEDIES =
  "Restore into a cluster without schemas, and move the records from there with odradek consume --json and odradek replay --file, which writes this cluster's ids. If the readers here use another registry, add --other-registry.";

/** It changes nothing. @throws BackupError if it refuses every topic */
export async function planSchemas(sources: Sources, selection: Selection, planned: Planned): Promise<SchemaPlan> {
  const { notice } = sources.transfer.events;
  const copied = topicsAt(selection.point).find(({ name }) => name === SCHEMAS_TOPIC);
  const isRestored = selection.topics.get(SCHEMAS_TOPIC)?.target === SCHEMAS_TOPIC;
  if (copied === undefined || isRestored || sources.hasOtherRegistry) return NOTHING;
  let comparison: RegistryComparison;
  try {
    const own = await ownRegistry(sources.client);
    // The user has left `_schemas` out, and no id has another meaning.
    if (own === null) return NOTHING;
    comparison = new RegistryComparison(await registryInBackup(sources, selection), own);
  } catch (cause) {
    if (!(cause instanceof KafkaError || cause instanceof BackupError)) throw cause;
    const isDenied = cause instanceof KafkaError && cause.error === "TOPIC_AUTHORIZATION_FAILED";
    const reason = isDenied ? `That needs Read on ${SCHEMAS_TOPIC}.` : cause.message;
    const text = `The backup's schemas are neither compared with this cluster's nor restored, so the records' schema ids may mean other schemas here. ${reason}`;
    if (isDenied) notice(text);
    else planned.problems.push(text);
    return NOTHING;
  }
  const refusals = new Map<string, string>();
  const imports: ImportCommand[] = [];
  let addsIds = false;
  for (const topic of planned.topics) {
    const { target, stage } = selection.topics.get(topic.name) ?? { target: topic.name };
    if (stage === "released") continue;
    const named = comparison.versionsOf(topic.name);
    const versions = [
      ...named,
      ...(comparison.differs ? await otherVersions(comparison.source, planned.reader, topic, named) : []),
    ];
    try {
      imports.push(...comparison.plan(versions, topic.name, target));
      addsIds ||= versions.some((each) => comparison.meaningOf(each) === "absent");
    } catch (cause) {
      if (!(cause instanceof SchemaConflict)) throw cause;
      refusals.set(topic.name, `Topic ${topic.name} is not restored, because ${cause.message}.`);
    }
  }
  const refusal = [...refusals.values(), REMEDIES].join(" ");
  if (refusals.size > 0 && refusals.size === planned.topics.length) throw new BackupError(refusal);
  if (refusals.size > 0) planned.problems.push(refusal);
  if (imports.length > 0) notice(`The registry gets the backup's schemas, with their ids: ${subjectsOf(imports)}.`);
  return { refusedTopics: new Set(refusals.keys()), imports, addsIds };
}

const subjectsOf = (imports: readonly ImportCommand[]): string =>
  firstNames([...new Set(imports.map(({ subject }) => subject))]);

/** Call it before the first record is written. @throws BackupError if an id has been taken since the plan */
export async function restoreSchemas(
  target: Target,
  { imports, addsIds }: SchemaPlan,
  transfer: Transfer,
  problems: string[],
): Promise<void> {
  for (const [index, version] of imports.entries()) {
    try {
      await target.send({
        action: "importSchema",
        ...version,
        content: { ...version.content, references: [...version.content.references] },
      });
    } catch (cause) {
      if (!(cause instanceof KafkaError)) throw cause;
      if (cause.error === "DUPLICATE_RESOURCE") throw new BackupError(`${cause.message} Run the restore again.`);
      const text = `The schemas of ${subjectsOf(imports.slice(index))} are not restored: ${cause.message}`;
      if (addsIds) problems.push(`${text} Their records cannot be decoded, and other schemas can get their ids.`);
      else transfer.events.notice(text);
      return;
    }
  }
}

/** Null if the cluster has no schemas. @throws KafkaError */
async function ownRegistry(client: Client): Promise<RegistryState | null> {
  const [topic] = (await client.retry(() => client.metadata([SCHEMAS_TOPIC]))).topics;
  if (topic === undefined || topic.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION")) return null;
  check(topic);
  const reader = new SchemasTopicReader();
  await reader.catchUp(client, topic.topicId);
  return reader.state;
}

async function registryInBackup({ archive, transfer }: Sources, { point }: Selection): Promise<RegistryState> {
  const { topics, reader } = await planRestore(archive, transfer, point, new Set([SCHEMAS_TOPIC]), undefined);
  const state = new RegistryState();
  for (const plan of topics[0]?.partitions.slice(0, 1) ?? []) {
    for (const segment of segmentsToRestore(plan))
      await withRecords(reader, plan, segment, (fetched) => applySchemaRecords(state, fetched));
  }
  return state;
}

async function withRecords(
  reader: SegmentReader,
  plan: PartitionPlan,
  segment: Segment,
  use: (fetched: FetchedRecords) => void | Promise<void>,
): Promise<void> {
  const records = await reader.read(plan, segment);
  const position = { topic: plan.name, partition: plan.partition, fetchOffset: plan.startOffset };
  await use(new FetchedRecords({ ...position, records, abortedTransactions: null, checkCrcs: false }));
  free(records);
}

/**
 * The versions that a topic uses besides those of its subjects. It reads the first and last segment of each partition,
 * and the others only if those use such versions.
 */
async function otherVersions(
  source: RegistryState,
  reader: SegmentReader,
  { partitions }: TopicPlan,
  named: readonly StoredVersion[],
): Promise<StoredVersion[]> {
  const used = new UsedVersions(source, named);
  for (const readsEnds of [true, false]) {
    for (const plan of readsEnds || used.found.length > 0 ? partitions : []) {
      const segments = segmentsToRestore(plan);
      const isEnd = (index: number): boolean => index === 0 || index === segments.length - 1;
      for (const segment of segments.filter((_, index) => isEnd(index) === readsEnds))
        await withRecords(reader, plan, segment, (fetched) => used.scan(fetched));
    }
  }
  return used.found.sort((a, b) => a.version - b.version);
}
