/** The clients that run all day, and what they have noticed in the end. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../../src/client/client.ts";
import { judge, type Read } from "../../../tests/harness/load/history.ts";
import { KafkajsConsumer } from "../../../tests/harness/load/kafkajs-load.ts";
import { LoadTool, librdkafkaLoad, type Producer } from "../../../tests/harness/load/load.ts";
import { connect, readPartition, transactor } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import { asArguments } from "./access.ts";
import { addressOf, type UsedDeployment } from "./deployment.ts";
import { inEachPartition, PARTITIONS } from "./used-state.ts";
import type { Counts } from "./verdict.ts";

/** Those that the load tool would change. */
const LIBRDKAFKA_DEFAULTS = ["message.timeout.ms=300000", "reconnect.backoff.max.ms=10000"];
const JAVA_DEFAULT = "delivery.timeout.ms=120000";

async function readTopic(client: Client, topic: string): Promise<Read[]> {
  const partitions = await inEachPartition((partition) => readPartition(client, topic, partition));
  return partitions.flatMap(({ records }, partition) => records.map((record) => ({ ...record, partition })));
}

const valuesIn = (records: readonly Read[]): string[] => records.map(({ value }) => value);
const missingIn = (found: readonly string[], wanted: readonly string[]): number =>
  new Set(wanted).difference(new Set(found)).size;

/** How many of the values a reader still lacks after it has had ample time. */
async function neverArriving(wanted: readonly string[], read: () => Promise<string[]>): Promise<number> {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  const holds = (missing: number): boolean => missing === 0 || performance.now() > deadlineMs;
  return until(async () => missingIn(await read(), wanted), { holds, intervalMs: 500 });
}

export class Applications {
  readonly #deployment: UsedDeployment;
  readonly #orders: Producer;
  readonly #javaOrders: Producer;
  readonly #kafkajs: KafkajsConsumer;
  readonly #telemetry: Producer;
  readonly #consumer: Bun.Subprocess;
  readonly #consumedFile: string;
  readonly #payments: string[] = [];
  readonly #paymentErrors: string[] = [];
  readonly #paying: Promise<void>;
  #isStopped = false;

