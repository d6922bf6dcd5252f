/**
 * Keeps a partition writable while it is copied. Kafka caps its minimum ISR at its number of replicas, but counts those
 * that are being added. So with min.insync.replicas=2, a partition with one replica accepts acks=all until a second one
 * is added, and then rejects it until that one has caught up.
 *
 * For the time of such a copy, the topic gets the minimum that the partition had in effect. A mark among the topic's
 * throttled replicas records the earlier setting, so that any later mover can restore it.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { type TopicFacts, violationsOf } from "../../broker/config/policies/violations.ts";
import { THROTTLED_REPLICAS } from "../../broker/config/throttle-names.ts";
import type { LoweredMinimum } from "../../broker/metadata/lowered-minimum.ts";
import { covering, policiesIn } from "../../broker/metadata/topic-policies.ts";
import type { ClusterAccess } from "./cluster/access.ts";
import { configChange, MIN_ISR, minIsrs, writeConfigs } from "./cluster/configs.ts";
import { type Copy, holdsMarks, throttleOnly } from "./throttles.ts";

/**
 * Gives these topics the throttles and the minimum ISR that `copies` need, and updates `lowered`. A mark is written
 * before its minimum is lowered, and removed after it is restored.
 */
export async function configureCopies(
  access: ClusterAccess,
  topics: ReadonlySet<string>,
  copies: readonly Copy[],
  lowered: Map<string, LoweredMinimum>,
): Promise<void> {
  if (topics.size === 0) return;
  const minIsrOf = await minIsrs(access, topics);
  const due = new Map<string, number>();
  for (const topic of topics) {
    const fewest = Math.min(...copies.flatMap((copy) => (copy.topic === topic ? copy.from.length : [])));
    const earlier = lowered.get(topic);
    if (earlier !== undefined && fewest === Infinity) {
      await restore(access, topic, earlier);
      lowered.delete(topic);
    } else if (fewest < (earlier?.minimum ?? minIsrOf(topic))) {
      lowered.set(topic, { minimum: fewest, own: earlier ? earlier.own : await ownMinimum(access, topic) });
      due.set(topic, fewest);
    }
  }
  const marked = await throttleOnly(access, topics, copies, lowered);
  for (const [topic, minimum] of due) {
    if (!marked.has(topic) || !(await tryLowering(access, topic, minimum))) lowered.delete(topic);
  }
}

/** Those of the topics whose minimum `configureCopies` could not lower from 2 to 1. */
export async function withFixedMinimum(access: ClusterAccess, topics: readonly string[]): Promise<Set<string>> {
  if (topics.length === 0) return new Set();
  const { policies } = policiesIn(await access.clusterConfigs());
  const isForbidden = (name: string): boolean => {
    const withMinimum = (value: string): TopicFacts => {
      return { name, partitions: 1, replicas: 2, overrides: new Map([[MIN_ISR, value]]), defaults: new Map() };
    };
    return covering(policies, name).some((each) => violationsOf(each, withMinimum("1"), withMinimum("2")).length > 0);
  };
  const lists = await access.topicConfigs(topics, THROTTLED_REPLICAS);
  return new Set([...lists].flatMap(([topic, configs]) => (isForbidden(topic) || !holdsMarks(configs) ? topic : [])));
}

/** A topic policy's minimum holds during a move too. */
async function tryLowering(access: ClusterAccess, topic: string, minimum: number): Promise<boolean> {
  try {
    await setMinimum(access, topic, minimum);
    return true;
  } catch (failure) {
    if (failure instanceof KafkaError && failure.error === "POLICY_VIOLATION") return false;
    throw failure;
  }
}

/** A value that an operator has set during the copy stays. */
async function restore(access: ClusterAccess, topic: string, { minimum, own }: LoweredMinimum): Promise<void> {
  // A broker whose metadata is behind still reports the earlier setting.
  if ([minimum, own].includes(await ownMinimum(access, topic))) await setMinimum(access, topic, own);
}

async function ownMinimum(access: ClusterAccess, topic: string): Promise<number | null> {
  const text = await access.ownTopicConfig(topic, MIN_ISR);
  return text === null ? null : Number(text);
}

function setMinimum(access: ClusterAccess, topic: string, minimum: number | null): Promise<void> {
  return writeConfigs(access, [configChange("topic", topic, [[MIN_ISR, minimum?.toString() ?? null]])]);
}
