/**
 * Three nodes take cuts and pauses of 1 to 5 s under two librdkafka producers. The argument is their number. Prints
 * what became of the acknowledged records. It changes the network, so `interruptions.test.ts` gives it one of its own.
 */
import { Dice } from "../../../../base/testing/dice.ts";
import { topicMetadata } from "../../../../src/client/admin/topics.ts";
import { startCluster } from "../../../harness/cluster.ts";
import { librdkafkaLoad } from "../../../harness/load/load.ts";
import { Network } from "../../../harness/network.ts";
import { connect, newTopic, valuesOf } from "../../../harness/topics.ts";
import { until } from "../../../harness/wait.ts";

const PARTITIONS = [0, 1, 2];
const SETTINGS = { one: ["acks=1", "enable.idempotence=false"], all: ["acks=all"] };

const network = await Network.create(3);
if (typeof network === "string") throw new Error(network);
await using cluster = await startCluster({ nodes: 3, sites: network.sites, settings: { "min.insync.replicas": "2" } });
const { bootstrap } = cluster;
const client = await connect(bootstrap);
using _ = { [Symbol.dispose]: () => client.close() };
for (const topic of Object.keys(SETTINGS)) await newTopic(client, topic, PARTITIONS.length, {}, 3);
const loads = Object.entries(SETTINGS).map(([topic, settings]) => ({
  topic,
  producer: librdkafkaLoad.produce({ bootstrap, topic, partitions: PARTITIONS.length }, topic, 60, settings),
}));

async function allWrite(): Promise<void> {
  const sinceMs = Date.now();
  for (const { producer } of loads)
    for (const partition of PARTITIONS) await producer.acknowledgedAfter(sinceMs, partition);
}

const dice = new Dice(1, "interruptions");
await allWrite();
for (let round = 0; round < Number(process.argv[2]); round++) {
  await Bun.sleep(3_000); // the heartbeats of the last node to return renew its session
  const index = dice.below(3);
  const ms = round < 3 ? 4_000 : dice.between(1_000, 5_000);
  const kind = (["out", "both", "pause"] as const)[round % 3];
  const node = cluster.node(index + 1);
  if (kind === "pause") node.pause();
  else {
    for (const other of [(index + 1) % 3, (index + 2) % 3]) {
      await network.cut(index, other);
      if (kind === "both") await network.cut(other, index);
    }
  }
  await Bun.sleep(ms);
  if (kind === "pause") node.resume();
  else await network.heal();
  await allWrite();
}

const results: Record<string, object> = {};
for (const { topic, producer } of loads) {
  await producer.stop();
  const { acknowledged, failed } = producer;
  const stored = new Set<string>();
  for (const partition of PARTITIONS) {
    const last = acknowledged.findLast((each) => each.partition === partition)?.value;
    const values = await until(() => valuesOf(client, topic, partition), { holds: (all) => all.includes(last) });
    for (const value of values) stored.add(value);
  }
  const lost = acknowledged.filter(({ value }) => !stored.has(value)).length;
  const leaderEpochs = (await topicMetadata(client, [topic]))[0].partitions.map(({ leaderEpoch }) => leaderEpoch);
  results[topic] = { acknowledged: acknowledged.length, lost, failed, leaderEpochs };
}
console.log(JSON.stringify(results));