  constructor(deployment: UsedDeployment) {
    const { bootstrap, home, shopAccess } = deployment;
    const produce = (topic: string, perSecond: number, ...settings: string[]): Producer =>
      librdkafkaLoad.produce({ bootstrap, topic, partitions: PARTITIONS }, topic, perSecond, [
        ...LIBRDKAFKA_DEFAULTS,
        ...shopAccess.librdkafka,
        ...settings,
      ]);
    this.#deployment = deployment;
    this.#orders = produce("orders", 4);
    const orders = { bootstrap, topic: "orders", partitions: PARTITIONS };
    this.#javaOrders = new LoadTool().produce(orders, "java", 4, [JAVA_DEFAULT, ...asArguments(shopAccess.properties)]);
    this.#kafkajs = new KafkajsConsumer(orders, "invoicing", shopAccess.kafkajs);
    this.#kafkajs.start().catch((error) => {
      this.#kafkajs.failure = error;
    });
    this.#telemetry = produce("telemetry", 15, "acks=1", "enable.idempotence=false");
    this.#consumedFile = join(home, "consumed");
    const kcat = ["kcat", "-b", bootstrap, ...shopAccess.kcatFlags];
    const consume = [...kcat, "-uqE", "-X", "auto.offset.reset=earliest", "-G", "shipping", "orders"];
    this.#consumer = Bun.spawn(consume, { stdout: Bun.file(this.#consumedFile), stderr: "ignore" });
    this.#paying = this.#pay();
  }

  get errors(): string[] {
    const producers = [this.#orders, this.#javaOrders, this.#telemetry];
    const { failure } = this.#kafkajs;
    const ofKafkajs = failure === null ? [] : [`kafkajs: ${failure}, caused by ${failure.cause}`];
    return [...producers.flatMap(({ failed }) => failed), ...this.#paymentErrors, ...ofKafkajs];
  }

  /** How many records the group's consumer has got more than once. */
  get redeliveries(): number {
    const lines = readFileSync(this.#consumedFile, "utf8").split("\n");
    return lines.length - new Set(lines).size;
  }

  /** Resolves when a further transaction has committed, and the other producers have written to every partition. */
  async areWriting(): Promise<void> {
    const [sinceMs, payments] = [Date.now(), this.#payments.length];
    const writes = ({ acknowledged }: Producer): boolean =>
      new Set(acknowledged.filter(({ atMs }) => atMs > sinceMs).map(({ partition }) => partition)).size === PARTITIONS;
    await until(
      () => ({
        orders: writes(this.#orders),
        java: writes(this.#javaOrders),
        telemetry: writes(this.#telemetry),
        payments: this.#payments.length > payments,
      }),
      {
        holds: (seen) => Object.values(seen).every(Boolean),
        what: "producers to write",
        intervalMs: 200,
        timeoutMs: TIMEOUT_MS,
      },
    );
  }

  /** Names the first wrong records in `notes`. */
  async finish(notes: string[]): Promise<Counts> {
    const { client, standby } = this.#deployment;
    this.#isStopped = true;
    await Promise.all([this.#orders.stop(), this.#javaOrders.stop(), this.#telemetry.stop(), this.#paying]);
    const lostPayments = await neverArriving(this.#payments, async () => valuesIn(await readTopic(client, "payments")));
    const orders = await readTopic(client, "orders");
    const acknowledged = [...this.#orders.acknowledged, ...this.#javaOrders.acknowledged];
    const { lost, doubled, reordered } = judge(acknowledged, orders);
    const misplaced = lost.filter((text) => !text.endsWith("@-1"));
    for (const [kind, records] of Object.entries({ "not at their offsets": lost, duplicated: doubled, reordered })) {
      if (records.length > 0) notes.push(`${kind}: ${records.slice(0, 5).join(", ")}`);
    }
    const payments = await readTopic(client, "payments");
    const numberOf = ({ value }: Read): number => Number(value.split(":")[1]);
    const unorderedPayments = payments.filter((each, at) => {
      const before = payments[at - 1];
      return before?.partition === each.partition && numberOf(before) >= numberOf(each);
    });
    const consumed = async (): Promise<string[]> => readFileSync(this.#consumedFile, "utf8").split("\n");
    const counts: Counts = {
      // By value: librdkafka reports no offset for a batch that only the response to a later one has confirmed.
      lost: missingIn(valuesIn(orders), valuesIn(acknowledged)) + lostPayments,
      disordered: misplaced.length + doubled.length + reordered.length + unorderedPayments.length,
      undelivered:
        (await neverArriving(valuesIn(orders), consumed)) +
        (await neverArriving(valuesIn(orders), async () => [...this.#kafkajs.values.keys()])),
      clientErrors: this.errors.length,
    };
    if (standby !== undefined) {
      const reader = await connect(addressOf(standby));
      using _ = { [Symbol.dispose]: () => reader.close() };
      counts.unmirrored = await neverArriving(valuesIn([...orders, ...payments]), async () =>
        valuesIn([...(await readTopic(reader, "orders")), ...(await readTopic(reader, "payments"))]),
      );
    }
    return counts;
  }

  /** After `finish`: when each lost record with acks=1 was acknowledged. */
  async lossTimesWithAcks1(): Promise<number[]> {
    const kept = new Set(valuesIn(await readTopic(this.#deployment.client, "telemetry")));
    return this.#telemetry.acknowledged.filter(({ value }) => !kept.has(value)).map(({ atMs }) => atMs);
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#orders.kill();
    this.#javaOrders.kill();
    this.#kafkajs.stop().catch(() => {});
    this.#telemetry.kill();
    this.#consumer.kill("SIGKILL");
  }

  /** After an error it starts again, as a supervised application does. */
  async #pay(): Promise<void> {
    const { bootstrap, shopAccess } = this.#deployment;
    for (let number = 0; !this.#isStopped; await Bun.sleep(1_000)) {
      try {
        using producer = await transactor(bootstrap, "billing", shopAccess.properties);
        for (; !this.#isStopped; await Bun.sleep(500)) {
          const value = `payment:${number++}`;
          await producer.send("payments", value);
          await producer.end(true);
          this.#payments.push(value);
        }
      } catch (error) {
        this.#paymentErrors.push(String(error));
      }
    }
  }
}
