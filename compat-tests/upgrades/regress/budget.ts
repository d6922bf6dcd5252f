/** The step in which a stopped group fills a disk budget, while new producers write to another topic. */
import { randomBytes } from "node:crypto";
import { KafkaError } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { describeLogDirs } from "../../../src/client/admin/replicas.ts";
import { deleteTopics } from "../../../src/client/admin/topics.ts";
import { findLeaders } from "../../../src/client/partition-leaders.ts";
import { sendProduce } from "../../../src/client/requests/produce.ts";
import { run } from "../../../tests/harness/process.ts";
import { newTopic, readPartition, recordOf, write } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";
import { MIB } from "./plan.ts";
import { countDeletedTooEarly, untilReadRecordsGo } from "./read-records.ts";
import type { Counts } from "./verdict.ts";

const BACKLOG = { topic: "backlog", partition: 0 };
const BATCHES_MAX = 200;
const PRODUCERS = 10;
const RECORD_BYTES = 10_000;
/** What the producers write together, as a share of the budget: more than a broker would let pass beyond it. */
const WRITTEN_SHARE = 0.1;
/** The disk has room for that share only without these. */
const LARGE_TOPICS = ["archive", "clicks"];
/** Long enough for a broker's periodic work to act on the full budget, and too short for a client to give up. */
const FULL_MS = 20_000;

async function logBytes({ client, nodes }: UsedDeployment): Promise<number> {
  const bytesOf = async (id: number): Promise<number> =>
    (await describeLogDirs(client, id, null))
      .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
      .reduce((sum, { partitionSize }) => sum + partitionSize, 0);
  return Math.max(...(await Promise.all(nodes.map(({ id }) => bytesOf(id)))));
}

/** Writes until the leader rejects a batch, and returns how many it has taken. */
async function fill({ client }: UsedDeployment): Promise<number> {
  const leaderId = (await findLeaders(client, [BACKLOG]))(BACKLOG) as number;
  for (let count = 0; count < BATCHES_MAX; count++) {
    const records = buildBatch([recordOf(randomBytes(MIB / 4))]);
    const [[, result]] = await sendProduce(client, leaderId, [{ ...BACKLOG, records }]);
    if (result instanceof KafkaError && result.error === "KAFKA_STORAGE_ERROR") return count;
    if (typeof result !== "number") throw result;
    await Bun.sleep(50);
  }
  throw new Error("The disk budget has rejected no producer");
}

export async function fillBudget(deployment: UsedDeployment, notes: string[]): Promise<Counts> {
  const { client, bootstrap, shopAccess, plan } = deployment;
  const setBudget = (bytes: string | null) => alterConfigs(client, "broker", "", [["odradek.disk.budget", bytes]]);
  const settings = { "odradek.disk.budget.min.age.ms": "0", "segment.bytes": String(MIB) };
  await newTopic(client, BACKLOG.topic, 1, settings, plan.nodes);
  await newTopic(client, "invoices", 1, {}, plan.nodes);
  await write(client, "invoices", ["first"]);
  await alterOffsets(client, "stopped", [{ ...BACKLOG, offset: 0 }]);
  const usedBytes = await logBytes(deployment);
  await deleteTopics(client, LARGE_TOPICS);
  const options = { what: "the large topics to go", intervalMs: 500, timeoutMs: TIMEOUT_MS };
  await until(() => logBytes(deployment), { holds: (bytes) => bytes < usedBytes * 0.7, ...options });
  // The files of a deleted topic count until they are removed.
  await Bun.sleep(3_000);
  const budgetBytes = (await logBytes(deployment)) + 8 * MIB;
  await setBudget(String(budgetBytes));
  let taken = await fill(deployment);
  await untilReadRecordsGo(client);
  taken += await fill(deployment);

  const length = Math.ceil((budgetBytes * WRITTEN_SHARE) / PRODUCERS / RECORD_BYTES);
  const valuesOf = (producer: number): string[] =>
    Array.from({ length }, (_, n) => `${producer}:${n}:`.padEnd(RECORD_BYTES, "x"));
  const flags = [...shopAccess.kcatFlags, "-X", "enable.idempotence=true", "-X", "batch.size=30000"];
  const kcat = ["kcat", "-b", bootstrap, "-Pt", "invoices", ...flags];
  const producers = Array.from({ length: PRODUCERS }, async (_, producer) => {
    await Bun.sleep((producer * FULL_MS) / PRODUCERS);
    return run(kcat, { input: `${valuesOf(producer).join("\n")}\n`, timeoutMs: FULL_MS + TIMEOUT_MS });
  });
  await Bun.sleep(FULL_MS);
  await setBudget(null);
  const failed = (await Promise.all(producers)).filter(({ exitCode }) => exitCode !== 0);
  notes.push(...failed.map(({ stderr }) => `a producer under the budget: ${stderr.split("\n")[0]}`));

  const [backlog, invoices] = [await readPartition(client, BACKLOG.topic), await readPartition(client, "invoices")];
  const written = new Set(invoices.records.map(({ value }) => value));
  const missing = producers.flatMap((_, producer) => valuesOf(producer)).filter((value) => !written.has(value));
  return {
    clientErrors: failed.length,
    deletedEarly: await countDeletedTooEarly(client),
    lost: Math.max(0, taken - backlog.records.length) + (failed.length > 0 ? 0 : missing.length),
    disordered: invoices.records.length - written.size + Math.max(0, backlog.records.length - taken),
  };
}
