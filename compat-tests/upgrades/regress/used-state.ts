/** Gives a new cluster the state of one that a shop has used for a long time. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { fenceProducer } from "../../../src/client/admin/transactions.ts";
import type { Client } from "../../../src/client/client.ts";
import { newTopic, readPartition, recordOf, write } from "../../../tests/harness/topics.ts";
import { addressOf, type UsedDeployment } from "./deployment.ts";
import { KEPT, Ledger, RECORDS_TOPIC } from "./ledger.ts";
import { addReadRecords } from "./read-records.ts";
import type { Counts } from "./verdict.ts";

export const PARTITIONS = 3;
const RECORD_BYTES = 8_192;
const BATCH_RECORDS = 32;
const PAYLOAD = randomBytes(RECORD_BYTES);
export const PRODUCTS = 768;
const VISITS_RETENTION_MS = 3_600_000;
export const DRAFTS_TOPIC = "drafts";
export const DELETE_DELAY_MS = 10_000;
/** Of the mirror and the backup. */
const COPIED_TOPICS = `orders|payments|visits|${DRAFTS_TOPIC}|${KEPT}.*`;
const IDLE_PARTITIONS = 1_000;

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Writes about that many bytes, evenly spread over at least `durationMs`. */
export async function writeBytes(
  client: Client,
  topic: string,
  partition: number,
  bytes: number,
  durationMs = 0,
): Promise<void> {
  const batches = Math.round(bytes / RECORD_BYTES / BATCH_RECORDS);
  const startMs = performance.now();
  for (let batch = 1; batch <= batches; batch++) {
    await write(client, topic, Array(BATCH_RECORDS).fill(recordOf(PAYLOAD)), partition);
    await Bun.sleep(Math.max(0, startMs + (durationMs * batch) / batches - performance.now()));
  }
}

export const inEachPartition = <T>(work: (partition: number) => Promise<T>): Promise<T[]> =>
  Promise.all(range(PARTITIONS).map(work));

function writeProducts(client: Client, first: number, count: number): Promise<number> {
  return write(
    client,
    "products",
    range(count).map((index) => recordOf(PAYLOAD, `product-${first + index}`)),
  );
}

/** Changes some keys twice, and then rolls the segment, so that the cleaner runs once. */
export async function updateProducts(client: Client): Promise<void> {
  await writeProducts(client, 0, 16);
  await writeProducts(client, 0, 16);
  await Bun.sleep(1_100);
  await writeProducts(client, 0, 1);
}

export function backUp(deployment: UsedDeployment): Promise<string> {
  return deployment.command(["backup", "--to", join(deployment.home, "backup"), "--topics", COPIED_TOPICS]);
}

