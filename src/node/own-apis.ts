/** Serves APIs that only Odradek has: WriteSchemas, and those of `odradek doctor`, `replicas`, `apply` and backups. */

import { inSlices } from "../../base/slices.ts";
import { CLUSTER_NAME } from "../../protocol/acls.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CopyReplica, type CopyReplicaResponse } from "../../protocol/own/messages/copy-replica.ts";
import { DescribeEventLoop, type DescribeEventLoopResponse } from "../../protocol/own/messages/describe-event-loop.ts";
import { GiveUpLogs, type MissingLog } from "../../protocol/own/messages/give-up-logs.ts";
import type { Reply } from "../../protocol/own/messages/json-reply.ts";
import { type AnyApi, ownApi } from "../broker/apis/handler/api.ts";
import { allows, onCluster } from "../broker/apis/security/access.ts";
import { overriddenSettings } from "../broker/config/overridden.ts";
import { faultsOf } from "../broker/lifecycle/health/faults.ts";
import { leaderlessReplicas } from "../broker/lifecycle/health/leaderless.ts";
import { repairReport } from "../broker/lifecycle/health/repairs.ts";
import { unfinishedRestores } from "../broker/metadata/state-topics.ts";
import { countProducerIds } from "../broker/partition/producer-id-count.ts";
import { isTurnedOff } from "../common/config/fail-closed.ts";
import { DescribeMaskedTopic, type DescribeMaskedTopicResponse } from "../common/schemas/describe-masked-topic.ts";
import { restoreTopics } from "../services/backup/broker/api.ts";
import { exportScramKeys } from "../services/backup/broker/scram-keys-api.ts";
import { connectTicket } from "../services/http/connect/ticket-api.ts";
import { writeSchemas } from "../services/registry/write-api.ts";
import { spaceApis } from "../services/space/apis.ts";
import { readRange, salvageReplica } from "./salvage-apis.ts";

const describeEventLoop = ownApi({
  message: DescribeEventLoop,
  access: [onCluster("DESCRIBE")],
  errorResponse: (_, errorCode): DescribeEventLoopResponse => ({ errorCode }),
  async handle(services, _, context): Promise<DescribeEventLoopResponse> {
    const { clock, audit, routing, image } = services;
    const isVisible = (topic: string): boolean => allows(services, context, "DESCRIBE", "TOPIC", topic);
    const seesSettings = allows(services, context, "DESCRIBE_CONFIGS", "CLUSTER", CLUSTER_NAME);
    await routing?.check();
    return {
      errorCode: 0,
      report: clock.loop?.report(),
      audit: audit?.queue?.status() ?? null,
      faults: faultsOf(services),
      hasDirectory: services.directory !== undefined,
      turnedOff: services.config.static.notes.filter(isTurnedOff),
      nowMs: clock.nowMs(),
      listener: context.listener,
      restoring: unfinishedRestores(image()).filter(isVisible),
      leaderless: leaderlessReplicas(services, isVisible),
      ...repairReport(services, isVisible),
      overridden: seesSettings ? overriddenSettings(services.config) : [],
      producerIds: await inSlices(clock, "counting producer ids", countProducerIds(services.replicas.all(), isVisible)),
    };
  },
});

export const describeMaskedTopic: AnyApi = ownApi({
  message: DescribeMaskedTopic,
  access: [onCluster("DESCRIBE")],
  errorResponse: (_, errorCode): DescribeMaskedTopicResponse => ({ errorCode }),
  handle: async (services, request, context): Promise<DescribeMaskedTopicResponse> =>
    (await import("../services/masking/check/describe-topic.ts")).describeMaskedTopic(services, request, context),
});

const copyReplica = ownApi({
  message: CopyReplica,
  access: [onCluster("ALTER")],
  errorResponse: (_, errorCode): CopyReplicaResponse => ({ errorCode }),
  handle({ replicas }, { topic, partition }): CopyReplicaResponse {
    const replica = replicas.online(topic, partition);
    replica.check(-1, false);
    if (replica.replicaIds.length === 1) throw new KafkaError("INVALID_REPLICATION_FACTOR");
    if (!replicas.repairs.isCopying(replica)) replicas.repairs.request(replica, "request");
    return { errorCode: 0 };
  },
});

const giveUpLogs = ownApi({
  message: GiveUpLogs,
  access: [onCluster("ALTER")],
  errorResponse: (_, errorCode): Reply => ({ errorCode }),
  async handle(services, request, context): Promise<Reply> {
    const { replicas } = services;
    const visible = () =>
      replicas.missingLogs().filter(({ topic }) => allows(services, context, "DESCRIBE", "TOPIC", topic));
    const logs = request?.logs ?? [];
    if (!Array.isArray(logs)) throw new KafkaError("INVALID_REQUEST");
    // The audit log has the topics' names, so those must be right too.
    const keyOf = (log: Partial<MissingLog> | null): string => `${log?.topicId} ${log?.topic} ${log?.partition}`;
    const wanted = new Set(logs.map(keyOf));
    if (wanted.size > 0) await replicas.giveUp(visible().filter((log) => wanted.has(keyOf(log))));
    return { errorCode: 0, result: visible() };
  },
});

export function withOwnApis(apis: ReadonlyMap<number, AnyApi>): ReadonlyMap<number, AnyApi> {
  return new Map<number, AnyApi>([
    ...apis,
    [DescribeEventLoop.key, describeEventLoop],
    [DescribeMaskedTopic.key, describeMaskedTopic],
    [CopyReplica.key, copyReplica],
    [GiveUpLogs.key, giveUpLogs],
    ...spaceApis.map((each): [number, AnyApi] => [each.message.key, each]),
    [readRange.message.key, readRange],
    [salvageReplica.message.key, salvageReplica],
    [connectTicket.message.key, connectTicket],
    [writeSchemas.message.key, writeSchemas],
    [restoreTopics.message.key, restoreTopics],
    [exportScramKeys.message.key, exportScramKeys],
  ]);
}
