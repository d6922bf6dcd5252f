/**
 * Runs a history of sick replicas, without an operator. After each step:
 *
 * H1: all replicas are in sync again, every file of theirs is valid, and no former files are left.
 * H2: each has the acknowledged records and none that was deleted, and the keys of the model with their last values.
 */
import { stackOf } from "../../../base/stack.ts";
import type { Model, RunContext } from "../../../base/testing/model.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import {
  HIGH_WATERMARKS_FILE,
  RECOVERY_POINTS_FILE,
  readText,
  replaceFile,
} from "../../../storage/files/checkpoint.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { deleteRecords } from "../../client/admin/leaders.ts";
import { createTopic, deleteTopics } from "../../client/admin/topics.ts";
import type { SocketClient } from "../../client/client.ts";
import { Workload } from "../blackouts/workload.ts";
import { compacted } from "../create-topic.ts";
import type { FileImage } from "../file-image.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import type { Setup } from "../mistakes/history.ts";
import { Machine, newClient } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { generate, type Step } from "./history.ts";

const PROGRESS_MS = 180_000;
const MONTH_MS = 30 * 86_400_000;
const DELETED_BELOW = 12;
const settings = {
  "offsets.topic.num.partitions": "1",
  "log.initial.task.delay.ms": "1000",
  "log.retention.check.interval.ms": "1000",
  "offsets.retention.check.interval.ms": "1000",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.min.cleanable.ratio": "0.01",
  "log.cleaner.io.buffer.size": "8192",
  "odradek.scan.bytes.per.second": String(64 << 20),
};

/** `print` gets the trace, with the nodes' logs. */
export const repairsModel = (print: ((line: string) => void) | null = null): Model<Setup, Step> => ({
  generate,
  run({ setup, steps }, context) {
    const world = new World(context.seed, print);
    let isDone = false;
    new RepairRun(world, { ...setup, settings: { ...settings, ...setup.settings } }, context).run(steps).then(
      () => {
        isDone = true;
      },
      (failure: unknown) => world.fail("the history completes", stackOf(failure)),
    );
    world.run(3_600_000, () => isDone);
    if (!isDone) world.fail("progress", "the history does not end");
    if (world.violation !== null) throw world.violation;
  },
});

interface Flip {
  readonly file: FileImage;
  readonly position: number;
  readonly byte: number | undefined;
}

class RepairRun {
  readonly #world: World;
  readonly #context: RunContext;
  readonly #machines: readonly Machine[];
  readonly #workload: Workload;
  readonly #client: SocketClient;
  /** The model of the compacted topic. */
  readonly #table = new Map<string, string>();
  #flips: Flip[] = [];
  #serial = 0;

