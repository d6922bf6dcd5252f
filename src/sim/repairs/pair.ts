/** For directed tests: a partition on brokers 1 and 2 of three nodes, with `min.insync.replicas=2`. Broker 1 leads. */
import { stackOf } from "../../../base/stack.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import { compactLog } from "../../../storage/compaction/compact.ts";
import { readText, replaceFile } from "../../../storage/files/checkpoint.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { SocketClient } from "../../client/client.ts";
import { committedIn } from "../mirror/logs.ts";
import type { Setup } from "../mistakes/history.ts";
import { Machine, newClient } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { filesOf } from "./model.ts";

/** A copy advances by one batch in each fetch, and only the test compacts. */
const settings = { "replica.fetch.max.bytes": "1", "log.cleaner.backoff.ms": "86400000" };
const setup: Setup = { size: 3, isDynamic: false, directories: 1, settings };

export class ReplicaPair {
  /** The trace, with the nodes' logs. */
  readonly lines: string[] = [];
  readonly world: World = new World(1, (line) => void this.lines.push(line));
  readonly machines: readonly Machine[];
  readonly client: SocketClient;

  constructor() {
    const network = new Network(this.world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    this.machines = [1, 2, 3].map((id) => new Machine(network, setup, id));
    this.client = newClient(network, setup, "client");
  }

  /** Creates the topic "t", and runs the history to its end. */
  run(topicConfigs: Readonly<Record<string, string>>, history: () => Promise<void>, brokerIds = [1, 2]): void {
    const { world, machines, client } = this;
    const configs = Object.entries(topicConfigs).map(([name, value]) => ({ name, value }));
    const assignments = [{ partitionIndex: 0, brokerIds }];
    let isDone = false;
    const run = async (): Promise<void> => {
      for (const machine of machines) await machine.format(true);
      for (const machine of machines) machine.start();
      await this.until(() => machines.every(({ node }) => node.isUp));
      await createTopic(client, { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs });
      await history();
      isDone = true;
    };
    run().catch((failure: unknown) => world.fail("the history completes", stackOf(failure)));
    world.run(300_000, () => isDone);
    if (!isDone) world.fail("progress", "the history does not end");
    if (world.violation !== null) throw world.violation;
  }

  replica({ services }: Machine): Replica | undefined {
    return services?.replicas.get("t", 0);
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.world.sleep(1);
  }

  async checkpoint(machine: Machine): Promise<void> {
    await this.replica(machine)?.log.sync();
    for (const directory of machine.services?.replicas.directories ?? []) await directory.checkpoint();
  }

  /** Three passes remove the records, set the delete horizons, and let the tombstones and markers expire. */
  async compact(machine: Machine, passes = 3): Promise<void> {
    const { log } = this.replica(machine) as Replica;
    await this.until(() => log.lastStableOffset === log.logEndOffset);
    log.roll();
    await this.checkpoint(machine);
    const pace = { spent: () => null, warm: () => null };
    const range = { log: log.compaction, firstDirtyOffset: 0, upperBoundOffset: log.logEndOffset };
    const task = { ...range, random: this.world.dice("cleaner"), pace, mapBytes: 1 << 16, mapLoadFactor: 0.9 };
    for (let n = 0; n < passes; n++) await compactLog({ ...task, nowMs: (2 + n) * 1e12, ioBytes: 8192 });
    await machine.services?.replicas.directories[0]?.cleaner.cleaned(log.name, range.upperBoundOffset);
  }

  /** The keys that a `read_committed` consumer of this replica ends with. */
  keys(machine: Machine): unknown[] {
    const replica = this.replica(machine) as Replica;
    const rows = new Map(committedIn(replica, replica.logEndOffset).map(({ key, value }) => [key, value]));
    return [...rows.keys()].filter((key) => rows.get(key) !== null).sort();
  }

  /** Sets the partition's offset in a checkpoint file of a stopped node. */
  setCheckpoint(machine: Machine, file: string, offset: number): Promise<void> {
    const path = `/data/${file}`;
    return machine.runTool(({ disk }) =>
      replaceFile(disk, path, readText(disk, path)?.replace(/^t 0 \d+/m, `t 0 ${offset}`) ?? ""),
    );
  }

  /** Flips a bit in the first batch at or after the offset. */
  corrupt(machine: Machine, offset: number): void {
    for (const file of filesOf(machine, /\/t-0\/\d+\.log$/)) {
      const bytes = file.read(0, file.sizeBytes);
      const starts: number[] = [];
      forEachBatch(bytes, (at) => void starts.push(at));
      const start = starts.find((at) => batch.baseOffset(bytes, at) >= offset);
      if (start === undefined) continue;
      file.flipBit(start + batch.HEADER_SIZE, 0);
      return;
    }
    throw new Error(`node ${machine.id} has no batch from offset ${offset} on`);
  }
}
