/** The clients of a history of blackouts, and the model: what the cluster has acknowledged to them. */
import { AssertionError } from "../../../base/assert.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { SocketClient } from "../../client/client.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import type { Setup } from "../mistakes/history.ts";
import { newClient } from "../mistakes/machines.ts";
import type { Network } from "../network.ts";

interface Partition {
  readonly topic: string;
  readonly partition: number;
  /** The acknowledged values with their offsets. Those of a transaction count once it is committed. */
  readonly acknowledged: Map<string, number>;
}

const GROUP = "readers";
const KEY = "k".repeat(200);

export class Workload {
  readonly #network: Network;
  readonly #setup: Setup;
  readonly #partitions: Partition[] = [];
  readonly #aborted = new Set<string>();
  #committedOffset: number | undefined;
  #serial = 0;

  constructor(network: Network, setup: Setup) {
    this.#network = network;
    this.#setup = setup;
  }

  get topics(): string[] {
    return [...new Set(this.#partitions.map(({ topic }) => topic))];
  }

  async withClient(use: (client: SocketClient) => Promise<unknown>): Promise<void> {
    const client = newClient(this.#network, this.#setup, `client ${++this.#serial}`);
    await use(client).finally(() => client.close());
  }

  /** Creates a topic, and writes a record to each partition. */
  createTopic(replicas: readonly number[][], name = `later${++this.#serial}`): Promise<void> {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
    const configs = [{ name: "internal.segment.bytes", value: "4096" }];
    return this.withClient(async (client) => {
      const writer = await new Writer(client).init();
      await createTopic(client, { name, numPartitions: -1, replicationFactor: -1, assignments, configs });
      const created = replicas.map((_, partition) => ({ topic: name, partition, acknowledged: new Map() }));
      this.#partitions.push(...created);
      for (const each of created) each.acknowledged.set(...(await this.#send(writer, each)));
    });
  }

  /** Aborts and commits a transaction on every partition, and checks and advances the group's offset. */
  useEverything(): Promise<void> {
    return this.withClient(async (client) => {
      const writer = await new Writer(client, "writer").init();
      for (const isCommitted of [false, true]) {
        const sent: [Partition, string, number][] = [];
        for (const each of this.#partitions) sent.push([each, ...(await this.#send(writer, each))]);
        await writer.end(isCommitted);
        for (const [{ acknowledged }, value, offset] of sent) {
          if (isCommitted) acknowledged.set(value, offset);
          else this.#aborted.add(value);
        }
      }
      const found = (await committedOffsets(client, GROUP))[0]?.offset;
      if (found !== this.#committedOffset) {
        this.#network.world.fail("K1 no committed offset is lost", `${found}, not ${this.#committedOffset}`);
      }
      const { topic, partition } = this.#partitions[0] as Partition;
      this.#committedOffset = ++this.#serial;
      await alterOffsets(client, GROUP, [{ topic, partition, offset: this.#committedOffset }]);
    });
  }

  /** Writes to all partitions without a pause, until the returned function is called. */
  startWriting(): () => void {
    let isStopped = false;
    for (const partition of this.#partitions) {
      this.withClient(async (client) => {
        const writer = await new Writer(client).init();
        while (!isStopped) partition.acknowledged.set(...(await this.#send(writer, partition)));
      }).catch((failure: unknown) => {
        if (!isStopped || failure instanceof AssertionError) throw failure; // the last write may time out
      });
    }
    return () => {
      isStopped = true;
    };
  }

  /** Fails the run unless the replica has every acknowledged record at its offset, once, and shows no aborted one. */
  check(replica: Replica, nodeId: number): void {
    const { world } = this.#network;
    const model = this.#partitions.find((each) => each.topic === replica.topic && each.partition === replica.partition);
    if (model === undefined) return;
    const where = `${replica.name} on node ${nodeId}`;
    const entries = committedIn(replica, replica.logEndOffset);
    const offsets = new Map(entries.map(({ value, offset }) => [value, offset]));
    if (offsets.size < entries.length) world.fail("K1 no record is duplicated", where);
    for (const [value, offset] of model.acknowledged) {
      if (offsets.get(value) !== offset) world.fail("K1 no acknowledged record is lost", `${where} lacks ${offset}`);
    }
    for (const { value, offset } of entries) {
      const isVisible = offset < replica.lastStableOffset;
      if (isVisible && this.#aborted.has(value ?? "")) world.fail("K1 no aborted record is visible", where);
    }
  }

  async #send(writer: Writer, { topic, partition }: Partition): Promise<[value: string, offset: number]> {
    const value = `v${++this.#serial}`;
    return [value, await writer.send(topic, partition, [[KEY, value]])];
  }
}
