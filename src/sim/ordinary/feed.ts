/** A plain producer of one partition, and the model of that partition: what its leaders have acknowledged. */
import { KafkaError } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { SocketClient } from "../../client/client.ts";
import { isRetriable } from "../../client/errors.ts";
import { findLeaders } from "../../client/partition-leaders.ts";
import { sendProduce } from "../../client/requests/produce.ts";
import { committedIn } from "../mirror/logs.ts";
import type { World } from "../world.ts";

interface Acknowledged {
  readonly value: string;
  readonly atMs: number;
}

export class Feed {
  readonly topic: string;
  readonly partition: number;
  readonly acks: number;
  /** Retries included. */
  sentBytes = 0;
  /** When the write in progress began; null if there is none. */
  waitingSinceMs: number | null = null;
  readonly #world: World;
  readonly #client: SocketClient;
  /** The last value of each key. */
  readonly #acknowledged = new Map<string, Acknowledged>();
  /** As a stock client does, it keeps to a leader until a request fails. */
  #leaderId: number | null = null;

  constructor(world: World, client: SocketClient, topic: string, partition: number, acks: number) {
    this.#world = world;
    this.#client = client;
    this.topic = topic;
    this.partition = partition;
    this.acks = acks;
  }

  /** Retries until the records are acknowledged. */
  async write(keys: readonly string[], value: string): Promise<void> {
    const timestamp = this.#client.ports.clock.nowMs();
    const records = buildBatch(keys.map((key) => ({ timestamp, key: Buffer.from(key), value: Buffer.from(value) })));
    this.waitingSinceMs = this.#world.nowMs;
    await this.#client.retry(() => this.#send(records), { when: isRetriable });
    this.waitingSinceMs = null;
    for (const key of keys) this.#acknowledged.set(key, { value, atMs: this.#world.nowMs });
  }

  /** The times at which the records were acknowledged that this replica lacks. */
  lostFrom(replica: Replica): number[] {
    const stored = new Map(committedIn(replica, replica.logEndOffset).map(({ key, value }) => [key, value]));
    return [...this.#acknowledged].flatMap(([key, { value, atMs }]) => (stored.get(key) === value ? [] : atMs));
  }

  async #send(records: Uint8Array): Promise<void> {
    const { topic, partition, acks } = this;
    const leaderId = this.#leaderId ?? (await findLeaders(this.#client, [this]))(this);
    if (leaderId instanceof KafkaError) throw leaderId;
    this.#leaderId = null;
    this.sentBytes += records.length;
    const result = (await sendProduce(this.#client, leaderId, [{ topic, partition, records }], { acks }))[0]?.[1];
    if (typeof result !== "number") throw result;
    this.#leaderId = leaderId;
  }
}
