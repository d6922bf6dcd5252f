/**
 * Two reasons why an input record's key can be in another partition than its state, or than the records that it joins:
 *
 * - Producers choose a partition by the bytes of the key, and so by its schema id. When they change to another version,
 *   a key moves to a task that has none of its state.
 * - The producers of two joined topics use different partitioners. That of librdkafka is not Java's.
 */
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { compareBytes } from "../bytes.ts";
import { describePosition } from "../errors.ts";
import { hooksOf } from "../serde-hooks.ts";
import { feedsStore, homeOfSource, joinedByKey, partitionBytes } from "../topology/key-homes.ts";
import type { Plan } from "../topology/plan.ts";
import type { PlacedKey, SourceSpec } from "../topology/specs.ts";
import type { Failures } from "./failures.ts";
import { JoinedKeys } from "./joined-keys.ts";
import { otherPartitioner, repartitionAdvice } from "./placement-advice.ts";

/** @throws StreamsError */
export type KeyCheck = (record: PlacedKey) => void;

export interface PlacementHost {
  readonly plan: Plan;
  readonly applicationId: string;
  readonly failures: Failures;
  partitionCount(topic: string): number;
}

const PREFIX_BYTES = 5;

/** The tasks of a session share what they have seen. By the first source of a join. */
const samplesOfHosts = new WeakMap<PlacementHost, Map<SourceSpec, JoinedKeys>>();

/** The bytes by which its producer has chosen the partition. */
export const writtenKey = ({ source, key }: PlacedKey): Uint8Array => source.keySerde.partitionKey?.(key) ?? key;

/** `explain` returns the message for a topic whose keys are misplaced for another reason, or null. */
export function partitionerCheck(
  source: SourceSpec,
  topic: string,
  host: PlacementHost,
  explain: (misplaced: string, evidence: string) => string | null,
): KeyCheck | null {
  const { keySerde } = source;
  const joined = joinedByKey(host.plan, source);
  if (joined.length < 2) return null;
  const report = (misplaced: string, evidence: string): void =>
    host.failures.misplaced(misplaced, explain(misplaced, evidence) ?? `${evidence} ${otherPartitioner(misplaced)}`);
  if (joined.some(({ isInternal }) => isInternal)) {
    const home = homeOfSource(host.plan, host.applicationId, source);
    return (record) => {
      const bytes = (home && partitionBytes(home, keySerde, record.decoded)) ?? writtenKey(record);
      const partition = partitionForKey(bytes, host.partitionCount(topic));
      if (partition === record.partition) return;
      // A key that is where its own bytes belong has another schema, which the other check reports.
      if (partitionForKey(writtenKey(record), host.partitionCount(topic)) === record.partition) return;
      report(topic, `The records that join ${describePosition(record)} are sent to partition ${partition}.`);
    };
  }
  const samples = samplesOfHosts.getOrInsertComputed(host, () => new Map());
  const keys = samples.getOrInsertComputed(joined[0] as SourceSpec, () => new JoinedKeys());
  return (record) => {
    const conflict = keys.add(source.name, record, writtenKey(record), host.partitionCount(topic));
    if (conflict !== null) report(conflict.topic, conflict.evidence);
  };
}

export function schemaCheck(source: SourceSpec, topic: string, host: PlacementHost): KeyCheck | null {
  const { keySerde } = source;
  if (hooksOf(keySerde).stableKey === undefined) return null;
  const home = homeOfSource(host.plan, host.applicationId, source);
  if (home === null || !feedsStore(host.plan, source)) return null;
  return (record) => {
    const { decoded: key, key: bytes } = record;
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
      repartitionAdvice(topic);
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
