/** The registry's model on three processes, through HTTP, with kills during changes and the real log cleaner. */
import { modelTest, type RunContext } from "../../../base/testing/model.ts";
import { topicMetadata } from "../../../src/client/admin/topics.ts";
import { sendFetch } from "../../../src/client/requests/fetch.ts";
import {
  type Change,
  type ChangeOutcome,
  type RegistryUnderTest,
  registryModel,
} from "../../../src/services/registry/testing/id-model.ts";
import { startCluster } from "../../harness/cluster.ts";
import { freePorts } from "../../harness/ports.ts";
import { connect } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { registryAt, setTopicConfig } from "../../integration/registry/support.ts";

function requestOf(change: Change): [route: string, body?: object] {
  const subject = encodeURIComponent(change.subject);
  switch (change.type) {
    case "register":
      return [`POST /subjects/${subject}/versions`, change.body];
    case "deleteSubject":
      return [`DELETE /subjects/${subject}?permanent=${change.permanent}`];
    case "deleteVersion":
      return [`DELETE /subjects/${subject}/versions/${change.version}?permanent=${change.permanent}`];
    case "setConfig":
      return [`PUT /config/${subject}`, change.changes];
    case "setMode":
      return [`PUT /mode/${subject}?force=${change.force}`, { mode: change.mode }];
  }
}

async function onThreeNodes({ dice, count, defer }: RunContext): Promise<RegistryUnderTest> {
  const httpPorts = await freePorts(3);
  const cluster = await startCluster({
    nodes: 3,
    settings: {
      "broker.session.timeout.ms": "3000",
      "broker.heartbeat.interval.ms": "500",
      "log.cleaner.backoff.ms": "100",
    },
    own: httpPorts.map((port) => ({ "odradek.http.listener": `127.0.0.1:${port}` })),
  });
  defer(() => cluster.dispose());
  const client = await connect(cluster.bootstrap);
  defer(() => client.close());
  const call = (node: number, route: string, body?: object) =>
    registryAt(`http://127.0.0.1:${httpPorts[node - 1]}`)(route, body).catch(() => ({ status: 503, body: null }));
  const anyNode = (): number => dice.between(1, 3);
  const partition = async () => (await topicMetadata(client, ["_schemas"]))[0].partitions[0];
  const inSync = () => until(partition, { holds: ({ isrNodes }) => isrNodes.length === 3, retries: () => true });
  /** A write that follows every earlier one. */
  const write = (node: number) =>
    until(async () => (await call(node, "PUT /config", { compatibility: "BACKWARD" })).status === 200);
  const restart = async (node: number): Promise<void> => {
    await cluster.node(node).restart();
    await inSync();
    await write(node);
  };

  await until(async () => (await client.retry(() => client.metadata([]))).brokers.length === 3);
  await write(1);
  await inSync();
  for (const [name, value] of Object.entries({ "segment.ms": "100", "min.cleanable.dirty.ratio": "0" })) {
    await client.retry(() => setTopicConfig(client, "_schemas", name, value));
  }

  async function send(change: Change): Promise<ChangeOutcome> {
    const { status, body } = await call(anyNode(), ...requestOf(change));
    if (status === 200) return { type: "done", id: body.id, version: body.version };
    return status < 500 ? { type: "rejected", code: body.error_code } : { type: "unknown" };
  }

  /** Whether the cleaner has removed a record from the leader's log. */
  async function hasGap(leaderId: number): Promise<boolean> {
    const start = { topic: "_schemas", partition: 0, offset: 0 };
    const [[, { records }]] = await sendFetch(client, leaderId, [start], { maxBytes: 1 << 20 });
    return records.read(Infinity).some(({ offset }, at) => offset !== at);
  }

  let kills = false;
  /** The node that has just loaded the topic, which the next list is read from. */
  let loaded: number | null = null;
  return {
    killDuringNextChange() {
      kills = true;
    },
    async change(change) {
      const victim = kills ? (dice.chance(0.8) ? (await inSync()).leaderId : anyNode()) : null;
      kills = false;
      const sent = send(change);
      if (victim !== null) {
        await Bun.sleep(dice.below(10));
        await cluster.node(victim).kill();
        await sent;
        await restart(victim);
        loaded = victim;
        count("killed");
      }
      const outcome = await sent;
      if (outcome.type === "unknown") await write(anyNode());
      return outcome;
    },
    async compact() {
      const compactedLeader = async (): Promise<number> => {
        await write(anyNode());
        const { leaderId } = await inSync();
        return (await hasGap(leaderId)) ? leaderId : 0;
      };
      loaded = await until(compactedLeader, { retries: () => true });
      await restart(loaded);
      count("loaded a compacted topic");
    },
    async list() {
      const node = loaded ?? anyNode();
      loaded = null;
      const read = (query: string) =>
        until(() => call(node, `GET /schemas?subjectPrefix=:*:&${query}`), { holds: ({ status }) => status === 200 });
      const [all, live] = [await read("deleted=true"), await read("deleted=false")];
      const places = new Set(live.body.map(({ subject, version }) => `${subject} ${version}`));
      return all.body.map((each) => ({
        references: [],
        ...each,
        deleted: !places.has(`${each.subject} ${each.version}`),
      }));
    },
  };
}

modelTest(
  "an id keeps its meaning on three nodes, and no version is lost",
  registryModel({ length: 100, faultWeight: 2 }, onThreeNodes),
  {
    seeds: 1,
    longSeeds: 8,
    timeoutMs: 900_000,
    mustReach: ["killed", "loaded a compacted topic", "imported", "deleteSubject removed a version"],
  },
);
