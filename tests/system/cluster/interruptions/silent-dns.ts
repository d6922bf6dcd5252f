/**
 * Three nodes know each other by name. The name server falls silent, and the active controller is killed. Once writes
 * have succeeded, the name server returns with a new address for that node. Prints the records of each partition. It
 * replaces the system's name server, so `interruptions.test.ts` runs it in namespaces of its own.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DescribeQuorum } from "../../../../protocol/generated/describe-quorum.ts";
import { topicMetadata } from "../../../../src/client/admin/topics.ts";
import { Kafka, logLevel } from "../../../../src/client/api/index.ts";
import { startCluster } from "../../../harness/cluster.ts";
import { temporary } from "../../../harness/place.ts";
import { connect, newTopic, valuesOf } from "../../../harness/topics.ts";
import { until } from "../../../harness/wait.ts";

const PARTITIONS = [0, 1, 2];
const TYPE_A = 1;
/** By node id: the last byte of its address in 127.0.0.0/24. */
const addresses = new Map([1, 2, 3].map((id) => [id, 10 + id]));
let isSilent = false;

/** The response to a query for "nodeN.test" (RFC 1035). */
function responseTo(query: Buffer): Buffer {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const address = addresses.get(Number(/node(\d)/.exec(question.toString("latin1"))?.[1]));
  const hasAnswer = address !== undefined && question.readUInt16BE(question.length - 4) === TYPE_A;
  const header = [query[0], query[1], 0x85, 0x80, 0, 1, 0, Number(hasAnswer), 0, 0, 0, 0];
  const answer = hasAnswer ? [0xc0, 12, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, address] : [];
  return Buffer.from([...header, ...question, ...answer]);
}

const server = await Bun.udpSocket({
  hostname: "127.0.0.1",
  port: 53,
  socket: { data: (socket, query, port, from) => void (isSilent || socket.send(responseTo(query), port, from)) },
});
server.unref();
const folder = temporary("silent-dns");
writeFileSync(join(folder.path, "resolv.conf"), "nameserver 127.0.0.1\n");
await Bun.$`mount --bind ${join(folder.path, "resolv.conf")} /etc/resolv.conf`;
folder.remove();

const sites = Array.from(addresses.keys(), (id) => ({ host: `node${id}.test`, prefix: [] }));
await using cluster = await startCluster({ nodes: 3, sites, settings: { "min.insync.replicas": "2" } });
const client = await connect(cluster.bootstrap);
using _ = { [Symbol.dispose]: () => client.close() };
await newTopic(client, "orders", PARTITIONS.length, {}, 3);
const producer = new Kafka({ brokers: cluster.bootstrap.split(","), logLevel: logLevel.NOTHING }).producer();
await producer.connect();
const send = (value: string) =>
  producer.send({ topic: "orders", messages: PARTITIONS.map((partition) => ({ partition, value })) });
const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
const { leaderId } = (await client.sendToAny(DescribeQuorum, { topics })).topics[0].partitions[0];

isSilent = true;
await Bun.sleep(1_500); // the runtime's own cache keeps an address for a second
await cluster.node(leaderId).kill();
const killedMs = performance.now();
await send("without DNS");
const waitedMs = Math.round(performance.now() - killedMs);

addresses.set(leaderId, 20);
isSilent = false;
await cluster.node(leaderId).restart();
const isInSync = ([{ partitions }]) => partitions.every(({ isrNodes }) => isrNodes.length === 3);
await until(() => topicMetadata(client, ["orders"]), { holds: isInSync, retries: () => true });
// The last write needs the node at its new address, as a voter and as a replica.
await cluster.node((leaderId % 3) + 1).kill();
await send("after the move");
await producer.disconnect();
const values = await Promise.all(PARTITIONS.map(async (n) => [...new Set(await valuesOf(client, "orders", n))]));
console.log(JSON.stringify({ values, waitedMs }));
