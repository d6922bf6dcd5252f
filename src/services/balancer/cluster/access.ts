/**
 * What the balancer needs from a cluster. `client-access.ts` provides it over Kafka's protocol, to any cluster.
 * `image-access.ts` provides it inside a node, which reads its metadata image instead of sending requests.
 */
import type { Clock, Random } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import type { DescribeLogDirsResult } from "../../../../protocol/generated/describe-log-dirs.ts";
import type { Message } from "../../../../protocol/message.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { Reassignment } from "../../../client/admin/replicas.ts";

export interface BrokerState {
  readonly id: number;
  readonly rack: string | null;
  readonly host: string;
  /** See `MachineOf`. */
  readonly machine: number;
  /** Registered and not fenced. */
  readonly isLive: boolean;
  /** All its log directories are cordoned. Missing where only DescribeLogDirs tells. */
  readonly isCordoned?: boolean;
}

/** During a reassignment `replicas` has the target replicas, then the removing ones. */
export interface PartitionState extends Reassignment {
  readonly isr: readonly number[];
  /** -1 if it is offline. */
  readonly leader: number;
}

export type Configs = ReadonlyMap<string, string>;

export interface ClusterAccess {
  readonly clock: Clock;
  readonly random: Random;
  brokers(): Promise<BrokerState[]>;
  /** Null reads all topics. A topic that does not exist is left out. @throws KafkaError for one that is denied */
  partitions(topics: readonly string[] | null): Promise<PartitionState[]>;
  /** The same for at least these partitions. */
  partitionsAt(wanted: readonly TopicPartition[]): Promise<PartitionState[]>;
  reassignments(): Promise<Reassignment[]>;
  /** One attempt. Null asks for all partitions. */
  logDirs(brokerId: number, partitions: readonly TopicPartition[] | null): Promise<DescribeLogDirsResult[]>;
  /** At least these effective configs, by topic. Null reads all topics. */
  topicConfigs(topics: readonly string[] | null, names: readonly string[]): Promise<Map<string, Configs>>;
  /** Null if the topic has the default, or does not exist. */
  ownTopicConfig(topic: string, name: string): Promise<string | null>;
  /** The dynamic configs that are set for all brokers. */
  clusterConfigs(): Promise<Configs>;
  /** Whether the brokers know the settings through which a job is given to the controller. */
  hasBalancer(): Promise<boolean>;
  /** Cordons all log directories of a broker, or removes its dynamic cordon. A client can do so only if it is live. */
  cordon(brokerId: number, isCordoned: boolean): Promise<void>;
  /** To the active controller. Checks no error code but NOT_CONTROLLER. */
  send<Request, Response>(message: Message<Request, Response>, request: Request): Promise<Response>;
}

/** The operation cannot be done in the cluster's present state. The message says why. */
export class Rejected extends Error {
  override readonly name = "Rejected";
}

export function isReassigning({ addingReplicas, removingReplicas }: Reassignment): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0;
}

/** The replicas once a reassignment in progress has completed. */
export function targetOf({
  replicas,
  removingReplicas,
}: Pick<Reassignment, "replicas" | "removingReplicas">): readonly number[] {
  return removingReplicas.length === 0 ? replicas : replicas.filter((id) => !removingReplicas.includes(id));
}

export function sameIds(left: readonly number[], right: readonly number[]): boolean {
  return left.length === right.length && left.every((id, index) => id === right[index]);
}

const STOP_CHECK_MS = 200;

export async function sleepUnless(clock: Clock, delayMs: number, isStopped: () => boolean): Promise<void> {
  for (let leftMs = delayMs; leftMs > 0 && !isStopped(); leftMs -= STOP_CHECK_MS) {
    await sleep(clock, Math.min(leftMs, STOP_CHECK_MS));
  }
}
