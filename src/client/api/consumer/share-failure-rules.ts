/** What a share group does with a job that keeps failing: a delivery limit, or a dead-letter topic (KIP-1191). */
import { apiVersionsOf, findNode } from "../../admin/cluster.ts";
import { type ConfigEntry, type ConfigResourceType, configSources, describeConfigs } from "../../admin/configs.ts";
import type { Client } from "../../client.ts";
import { isError } from "../../consumer/membership.ts";
import { isMissingTopic } from "../../errors.ts";
import { translate } from "../translate-errors.ts";

const SHARE_VERSION_MIN = 2;
const MAX_AGE_MS = 30_000;
const DEFAULT_LIMITS = { deliveryCountMax: 5, recordLocksMax: 2_000 };

export interface FailureRules {
  /**
   * How a failed job goes back to the group. "release" uses up a delivery, and "giveBack" does not. With "fail" the
   * broker decides, which is right also if this member may not read the settings, or has outdated ones.
   */
  readonly acknowledgement: "release" | "giveBack" | "fail";
  /** Why the job may be retried for ever; null if it is not. */
  readonly problem: string | null;
  readonly deliveryCountMax: number;
  /** A partition stops when the group is this many records ahead of an unfinished job. */
  readonly recordLocksMax: number;
}

type Settings = ReadonlyMap<string, ConfigEntry>;

export class GroupFailureRules {
  readonly #client: Client;
  readonly #groupId: string;
  #rules: Promise<FailureRules> | null = null;
  #readMs = -Infinity;

  constructor(client: Client, groupId: string) {
    this.#client = client;
    this.#groupId = groupId;
  }

  /** Never rejects. */
  current(): Promise<FailureRules> {
    const nowMs = this.#client.ports.clock.ticksMs();
    if (this.#rules !== null && nowMs - this.#readMs < MAX_AGE_MS) return this.#rules;
    this.#readMs = nowMs;
    this.#rules = this.#read().catch((failure: unknown) => ({
      ...DEFAULT_LIMITS,
      acknowledgement: "fail",
      problem: isError(failure, "GROUP_AUTHORIZATION_FAILED")
        ? "this user needs DescribeConfigs on the group to see whether it has one"
        : `its settings cannot be read: ${translate(failure).message}`,
    }));
    return this.#rules;
  }

  async #read(): Promise<FailureRules> {
    const group = await this.#settings("group", this.#groupId);
    const limit = group.get("share.delivery.count.limit");
    const limits = {
      deliveryCountMax: Number(limit?.value) || DEFAULT_LIMITS.deliveryCountMax,
      recordLocksMax: Number(textOf(group, "share.partition.max.record.locks")) || DEFAULT_LIMITS.recordLocksMax,
    };
    const topic = textOf(group, "errors.deadletterqueue.topic.name");
    if (topic === "") {
      const isWritten = limit !== undefined && configSources[limit.configSource] !== "DEFAULT_CONFIG";
      return { ...limits, acknowledgement: isWritten ? "release" : "fail", problem: isWritten ? null : "it has none" };
    }
    // The user wants to keep such jobs, so none is given up while its dead letter cannot be written.
    const problem = await this.#problemOf(topic);
    return { ...limits, acknowledgement: problem === null ? "release" : "giveBack", problem };
  }

  async #problemOf(topic: string): Promise<string | null> {
    const client = this.#client;
    const node = await findNode(client);
    const { finalizedFeatures } = await apiVersionsOf(client, node);
    const level = finalizedFeatures.find(({ name }) => name === "share.version")?.maxVersionLevel ?? 0;
    if (level < SHARE_VERSION_MIN) return `that needs share.version=${SHARE_VERSION_MIN}`;
    try {
      const isEnabled = isTrue(await this.#settings("topic", topic), "errors.deadletterqueue.group.enable");
      return isEnabled ? null : `${topic} lacks errors.deadletterqueue.group.enable=true`;
    } catch (failure) {
      // A worker usually has no rights on that topic. The operator's setting of the group then counts.
      if (isError(failure, "TOPIC_AUTHORIZATION_FAILED")) return null;
      if (!isMissingTopic(failure)) throw failure;
      const broker = await this.#settings("broker", `${node.nodeId}`);
      return isTrue(broker, "errors.deadletterqueue.auto.create.topics.enable") ? null : `${topic} does not exist`;
    }
  }

  async #settings(type: ConfigResourceType, resource: string): Promise<Settings> {
    const entries = (await describeConfigs(this.#client, type, [resource])).get(resource) ?? [];
    return new Map(entries.map((entry) => [entry.name, entry]));
  }
}

const textOf = (settings: Settings, name: string): string => settings.get(name)?.value?.trim() ?? "";

const isTrue = (settings: Settings, name: string): boolean => textOf(settings, name).toLowerCase() === "true";
