/**
 * Every route has the ACL outcome that its Kafka APIs have over the wire, for users with one permission each. On three
 * nodes every node is asked, so that each route is also forwarded.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { errorName } from "../../../protocol/errors.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/generated/consumer-group-heartbeat.ts";
import { ShareGroupHeartbeat } from "../../../protocol/generated/share-group-heartbeat.ts";
import { StreamsGroupHeartbeat } from "../../../protocol/generated/streams-group-heartbeat.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { apis } from "../../../src/broker/apis/registry.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { DescribeHistory } from "../../../src/services/http/monitor/history-api.ts";
import { ScanPartition } from "../../../src/services/http/search/leader-api.ts";
import { basic, openTail, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";
import { atCoordinator, joining, openTransaction } from "./clients.ts";

const grants = [
  ...["READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"].map(
    (each) => `TOPIC-${each}`,
  ),
  "GROUP-READ",
  "GROUP-DELETE",
  "GROUP-DESCRIBE",
  "CLUSTER-DESCRIBE",
  "CLUSTER-ALTER",
  "CLUSTER-CREATE",
  "CLUSTER-DESCRIBE_CONFIGS",
  "CLUSTER-ALTER_CONFIGS",
  "TRANSACTIONAL_ID-DESCRIBE",
];
/** A user's name lists its permissions. */
const users = [
  "nobody",
  ...grants,
  ...[
    "TOPIC-DESCRIBE$TOPIC-DESCRIBE_CONFIGS",
    "GROUP-READ$TOPIC-READ",
    "GROUP-READ$TOPIC-DESCRIBE",
    "GROUP-DESCRIBE$TOPIC-READ",
    "TRANSACTIONAL_ID-DESCRIBE$TOPIC-DESCRIBE",
  ],
];
const admin = basic("admin");

const topic = { name: "orders", topic: "orders", topicName: "orders", topicId: ZERO_UUID };
const timeoutMs = 30_000;
const acl = {
  resourceType: "GROUP",
  resourceName: "g",
  patternType: "LITERAL",
  principal: "User:x",
  host: "*",
  operation: "READ",
  permission: "ALLOW",
};
const binding = {
  resourceType: 3,
  resourceName: "g",
  resourcePatternType: 3,
  principal: "User:x",
  host: "*",
  operation: 3,
  permissionType: 3,
};
const filter = {
  resourceTypeFilter: 3,
  resourceNameFilter: "g",
  patternTypeFilter: 3,
  principalFilter: null,
  hostFilter: null,
  operation: 3,
  permissionType: 3,
};
const batch = buildBatch([{ timestamp: 1, key: null, value: null }]);
const resource = {
  resourceType: 2,
  resourceName: "orders",
  configurationKeys: null,
  configs: [{ name: "retention.ms", configOperation: 1, value: null }],
};
const ofBroker = {
  ...resource,
  resourceType: 4,
  resourceName: "1",
  configs: [{ ...resource.configs[0], name: "log.retention.ms" }],
};
const position = {
  partition: 0,
  partitionIndex: 0,
  currentLeaderEpoch: -1,
  fetchOffset: 0,
  lastFetchedEpoch: -1,
  logStartOffset: -1,
  partitionMaxBytes: 1,
  committedOffset: 0,
  committedLeaderEpoch: -1,
  committedMetadata: "",
};

