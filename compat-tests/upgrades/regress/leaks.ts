/**
 * Finds leaks by their slope. Each common request is repeated in two equal spans. The first fills the caches and
 * compiles the code, so what the second one retains after a full garbage collection grows with every request.
 */
import { readFileSync } from "node:fs";
import { describeConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets, committedOffsets } from "../../../src/client/admin/groups.ts";
import { listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { fenceProducer } from "../../../src/client/admin/transactions.ts";
import type { Client } from "../../../src/client/client.ts";
import { findLeaders } from "../../../src/client/partition-leaders.ts";
import { readRecordsAt } from "../../../src/client/requests/partition-read.ts";
import { newTopic, write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";
import type { Counts } from "./verdict.ts";

const SPAN_REQUESTS = 3_000;
/** Each costs a TLS handshake and the hashing of a password. */
const SPAN_LOGINS = 450;
const NOISE_BYTES = 100 * SPAN_REQUESTS;
/** They share their fsyncs. */
const CONNECTIONS = 30;
const PLACE = { topic: "repeated", partition: 0 };

/** The heaps of all nodes together, from `turn-probe.ts`. */
async function heapBytes({ nodes, heapsFile }: UsedDeployment): Promise<number> {
  const lines = (): string[] => readFileSync(heapsFile, "utf8").split("\n").slice(0, -1);
  const before = lines().length;
  for (const { pid } of nodes) process.kill(pid, "SIGWINCH");
  const added = await until(() => lines().slice(before), { holds: ({ length }) => length === nodes.length });
  return added.reduce((sum, line) => sum + Number(line), 0);
}

/** By the name of a request: the bytes that the nodes retain for each. */
export async function measureLeaks(deployment: UsedDeployment): Promise<Record<string, Counts>> {
  const { client, plan } = deployment;
  await newTopic(client, PLACE.topic, 1, {}, plan.nodes);
  const leaderId = (await findLeaders(client, [PLACE]))(PLACE) as number;
  const requests: Record<string, (client: Client, n: number) => Promise<unknown>> = {
    Produce: (each) => write(each, PLACE.topic, ["again"]),
    Fetch: (each) => readRecordsAt(each, leaderId, { ...PLACE, offset: 0 }, { maxBytes: 1, maxWaitMs: 0 }),
    Metadata: (each) => each.metadata([PLACE.topic]),
    ListOffsets: (each) => listOffsets(each, [PLACE], offsetTimes.latest),
    OffsetCommit: (each, n) => alterOffsets(each, "repeated", [{ ...PLACE, offset: n }]),
    OffsetFetch: (each) => committedOffsets(each, "repeated"),
    InitProducerId: (each, n) => fenceProducer(each, `repeated-${n % CONNECTIONS}`),
    DescribeConfigs: (each) => describeConfigs(each, "topic", [PLACE.topic]),
    async connection() {
      const own = await deployment.connect();
      await own.metadata([PLACE.topic]).finally(() => own.close());
    },
  };
  using cleanup = new DisposableStack();
  const clients = await Array.fromAsync({ length: CONNECTIONS }, async () =>
    cleanup.adopt(await deployment.connect(), (each) => each.close()),
  );
  const counts: Record<string, Counts> = {};
  for (const [name, request] of Object.entries(requests)) {
    const isLogin = name === "connection" && plan.isOfInit;
    const count = isLogin ? SPAN_LOGINS : SPAN_REQUESTS;
    const span = async (): Promise<number> => {
      const repeat = async (each: Client, first: number): Promise<void> => {
        for (let n = first; n < count; n += CONNECTIONS) await request(each, n);
      };
      await Promise.all(clients.map(repeat));
      return heapBytes(deployment);
    };
    const [first, second] = [await span(), await span()];
    let bytes = second - first;
    // A table that doubles its capacity, or a periodic task, can add that much once. A leak adds it again.
    if (bytes > NOISE_BYTES) bytes = Math.min(bytes, (await span()) - second);
    counts[`each ${name}`] = { [isLogin ? "retainedByLogin" : "retained"]: Math.max(0, bytes) / count };
  }
  return counts;
}
