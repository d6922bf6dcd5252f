/** What the settings of one group must keep, with the broker's bounds. As Kafka's GroupConfig.validate. */

import { type Parsed, parseValue } from "../../common/config/value.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { groupDefaults } from "./inherit.ts";
import { groupConfigs } from "./table.ts";

/** In the order of Apache's checks: a group setting and the middle of the broker's two bounds. */
const bounded: readonly (readonly [name: string, prefix: string, rest: string])[] = [
  ["consumer.heartbeat.interval.ms", "group.consumer", "heartbeat.interval.ms"],
  ["consumer.session.timeout.ms", "group.consumer", "session.timeout.ms"],
  ["consumer.assignment.interval.ms", "group.consumer", "assignment.interval.ms"],
  ["share.heartbeat.interval.ms", "group.share", "heartbeat.interval.ms"],
  ["share.session.timeout.ms", "group.share", "session.timeout.ms"],
  ["share.record.lock.duration.ms", "group.share", "record.lock.duration.ms"],
  ["share.delivery.count.limit", "group.share", "delivery.count.limit"],
  ["share.partition.max.record.locks", "group.share", "partition.max.record.locks"],
  ["share.assignment.interval.ms", "group.share", "assignment.interval.ms"],
  ["streams.heartbeat.interval.ms", "group.streams", "heartbeat.interval.ms"],
  ["streams.session.timeout.ms", "group.streams", "session.timeout.ms"],
  ["streams.num.standby.replicas", "group.streams", "standby.replicas"],
  ["streams.assignment.interval.ms", "group.streams", "assignment.interval.ms"],
  ["streams.task.offset.interval.ms", "group.streams", "task.offset.interval.ms"],
  ["streams.num.warmup.replicas", "group.streams", "warmup.replicas"],
];

export const DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name";

/** @throws ConfigError, which the APIs answer as INVALID_CONFIG */
export function validateGroupConfigs(after: ReadonlyMap<string, string>, broker: ReadonlyMap<string, Parsed>): void {
  for (const name of after.keys()) {
    if (!groupConfigs.has(name)) throw new ConfigError(`Unknown group config name: ${name}`);
  }
  requireDistinctTags("streams.rack.aware.assignment.tags", after);
  const values = new Map(groupDefaults(broker));
  for (const row of groupConfigs.values()) {
    const text = after.get(row.name);
    if (text !== undefined) values.set(row.name, parseValue(row, text));
  }
  const number = (name: string): number => values.get(name)?.value as number;
  for (const [name, prefix, rest] of bounded) {
    if (!after.has(name)) continue;
    const [min, max] = ["min", "max"].map((end) => broker.get(`${prefix}.${end}.${rest}`)?.value as number | undefined);
    if (number(name) < (min ?? -Infinity) || number(name) > (max ?? Infinity)) {
      throw new ConfigError(`${name} must be ${rangeOf(min, max)}`);
    }
  }
  const assignor = values.get("streams.assignor.name")?.text;
  if (after.has("streams.assignor.name") && assignor !== "sticky") {
    throw new ConfigError(
      `streams.assignor.name '${assignor}' is not a registered task assignor. Registered assignors are: [sticky].`,
    );
  }
  for (const kind of ["consumer", "share", "streams"]) {
    const session = `${kind}.session.timeout.ms`;
    const heartbeat = `${kind}.heartbeat.interval.ms`;
    if (number(session) <= number(heartbeat)) throw new ConfigError(`${session} must be greater than ${heartbeat}`);
  }
  if (values.get(DEAD_LETTER_TOPIC)?.text?.startsWith("__") === true) {
    throw new ConfigError(`${DEAD_LETTER_TOPIC}: DLQ topic name must not start with '__'`);
  }
}

function rangeOf(min: number | undefined, max: number | undefined): string {
  if (min === undefined) return `less than or equal to ${max}`;
  return max === undefined ? `greater than or equal to ${min}` : `in the range ${min} to ${max} inclusive.`;
}

/** Checks the text as it was given: parsing drops duplicates. @throws ConfigError */
export function requireDistinctTags(name: string, texts: ReadonlyMap<string, string>): void {
  const tags = (texts.get(name) ?? "").split(",").map((tag) => tag.trim());
  if (new Set(tags).size < tags.length) throw new ConfigError(`${name} must not contain duplicate tag keys.`);
}
