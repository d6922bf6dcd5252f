/**
 * A model of the HTTP API's read routes, on three processes with ACLs. The steps change the cluster through Kafka's
 * protocol, and kill and start nodes. After each step, one user asks one node over HTTP, and the cluster over Kafka's
 * protocol. The two views must become equal: topics, partitions, settings, records, groups with their lags, and ACLs.
 * The lags of `odradek lag` must be the same too.
 */
import assert from "node:assert/strict";
import { type Model, modelTest, stepsOf } from "../../../base/testing/model.ts";
import { grantsOf } from "../../../protocol/acl-presets.ts";
import { aclsOf } from "../../../src/cli/odradek-commands/users/rights.ts";
import { alterConfigs, describeConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets, committedOffsets, deleteGroup, listGroups } from "../../../src/client/admin/groups.ts";
import { groupLags } from "../../../src/client/admin/lag.ts";
import { allOffsets, deleteRecords, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { createPartitions, deleteTopics } from "../../../src/client/admin/topics.ts";
import { addAcls, readAllAcls, removeAcls } from "../../../src/services/cluster-state/acls.ts";
import { through } from "../../../src/services/cluster-state/entries.ts";
import { startCluster } from "../../harness/cluster.ts";
import { basic, httpClient } from "../../harness/http.ts";
import { freePorts } from "../../harness/ports.ts";
import { saslSettings, secrets } from "../../harness/sasl-settings.ts";
import { connect, newTopic, write } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";

const NODES = [1, 2, 3];
/** alice gets and loses the preset consumer for the prefixes `a.` and `b.`. */
const TOPICS = ["a.one", "a.two", "b.one"];
const GROUPS = ["a.readers", "b.readers"];
const CHANGES = {
  create: 3,
  write: 6,
  commit: 6,
  trim: 2,
  grow: 1,
  configure: 1,
  grant: 2,
  revoke: 1,
  deleteTopic: 0.5,
  deleteGroup: 0.5,
  killOrStart: 1.5,
};

interface Step {
  readonly kind: keyof typeof CHANGES;
  readonly topic: string;
  readonly group: string;
  /** Chooses a partition, a count or an offset. */
  readonly number: number;
  readonly node: number;
  readonly reader: "admin" | "alice";
}

const loginOf = (user) => ({
  "security.protocol": "SASL_PLAINTEXT",
  "sasl.mechanism": "PLAIN",
  "sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${secrets[user]}";`,
});

const byName = (a, b) => (a.name < b.name ? -1 : 1);

async function topicsOnWire(client) {
  const listed = (await client.metadata(null)).topics.filter(({ isInternal }) => !isInternal);
  const topics = listed.sort(byName).map(async ({ name, topicId, partitions }) => {
    const all = partitions.map((each) => ({ ...each, topic: name, partition: each.partitionIndex }));
    const online = all.filter(({ leaderId }) => leaderId >= 0);
    const [starts, ends] = await Promise.all(
      [offsetTimes.earliest, offsetTimes.latest].map(async (time) =>
        allOffsets(await listOffsets(client, online, time)),
      ),
    );
    const described = all
      .sort((a, b) => a.partition - b.partition)
      .map(({ partition, leaderId, replicaNodes, isrNodes }) => ({
        partition,
        leader: leaderId < 0 ? null : leaderId,
        replicas: [...replicaNodes],
        isr: [...isrNodes],
        startOffset: starts.get(`${name}-${partition}`) ?? null,
        endOffset: ends.get(`${name}-${partition}`) ?? null,
      }));
    const records = described.reduce((sum, each) => sum + each.endOffset - each.startOffset, 0);
    const settings = (await describeConfigs(client, "topic", [name])).get(name);
    return {
      name,
      id: topicId,
      records: online.length === all.length ? records : null,
      partitions: described,
      settings: Object.fromEntries(settings.map((each) => [each.name, each.value])),
    };
  });
  return Promise.all(topics);
}

async function topicsOverHttp(get) {
  const topics = (await get("/topics")).items.map(async ({ name, id, records }) => ({
    name,
    id,
    records,
    partitions: (await get(`/topics/${name}/partitions`)).items.map(
      ({ partition, leader, replicas, isr, startOffset, endOffset }) => {
        return { partition, leader, replicas, isr, startOffset, endOffset };
      },
    ),
    settings: Object.fromEntries(
      (await get(`/topics/${name}/settings?limit=1000`)).items.map((each) => [each.name, each.value]),
    ),
  }));
  return Promise.all(topics);
}

/** The arithmetic of kafka-consumer-groups --describe, which shares no code with what it checks. */
async function groupsOnWire(client, topics) {
  const groups = (await listGroups(client)).map(async ({ groupId: name }) => {
    const committed = await committedOffsets(client, name);
    const read = topics.filter((topic) => committed.some((each) => each.topic === topic.name));
    const partitions = read.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, endOffset }) => {
        const offset = committed.find((each) => each.topic === topic && each.partition === partition)?.offset ?? null;
        return {
          topic,
          partition,
          offset,
          endOffset,
          lag: offset === null || endOffset === null ? null : endOffset - offset,
        };
      }),
    );
    const lags = partitions.filter(({ offset }) => offset !== null).map(({ lag }) => lag);
    return { name, lag: lags.length === 0 || lags.includes(null) ? null : lags.reduce((a, b) => a + b), partitions };
  });
  return (await Promise.all(groups)).sort(byName);
}

async function groupsOverHttp(get) {
  const groups = (await get("/groups")).items.map(async ({ id: name, lag }) => {
    const group = await get(`/groups/${name}`);
    assert.equal(group.lag, lag, "The list and the group's own route have different lags");
    const partitions = group.offsets.map(({ topic, partition, offset, endOffset, lag }) => {
      return { topic, partition, offset, endOffset, lag };
    });
    return { name, lag, partitions };
  });
  return Promise.all(groups);
}

/** Each record's value is its own position. @throws AssertionError */
async function compare(client, get, isAdmin: boolean) {
  const topics = await topicsOnWire(client);
  assert.deepEqual(await topicsOverHttp(get), topics);
  const groups = await groupsOnWire(client, topics);
  assert.deepEqual(await groupsOverHttp(get), groups);
  const lags = await groupLags(client, await listGroups(client));
  assert.deepEqual(lags.map(({ group: name, lag, partitions }) => ({ name, lag, partitions })).sort(byName), groups);
  for (const { name, partitions } of topics) {
    for (const { partition, startOffset, endOffset } of partitions.filter(({ leader }) => leader !== null)) {
      const { records } = await get(`/topics/${name}/records?from=earliest&partition=${partition}&limit=500`);
      const offsets = Array.from({ length: endOffset - startOffset }, (_, n) => startOffset + n);
      assert.deepEqual(
        records.map(({ offset, value }) => [offset, value]),
        offsets.map((offset) => [offset, `${name} ${partition} ${offset}`]),
      );
    }
  }
  if (isAdmin) {
    assert.deepEqual(
      (await get("/acls?limit=1000")).items.map((each) => `${each.principal} ${each.resourceName}`).sort(),
      (await readAllAcls(client)).map((each) => `${each.principal} ${each.resourceName}`).sort(),
    );
  }
  return { topics, groups };
}

/** Skips a step that does not apply. */
async function change(admin, { kind, topic, group, number }: Step, isWhole: boolean): Promise<void> {
  const acls = aclsOf("alice", grantsOf("consumer", topic.slice(0, 2)));
  if (kind === "grant") return addAcls(through(admin), acls);
  if (kind === "revoke") return removeAcls(through(admin), acls);
  if (kind === "deleteGroup") {
    if ((await listGroups(admin)).some(({ groupId }) => groupId === group)) await deleteGroup(admin, group);
    return;
  }
  const found = (await topicsOnWire(admin)).find(({ name }) => name === topic);
  if (found === undefined) {
    if (isWhole && kind !== "deleteTopic") await newTopic(admin, topic, 3, {}, number % 2 === 0 ? 1 : 3);
    return;
  }
  const { partition, leader, startOffset, endOffset } = found.partitions[number % found.partitions.length];
  if (kind === "deleteTopic") await deleteTopics(admin, [topic]);
  else if (kind === "configure") await alterConfigs(admin, "topic", topic, [["retention.ms", `${1e9 + number}`]]);
  else if (kind === "grow" && isWhole) {
    await createPartitions(admin, [{ name: topic, count: found.partitions.length + 1, assignments: null }]);
  }
  if (leader === null) return;
  const offset = startOffset + (number % (endOffset - startOffset + 1));
  if (kind === "commit") await alterOffsets(admin, group, [{ topic, partition, offset }]);
  else if (kind === "trim" && isWhole) allOffsets(await deleteRecords(admin, [{ topic, partition, offset }]));
  else if (kind === "write") {
    const values = Array.from({ length: 1 + (number % 7) }, (_, n) => `${topic} ${partition} ${endOffset + n}`);
    await write(admin, topic, values, partition);
  }
}

const model: Model<null, Step> = {
  generate(dice) {
    const stepOf = (kind): Step => ({
      kind,
      topic: dice.pick(TOPICS),
      group: dice.pick(GROUPS),
      number: dice.below(1_000),
      node: dice.pick(NODES),
      reader: dice.pick(["admin", "alice"] as const),
    });
    const choices = Object.entries(CHANGES).map(([kind, weight]) => [2 * weight, () => stepOf(kind)] as const);
    return { setup: null, steps: stepsOf<Step>(dice, 80, choices) };
  },

  async run({ steps }, { count, defer }) {
    const ports = await freePorts(3);
    const cluster = await startCluster({
      nodes: 3,
      settings: {
        ...saslSettings,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS",
        "broker.session.timeout.ms": "3000",
        "broker.heartbeat.interval.ms": "500",
        "offsets.topic.num.partitions": "3",
        "offsets.topic.replication.factor": "3",
      },
      own: ports.map((port) => ({ "odradek.http.listener": `127.0.0.1:${port}` })),
    });
    defer(() => cluster.dispose());
    const clients = {};
    for (const user of ["admin", "alice"]) {
      clients[user] = await connect(cluster.bootstrap, loginOf(user));
      defer(() => clients[user].close());
    }
    const { admin } = clients;
    let down: number | null = null;
    const isSettled = async (): Promise<boolean> => {
      const { brokers, topics } = await admin.metadata(null);
      const isInSync = ({ replicaNodes, isrNodes }) => replicaNodes.every((id) => id === down || isrNodes.includes(id));
      return brokers.length === (down === null ? 3 : 2) && topics.every(({ partitions }) => partitions.every(isInSync));
    };
    await until(isSettled, { retries: () => true });
    await committedOffsets(admin, "any"); // creates __consumer_offsets while all nodes run
    for (const step of steps) {
      if (step.kind !== "killOrStart") await change(admin, step, down === null);
      else {
        await (down === null ? cluster.node(step.node).kill() : cluster.node(down).start());
        down = down === null ? step.node : null;
        await until(isSettled, { retries: () => true });
      }
      const node = step.node === down ? (step.node % 3) + 1 : step.node;
      const get = async (path: string) => {
        const call = httpClient(`http://127.0.0.1:${ports[node - 1]}`);
        const { status, body, text } = await call(`GET ${path}`, undefined, basic(step.reader, secrets[step.reader]));
        assert.equal(status, 200, `${path}: ${text}`);
        return body;
      };
      // A change reaches the nodes one after the other, so only a lasting difference is a fault.
      const attempt = () => compare(clients[step.reader], get, step.reader === "admin");
      const { topics, groups } = await until(attempt, { retries: () => true, timeoutMs: 15_000 }).catch(attempt);
      const partitions = groups.flatMap((group) => group.partitions);
      if (groups.some(({ lag }) => lag > 0)) count("a lag");
      if (partitions.some(({ offset, endOffset }) => offset === null && endOffset > 0))
        count("records without an offset");
      if (topics.some(({ records }) => records === null)) count("an offline partition");
      if (step.reader === "alice" && topics.length > 0 && topics.length < (await topicsOnWire(admin)).length)
        count("a hidden topic");
    }
  },
};

modelTest("the read routes say what Kafka's protocol says to the same user", model, {
  seeds: 2,
  longSeeds: 10,
  timeoutMs: 600_000,
  mustReach: ["a lag", "records without an offset", "an offline partition", "a hidden topic"],
});
