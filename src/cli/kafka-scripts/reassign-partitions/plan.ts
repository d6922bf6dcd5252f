/** A reassignment plan: read from its JSON file, or taken from where the replicas are now. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { describeReplicaLogDirs, type Replica, replicaName } from "../../../client/admin/replicas.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { failureOf } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { comparePartitions } from "../common/java.ts";
import { readJsonList } from "../common/json-file.ts";

export interface Assignment extends TopicPartition {
  readonly replicas: readonly number[];
}

export interface DirectoryMove extends Replica {
  readonly logDir: string;
}

/** Assignments are sorted by partition, and moves by broker and partition. */
export interface Plan {
  readonly assignments: readonly Assignment[];
  readonly moves: readonly DirectoryMove[];
}

const ANY_DIRECTORY = "any";

export function readPlan(context: ToolContext, file: string): Plan {
  const moves: DirectoryMove[] = [];
  const assignments = readJsonList(context, file, "partitions").map((entry) => {
    const partition = entry.topicPartition();
    const replicas = entry.ints("replicas");
    const logDirs = entry.has("log_dirs") ? entry.strings("log_dirs") : replicas.map(() => ANY_DIRECTORY);
    if (logDirs.length !== replicas.length) {
      throw new CommandFailed(
        `Size of replicas list [${replicas.join(", ")}] is different from size of log dirs list [${logDirs.join(", ")}] for partition ${partitionName(partition)}`,
      );
    }
    for (const [index, logDir] of logDirs.entries()) {
      if (logDir !== ANY_DIRECTORY) moves.push({ ...partition, brokerId: replicas[index] as number, logDir });
    }
    return { ...partition, replicas };
  });
  moves.sort((left, right) => left.brokerId - right.brokerId || comparePartitions(left, right));
  return { assignments: assignments.sort(comparePartitions), moves };
}

/** By partition name. A missing topic is an error unless `mayBeMissing`. */
export async function currentAssignments(
  client: Client,
  topics: Iterable<string>,
  mayBeMissing = false,
): Promise<Map<string, Assignment>> {
  const response = await client.retry(() => client.metadata([...new Set(topics)]));
  const assignments = response.topics.flatMap((topic) => {
    const failure = failureOf(topic);
    if (failure !== null && failure.error !== "UNKNOWN_TOPIC_OR_PARTITION") {
      throw new KafkaError(failure.error, `Topic ${JSON.stringify(topic.name)}: ${failure.message}`);
    }
    if (failure !== null && !mayBeMissing) throw new KafkaError(failure.error, `Topic ${topic.name} not found.`);
    return topic.partitions.map((each) => ({
      topic: topic.name ?? "",
      partition: each.partitionIndex,
      replicas: each.replicaNodes,
    }));
  });
  return new Map(assignments.sort(comparePartitions).map((each) => [partitionName(each), each]));
}

/** The content of a plan file. */
export function planFile(
  assignments: readonly Assignment[],
  logDirOf: (replica: Replica) => string | null = () => null,
): object {
  const partitions = assignments.map(({ topic, partition, replicas }) => ({
    topic,
    partition,
    replicas,
    log_dirs: replicas.map((brokerId) => logDirOf({ topic, partition, brokerId }) ?? ANY_DIRECTORY),
  }));
  return { version: 1, partitions };
}

/** A plan file that leads back to these assignments, with the directories of the replicas on live brokers. */
export async function rollbackFile(client: Client, assignments: readonly Assignment[]): Promise<object> {
  const replicas = assignments.flatMap(({ topic, partition, replicas: ids }) =>
    ids.filter((id) => client.brokers.has(id)).map((brokerId) => ({ topic, partition, brokerId })),
  );
  const directories = await describeReplicaLogDirs(client, replicas);
  return planFile(assignments, (replica) => directories.get(replicaName(replica))?.current ?? null);
}
