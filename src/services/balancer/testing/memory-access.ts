/** A read-only cluster in memory, for tests and the benchmark. */
import type { Clock } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { DescribeLogDirsResult } from "../../../../protocol/generated/describe-log-dirs.ts";
import type { ClusterAccess, Configs } from "../cluster/access.ts";
import type { PlanBroker, PlanPartition, Snapshot } from "../planner/layout.ts";

export interface MemoryOptions {
  readonly clock: Clock;
  readonly configs?: Configs;
  /** Of every topic. */
  readonly minIsr?: number;
  /** Topics that the principal may not describe. */
  readonly hidden?: readonly string[];
}

/** A partition grows by its `bytesPerSecond`. */
export function memoryAccess(
  { brokers, partitions }: Snapshot,
  { clock, configs, minIsr = 1, hidden = [] }: MemoryOptions,
): ClusterAccess {
  const startMs = clock.ticksMs();
  const hosted = new Map(brokers.map(({ id }): [number, PlanPartition[]] => [id, []]));
  for (const partition of partitions) for (const id of partition.replicas) hosted.get(id)?.push(partition);
  const visible = partitions.filter(({ topic }) => !hidden.includes(topic));
  const directory = ({ id, disk }: PlanBroker): DescribeLogDirsResult => ({
    errorCode: 0,
    logDir: "/data",
    totalBytes: disk?.totalBytes ?? -1,
    usableBytes: disk === null ? -1 : disk.totalBytes - disk.usedBytes,
    isCordoned: false,
    topics: [...Map.groupBy(hosted.get(id) ?? [], ({ topic }) => topic)].map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, bytes, bytesPerSecond }) => {
        const partitionSize = bytes + Math.round((bytesPerSecond * (clock.ticksMs() - startMs)) / 1_000);
        return { partitionIndex: partition, partitionSize, offsetLag: 0, isFutureKey: false };
      }),
    })),
  });
  const access: Partial<ClusterAccess> = {
    clock,
    brokers: async () => brokers.map(({ id, rack, host, machine, isLive }) => ({ id, rack, host, machine, isLive })),
    async partitions(topics) {
      if (topics?.some((topic) => hidden.includes(topic))) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
      return topics === null ? visible : visible.filter(({ topic }) => topics.includes(topic));
    },
    async logDirs(brokerId) {
      // As over a network, each response arrives in a turn of its own.
      await sleep(clock, brokerId);
      return brokers.filter(({ id }) => id === brokerId).map(directory);
    },
    topicConfigs: async (topics) =>
      new Map(topics?.map((topic) => [topic, new Map([["min.insync.replicas", `${minIsr}`]])])),
    clusterConfigs: async () => configs ?? new Map(),
  };
  return access as ClusterAccess;
}
