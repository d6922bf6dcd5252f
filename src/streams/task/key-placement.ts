/**
 * Producers choose a partition by the bytes of the key, and so by its schema id. When they change to another version,
 * a key moves to a task that has none of its state. This finds such records, which would give wrong results in silence.
 */
import { partitionForKey } from "../../../protocol/partitioner.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { compareBytes } from "../bytes.ts";
import { describePosition, StreamsError } from "../errors.ts";
import { feedsStore, homeOfSource, partitionBytes } from "../topology/key-homes.ts";
import type { Plan } from "../topology/plan.ts";
import type { SourceSpec } from "../topology/specs.ts";
import type { Failures } from "./failures.ts";

/** @throws StreamsError */
export type KeyCheck = (key: unknown, record: ConsumerRecord) => void;

interface Host {
  readonly plan: Plan;
  readonly applicationId: string;
  readonly failures: Failures;
  partitionCount(topic: string): number;
}

const PREFIX_BYTES = 5;

/** Null if the source needs no check. */
export function placementCheck(source: SourceSpec, { topic }: { readonly topic: string }, host: Host): KeyCheck | null {
  const { keySerde } = source;
  if (source.isInternal || keySerde.stableKey === undefined || host.partitionCount(topic) === 1) return null;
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
      `Read ${topic} with stream(…).repartition(), and toTable() for a table, and reset the application.`;
    if (home.isFollowed && home.source === source) throw new StreamsError(problem);
    host.failures.warn(`placement ${topic}`, problem);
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
