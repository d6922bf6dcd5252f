/** The JSON schemas of the responses, for /openapi.json. The compiler holds each to its type in api-types.ts. */

import type { ErrorBody } from "../../../common/http/error-body.ts";
import type { Decoded, SearchSummary, Tally, UnreadPartition } from "../../search/types.ts";
import type * as Api from "../api-types.ts";
import { acl, adminResponses, groupType, setting, stall, topicActivity } from "./admin-responses.ts";
import { balanceResponses } from "./balance-responses.ts";
import { connectResponses } from "./connect-responses.ts";
import { mirrorResponses } from "./mirror-responses.ts";
import {
  anything,
  either,
  flag,
  integer,
  list,
  nothing,
  nullable,
  number,
  object,
  oneOf,
  page,
  type SchemaOf,
  text,
} from "./schema-of.ts";
import { clusterVerdict } from "./status-responses.ts";
import { topologyResponses } from "./topology-responses.ts";

const knownInteger = nullable(integer);
const knownText = nullable(text);
const topicPartition = { topic: text, partition: integer };
const partitions = list(object<Api.TopicPartition>(topicPartition));
const lag = { lag: knownInteger, lagSeconds: nullable(number) };
const error = { error: text, message: text };

const problem = object<Api.PartitionProblem>(
  {
    state: oneOf("offline", "under-min-isr", "under-replicated"),
    replicas: list(object({ broker: integer, reason: text })),
    election: text,
  },
  ["election"],
);

const eventLoop = object<Api.EventLoop>({
  p50Ms: number,
  p99Ms: number,
  maxMs: number,
  stalls: list(object({ work: text, blockedMs: integer, timeMs: integer })),
});

const broker = object<Api.BrokerInfo>({
  id: integer,
  host: text,
  port: integer,
  rack: knownText,
  fenced: flag,
  state: oneOf("up", "fenced", "unreachable", "down"),
  downSinceMs: nullable(number),
  leaders: integer,
  replicas: integer,
  cordon: nullable(oneOf("cordoned", "drained")),
  eventLoop: nullable(eventLoop),
});

const cluster = object<Api.Cluster>({
  clusterId: text,
  nodeId: integer,
  controllerId: knownInteger,
  brokers: list(broker),
  topics: integer,
  partitions: integer,
  health: object({
    status: oneOf("healthy", "degraded", "unavailable"),
    summary: text,
    verdict: nullable(clusterVerdict),
    unhealthyCount: integer,
    unhealthy: list(object({ ...topicPartition, problem })),
  }),
});

const quorumMember = object<Api.QuorumMember>({
  id: integer,
  role: oneOf("leader", "follower", "observer"),
  logEndOffset: knownInteger,
  lag: knownInteger,
  lastCaughtUpMs: knownInteger,
});

const logDirectory = object<Api.LogDirectory>({
  broker: integer,
  path: knownText,
  error: knownText,
  totalBytes: knownInteger,
  usableBytes: knownInteger,
  logBytes: integer,
  partitions: integer,
  remoteBytes: knownInteger,
  remoteError: knownText,
});

const trafficSample = object<Api.TrafficSample>({
  timeMs: integer,
  recordsIn: number,
  bytesIn: number,
  bytesOut: number,
  requests: number,
  produceP50Ms: nullable(number),
  produceP99Ms: nullable(number),
});

const topic = object<Api.TopicSummary>(
  {
    name: text,
    id: text,
    internal: flag,
    partitions: integer,
    replicationFactor: integer,
    unhealthyPartitions: integer,
    offlinePartitions: integer,
    readOnly: text,
    records: knownInteger,
    ...topicActivity,
  },
  ["offlinePartitions", "readOnly"],
);

const partition = object<Api.PartitionInfo>({
  partition: integer,
  leader: knownInteger,
  leaderEpoch: integer,
  replicas: list(integer),
  isr: list(integer),
  startOffset: knownInteger,
  endOffset: knownInteger,
  problem: nullable(problem),
  localBytes: knownInteger,
  remoteBytes: knownInteger,
});

const written = either(
  object<{ partition: number; offset: number }>({ partition: integer, offset: integer }),
  object<{ partition: number } & ErrorBody>({ partition: integer, ...error }),
);

const encoding = oneOf("text", "json", "base64");
const decoded = object<Decoded>({ format: text, text, schemaId: integer }, ["schemaId"]);
const annotations = {
  transaction: oneOf("committed", "aborted", "open", "unknown"),
  keyDecoded: decoded,
  valueDecoded: decoded,
};
const recordFields = {
  partition: integer,
  offset: integer,
  timestamp: integer,
  key: anything,
  keyEncoding: encoding,
  value: anything,
  valueEncoding: encoding,
  keyBytes: knownInteger,
  valueBytes: knownInteger,
  headers: list(object<Api.RecordHeader>({ key: text, value: knownText, encoding: oneOf("text", "base64") })),
  truncated: flag,
  ...annotations,
};
const record = object<Api.StoredRecord>(recordFields, Object.keys(annotations));
const unread = list(object<UnreadPartition>({ partition: integer, ...error }));

