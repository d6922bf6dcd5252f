/** The retry topics of a subscription: their names, and where a message goes from each when it fails. No I/O. */
import { KafkaJSNonRetriableError } from "../errors.ts";
import { checkOptions, expect, fromNumeral, is, type Rules, rule } from "../options.ts";
import type { RetryTopicsConfig } from "../types/consumer.ts";

const rules: Rules<RetryTopicsConfig> = { delays: is.array, deadLetterTopic: is.name, prefix: is.name };
/** Each delay is a topic for each subscribed topic. */
const DELAYS_MAX = 20;
const DELAY_MS_MAX = 3_650 * 86_400_000;
const delayRule = rule(
  "a number of ms from 0 to ten years",
  (value) => typeof value === "number" && value >= 0 && value <= DELAY_MS_MAX,
  fromNumeral,
);
/** PREFIX.TOPIC.retry-N, of any group. */
const RETRY_TOPIC_NAME = /^.+\..+\.retry-(\d+)$/;
const TOPIC_NAME = /^[\w.-]{1,249}$/;

/** A subscribed topic, or one of its retry topics. */
export interface Stage {
  readonly topic: string;
  /** The subscribed topic. */
  readonly source: string;
  /** How often the handler has failed on a message that is here. */
  readonly failureCount: number;
  readonly delayMs: number;
  /** Null after the last retry. */
  readonly next: Stage | null;
}

export interface RetryPlan {
  readonly deadLetterTopic: string;
  /** By topic name. The consumer reads all of them. */
  readonly stages: ReadonlyMap<string, Stage>;
  /** As in its stage, but also for a topic that only another member of the group reads. */
  failureCountOf(topic: string): number;
  /**
   * Adds the stages of a topic that a pattern has matched later, and returns them. A retry or dead-letter topic has
   * none.
   */
  addMatched(source: string): Stage[];
}

export const isRetryTopicName = (topic: string): boolean => RETRY_TOPIC_NAME.test(topic);

/**
 * `matched` has the subscribed topics that the application has not named, but a pattern has matched.
 * @throws KafkaJSNonRetriableError
 */
export function retryPlan(
  groupId: string,
  subscribed: readonly string[],
  given: RetryTopicsConfig,
  warn: (message: string) => void,
  matched: ReadonlySet<string> = new Set(),
): RetryPlan {
  const { delays = [], deadLetterTopic, prefix = groupId } = checkOptions("retryTopics", given, rules, warn);
  const delaysMs = [0, ...delays.map((delay) => Math.ceil(expect("delay of retryTopics", delay, delayRule)))];
  if (delays.length > DELAYS_MAX) throw new KafkaJSNonRetriableError(`retryTopics takes at most ${DELAYS_MAX} delays.`);
  checkName(expect("option deadLetterTopic of retryTopics", deadLetterTopic, is.name), "deadLetterTopic");
  const failureCountOf = (topic: string): number =>
    topic.startsWith(`${prefix}.`) ? Number(RETRY_TOPIC_NAME.exec(topic)?.[1] ?? -1) + 1 : 0;
  // Two groups that read each other's retry topics would create retry topics for those at each start, without end.
  const isLeftOut = (topic: string): boolean =>
    topic === deadLetterTopic || failureCountOf(topic) > 0 || (matched.has(topic) && isRetryTopicName(topic));
  const sources = subscribed.filter((topic) => !isLeftOut(topic));
  if (sources.length < subscribed.length) {
    const message = `The subscription includes retry or dead-letter topics (${subscribed.filter(isLeftOut).join(", ")})`;
    if (sources.length === 0) throw new KafkaJSNonRetriableError(`${message}, and no other.`);
    warn(`${message}; they are left out of it.`);
  }
  const stages = new Map<string, Stage>();
  const add = (source: string): Stage[] => {
    const added: Stage[] = [];
    for (let failureCount = delays.length; failureCount >= 0; failureCount--) {
      const topic = failureCount === 0 ? source : checkName(`${prefix}.${source}.retry-${failureCount - 1}`, "prefix");
      added.push({
        topic,
        source,
        failureCount,
        delayMs: delaysMs[failureCount] as number,
        next: added.at(-1) ?? null,
      });
    }
    for (const stage of added) stages.set(stage.topic, stage);
    return added;
  };
  for (const source of sources) add(source);
  const addMatched = (source: string): Stage[] => (isLeftOut(source) || isRetryTopicName(source) ? [] : add(source));
  if (stages.has(deadLetterTopic))
    throw new KafkaJSNonRetriableError(`The deadLetterTopic ${deadLetterTopic} is also a retry topic.`);
  return { deadLetterTopic, stages, failureCountOf, addMatched };
}

function checkName(topic: string, option: string): string {
  if (TOPIC_NAME.test(topic)) return topic;
  throw new KafkaJSNonRetriableError(
    `${topic} is no valid topic name, which has at most 249 letters, digits, ".", "_" and "-"; set the option ${option} of retryTopics.`,
  );
}
