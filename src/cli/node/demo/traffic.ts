/** The producers and consumers of the demo. They connect over the wire like any other client. */

import type { Address, Ports } from "../../../../base/ports.ts";
import { createTopic } from "../../../client/admin/topics.ts";
import { Client } from "../../../client/client.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import { formatAddress } from "../../../client/errors.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { ClientProperties } from "../../../client/properties.ts";
import { sendCommand } from "../../../services/mirror/send-command.ts";
import { createSecuritySamples } from "./security.ts";
import { shipmentsTopic } from "./shipments.ts";
import { mirroredTopic, retention, type SampleGroup, type SampleTopic, sampleGroups, sampleTopics } from "./shop.ts";

const TICK_MS = 250;
/** By default a topic starts with the records of this much time, so that there is something to browse. */
const BACKLOG_MS = 5_000;
const WAVE_MS = 45_000;

export class Traffic {
  readonly #ports: Ports;
  readonly #address: Address;
  readonly #clients: Client[] = [];
  readonly #consumers: Consumer[] = [];
  #isStopped = false;

  constructor(ports: Ports, address: Address) {
    this.#ports = ports;
    this.#address = address;
  }

  /** Resolves when the topics exist. */
  async start(httpUrl: string | undefined, hasSecuritySamples: boolean): Promise<void> {
    const admin = await this.#connect({ "client.id": "demo-admin" });
    for (const topic of sampleTopics) await create(admin, topic);
    if (hasSecuritySamples) this.#run("setup of users, ACLs and quotas", createSecuritySamples(admin));
    for (const topic of sampleTopics) this.#run(`producer of ${topic.name}`, this.#produce(topic));
    const produceShipments = async (url: string): Promise<void> => {
      const topic = await shipmentsTopic(url);
      await create(admin, topic);
      await this.#produce(topic);
    };
    if (httpUrl !== undefined && hasSecuritySamples) this.#run("producer of shipments", produceShipments(httpUrl));
    for (const group of sampleGroups) {
      for (let member = 1; member <= group.members; member++) {
        this.#run(`consumer of group ${group.id}`, this.#consume(group, member));
      }
    }
  }

  /** Writes a topic to another cluster, and mirrors it from there. */
  mirror(source: Address): void {
    const properties = { "bootstrap.servers": formatAddress(source) };
    const run = async (): Promise<void> => {
      await create(await this.#connect(properties), mirroredTopic);
      const admin = await this.#connect({ "client.id": "demo-admin" });
      await sendCommand(admin, { action: "create", name: "stores", source: { properties }, topics: "store-.*" });
      await this.#produce(mirroredTopic, properties);
    };
    this.#run("mirror", run());
  }

  stop(): void {
    this.#isStopped = true;
    // A consumer must be closed before its client. Its last commit does not matter, so nothing waits for it.
    for (const consumer of this.#consumers) consumer.close().catch(() => {});
    for (const client of this.#clients) client.close();
  }

  /** The user may delete a topic or deny access to it: that ends one client, and not the demo. */
  #run(name: string, task: Promise<void>): void {
    task.catch((failure: Error) => {
      if (!this.#isStopped) this.#ports.logger.warn(`The demo's ${name} has stopped: ${failure.message}`);
    });
  }

  async #connect(own: Readonly<Record<string, string>>): Promise<Client> {
    const properties = new ClientProperties(
      Object.entries({ "bootstrap.servers": formatAddress(this.#address), ...own }),
    );
    const client = await Client.create({ ports: this.#ports, properties, readFile: () => null });
    this.#clients.push(client);
    return client;
  }

  async #produce(topic: SampleTopic, own: Readonly<Record<string, string>> = {}): Promise<void> {
    const { clock } = this.#ports;
    const { backlogMs = BACKLOG_MS, transactionMs } = topic;
    const id = `${topic.name}-producer`;
    const client = await this.#connect({ ...own, "client.id": id, ...(transactionMs && { "transactional.id": id }) });
    const producer = await Producer.create(client);
    await producer.prepare(topic.name);
    let failure: unknown = null;
    let timestamp = 0;
    let committedMs = clock.nowMs();
    for (let sequence = 0; !this.#isStopped; await client.sleep(TICK_MS)) {
      // The bound also applies after the machine has slept.
      timestamp = Math.max(timestamp, clock.nowMs() - backlogMs);
      while (timestamp < clock.nowMs()) {
        const record = { ...topic.record(sequence++), timestamp: Math.floor(timestamp) };
        producer.send(topic.name, record, (error) => {
          failure ??= error;
        });
        timestamp += 1000 / topic.recordsPerSecond / (1 + 0.4 * Math.sin((2 * Math.PI * timestamp) / WAVE_MS));
      }
      await producer.flush();
      if (failure !== null) throw failure;
      if (transactionMs !== undefined && clock.nowMs() - committedMs >= transactionMs) {
        await producer.endTransaction(() => true);
        committedMs = clock.nowMs();
      }
    }
  }

  async #consume({ id, topic, protocol, recordsPerSecond, parsesJson }: SampleGroup, member: number): Promise<void> {
    const client = await this.#connect({
      "client.id": `${id}-${member}`,
      "group.id": id,
      "group.protocol": protocol,
      "auto.offset.reset": "earliest",
      "auto.commit.interval.ms": "1000",
      "allow.auto.create.topics": "false",
      // A slow group then takes its partitions in short turns.
      "max.partition.fetch.bytes": "16384",
    });
    const consumer = new Consumer(client, { warn: (message) => this.#ports.logger.debug(message) });
    this.#consumers.push(consumer);
    consumer.subscribe([topic]);
    while (!this.#isStopped) {
      const records = await consumer.poll(1000, Math.ceil((recordsPerSecond * TICK_MS) / 1000));
      // Without another poll the record stays uncommitted, and the member stays in its group.
      if (parsesJson && !records.every(({ value }) => isJson(value))) return;
      await client.sleep((1000 * records.length) / recordsPerSecond);
    }
  }
}

function create(admin: Client, { name, partitions, configs: own }: SampleTopic): Promise<void> {
  const configs = Object.entries({ ...retention, ...own }).map(([name, value]) => ({ name, value }));
  return createTopic(admin, { name, numPartitions: partitions, replicationFactor: 1, assignments: [], configs });
}

function isJson(bytes: Uint8Array | null): boolean {
  try {
    JSON.parse(new TextDecoder().decode(bytes ?? undefined));
    return true;
  } catch {
    return false;
  }
}
