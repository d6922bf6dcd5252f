/**
 * Runs a history of mistakes. The model is the list of acknowledged, committed values of each partition.
 *
 * O1: once a mistake is undone, every replica has exactly those values.
 * O2: during a mistake, a leader hides no value that it could know of, and shows no aborted one.
 * O3: a node that stops names the cause.
 * O4: an address at which a controller cannot be reached never enters the voter set.
 */
import { stackOf } from "../../../base/stack.ts";
import type { History, Model, RunContext } from "../../../base/testing/model.ts";
import { AddRaftVoter } from "../../../protocol/generated/add-raft-voter.ts";
import { ElectLeaders } from "../../../protocol/generated/elect-leaders.ts";
import { readMetaProperties } from "../../broker/identity/meta-properties.ts";
import { type RepairPorts, setMetadataLogAside } from "../../broker/identity/repair/metadata-files.ts";
import { executeRecovery, planRecovery } from "../../broker/identity/repair/quorum-recovery.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { askAny } from "../../client/admin/cluster.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { SocketClient } from "../../client/client.ts";
import type { Directory } from "../disk.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import { Network } from "../network.ts";
import { PORT } from "../node.ts";
import { World } from "../world.ts";
import { generate, type MistakeStep, type Setup, type Step } from "./history.ts";
import { Machine, newClient } from "./machines.ts";
import { copyOf, make, WRONG_PORT } from "./mistakes.ts";

const POLL_MS = 250;
/** Longer than the latest start, an election and a broker's session. */
const MISTAKE_MS = 22_000;
const PROGRESS_MS = 120_000;
const INTERRUPTIONS = 3;
const UNCLEAN_ELECTION = 1;
const LACKS_METADATA = /odradek controllers recover/;

interface Partition {
  readonly topic: string;
  readonly index: number;
  readonly replicas: readonly number[];
  readonly values: string[];
}