/** A compacted topic. */
async function addProducts({ client, plan }: UsedDeployment): Promise<void> {
  const settings = { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.02" };
  await newTopic(client, "products", 1, settings, plan.nodes);
  for (let first = 0; first < PRODUCTS; first += BATCH_RECORDS) await writeProducts(client, first, BATCH_RECORDS);
  await updateProducts(client);
}

/** A topic at its retention time. As by default, a segment spans that time, so the first one is partly beyond it. */
async function addVisits({ client, plan }: UsedDeployment): Promise<void> {
  const limit = String(VISITS_RETENTION_MS);
  await newTopic(client, "visits", 1, { "segment.ms": limit }, plan.nodes);
  const nowMs = Date.now();
  for (let timeMs = nowMs - 1.1 * VISITS_RETENTION_MS; timeMs < nowMs; timeMs += 10_000) {
    await write(client, "visits", Array(3).fill(recordOf("visit ".repeat(100), null, Math.round(timeMs))));
  }
  await alterConfigs(client, "topic", "visits", [["retention.ms", limit]]);
}

/** A topic at its retention size, whose partitions delete their segments at different times. */
async function addClicks({ client, plan }: UsedDeployment): Promise<void> {
  const segmentBytes = Math.round(plan.diskBytes / 40);
  const settings = { "segment.bytes": String(segmentBytes), "retention.bytes": String(2 * segmentBytes) };
  await newTopic(client, "clicks", PARTITIONS, settings, plan.nodes);
  await inEachPartition((index) =>
    writeBytes(client, "clicks", index, segmentBytes * (2 + (index + 0.5) / PARTITIONS)),
  );
}

/** Over many connections, so that the writes share their fsyncs. */
async function addIdleClients(deployment: UsedDeployment, ledger: Ledger): Promise<void> {
  const { plan } = deployment;
  const connections = 50;
  await Promise.all(
    range(connections).map(async (first) => {
      const client = await deployment.connect();
      using _ = { [Symbol.dispose]: () => client.close() };
      for (let n = first; n < plan.idleTransactionalIds; n += connections) await fenceProducer(client, `job-${n}`);
      for (let n = first; n < plan.abandonedGroups; n += connections)
        await ledger.commit(client, `${KEPT}old-${n}`, RECORDS_TOPIC, (partition) => (n + partition) % 30);
    }),
  );
}

/** A topic with default settings takes the rest. The second measurement includes what the node's own files take. */
async function fillDisks(deployment: UsedDeployment): Promise<void> {
  const { client, plan, nodes } = deployment;
  for (const share of [0.7, 1]) {
    for (const { id } of nodes) await Bun.$`sync --file-system ${deployment.diskOf(id)}`;
    const { freeBytes, totalBytes } = deployment.space();
    const bytes = share * (freeBytes - totalBytes * (1 - plan.fullPercent / 100));
    await inEachPartition((partition) => writeBytes(client, "archive", partition, bytes / PARTITIONS));
  }
}

/** What is left of the records from before the day. The day's clients check only the records that they write. */
export async function countKept(client: Client): Promise<Counts> {
  const recordsIn = async (topic: string, partitions: number): Promise<number> => {
    const places = range(partitions).map((partition) => ({ topic, partition }));
    const sumAt = async (time: number): Promise<number> => {
      const offsets = await client.retry(async () => allOffsets(await listOffsets(client, places, time)));
      return [...offsets.values()].reduce((sum, offset) => sum + offset, 0);
    };
    return (await sumAt(offsetTimes.latest)) - (await sumAt(offsetTimes.earliest));
  };
  const products = await readPartition(client, "products");
  return {
    keptArchive: await recordsIn("archive", PARTITIONS),
    keptVisits: await recordsIn("visits", 1),
    lostKeys: PRODUCTS - new Set(products.records.map(({ key }) => key)).size,
  };
}

export async function buildUsedState(deployment: UsedDeployment): Promise<void> {
  const { client, plan, standby } = deployment;
  const plain = ["orders", "payments", "telemetry", "archive"];
  for (const topic of plain) await newTopic(client, topic, PARTITIONS, {}, plan.nodes);
  const ledger = new Ledger(deployment.ledgerFile);
  await ledger.addRound(deployment.site);
  await newTopic(client, DRAFTS_TOPIC, 1, {}, plan.nodes);
  for (const draft of ["first", "second", "third"]) await write(client, DRAFTS_TOPIC, [draft]);
  if (plan.hasBudget) await addReadRecords(client, plan.nodes);
  await newTopic(client, "idle", IDLE_PARTITIONS, {}, plan.nodes);
  await Promise.all([addProducts, addVisits, addClicks, addIdleClients].map((add) => add(deployment, ledger)));
  await ledger.addRound(deployment.site);
  if (plan.hasAcls) {
    const users = ["ANONYMOUS", ...range(50).map((index) => `app-${index}`)];
    const principals = users.flatMap((user) => ["--allow-principal", `User:${user}`]);
    const topics = plain.flatMap((topic) => ["--topic", topic]);
    await deployment.command(["acls", "--add", "--operation", "All", ...principals, ...topics]);
  }
  if (plan.steps.includes("backup")) await backUp(deployment);
  await fillDisks(deployment);
  if (standby !== undefined) {
    const source = deployment.clientFile;
    const create = ["mirror", "create", "standby", "--source-config", source, "--topics", COPIED_TOPICS];
    if (plan.hasDeleteDelay) create.push("--delete-delay-ms", String(DELETE_DELAY_MS));
    await deployment.command(create, { bootstrap: addressOf(standby) });
  }
  await deployment.inSync();
  await Promise.all(deployment.allNodes.map((node) => deployment.stop(node)));
}