  constructor(world: World, setup: Setup, context: RunContext) {
    this.#world = world;
    this.#context = context;
    const network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    this.#machines = [1, 2, 3].map((id) => new Machine(network, setup, id));
    this.#workload = new Workload(network, setup);
    this.#client = newClient(network, setup, "table");
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const machine of this.#machines) await machine.format(true);
    await this.#settle();
    await this.#workload.createTopic([[1, 2, 3]], "orders");
    const stopWriting = this.#workload.startWriting();
    await this.#until("orders has closed segments", () =>
      (this.#replicas("orders")[0]?.log.segmentCount ?? 0) > 3 ? null : "no",
    );
    stopWriting();
    await this.#createTable();
    await this.#create("trimmed", []);
    const writer = await new Writer(this.#client).init();
    await writer.send(
      "trimmed",
      0,
      Array.from({ length: 99 }, () => ["k", "v"]),
    );
    await deleteRecords(this.#client, [{ topic: "trimmed", partition: 0, offset: DELETED_BELOW }]);
    for (const step of steps) {
      await this.#workload.useEverything();
      await this.#settle();
      this.#world.note(`step ${JSON.stringify(step)}`);
      await this.#apply(step, this.#machine(step.victim));
      if (step.powerLoss !== undefined)
        await this.#cutPower(step.victim + step.powerLoss.strikes, step.powerLoss.afterMs);
      await this.#settle();
      this.#check();
    }
    await this.#workload.useEverything();
  }

  async #apply(step: Step, victim: Machine): Promise<void> {
    if (step.kind === "absence") await this.#absence(victim, step.commits);
    else if (step.kind === "flip") await this.#flipWhileDown(victim, step.file);
    else if (step.kind === "lastLeaderFails") await this.#failLastLeader(step.loses);
    else if (step.kind === "allFailToLoad") await this.#corruptAllWhileDown(step.victim);
    else if (step.kind === "metadataRot") this.#flipInSegment(victim, "__cluster_metadata");
    else if (step.kind === "wrongClock") {
      victim.node.wall.jump(MONTH_MS);
      await this.#world.sleep(10_000);
      victim.node.wall.jump(-MONTH_MS);
    } else if (step.kind === "rot") {
      for (let n = 0; n < step.nodes; n++)
        this.#flipInSegment(this.#machine(step.victim + n), step.topic, step.nodes > 1 ? n : null);
    } else {
      const replicas = victim.services?.replicas;
      replicas?.repairs.request(replicas.online("table", 0), "request");
      if (!step.recreates) return;
      await this.#world.sleep(this.#context.dice.below(60));
      await deleteTopics(this.#client, ["table"]);
      await this.#createTable();
    }
  }

  async #absence(victim: Machine, commits: boolean): Promise<void> {
    const key = `key ${++this.#serial}`;
    await this.#write([[key, "old"]]);
    const transaction = await new Writer(this.#client, "table").init();
    await transaction.send("table", 0, [[`${key} of a transaction`, "new"]]);
    await victim.stop(true);
    await transaction.end(commits);
    await this.#write([[key, null]]);
    if (commits) await this.#write([[`${key} of a transaction`, null]]);
    // A later transaction of that producer must not decide the outcome of the first.
    await transaction.send("table", 0, [["later", key]]);
    await transaction.end(true);
    this.#table.set("later", key);
    for (let n = 0; n < 6; n++) {
      await this.#write([["filler", String(n).repeat(700)]]);
      await this.#world.sleep(400);
    }
    victim.start();
  }

  async #failLastLeader(loses: "power" | "records"): Promise<void> {
    await this.#checkpoint();
    for (const [n, machine] of this.#machines.entries()) this.#flipInSegment(machine, "orders", n);
    for (const replica of this.#replicas("orders")) replica.repairs?.request(replica, "corruption");
    const notCopying = (): Machine[] =>
      this.#machines.filter(({ services }) => services?.replicas.repairs.unfinished[0]?.state !== "copying");
    const endMs = this.#world.nowMs + 20_000;
    while (notCopying().length > 1 && this.#world.nowMs < endMs) await this.#world.sleep(1);
    const [leader, other] = notCopying();
    if (leader === undefined || other !== undefined) return; // they have been repaired one after the other
    this.#context.count("the last leader fails during two copies");
    leader.node.end("power");
    await this.#forgetCheckpoints(leader, loses === "records");
  }

  async #corruptAllWhileDown(first: number): Promise<void> {
    await this.#checkpoint();
    for (const { node } of this.#machines) node.end("power");
    for (let n = 0; n < 3; n++) {
      await this.#forgetCheckpoints(this.#machine(first + n), false);
      this.#flipInSegment(this.#machine(first + n), "orders", n);
    }
  }

  async #checkpoint(): Promise<void> {
    for (const { log } of this.#replicas("orders")) await log.sync();
    for (const { services } of this.#machines) {
      for (const directory of services?.replicas.directories ?? []) await directory.checkpoint();
    }
  }

  /** Recovery then reads all of "orders". Without a high watermark, it takes a corrupt batch for a torn write. */
  #forgetCheckpoints(machine: Machine, withHighWatermark: boolean): Promise<void> {
    const files = withHighWatermark ? [RECOVERY_POINTS_FILE, HIGH_WATERMARKS_FILE] : [RECOVERY_POINTS_FILE];
    return machine.runTool(async ({ disk }) => {
      for (const path of machine.directories.flatMap((each) => files.map((file) => `${each}/${file}`))) {
        await replaceFile(disk, path, readText(disk, path)?.replace(/^orders 0 \d+/m, "orders 0 0") ?? "");
      }
    });
  }

  async #flipWhileDown(victim: Machine, file: Extract<Step, { kind: "flip" }>["file"]): Promise<void> {
    if (file === "journal") victim.node.end("power");
    else await victim.stop();
    const { dice } = this.#context;
    if (file === "segment") this.#flipInSegment(victim, "orders", -1);
    if (file === "metadata") this.#flipInSegment(victim, "__cluster_metadata");
    if (file === "journal") for (const each of filesOf(victim, /journal\.\d$/)) each.flipBit(dice.below(16), 1);
    if (file === "quorumState") filesOf(victim, /quorum-state$/)[0]?.flipBit(0, 0);
    if (file === "logStarts") {
      for (const each of filesOf(victim, /log-start-offset-checkpoint$/)) {
        each.flipBit(dice.below(Math.min(20, each.sizeBytes)), dice.below(3));
      }
    }
    victim.start();
  }

  /** Any bit of a batch, except that no check can tell a wrong offset or epoch inside a compaction gap. */
  #flipInSegment(machine: Machine, topic: string, segment: number | null = null): void {
    const { dice } = this.#context;
    const files = filesOf(machine, new RegExp(`/${topic}-0/\\d+\\.log$`));
    const file = segment === null ? dice.pick(files) : (files.at(segment) as FileImage);
    const bytes = file.read(0, file.sizeBytes);
    const starts: number[] = [];
    forEachBatch(bytes, (at) => void starts.push(at));
    const at = dice.pick(starts);
    const first = topic === "table" ? batch.HEADER_UP_TO_MAGIC : 0;
    const position = at + dice.between(first, (dice.chance(0.3) ? batch.HEADER_SIZE : batch.sizeBytes(bytes, at)) - 1);
    file.flipBit(position, dice.below(8));
    this.#world.note(
      `a bit of ${topic} flips on node ${machine.id}, at byte ${position - at} of batch ${batch.baseOffset(bytes, at)}`,
    );
    this.#flips.push({ file, position, byte: file.read(position, 1)[0] });
  }