const tally = nullable(object<Tally>({ records: integer, reason: text }));
const progress = {
  scannedRecords: integer,
  scannedBytes: integer,
  scannedOffsets: integer,
  totalOffsets: integer,
  cursor: text,
  origin: text,
};
const searchSummary = object<SearchSummary>(
  {
    stopped: oneOf("end", "incomplete", "limit", "cancelled"),
    matches: integer,
    ...progress,
    unread,
    skipped: tally,
    failed: tally,
    deletedRecords: integer,
  },
  ["deletedRecords"],
);
const searchEvents = [
  object({ record: object({ topic: text, ...recordFields }, Object.keys(annotations)) }),
  object({ progress: object(progress) }),
  object({ summary: searchSummary }),
  object({ failure: object(error) }),
];

const group = {
  id: text,
  type: groupType,
  state: text,
  coordinator: integer,
  topics: list(text),
  stall,
  ...lag,
  knownLag: object({ lag: integer, unknownPartitions: integer }),
  isMinimumAge: flag,
};

const member = object<Api.GroupMember>({
  id: text,
  instanceId: knownText,
  clientId: text,
  host: text,
  assignment: partitions,
});

const blocking = object<Api.BlockingTransaction>({
  lastStableOffset: integer,
  producerId: knownInteger,
  transactionalId: knownText,
  lastWriteMs: knownInteger,
});

const groupOffset = object<Api.GroupOffset>({
  ...topicPartition,
  ...lag,
  offset: knownInteger,
  startOffset: knownInteger,
  endOffset: knownInteger,
  memberId: knownText,
  blockedBy: nullable(blocking),
});

const rebalance = object<Api.Rebalance>({
  startMs: integer,
  durationMs: nullable(number),
  cause: text,
  memberId: knownText,
});

const transaction = object<Api.Transaction>({
  transactionalId: text,
  state: text,
  coordinator: integer,
  producerId: integer,
  producerEpoch: integer,
  timeoutMs: integer,
  startMs: knownInteger,
  partitions,
});

export const errorResponse = object<ErrorBody>(error);

export const responses: { readonly [Key in keyof Api.Routes]: SchemaOf<Api.Routes[Key]["response"]> } = {
  ...adminResponses,
  ...mirrorResponses,
  ...connectResponses,
  ...topologyResponses,
  ...balanceResponses,
  "GET /api/v1/session": object({
    principal: text,
    groups: list(text),
    unlistedGroups: integer,
    permissions: object({
      cluster: list(text),
      auditLog: list(text),
      topics: list(text),
      groups: list(text),
      transactionalIds: list(text),
    }),
    noAccess: nullable(text),
    clusterName: nullable(text),
    authenticated: flag,
    isSignedIn: flag,
    hasPassword: flag,
    hasQuorum: flag,
    ssoEnabled: flag,
    aclsEnabled: flag,
    auditEnabled: flag,
  }),
  "GET /api/v1/cluster": cluster,
  "GET /api/v1/cluster/quorum": object({
    leaderId: integer,
    epoch: integer,
    highWatermark: integer,
    members: list(quorumMember),
  }),
  "GET /api/v1/cluster/log-dirs": page(logDirectory),
  "GET /api/v1/cluster/traffic": object({
    intervalMs: integer,
    samples: list(trafficSample),
    missingBrokers: list(integer),
  }),
  "GET /api/v1/topics": page(topic),
  "POST /api/v1/topics": topic,
  "GET /api/v1/topics/:topic": topic,
  "DELETE /api/v1/topics/:topic": nothing,
  "GET /api/v1/topics/:topic/partitions": page(partition),
  "POST /api/v1/topics/:topic/partitions": nothing,
  "GET /api/v1/topics/:topic/settings": page(setting),
  "PATCH /api/v1/topics/:topic/settings": nothing,
  "POST /api/v1/topics/:topic/records": object({ offsets: list<Api.Produced["offsets"][number]>(written) }),
  "GET /api/v1/topics/:topic/records": object<Api.Records>(
    {
      records: list(record),
      cursor: text,
      stopped: oneOf("end", "limit", "scan-limit", "incomplete"),
      scannedRecords: integer,
      unread,
      deleted: list(object({ partition: integer, records: integer })),
    },
    ["unread", "deleted"],
  ),
  "GET /api/v1/topics/:topic/search": { json: { anyOf: searchEvents.map(({ json }) => json) } },
  "GET /api/v1/groups": page(
    object<Api.GroupSummary>({ ...group, members: knownInteger }, ["knownLag", "isMinimumAge"]),
  ),
  "GET /api/v1/groups/:group": object<Api.Group>(
    {
      ...group,
      assignor: knownText,
      members: list(member),
      offsets: list(groupOffset),
    },
    ["knownLag", "isMinimumAge"],
  ),
  "DELETE /api/v1/groups/:group": nothing,
  "GET /api/v1/groups/:group/history": object({
    intervalMs: integer,
    lag: list(object({ timeMs: integer, ...lag })),
    rebalances: list(rebalance),
  }),
  "POST /api/v1/groups/:group/reset-offsets": object({
    applied: flag,
    offsets: list(
      object({ ...topicPartition, previous: knownInteger, offset: integer, startOffset: integer, lag: integer }),
    ),
  }),
  "GET /api/v1/acls": page(acl),
  "POST /api/v1/acls": acl,
  "DELETE /api/v1/acls": nothing,
  "GET /api/v1/transactions": page(transaction),
  "GET /api/v1/transactions/:id": transaction,
};
