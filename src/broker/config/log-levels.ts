/**
 * How much the node prints, changeable while it runs: the resource type BROKER_LOGGER. There is one logger for each
 * component that log lines name. It has the level of "root" until it is given its own.
 */
import type { LogThreshold } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type ConfigChange, checkLoggerNode, operation } from "./changes.ts";

const ROOT_LOGGER = "root";

/** "server" is the component of lines that belong to the node as a whole. */
export const components = [
  "audit",
  "controller",
  "groups",
  "lifecycle",
  "mirror",
  "network",
  "raft",
  "replica",
  "security",
  "server",
  "share",
  "storage",
  "telemetry",
  "tiered",
  "transactions",
  "zookeeper",
] as const;
export type Component = (typeof components)[number];

const loggers: readonly string[] = [ROOT_LOGGER, ...components];

/** Apache's names, as they sort in its messages; the node itself tells four of them apart. */
const known: ReadonlyMap<string, LogThreshold> = new Map<string, LogThreshold>([
  ["DEBUG", "debug"],
  ["ERROR", "error"],
  ["FATAL", "error"],
  ["INFO", "info"],
  ["TRACE", "debug"],
  ["WARN", "warn"],
]);

export class LogLevels {
  #root: string;
  readonly #own = new Map<string, string>();
  readonly #listeners = new Set<() => void>();

  /** `level` is odradek.log.level. */
  constructor(level: string) {
    this.#root = level.toUpperCase();
  }

  get root(): string {
    return this.#root;
  }

  /** What the node's logger goes by. */
  get threshold(): LogThreshold {
    return this.thresholdOf(ROOT_LOGGER);
  }

  /** Of the components that have a level of their own. */
  get ownThresholds(): Map<string, LogThreshold> {
    return new Map(Array.from(this.#own.keys(), (name) => [name, this.thresholdOf(name)]));
  }

  /** Every logger with the level that is in effect. */
  get all(): [logger: string, level: string][] {
    return loggers.map((name) => [name, this.#own.get(name) ?? this.#root]);
  }

  thresholdOf(logger: string): LogThreshold {
    return known.get(this.#own.get(logger) ?? this.#root) ?? "silent";
  }

  set(level: string): void {
    this.#root = level.toUpperCase();
    for (const changed of this.#listeners) changed();
  }

  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }

  /** @throws KafkaError as Kafka's RuntimeLoggerManager, in its order */
  alter(nodeId: number, resourceName: string, changes: readonly ConfigChange[], validateOnly: boolean): void {
    checkLoggerNode(resourceName, nodeId);
    for (const change of changes) checkLevel(change);
    if (validateOnly) return;
    for (const { name, operation: kind, value } of changes) {
      if (kind === operation.delete || value === null) this.#own.delete(name);
      else if (name === ROOT_LOGGER) this.#root = value;
      else this.#own.set(name, value);
    }
    for (const changed of this.#listeners) changed();
  }
}

function checkLevel({ name, operation: kind, value }: ConfigChange): void {
  if (kind === operation.append || kind === operation.subtract) {
    const verb = kind === operation.append ? "APPEND" : "SUBTRACT";
    throw new KafkaError("INVALID_REQUEST", `${verb} operation is not allowed for the BROKER_LOGGER resource`);
  }
  if (kind !== operation.set && kind !== operation.delete) throw new KafkaError("UNKNOWN_SERVER_ERROR");
  if (!loggers.includes(name)) throw new KafkaError("INVALID_CONFIG", `Logger ${name} does not exist!`);
  if (kind === operation.delete) {
    if (name !== ROOT_LOGGER) return;
    throw new KafkaError("INVALID_REQUEST", "Removing the log level of the root logger is not allowed");
  }
  if (value === null || !known.has(value)) {
    throw new KafkaError(
      "INVALID_CONFIG",
      `Cannot set the log level of ${name} to ${value} as it is not a supported log level. ` +
        `Valid log levels are ${[...known.keys()].join(", ")}`,
    );
  }
}
