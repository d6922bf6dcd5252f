/**
 * DescribeLogDirs (key 35), v1-5: the partitions in each log directory. v2 flexible, v3 error code, v4 space (KIP-827),
 * v5 cordoned (KIP-1066). The result of a failed directory is KAFKA_STORAGE_ERROR.
 */

import { javaHash } from "../../../base/java-hash.ts";
import { NameMap, NameSet, type Names } from "../../../base/name-map.ts";
import { hashTrieOrderSteps } from "../../../base/scala-order.ts";
import { eachFew, type Steps } from "../../../base/slices.ts";
import { code } from "../../../protocol/errors.ts";
import {
  DescribeLogDirs,
  type DescribeLogDirsPartition,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  type DescribeLogDirsResult,
  writeDescribeLogDirsTopic,
} from "../../../protocol/generated/describe-log-dirs.ts";
import type { Log } from "../../../storage/log/log.ts";
import type { LogDirectory } from "../../../storage/log-dir/log-dir.ts";
import { isCordoned } from "../config/cordoned.ts";
import { supports } from "../metadata/features.ts";
import { errorCodeOf } from "../partition/error-codes.ts";
import type { ReplicaManager } from "../partition/replica-manager.ts";
import { api } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { filterAndEncode, orEncoded } from "./responses/large-arrays.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { onCluster } from "./security/access.ts";

export const describeLogDirs = api({
  message: {
    ...DescribeLogDirs,
    writeResponse: (to, response, version) => {
      const results = response.results.map((result) => ({ ...result, topics: orEncoded(to, result.topics) }));
      DescribeLogDirs.writeResponse(to, { ...response, results }, version);
    },
  } as typeof DescribeLogDirs,
  versions: [1, 5],
  listeners: ["broker"],
  access: [onCluster("DESCRIBE")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, results: [] }),
  handle: (services, request, context) =>
    respondInSlices(services.clock, context, describeAll(services, request, context.apiVersion)),
  forward: (_, request, __, send) => send(request),
});

/** Null selects all partitions. */
function wantedPartitions({ topics }: DescribeLogDirsRequest): ReadonlyMap<string, Names<number>> | null {
  if (topics === null) return null;
  const wanted = new NameMap<NameSet<number>>();
  for (const { topic, partitions } of topics) {
    const ofTopic = wanted.get(topic) ?? new NameSet<number>();
    wanted.set(topic, ofTopic);
    for (const partition of partitions) ofTopic.add(partition);
  }
  return wanted;
}

/** A directory's replicas at the time of the request, so that one that moves meanwhile is listed all the same. */
interface Contents {
  readonly directory: LogDirectory;
  readonly logs: readonly Log[];
  readonly futures: readonly (readonly [topic: string, DescribeLogDirsPartition])[];
}

function contentsOf(replicas: ReplicaManager, directory: LogDirectory): Contents {
  const futures = replicas.moves.into(directory).map(({ topic, partition: partitionIndex, lag: offsetLag, future }) => {
    return [topic, { partitionIndex, partitionSize: future?.sizeBytes ?? 0, offsetLag, isFutureKey: true }] as const;
  });
  return { directory, logs: directory.logList, futures };
}

function* describeAll(
  { replicas, config, image }: Services,
  request: DescribeLogDirsRequest,
  version: number,
): Steps<DescribeLogDirsResponse> {
  const wanted = wantedPartitions(request);
  const canCordon = supports.cordonedDirectories(image().features.metadataVersion ?? 0);
  const results: DescribeLogDirsResult[] = [];
  for (const contents of replicas.directories.map((directory) => contentsOf(replicas, directory))) {
    const result = yield* describe(replicas, contents, wanted, version);
    results.push({ ...result, isCordoned: canCordon && result.errorCode === 0 && isCordoned(config, result.logDir) });
  }
  return { throttleTimeMs: 0, errorCode: 0, results };
}

function* describe(
  replicas: ReplicaManager,
  { directory, logs, futures }: Contents,
  wanted: ReadonlyMap<string, Names<number>> | null,
  version: number,
): Steps<DescribeLogDirsResult> {
  if (directory.offline !== null) return failed(directory, code("KAFKA_STORAGE_ERROR"));
  try {
    const { totalBytes, usableBytes } = directory.space();
    // Apache orders all topics of the directory and filters afterwards.
    const byTopic = new NameMap<DescribeLogDirsPartition[]>();
    const partitionsOf = (topic: string): DescribeLogDirsPartition[] =>
      byTopic.get(topic) ?? byTopic.getOrInsert(topic, []);
    const isWanted = (topic: string, partition: number): boolean =>
      wanted === null || wanted.get(topic)?.has(partition) === true;
    yield* eachFew(logs, (log) => {
      const partitions = partitionsOf(log.topic);
      if (!isWanted(log.topic, log.partition)) return;
      const offsetLag = lagOf(replicas, log);
      partitions.push({ partitionIndex: log.partition, partitionSize: log.sizeBytes, offsetLag, isFutureKey: false });
    });
    yield* eachFew(byTopic.values(), (partitions) => partitions.sort((a, b) => a.partitionIndex - b.partitionIndex));
    for (const [topic, future] of futures) if (isWanted(topic, future.partitionIndex)) partitionsOf(topic).push(future);
    const names = yield* hashTrieOrderSteps([...byTopic.keys()], javaHash);
    const topics = yield* filterAndEncode(
      names.values().map((name) => ({ name, partitions: partitionsOf(name) })),
      ({ partitions }) => partitions.length > 0,
      (to, topic) => writeDescribeLogDirsTopic(to, topic, version),
    );
    if (directory.offline !== null) return failed(directory, code("KAFKA_STORAGE_ERROR"));
    return { errorCode: 0, logDir: directory.path, topics, totalBytes, usableBytes, isCordoned: false };
  } catch (cause) {
    return failed(directory, errorCodeOf(cause));
  }
}

/** How far the log is behind the high watermark; -1 where no replica uses it. */
function lagOf(replicas: ReplicaManager, log: Log): number {
  const replica = replicas.get(log.topic, log.partition);
  return replica === undefined ? -1 : Math.max(0, replica.highWatermark - log.logEndOffset);
}

const failed = (directory: LogDirectory, errorCode: number): DescribeLogDirsResult => ({
  errorCode,
  logDir: directory.path,
  topics: [],
  totalBytes: -1,
  usableBytes: -1,
  isCordoned: false,
});
