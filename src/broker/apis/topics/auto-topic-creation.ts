/**
 * Automatic topic creation: the coordinators' topics on first use, and other topics through Metadata if
 * auto.create.topics.enable is set.
 */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import type { Clock, Logger } from "../../../../base/ports.ts";
import { code, errorName } from "../../../../protocol/errors.ts";
import { type CreatableTopic, CreateTopics } from "../../../../protocol/generated/create-topics.ts";
import type { LiveConfig } from "../../config/live.ts";
import { ownerOf } from "../../config/own-topics.ts";
import { type ControllerChannel, type ControllerContext, ownContext } from "../../metadata/controller/channel.ts";

const createTopicsVersion = 7;
/** Selects the controller's default. */
const asDefault = -1;
/** The most failures of one request that are logged by name. */
const LOGGED_FAILURES_MAX = 10;
/** The most reserved names that are logged. Clients choose the names, so the set needs a bound. */
const LOGGED_RESERVED_MAX = 100;

const isUndecided = (errorCode: number): boolean =>
  errorCode === code("REQUEST_TIMED_OUT") || errorCode === code("NOT_CONTROLLER");

export interface CreationResult {
  /** The topics of the request that do not exist. One that another broker has just created is not among them. */
  readonly failed: readonly string[];
}

export interface Creation {
  /** Never rejects. */
  readonly result: Promise<CreationResult>;
  /** How long this broker has waited for the controller, including earlier attempts that got no decision. */
  readonly waitedMs: () => number;
}

export class AutoTopicCreation {
  private readonly config: LiveConfig;
  private readonly controller: ControllerChannel;
  private readonly logger: Logger;
  private readonly clock: Pick<Clock, "ticksMs">;
  private readonly inFlight = new NameMap<Creation>();
  private readonly loggedReserved = new NameSet();
  /** When the first request after the controller's last decision was sent. It stays set throughout an outage. */
  private waitingSinceMs: number | null = null;

  constructor(config: LiveConfig, controller: ControllerChannel, logger: Logger, clock: Pick<Clock, "ticksMs">) {
    this.config = config;
    this.controller = controller;
    this.logger = logger;
    this.clock = clock;
  }

  /**
   * Sends one request for all topics that are not already in flight, so the controller's limits apply to their total.
   * Without a context, the request is this node's own.
   */
  create(wanted: readonly string[], context: ControllerContext = ownContext(createTopicsVersion)): void {
    const names = wanted.filter((name) => !this.inFlight.has(name) && !this.isLeftToOwner(name));
    if (names.length === 0) return;
    const done = (): void => {
      for (const name of names) this.inFlight.delete(name);
    };
    const request = {
      topics: names.map((name) => this.creatable(name)),
      timeoutMs: this.config.get("request.timeout.ms"),
      validateOnly: false,
    };
    this.waitingSinceMs ??= this.clock.ticksMs();
    const sinceMs = this.waitingSinceMs;
    const result = this.controller.send(CreateTopics, request, { ...context, apiVersion: createTopicsVersion }).then(
      ({ topics }) => {
        done();
        if (topics.some(({ errorCode }) => !isUndecided(errorCode))) this.waitingSinceMs = null;
        const failed = topics.filter(({ errorCode }) => errorCode !== 0);
        for (const { name, errorCode, errorMessage } of failed.slice(0, LOGGED_FAILURES_MAX)) {
          this.logger.warn(
            `Auto topic creation failed for topic ${name}: ${errorName(errorCode)}: ${errorMessage ?? ""}`,
          );
        }
        if (failed.length > LOGGED_FAILURES_MAX)
          this.logger.warn(`Auto topic creation failed for ${failed.length - LOGGED_FAILURES_MAX} more topics`);
        const missing = failed.filter(({ errorCode }) => errorCode !== code("TOPIC_ALREADY_EXISTS"));
        return { failed: missing.map(({ name }) => name) };
      },
      (error) => {
        done();
        const what = names.length === 1 ? `topic ${names[0]}` : `${names.length} topics`;
        this.logger.warn(`Auto topic creation failed for ${what}: ${String(error)}`);
        return { failed: names };
      },
    );
    const creation = { result, waitedMs: () => this.clock.ticksMs() - sinceMs };
    for (const name of names) this.inFlight.set(name, creation);
  }

  /** The request that is creating the topic, if one is in flight. */
  creationOf(name: string): Creation | undefined {
    return this.inFlight.get(name);
  }

  /**
   * A service creates its own topic, such as `_schemas`, with the settings that keep its state. With the defaults of an
   * ordinary topic, retention would delete that state. Applications use names such as `connect-status` too, so
   * Connect's names are reserved only if this broker is configured with Connect workers.
   */
  private isLeftToOwner(name: string): boolean {
    const owner = ownerOf(name, new Map());
    if (owner === null) return false;
    if (owner === "connect" && this.config.get("odradek.connect.urls").length === 0) return false;
    if (!this.loggedReserved.has(name) && this.loggedReserved.size < LOGGED_RESERVED_MAX) {
      this.loggedReserved.add(name);
      this.logger.warn(
        `Topic ${name} is not created automatically: the service that keeps its state there creates it. To use the name for something else, create the topic yourself`,
      );
    }
    return true;
  }

  private creatable(name: string): CreatableTopic {
    const { config } = this;
    if (name === "__consumer_offsets") {
      return {
        name,
        numPartitions: config.get("offsets.topic.num.partitions"),
        replicationFactor: config.get("offsets.topic.replication.factor"),
        assignments: [],
        configs: [
          { name: "cleanup.policy", value: "compact" },
          { name: "compression.type", value: "producer" },
          { name: "segment.bytes", value: String(config.get("offsets.topic.segment.bytes")) },
        ],
      };
    }
    if (name === "__transaction_state") {
      return {
        name,
        numPartitions: config.get("transaction.state.log.num.partitions"),
        replicationFactor: config.get("transaction.state.log.replication.factor"),
        assignments: [],
        configs: [
          { name: "unclean.leader.election.enable", value: "false" },
          { name: "compression.type", value: "uncompressed" },
          { name: "cleanup.policy", value: "compact" },
          { name: "min.insync.replicas", value: String(config.get("transaction.state.log.min.isr")) },
          { name: "segment.bytes", value: String(config.get("transaction.state.log.segment.bytes")) },
        ],
      };
    }
    if (name === "__share_group_state") {
      return {
        name,
        numPartitions: config.get("share.coordinator.state.topic.num.partitions"),
        replicationFactor: config.get("share.coordinator.state.topic.replication.factor"),
        assignments: [],
        configs: [
          { name: "cleanup.policy", value: "delete" },
          { name: "compression.type", value: "producer" },
          { name: "segment.bytes", value: String(config.get("share.coordinator.state.topic.segment.bytes")) },
          { name: "min.insync.replicas", value: String(config.get("share.coordinator.state.topic.min.isr")) },
          { name: "retention.ms", value: "-1" },
        ],
      };
    }
    const given = config.static.originals;
    return {
      name,
      numPartitions: given.has("num.partitions") ? config.get("num.partitions") : asDefault,
      replicationFactor: given.has("default.replication.factor") ? config.get("default.replication.factor") : asDefault,
      assignments: [],
      configs: [],
    };
  }
}
