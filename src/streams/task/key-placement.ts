/**
 * Finds input records whose key is in another partition than its state, or than the records that it joins. They would
 * give wrong results in silence. There are two causes:
 *
 * - Producers choose a partition by the bytes of the key, and so by its schema id. When they change to another version,
 *   a key moves to a task that has none of its state.
 * - The producers of two joined topics use different partitioners. That of librdkafka is not Java's.
 */
import { partitionForKey } from "../../../protocol/partitioner.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { compareBytes } from "../bytes.ts";
import { describePosition } from "../errors.ts";
import { actualSerde, hooksOf } from "../serde-hooks.ts";
import { builtInFormatOf } from "../serdes.ts";
import type { StateStore } from "../state/state-store.ts";
import { feedsStore, homeOfSource, joinedByKey, partitionBytes } from "../topology/key-homes.ts";
import type { Plan } from "../topology/plan.ts";
import type { SourceSpec } from "../topology/specs.ts";
import type { Failures } from "./failures.ts";
import { JoinedKeys } from "./joined-keys.ts";

/** @throws StreamsError */
export type KeyCheck = (key: unknown, record: KeyedPosition) => void;

type KeyedPosition = Pick<ConsumerRecord, "topic" | "partition" | "offset" | "key">;

interface Host {
  readonly plan: Plan;
  readonly applicationId: string;
  readonly failures: Failures;
  partitionCount(topic: string): number;
}

const PREFIX_BYTES = 5;

/** The tasks of a session share what they have seen. By the first source of a join. */
const samplesOfHosts = new WeakMap<Host, Map<SourceSpec, JoinedKeys>>();

const remedyFor = (topic: string): string =>
  `Read ${topic} with stream(…).repartition(), and toTable() for a table, and reset the application.`;

/** Enough for `JoinedKeys` to tell two partitioners apart. */
const STORED_KEYS_MAX = 256;

/**
 * After a restart, a table's records are not read again, so its stored keys take their place. A key that may have been
 * JSON is left out, because its producer may have spelled it with other bytes.
 */
export function checkStoredKeys(source: SourceSpec, place: TopicPartition, store: StateStore, host: Host): void {
  const { keySerde } = source;
  if (store.spec.sourceTopic !== place.topic || host.partitionCount(place.topic) === 1) return;
  const isJson = builtInFormatOf(actualSerde(keySerde)) === "Json";
  const check = isJson ? null : partitionerCheck(source, place.topic, host);
  if (check === null) return;
  let count = 0;
  for (const row of store.bytes.range(null, null)) {
    const key = store.keyOf(row.key);
    if (++count > STORED_KEYS_MAX || (typeof key === "object" && !(key instanceof Uint8Array))) return;
    const { stableKey } = hooksOf(keySerde);
    const bytes = stableKey === undefined ? row.key : stableKey(key, place.topic);
    if (bytes !== null) check(key, { ...place, offset: -1, key: bytes });
  }
}

/** Null if the source needs no check. */
export function placementCheck(source: SourceSpec, { topic }: { readonly topic: string }, host: Host): KeyCheck | null {
  if (source.isInternal || host.partitionCount(topic) === 1) return null;
  const [ofSchema, ofPartitioner] = [schemaCheck(source, topic, host), partitionerCheck(source, topic, host)];
  if (ofSchema === null || ofPartitioner === null) return ofSchema ?? ofPartitioner;
  return (key, record) => {
    ofSchema(key, record);
    ofPartitioner(key, record);
  };
}

function partitionerCheck(source: SourceSpec, topic: string, host: Host): KeyCheck | null {
  const { keySerde } = source;
  const joined = joinedByKey(host.plan, source);
  if (joined.length < 2) return null;
  const writtenOf = ({ key }: KeyedPosition): Uint8Array =>
    keySerde.partitionKey?.(key as Uint8Array) ?? (key as Uint8Array);
  const report = (misplaced: string, evidence: string): void =>
    host.failures.misplaced(
      misplaced,
      `${evidence} The producers of ${misplaced} do not use Java's partitioner; librdkafka's clients need ` +
        `partitioner=murmur2_random for it. ${remedyFor(misplaced)}`,
    );
  if (joined.some(({ isInternal }) => isInternal)) {
    const home = homeOfSource(host.plan, host.applicationId, source);
    return (key, record) => {
      const bytes = (home && partitionBytes(home, keySerde, key)) ?? writtenOf(record);
      const partition = partitionForKey(bytes, host.partitionCount(topic));
      if (partition === record.partition) return;
      // A key that is where its own bytes belong has another schema, which the other check reports.
      if (partitionForKey(writtenOf(record), host.partitionCount(topic)) === record.partition) return;
      report(topic, `The records that join ${describePosition(record)} are sent to partition ${partition}.`);
    };
  }
  const samples = samplesOfHosts.getOrInsertComputed(host, () => new Map());
  const keys = samples.getOrInsertComputed(joined[0] as SourceSpec, () => new JoinedKeys());
  return (_key, record) => {
    const conflict = keys.add(source.name, record, writtenOf(record), host.partitionCount(topic));
    if (conflict !== null) report(conflict.topic, conflict.evidence);
  };
}

function schemaCheck(source: SourceSpec, topic: string, host: Host): KeyCheck | null {
  const { keySerde } = source;
  if (hooksOf(keySerde).stableKey === undefined) return null;
  const home = homeOfSource(host.plan, host.applicationId, source);
  if (home === null || !feedsStore(host.plan, source)) return null;
  return (key, record) => {
    const bytes = record.key as Uint8Array;
    const written = keySerde.partitionKey?.(bytes) ?? bytes;
    const expected = partitionBytes(home, keySerde, key);
    if (expected === null || compareBytes(expected, written) === 0) return;
    const count = host.partitionCount(topic);
    const partition = partitionForKey(expected, count);
    // A producer with a partitioner of its own may well ignore the schema id.
    if (partition === record.partition || partitionForKey(written, count) !== record.partition) return;
    const isSpelling = differsInSpelling(written, expected);
    // Only the application's own records would go to another partition, and it sends none.
    if (isSpelling && !home.isFollowed) return;
    const difference = isSpelling
      ? "is JSON with spaces or escapes, which the application's own keys do not have"
      : `is encoded differently from the first key of ${home.topic}, as with another schema id`;
    const problem =
      `The key of ${describePosition(record)} ${difference}. ` +
      `Its state and the records that it joins belong in partition ${partition}. ` +
      remedyFor(topic);
    host.failures.misplaced(topic, problem);
  };
}

/** Whether both are the same JSON under the same schema id, as `{"id": 7}` and `{"id":7}` are. */
function differsInSpelling(written: Uint8Array, expected: Uint8Array): boolean {
  if (compareBytes(written.subarray(0, PREFIX_BYTES), expected.subarray(0, PREFIX_BYTES)) !== 0) return false;
  const textOf = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(PREFIX_BYTES)).toString();
  // Only an application with the registry's serde gets here, and the others should not load this module.
  const json: typeof import("../../common/schemas/codec/json-value.ts") = require("../../common/schemas/codec/json-value");
  try {
    return json.jsonText(json.parseJson(textOf(written))) === textOf(expected);
  } catch {
    return false;
  }
}