/** An API's name, its version, and a request. */
const metadata = (topics) => [
  "Metadata",
  12,
  { topics, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: false },
];
const produce = [
  "Produce",
  9,
  {
    transactionalId: null,
    acks: 1,
    timeoutMs,
    topicData: [{ ...topic, partitionData: [{ index: 0, records: batch }] }],
  },
];
const fetch = [
  "Fetch",
  10,
  {
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    forgottenTopicsData: [],
    topics: [{ ...topic, partitions: [position] }],
  },
];
const logDirs = ["DescribeLogDirs", 4, { topics: null }];
const offsetFetch = [
  "OffsetFetch",
  9,
  {
    groupId: "",
    topics: [],
    groups: [{ groupId: "billing", memberId: null, memberEpoch: -1, topics: null }],
    requireStable: false,
  },
];
const describeGroup = (name, version, id) => [
  name,
  version,
  { groups: [id], groupIds: [id], includeAuthorizedOperations: false },
];
const describeTransaction = ["DescribeTransactions", 0, { transactionalIds: ["payments"] }];
const alterUser = ["AlterUserScramCredentials", 0, { deletions: [{ name: "absent", mechanism: 1 }], upsertions: [] }];
const reset = { to: "earliest", topic: "orders" };

/** `shows`: the outcome is also whether the response has this text. `before`: a request that must succeed too. */
const table = [
  { route: "GET /topics", wire: metadata(null), shows: "orders" },
  { route: "GET /cluster", wire: metadata(null), shows: /"partitions":[1-9]|orders/ },
  { route: "GET /topics/orders", wire: metadata([topic]) },
  { route: "GET /topics/orders/retention-preview", wire: metadata([topic]) },
  { route: "GET /topics/orders/partitions", wire: metadata([topic]) },
  {
    route: "POST /topics",
    body: { name: "orders" },
    wire: [
      "CreateTopics",
      7,
      {
        topics: [{ ...topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
        timeoutMs,
        validateOnly: false,
      },
    ],
  },
  {
    route: "DELETE /topics/doomed",
    wire: ["DeleteTopics", 5, { topicNames: ["doomed"], topics: [], timeoutMs }],
    renews: true,
  },
  {
    route: "POST /topics/orders/partitions",
    body: { count: 1 },
    wire: [
      "CreatePartitions",
      3,
      { topics: [{ ...topic, count: 1, assignments: null }], timeoutMs, validateOnly: false },
    ],
  },
  {
    route: "GET /topics/orders/settings",
    wire: ["DescribeConfigs", 4, { resources: [resource], includeSynonyms: false, includeDocumentation: false }],
  },
  {
    route: "PATCH /topics/orders/settings",
    body: { "retention.ms": null },
    wire: ["IncrementalAlterConfigs", 1, { resources: [resource], validateOnly: false }],
  },
  { route: "POST /topics/orders/records", body: { records: [{}] }, wire: produce },
  { route: "POST //topics/orders", body: { records: [{}] }, wire: produce },
  { route: "POST //topics/orders/partitions/0", body: { records: [{}] }, wire: produce },
  { route: "POST //v3/clusters/any/topics/orders/records", body: {}, wire: produce },
  { route: "GET //topics", wire: metadata(null), shows: "orders" },
  {
    route: "GET //topics/orders",
    before: metadata([topic]),
    wire: ["DescribeConfigs", 4, { resources: [resource], includeSynonyms: false, includeDocumentation: false }],
  },
  { route: "GET //topics/orders/partitions", wire: metadata([topic]) },
  { route: "GET //topics/orders/partitions/0", wire: metadata([topic]) },
  { route: "GET //topics/orders/partitions/0/offsets", wire: metadata([topic]) },
  { route: "GET /topics/orders/records", wire: fetch },
  { route: "GET /topics/orders/search", wire: fetch },
  { route: "GET /groups", wire: ["ListGroups", 5, { statesFilter: [], typesFilter: [] }], shows: "billing" },
  { route: "GET /groups?search=billing", wire: offsetFetch, shows: "orders", isFiltered: true },
  { route: "GET /groups/billing", wire: offsetFetch, shows: "orders" },
  { route: "GET /groups/consumers", wire: describeGroup("ConsumerGroupDescribe", 1, "consumers") },
  { route: "GET /groups/sharers", wire: describeGroup("ShareGroupDescribe", 1, "sharers") },
  { route: "GET /groups/streamers", wire: describeGroup("StreamsGroupDescribe", 0, "streamers") },
  { route: "GET /groups/streamers/topology", wire: describeGroup("StreamsGroupDescribe", 0, "streamers") },
  { route: "GET /groups/billing/history", wire: offsetFetch, shows: /orders|"timeMs"/ },
  {
    route: "POST /groups/billing/reset-offsets",
    body: reset,
    wire: [
      "OffsetCommit",
      8,
      {
        groupId: "billing",
        generationIdOrMemberEpoch: -1,
        memberId: "",
        groupInstanceId: null,
        topics: [{ ...topic, partitions: [position] }],
      },
    ],
  },
  {
    route: "POST /groups/billing/reset-offsets",
    body: { to: "latest", dryRun: true },
    wire: offsetFetch,
    shows: "orders",
  },
  { route: "DELETE /groups/consumers", wire: ["DeleteGroups", 2, { groupsNames: ["consumers"] }] },
  { route: "GET /topics/orders/access", wire: metadata([topic]) },
  { route: "GET /topics/orders/groups", wire: metadata([topic]) },
  {
    route: "POST /topics/orders/purge",
    body: { beforeTimestamp: 0 },
    wire: ["DeleteRecords", 2, { topics: [{ ...topic, partitions: [{ partitionIndex: 0, offset: 0 }] }], timeoutMs }],
  },
  {
    route: "GET /brokers/1/settings",
    wire: [
      "DescribeConfigs",
      4,
      { resources: [{ ...ofBroker, resourceName: "" }], includeSynonyms: false, includeDocumentation: false },
    ],
  },
  {
    route: "PATCH /brokers/1/settings",
    body: { "log.retention.ms": null },
    wire: ["IncrementalAlterConfigs", 1, { resources: [ofBroker], validateOnly: false }],
  },
  { route: "GET /users", wire: ["DescribeUserScramCredentials", 0, { users: null }] },
  { route: "PUT /users/x", body: { mechanism: "SCRAM-SHA-256", password: "p" }, wire: alterUser },
  { route: "DELETE /users/x", wire: alterUser },
  { route: "GET /quotas", wire: ["DescribeClientQuotas", 1, { components: [], strict: false }] },
  {
    route: "PATCH /quotas",
    body: { entity: { user: "x" }, values: { producer_byte_rate: null } },
    wire: ["AlterClientQuotas", 1, { entries: [{ entity: [], ops: [] }], validateOnly: true }],
  },
  { route: "GET /clients", wire: logDirs },
  {
    route: "GET /acls/check?principal=User:x&operation=READ&resourceType=TOPIC&resourceName=t",
    wire: ["DescribeAcls", 3, filter],
  },
  { route: "GET /acls", wire: ["DescribeAcls", 3, filter] },
  { route: "DELETE /users/x/sessions", wire: ["CreateAcls", 3, { creations: [binding] }] },
  { route: "POST /acls", body: acl, wire: ["CreateAcls", 3, { creations: [binding] }] },
  {
    route: "POST /acls/preset",
    body: { principal: "User:x", preset: "viewer", prefix: "none." },
    wire: ["CreateAcls", 3, { creations: [binding] }],
  },
  { route: `DELETE /acls?${new URLSearchParams(acl)}`, wire: ["DeleteAcls", 3, { filters: [filter] }] },
  {
    route: "GET /transactions",
    wire: [
      "ListTransactions",
      0,
      { stateFilters: [], producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null },
    ],
    shows: "payments",
  },
  { route: "GET /transactions/payments", wire: describeTransaction, shows: "orders" },
  {
    route: "GET /cluster/quorum",
    wire: ["DescribeQuorum", 2, { topics: [{ topicName: "__cluster_metadata", partitions: [position] }] }],
  },
  { route: "GET /cluster/log-dirs", wire: logDirs },
  { route: "GET /brokers/1/space", wire: logDirs },
  { route: "GET /cluster/traffic", wire: logDirs },
  { route: "GET //metrics", wire: logDirs },
];

describe.each([1, 3])("on %d node(s)", (count) => {
  let cluster = null;
  let clients = null;
  const create = async (name) => {
    const { status } = await cluster.http[0]("POST /topics", { name }, admin);
    if (status === 201) await cluster.settled();
  };

  beforeAll(async () => {
    cluster = await startHttpCluster(count, { ...withUsers(users), "group.consumer.session.timeout.ms": "60000" });
    for (const user of users.slice(1)) {
      for (const [resourceType, operation] of user.split("$").map((grant) => grant.split("-"))) {
        const resourceName = resourceType === "CLUSTER" ? "kafka-cluster" : "*";
        await cluster.http[0](
          "POST /acls",
          { ...acl, resourceType, resourceName, operation, principal: `User:${user}` },
          admin,
        );
      }
    }
    await create("orders");
    clients = Object.fromEntries(
      await Promise.all(["admin", ...users].map(async (user) => [user, await cluster.client(user)])),
    );
    await alterOffsets(clients.admin, "billing", [{ topic: "orders", partition: 0, offset: 0 }]);
    await openTransaction(clients.admin, "payments", "orders");
    await cluster.settled();
    for (const node of cluster.nodes) await node.monitor.sampleLag(Date.now());
  });
  afterAll(async () => {
    await cluster.stop();
    expect(cluster.errors).toEqual([]);
  });

  /** Joins, or renews the session, until the member has its partition. */
  async function join(groupId) {
    const message = {
      consumers: ConsumerGroupHeartbeat,
      sharers: ShareGroupHeartbeat,
      streamers: StreamsGroupHeartbeat,
    }[groupId];
    await until(async () => {
      await atCoordinator(clients.admin, "group", groupId, message, joining(groupId, "orders"));
      return (await cluster.http[0](`GET /groups/${groupId}`, undefined, admin)).body.members?.[0]?.assignment.length;
    });
  }

  /** An authorization error from any broker, or what the brokers show together. */
  async function overTheWire(user, [name, versionMax, request]) {
    const { message } = apis.find((api) => api.message.name === name);
    const responses = [];
    for (const { nodeId } of cluster.nodes)
      responses.push(await clients[user].send(nodeId, message, request, { versionMax }));
    const text = JSON.stringify(responses);
    const errors = Array.from(text.matchAll(/"errorCode":(\d+)/g), ([, code]) => errorName(Number(code)));
    return { denied: errors.find((error) => error.endsWith("AUTHORIZATION_FAILED")), text };
  }

  test.each(table)("$route", async ({ route, body, before, wire, shows, renews, isFiltered }) => {
    const groupId = /consumers|sharers|streamers/.exec(route)?.[0];
    const outcomes = new Set();
    if (groupId) await join(groupId);
    for (const user of users) {
      const outcomeOf = ({ denied, text }) => ({
        user,
        denied,
        shown: shows !== undefined && text.match(shows) !== null,
      });
      if (renews) await create("doomed");
      const first = before && (await overTheWire(user, before));
      const wired = first?.denied ? first : await overTheWire(user, wire);
      const expected = outcomeOf({ ...wired, ...(isFiltered && { denied: undefined }) });
      for (const call of cluster.http) {
        if (renews) await cluster.settled().then(() => create("doomed"));
        const response = await call(route, body, basic(user));
        expect(response.status).toBeLessThan(500);
        expect(
          outcomeOf({ denied: response.status === 403 ? response.body.error : undefined, text: response.text }),
        ).toEqual(expected);
      }
      outcomes.add(expected.denied === undefined && (shows === undefined || expected.shown));
    }
    expect(outcomes).toEqual(new Set([true, false]));
  });

  test("the table has every route, and each needs authentication", async () => {
    const { paths } = (await cluster.http[0]("GET //openapi.json", undefined, admin)).body;
    const routes = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map(
        (method) => `${method.toUpperCase()} ${path.startsWith("/api/v1") ? path.slice(7) : `/${path}`}`,
      ),
    );
    // Mirrors and connectors have no Kafka API to compare with; their own test files test their ACLs.
    const isListed = (route) =>
      / \/(mirrors|connector)/.test(route) ||
      table.some((row) => new RegExp(`^${route.replace(/{\w+}/g, "\\w+")}($|\\?)`).test(row.route));
    // The ACLs of consumer instances are tested in rest-proxy.test.ts, and the balancer's in balance.test.ts.
    const isBalancer = (route) =>
      /\/(balance(\/plan)?|drain|undrain|remove|safe-to-stop|replication-factor)$/.test(route);
    expect(
      routes.filter((route) => !isListed(route) && !isBalancer(route) && !route.includes("//consumers/")).sort(),
    ).toEqual([
      "DELETE /session",
      "GET //brokers",
      "GET //healthz",
      "GET //openapi.json",
      "GET //readyz",
      "GET //v3/clusters",
      "GET /cluster/stalled-groups",
      "GET /session",
      "GET /session/permissions",
      "GET /topics/{topic}/samples",
      "POST /topics/{topic}/records/validate",
    ]);
    const open = [];
    for (const route of [...routes, "GET //"]) if ((await cluster.http[0](route)).status !== 401) open.push(route);
    expect(open).toEqual(["GET //healthz", "GET //readyz"]);
  });

  test("the metrics omit topics and groups that the caller may not describe", async () => {
    const scrape = async (user) =>
      (await Promise.all(cluster.http.map((call) => call("GET //metrics", undefined, basic(user)))))
        .map(({ text }) => text)
        .join("");
    expect(await scrape("admin")).toContain('odradek_group_lag_records{group="billing",topic="orders",partition="0"}');
    expect(await scrape("CLUSTER-DESCRIBE")).not.toMatch(/orders|billing/);
  });

  test("only brokers may ask for the history over the wire", async () => {
    const response = await clients["CLUSTER-DESCRIBE"].send(1, DescribeHistory, { groupId: "billing" });
    expect(response).toEqual({ errorCode: 31 });
  });

  test("only brokers may ask for a search step, which reads with the ACLs of the caller that it names", async () => {
    const { leader } = cluster.nodes[0].services.image().topicsByName.get("orders").partitions.get(0);
    const step = { partition: 0, from: 0, to: 1, countMax: 1, bytesMax: 1, keeps: "first" };
    const scan = async (client, user) => {
      const caller = { principal: `User:${user}`, clientHost: "127.0.0.1", listener: "CLIENT", clientId: "c" };
      const response = await client.send(leader, ScanPartition, { caller, topic: "orders", query: {}, step });
      return response.step === undefined ? errorName(response.errorCode) : "scanned";
    };
    const broker = await cluster.client("admin");
    expect(await scan(clients["TOPIC-READ"], "TOPIC-READ")).toBe("CLUSTER_AUTHORIZATION_FAILED");
    expect(await scan(broker, "TOPIC-DESCRIBE")).toBe("TOPIC_AUTHORIZATION_FAILED");
    expect(await scan(broker, "TOPIC-READ")).toBe("scanned");
  });

  test("a tail needs READ, and ends when that is revoked", async () => {
    const open = (user) =>
      Promise.all(cluster.nodes.map((node) => openTail(node, "/topics/orders/records", basic(user))));
    for (const { status } of await open("TOPIC-DESCRIBE")) expect(status).toBe(403);
    const tails = await open("TOPIC-READ");
    const granted = { ...acl, resourceType: "TOPIC", resourceName: "*", principal: "User:TOPIC-READ" };
    await cluster.http[0](`DELETE /acls?${new URLSearchParams(granted)}`, undefined, admin);
    for (const tail of tails)
      expect(await tail.next()).toMatchObject({ event: "failure", data: { error: "TOPIC_AUTHORIZATION_FAILED" } });
  });
});
