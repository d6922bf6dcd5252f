/** The clients of the budget's cluster model. The groups use the public client, with its fetch sessions. */
import { KafkaError } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { Consumer } from "../../client/api/index.ts";
import { isRetriable } from "../../client/errors.ts";
import { sendFetch } from "../../client/requests/fetch.ts";
import { sendProduce } from "../../client/requests/produce.ts";
import { type ClientCluster, groupAssignors } from "../client/client-cluster.ts";
import type { ClientProcess } from "../client/processes.ts";

export const PARTITIONS = [0, 1, 2];
const SENDS_PER_CONNECTION = 5;

/** A reader, as the model sees it. */
export interface Needs {
  /** As `odradek status` names it. */
  readonly name: string;
  /** By partition name: the first offset that must not be deleted. */
  readonly needs: ReadonlyMap<string, number>;
}

/** Writes to one partition, on a new connection every few batches. */
export class BudgetProducer {
  writtenBytes = 0;
  rejections = 0;

  async run({ site, world }: ClientCluster, topic: string, partition: number, bytes: number): Promise<void> {
    for (;;) {
      const client = site.newClient(110 + partition);
      for (let sends = 0; sends < SENDS_PER_CONNECTION; sends++) {
        await world.sleep(500);
        const record = { timestamp: client.ports.clock.nowMs(), key: null, value: new Uint8Array(bytes) };
        const batches = [{ topic, partition, records: buildBatch([record]) }];
        const leader = site.leader(topic, partition)?.role.leader ?? 1;
        const result = (await sendProduce(client, leader, batches).catch(() => []))[0]?.[1];
        if (typeof result === "number") this.writtenBytes += bytes;
        else if (result?.error === "KAFKA_STORAGE_ERROR") this.rejections++;
        else if (result !== undefined && !isRetriable(result))
          world.fail("D2 a valid record gets only retriable errors", `${topic}-${partition}: ${result.error}`);
      }
      client.close();
    }
  }
}

export interface GroupPlan {
  readonly groupId: string;
  readonly topics: readonly string[];
  readonly protocol: keyof typeof groupAssignors;
  /** All members have one client id and host, as with librdkafka's default. */
  readonly sharesClientId?: boolean;
  /** It starts at the end, and never commits. */
  readonly isConsole?: boolean;
}

export class BudgetGroup implements Needs {
  readonly name: string;
  readonly needs = new Map<string, number>();
  readonly members: Consumer[] = [];
  readonly #cluster: ClientCluster;
  readonly #plan: GroupPlan;
  #client: ClientProcess | null = null;

  constructor(cluster: ClientCluster, plan: GroupPlan) {
    this.name = `Group ${plan.groupId}`;
    this.#cluster = cluster;
    this.#plan = plan;
  }

  /** Of the member that has joined last, as a broker sees it. */
  get identity(): { host: string; clientId: string } | undefined {
    return this.#client === null ? undefined : { host: this.#client.host, clientId: this.#plan.groupId };
  }

  async join(): Promise<void> {
    const { groupId, topics, protocol, sharesClientId, isConsole = false } = this.#plan;
    if (this.#client === null || !sharesClientId) this.#client = this.#cluster.process({ clientId: groupId });
    // The session outlasts every fault: a group without members or offsets is no group.
    const session = isConsole ? { sessionTimeout: 60_000 } : {};
    const consumer = this.#client.kafka.consumer({ groupId, ...groupAssignors[protocol], ...session });
    this.members.push(consumer);
    await consumer.subscribe({ topics: [...topics], fromBeginning: !isConsole });
    await consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch: { topic, partition, messages } }) => {
        const [name, first, last] = [`${topic}-${partition}`, messages[0], messages.at(-1)];
        if (first === undefined || last === undefined) return;
        if (isConsole) return void this.needs.getOrInsert(name, Number(first.offset));
        const offset = Number(last.offset) + 1;
        this.needs.set(name, Math.max(this.needs.get(name) ?? 0, offset));
        await consumer.commitOffsets([{ topic, partition, offset: String(offset) }]).catch(() => {});
      },
    });
  }

  /** The member that has joined last. */
  async leave(): Promise<void> {
    if (this.#plan.isConsole) this.needs.clear();
    await this.members.pop()?.disconnect();
  }

  async stop(): Promise<void> {
    while (this.members.length > 0) await this.leave();
  }
}

/** A consumer with `assign()`. It follows the leaders, and keeps its connections to the former ones. */
export class AssignedReader implements Needs {
  readonly name = "Client ";
  readonly needs = new Map<string, number>();
  /** It then fetches the same offsets again and again. */
  isStalled = false;

  async run({ site, world }: ClientCluster, topic: string): Promise<void> {
    const client = site.newClient(120);
    for (const partition of PARTITIONS) this.needs.set(`${topic}-${partition}`, 0);
    for (; ; await world.sleep(1_000)) {
      for (const partition of PARTITIONS) {
        const name = `${topic}-${partition}`;
        const position = { topic, partition, offset: this.needs.get(name) as number };
        const leader = site.leader(topic, partition)?.role.leader ?? 1;
        const result = (await sendFetch(client, leader, [position], { maxBytes: 100_000 }).catch(() => []))[0]?.[1];
        if (result === undefined || result instanceof KafkaError || this.isStalled) continue;
        while (!result.records.isExhausted) result.records.read(Infinity);
        this.needs.set(name, result.records.nextOffset);
      }
    }
  }
}

/** A consumer with `assign()` that has a member's client id and host, as with librdkafka's defaults. */
export class SlowReader implements Needs {
  readonly name = "Client billing/";
  readonly needs = new Map<string, number>();

  /** It fetches once at the end of a partition, processes records for `ms`, and disconnects. */
  async run({ site, world }: ClientCluster, group: BudgetGroup, topic: string, ms: number): Promise<void> {
    const leader = site.leader(topic, 0);
    if (leader === undefined) return;
    const client = site.newClient(121, group.identity);
    const position = { topic, partition: 0, offset: leader.highWatermark };
    const result = (
      await sendFetch(client, leader.role.leader, [position], { maxBytes: 100_000 }).catch(() => [])
    )[0]?.[1];
    if (result !== undefined && !(result instanceof KafkaError)) this.needs.set(leader.name, position.offset);
    await world.sleep(ms);
    this.needs.clear();
    client.close();
  }
}
