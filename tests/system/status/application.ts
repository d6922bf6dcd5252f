/**
 * An application that needs every kind of state: it bills orders in transactions of a consumer group, registers
 * schemas, works off a queue, and reads a tiered topic. Each round has new clients, so only the cluster remembers.
 */
import { expect } from "bun:test";
import { allOffsets, listOffsets } from "../../../src/client/admin/leaders.ts";
import { Kafka, logLevel } from "../../../src/lib/client.ts";
import { httpClient } from "../../harness/http.ts";
import { connect, newTopic, valuesOf, write } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";

export const TOPICS = ["orders", "bills", "jobs", "archive"];
export const STATE_TOPICS = [
  "__consumer_offsets",
  "__transaction_state",
  "__share_group_state",
  "__remote_log_metadata",
  "_schemas",
];

const EARLIEST_LOCAL = -4;

export const tiering = (directory: string) => ({
  "remote.log.storage.system.enable": "true",
  "odradek.remote.storage.url": `file://${directory}`,
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
  "remote.log.manager.task.interval.ms": "200",
  "log.retention.check.interval.ms": "200",
  "log.initial.task.delay.ms": "0",
});

export const TIERED = { "remote.storage.enable": "true", "segment.bytes": "1048576", "local.retention.bytes": "1" };

/** Writes two records to `archive`, and resolves when only the remote tier has the first. */
export async function archive(client, name: string): Promise<void> {
  const offset = await write(client, "archive", [name.padEnd(600_000)]);
  await write(client, "archive", [name.padEnd(600_000)]);
  const localStart = async () =>
    [...allOffsets(await listOffsets(client, [{ topic: "archive", partition: 0 }], EARLIEST_LOCAL)).values()][0];
  await until(localStart, { holds: (start) => start > offset, retries: () => true });
}

export class Application {
  readonly #rounds: string[] = [];
  readonly #schemaIds: number[] = [];
  readonly #jobsDone: string[] = [];

  /** Does one more round of work, and checks the results of all rounds. */
  async round(bootstrap: string, httpUrl: string): Promise<void> {
    const client = await connect(bootstrap);
    using _ = { [Symbol.dispose]: () => client.close() };
    if (this.#rounds.length === 0) {
      for (const topic of TOPICS) await newTopic(client, topic, 1, topic === "archive" ? TIERED : {}, 3);
    }
    const name = `round${this.#rounds.length}`;
    this.#rounds.push(name);
    const kafka = new Kafka({ brokers: bootstrap.split(","), logLevel: logLevel.NOTHING, retry: { retries: 20 } });
    const producer = kafka.producer({ idempotent: true });
    await producer.connect();
    for (const topic of ["orders", "jobs"]) await producer.send({ topic, messages: [{ value: name }] });
    await producer.disconnect();
    await Promise.all([
      bill(kafka, name),
      this.#work(kafka, name),
      this.#register(httpUrl, name),
      archive(client, name),
    ]);
    expect(await until(() => valuesOf(client, "bills"), { holds: (all) => all.includes(name) })).toEqual(this.#rounds);
    expect(this.#jobsDone).toEqual(this.#rounds);
    expect([...new Set((await valuesOf(client, "archive")).map((value) => value.trim()))]).toEqual(this.#rounds);
  }

  async #work(kafka, last: string): Promise<void> {
    const worker = kafka.shareConsumer({ groupId: "workers", maxWaitTimeInMs: 100 });
    await worker.subscribe({ topics: ["jobs"], fromBeginning: true });
    await worker.run({ eachMessage: async ({ message }) => void this.#jobsDone.push(String(message.value)) });
    await until(() => this.#jobsDone.includes(last));
    await worker.disconnect();
  }

  async #register(httpUrl: string, name: string): Promise<void> {
    const call = httpClient(httpUrl);
    const schema = JSON.stringify({ type: "record", name, fields: [] });
    const holds = ({ status }) => status === 200;
    this.#schemaIds.push((await until(() => call(`POST //subjects/${name}/versions`, { schema }), { holds })).body.id);
    const stored = await Promise.all(this.#schemaIds.map((id) => call(`GET //schemas/ids/${id}`)));
    expect(stored.map(({ body }) => JSON.parse(body.schema).name)).toEqual(this.#rounds);
  }
}

/** A group that had lost its offsets would bill the earlier orders again. */
async function bill(kafka, last: string): Promise<void> {
  const producer = kafka.producer({ transactionalId: "billing" });
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topics: ["orders"], fromBeginning: true });
  let billed = "";
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, partition, message: { value, offset } }) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: "bills", messages: [{ value }] });
      const topics = [{ topic, partitions: [{ partition, offset: String(Number(offset) + 1) }] }];
      await transaction.sendOffsets({ consumerGroupId: "billing", topics });
      await transaction.commit();
      billed = String(value);
    },
  });
  await until(() => billed === last);
  await Promise.all([consumer.disconnect(), producer.disconnect()]);
}