/** `print` gets the trace, with the nodes' logs. */
export const mistakesModel = (print: ((line: string) => void) | null = null): Model<Setup, Step> => ({
  generate,
  run(history, context) {
    const world = new World(context.seed, print);
    let isDone = false;
    new Run(world, history.setup, context).run(history).then(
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

class Run {
  readonly #world: World;
  readonly #network: Network;
  readonly #setup: Setup;
  readonly #context: RunContext;
  readonly #machines: readonly Machine[];
  readonly #partitions: Partition[] = [];
  readonly #copies = new Map<Machine, Directory>();
  #serial = 0;

  constructor(world: World, setup: Setup, context: RunContext) {
    this.#world = world;
    this.#setup = setup;
    this.#context = context;
    this.#network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    this.#machines = Array.from({ length: setup.size }, (_, n) => new Machine(this.#network, setup, n + 1));
  }

  async run({ steps }: History<Setup, Step>): Promise<void> {
    const ids = this.#machines.map(({ id }) => id);
    for (const machine of this.#machines) {
      await machine.format(true);
      this.#copies.set(machine, copyOf(machine.node.disk.root));
    }
    await this.#settle();
    await this.#createTopic("wide", [ids.slice(0, 3), ids.toReversed().slice(0, 3)]);
    await this.#createTopic(
      "lone",
      ids.map((id) => [id]),
    );
    for (const step of steps) {
      this.#world.note(`step ${JSON.stringify(step)}`);
      if (step.kind === "write") await this.#write(step.ending, this.#partitions);
      else if (step.kind === "createTopic") await this.#createTopic(`later${++this.#serial}`, [ids.slice(-3)]);
      else if (step.kind === "restart") await this.#restart(this.#machineAt(step.node), step.isKill);
      else if (step.kind === "majorityLost") await this.#loseMajority(this.#machineAt(step.survivor));
      else await this.#mistake(step);
    }
    await this.#write("commit", this.#partitions);
    await this.#settle();
  }

  #machineAt(n: number): Machine {
    return this.#machines[n % this.#machines.length] as Machine;
  }

  async #withClient(use: (client: SocketClient) => Promise<unknown>): Promise<void> {
    const client = newClient(this.#network, this.#setup, `client ${++this.#serial}`);
    await use(client).finally(() => client.close());
  }

  async #createTopic(name: string, replicas: readonly number[][]): Promise<void> {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
    const configs = [{ name: "internal.segment.bytes", value: "1024" }];
    const topic = { name, numPartitions: -1, replicationFactor: -1, assignments, configs };
    await this.#withClient((client) => createTopic(client, topic));
    this.#partitions.push(...replicas.map((ids, index) => ({ topic: name, index, replicas: ids, values: [] })));
    await this.#settle();
  }

  /** Two batches of 400 bytes for each partition, so that transactions span segments. */
  #write(ending: "none" | "commit" | "abort", partitions: readonly Partition[]): Promise<void> {
    return this.#withClient(async (client) => {
      const writer = await new Writer(client, ending === "none" ? null : "writer").init();
      for (const { topic, index, values } of [...partitions, ...partitions]) {
        const value = `${ending}-${++this.#serial}`;
        await writer.send(topic, index, [["k".repeat(320), value]]);
        if (ending !== "abort") values.push(value);
      }
      if (ending !== "none") await writer.end(ending === "commit");
    });
  }

  async #restart(machine: Machine, isKill: boolean): Promise<void> {
    await machine.stop(isKill);
    this.#copies.set(machine, copyOf(machine.node.disk.root));
    await this.#settle();
  }

  async #mistake({ mistake, node, isKill, stopsAll, delaysMs }: MistakeStep): Promise<void> {
    const world = this.#world;
    const all = this.#machines;
    const isWipe = mistake.kind === "votersWiped";
    if (isWipe && all.length === 1) return;
    const candidates = isWipe ? all.filter(({ isVoter }) => isVoter) : all;
    const count = isWipe ? mistake.count : mistake.kind === "disksSwapped" ? Math.min(2, all.length) : 1;
    const affected = Array.from({ length: count }, (_, n) => candidates[(node + n) % candidates.length] as Machine);
    await this.#settle();
    const stopped = stopsAll ? all : affected;
    await Promise.all(stopped.map((machine) => machine.stop(isKill)));
    const made = await make(mistake, affected, this.#copies.get(affected[0] as Machine) as Directory);
    if (made === null) return this.#settle();
    this.#context.count(mistake.kind);
    for (const machine of stopped) world.at(delaysMs[machine.id - 1] ?? 0, () => machine.start());
    // Only an old copy of a disk, or two new ones that a majority has, can pass for the right one.
    const blind = mistake.kind === "stale" || (made.hidesRecords && count > 1) ? affected : [];
    for (const endMs = world.nowMs + MISTAKE_MS; world.nowMs < endMs; await world.sleep(1_000)) {
      this.#checkServed(blind);
    }
    const replicated = this.#partitions.filter(({ replicas }) => replicas.length > 1);
    const isWritable = (partition: Partition): boolean => (this.#leaderOf(partition)?.role.isr.length ?? 0) > 1;
    const others = all.filter((machine) => !affected.includes(machine));
    if (count === 1 && replicated.length > 0 && replicated.every(isWritable) && others.every(({ node }) => node.isUp)) {
      await this.#write("none", replicated);
      this.#context.count("written during a mistake");
    }
    if (affected.some(({ failure }) => failure !== null)) this.#context.count("a node refuses to start");
    world.note("the operator undoes the mistake");
    await Promise.all(affected.map((machine) => machine.stop()));
    made.undo();
    // The controller may be left without a candidate if two nodes came back with other disks.
    // The manual's step for that is an unclean election.
    await this.#settle(others, made.hidesRecords && count > 1);
  }

  async #loseMajority(survivor: Machine): Promise<void> {
    const lost = this.#machines.filter((machine) => machine.isVoter && machine !== survivor);
    await this.#settle();
    await this.#world.sleep(1_000); // the survivor learns of the last ISR changes
    for (const machine of lost) await machine.stop(true);
    await this.#world.sleep(this.#context.dice.pick([0, 0, 5_000]));
    for (const machine of lost) {
      machine.node.disk.replaced();
      await machine.format(false);
      const { directories = [] } = survivor.services?.image().brokers.get(machine.id) ?? {};
      machine.configure({ "odradek.lost.directory.ids": directories.join() }); // as a replacing `join` does
    }
    for (const { replicas, values } of this.#partitions) {
      if (replicas.every((id) => lost.some((machine) => machine.id === id))) values.length = 0;
    }
    await this.#recover(survivor);
    for (const machine of lost) machine.configure();
  }

  #replicasOf({ topic, index }: Partition, machines = this.#machines): Replica[] {
    return machines.flatMap(({ services }) => services?.replicas.get(topic, index) ?? []);
  }

  #leaderOf(partition: Partition): Replica | undefined {
    return this.#replicasOf(partition).find(({ isLeader }) => isLeader);
  }

  /** `blind` machines cannot know that their unreplicated partitions, or the whole cluster, had more records. */
  #checkServed(blind: readonly Machine[]): void {
    for (const partition of this.#partitions) {
      const { topic, index, values, replicas } = partition;
      const mayKnow = this.#machines.filter((machine) => replicas.length > 1 || !blind.includes(machine));
      for (const leader of this.#replicasOf(partition, mayKnow).filter(({ isLeader }) => isLeader)) {
        const served = committedIn(leader).map(({ value }) => value);
        const isComplete = leader.lastStableOffset === leader.logEndOffset;
        if (String(served) === String(isComplete ? values : values.slice(0, served.length))) continue;
        this.#world.fail("O2 a leader serves the committed records", `${topic}-${index} has ${served}, not ${values}`);
      }
    }
    const voters = this.#machines.flatMap(({ services }) => services?.quorum().voters ?? []);
    if (this.#setup.size > 1 && voters.some(({ endpoints }) => endpoints[0]?.port === WRONG_PORT)) {
      this.#world.fail("O4 the voter set has no wrong address", JSON.stringify(voters));
    }
  }

  /**
   * Starts all nodes, follows the manual where the cluster asks for it, and waits until every replica is in sync.
   * `untouched` are the machines that the last mistake left alone.
   */
  async #settle(untouched: readonly Machine[] = [], mayElect = false): Promise<void> {
    const world = this.#world;
    for (const machine of this.#machines) machine.start();
    const startMs = world.nowMs;
    for (let reason = this.#unsettled(); reason !== null; reason = this.#unsettled()) {
      const failed = this.#machines.filter(({ failure }) => failure !== null);
      const survivor = untouched.find(({ isVoter }) => isVoter);
      if (survivor !== undefined && failed.some(({ failure }) => LACKS_METADATA.test(failure as string))) {
        return this.#recover(survivor);
      }
      for (const { failure } of failed) world.fail("O1 every node starts again", failure as string);
      if (world.nowMs > startMs + PROGRESS_MS) world.fail("O1 the cluster comes to rest", reason);
      const isDue = mayElect && world.nowMs > startMs + PROGRESS_MS / 4;
      if (isDue && reason.endsWith("no leader")) await this.#electUncleanly();
      await world.sleep(POLL_MS);
    }
    for (const partition of this.#partitions) {
      const { topic, index, values } = partition;
      for (const replica of this.#replicasOf(partition)) {
        const found = committedIn(replica).map(({ value }) => value);
        if (String(found) === String(values)) continue;
        world.fail("O1 every acknowledged record is back", `${topic}-${index} has ${found}, not ${values}`);
      }
    }
  }

  #unsettled(): string | null {
    const down = this.#machines.find(({ node }) => !node.isUp);
    if (down !== undefined) return `node ${down.id} is not up`;
    const internal = this.#machines[0]?.services?.image().topicsByName.get("__transaction_state")?.partitions.get(0);
    const states = internal === undefined ? [] : [{ ...internal, topic: "__transaction_state", index: 0, values: [] }];
    for (const partition of [...this.#partitions, ...states]) {
      const name = `${partition.topic}-${partition.index}`;
      const leader = this.#leaderOf(partition);
      if (leader === undefined) return `${name} has no leader`;
      const replicas = this.#replicasOf(partition);
      const isInSync = replicas.every((each) => each.lastStableOffset === leader.logEndOffset);
      const { length } = partition.replicas;
      if (!isInSync || replicas.length < length || leader.role.isr.length < length) return `${name} is not in sync`;
    }
    return null;
  }

  async #electUncleanly(): Promise<void> {
    this.#context.count("unclean election");
    const request = { electionType: UNCLEAN_ELECTION, topicPartitions: null, timeoutMs: 5_000 };
    await this.#withClient((client) => askAny(client, ElectLeaders, request));
  }

  /** As `odradek controllers recover` on the survivor, and `replace --discard-metadata` on the other nodes. */
  async #recover(survivor: Machine): Promise<void> {
    this.#world.note(`the operator recovers the quorum from node ${survivor.id}`);
    this.#context.count("quorum recovered");
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    const { endangered } = await survivor.runTool((ports) => planRecovery(ports, survivor.node.config));
    const recover = (ports: RepairPorts) => executeRecovery(ports, planRecovery(ports, survivor.node.config));
    for (let n = 0; n < INTERRUPTIONS; n++) await survivor.interrupt(recover, this.#context.dice.below(150));
    await survivor.runTool(recover);
    survivor.start();
    await this.#world.sleep(2_000);
    if (endangered.some((name) => !name.startsWith("lone"))) {
      await this.#world.sleep(10_000); // the other brokers are fenced
      await this.#electUncleanly(); // as the plan says
    }
    const others = this.#machines.filter((machine) => machine !== survivor);
    for (const machine of others) await machine.runTool((ports) => setMetadataLogAside(ports, "/data"));
    await this.#settle();
    for (const machine of others.filter(({ isVoter }) => isVoter)) {
      const properties = await machine.runTool(({ disk }) => readMetaProperties(disk, "/data"));
      const listeners = [{ name: "CONTROLLER", host: machine.node.host, port: PORT + 1 }];
      const voter = { voterId: machine.id, voterDirectoryId: properties?.directoryId as string, listeners };
      const request = { ...voter, clusterId: null, timeoutMs: 5_000, ackWhenCommitted: true };
      await this.#withClient(async (client) => {
        const { errorCode, errorMessage } = await askAny(client, AddRaftVoter, request);
        if (errorCode !== 0) this.#world.fail("a recovered quorum takes new voters", String(errorMessage));
      });
    }
    // A copy from before the recovery is of the old quorum, whose nodes the manual forbids to start.
    for (const machine of this.#machines) await this.#restart(machine, false);
  }
}