  /** The time counts from the start of a repair, if one starts. */
  async #cutPower(index: number, afterMs: number): Promise<void> {
    const endMs = this.#world.nowMs + 5_000;
    const isRepairing = (): boolean =>
      this.#machines.some(
        ({ services }) => services?.replicas.repairs.unfinished.length || services?.replicas.ranges.unfinished.length,
      );
    while (this.#world.nowMs < endMs && !isRepairing()) await this.#world.sleep(5);
    await this.#world.sleep(afterMs);
    if (isRepairing()) this.#context.count("power loss during a repair");
    const { node } = this.#machine(index);
    if (node.current !== null) node.end("power");
  }

  async #settle(): Promise<void> {
    for (const machine of this.#machines) machine.start();
    await this.#until(
      "H1 the replicas repair each other",
      () => this.#machines.map((each) => this.#faultOf(each)).find((each) => each !== null) ?? null,
    );
    this.#flips = [];
  }

  #faultOf(machine: Machine): string | null {
    const { id, services, node } = machine;
    if (services === undefined || !node.isUp) return `node ${id} is not up`;
    const { replicas, raftReplica } = services;
    if (replicas.repairs.unfinished.length > 0) return `node ${id} ${JSON.stringify(replicas.repairs.unfinished)}`;
    if (replicas.ranges.unfinished.length > 0) return `node ${id} ${JSON.stringify(replicas.ranges.unfinished)}`;
    if (raftReplica.currentState.restart !== undefined) return `node ${id} does not vote freely`;
    for (const { name, topic, role, logEndOffset } of replicas.all()) {
      const stable = this.#replicas(topic).filter(({ lastStableOffset }) => lastStableOffset === logEndOffset);
      if (role.isr.length < 3 || stable.length < 3) return `${name} is not in sync: ${JSON.stringify(role)}`;
    }
    const segments = filesOf(machine, /-0\/\d+\.log$/);
    const isLeft = ({ file, position, byte }: Flip): boolean =>
      segments.includes(file) && file.read(position, 1)[0] === byte;
    if (this.#flips.some(isLeft)) return `node ${id} has a corrupt segment`;
    return filesOf(machine, /\.(replaced|corrupt|committed)\w*-stray\//).length > 0
      ? `node ${id} keeps former files`
      : null;
  }

  #check(): void {
    const expected = JSON.stringify([...this.#table].sort());
    for (const { id, services } of this.#machines) {
      for (const replica of services?.replicas.all() ?? []) {
        this.#workload.check(replica, id);
        const { topic, log } = replica;
        if (topic === "trimmed" && log.logStartOffset !== DELETED_BELOW) {
          this.#world.fail("H2 the log start offset stays", `it is ${log.logStartOffset} on node ${id}`);
        }
        if (topic !== "table") continue;
        const rows = new Map(committedIn(replica).map(({ key, value }) => [key, value]));
        const found = JSON.stringify([...rows].filter(([, value]) => value !== null).sort());
        if (found !== expected)
          this.#world.fail("H2 replicas have the same keys", `node ${id} has ${found}, not ${expected}`);
      }
    }
  }

  async #createTable(): Promise<void> {
    this.#table.clear();
    await this.#create("table", [...compacted]);
    await this.#write([["first", "value"]]);
  }

  #create(name: string, configs: { name: string; value: string }[]): Promise<void> {
    return createTopic(this.#client, { name, numPartitions: 1, replicationFactor: 3, assignments: [], configs });
  }

  async #write(entries: readonly (readonly [string, string | null])[]): Promise<void> {
    await (await new Writer(this.#client).init()).send("table", 0, entries);
    for (const [key, value] of entries) {
      if (value === null) this.#table.delete(key);
      else this.#table.set(key, value);
    }
  }

  #machine(index: number): Machine {
    return this.#machines[index % 3] as Machine;
  }

  #replicas(topic: string): Replica[] {
    return this.#machines.flatMap(({ services }) => services?.replicas.get(topic, 0) ?? []);
  }

  async #until(invariant: string, obstacle: () => string | null): Promise<void> {
    const world = this.#world;
    for (const endMs = world.nowMs + PROGRESS_MS; ; await world.sleep(100)) {
      const reason = obstacle();
      if (reason === null) return;
      if (world.nowMs > endMs) world.fail(invariant, reason);
      for (const { failure } of this.#machines) if (failure !== null) world.fail("H1 every node runs", failure);
    }
  }
}

/** Those that are not empty, by path. */
export function filesOf({ node: { disk } }: Machine, pattern: RegExp): FileImage[] {
  const files = [...disk.filesBelow("", disk.root)].filter(([path, file]) => pattern.test(path) && file.sizeBytes > 0);
  return files.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, file]) => file);
}
