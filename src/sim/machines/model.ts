/**
 * Runs a history of faults of whole machines, with three replicas and `min.insync.replicas=2`. K1 and K3 are those of
 * `blackouts/`.
 *
 * M1: no two replicas of a partition are on one machine.
 * M2: the other machines serve every partition while one is away.
 * M3: no node of another machine is found silent or slow because of it.
 */
import { stackOf } from "../../../base/stack.ts";
import type { Model, RunContext } from "../../../base/testing/model.ts";
import { healthOf, isNodeFault } from "../../broker/metadata/broker-health.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { Workload } from "../blackouts/workload.ts";
import { Directory } from "../disk.ts";
import type { Setup } from "../mistakes/history.ts";
import { Machine } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { generate, type Shape, type Step } from "./history.ts";

const POLL_MS = 50;
const PROGRESS_MS = 90_000;
const FAULT_MS = 6_000;
const DAY_MS = 86_400_000;
const settings = {
  "offsets.topic.num.partitions": "2",
  "offsets.retention.check.interval.ms": "500",
  "log.retention.check.interval.ms": "500",
  "log.initial.task.delay.ms": "0",
};

/** `print` gets the trace, with the nodes' logs. */
export const machinesModel = (print: ((line: string) => void) | null = null): Model<Shape, Step> => ({
  generate,
  run({ setup, steps }, context) {
    const world = new World(context.seed, print);
    let isDone = false;
    new Run(world, setup, context).run(steps).then(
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

const machineOf = (nodeId: number): number => nodeId % 1_000;

class Run {
  readonly #world: World;
  readonly #context: RunContext;
  readonly #network: Network;
  readonly #nodes: readonly Machine[];
  readonly #workload: Workload;
  /** The machines whose nodes may be found silent now. */
  #suspects: readonly number[] | "all" = "all";

  constructor(world: World, { nodes, isDynamic }: Shape, context: RunContext) {
    this.#world = world;
    this.#context = context;
    const network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    const setup: Setup = { size: nodes.length, isDynamic, directories: 1, settings };
    this.#network = network;
    this.#nodes = nodes.flatMap((count, n) => {
      const first = new Machine(network, setup, n + 1);
      const further = (_: unknown, at: number): Machine => new Machine(network, setup, n + 1_001 + at * 1_000, first);
      return [first, ...Array.from({ length: count - 1 }, further)];
    });
    this.#workload = new Workload(network, setup);
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const each of this.#nodes) await each.format(true);
    await this.#settle();
    await this.#workload.createTopic(this.#nodes.map(({ id }) => this.#replicasLedBy(id)));
    await this.#workload.useEverything();
    for (const step of steps) {
      this.#world.note(`step ${JSON.stringify(step)}`);
      this.#context.count(step.kind);
      await this.#settle();
      if (step.kind === "clock") await this.#jumpClock(step);
      else if (step.kind === "cut") await this.#cut(step);
      else await this.#losePower(step);
      await this.#settle();
      await this.#workload.useEverything();
    }
    await this.#settle();
  }

  #on(machine: number): Machine[] {
    return this.#nodes.filter(({ id }) => machineOf(id) === machine);
  }

  #replicasLedBy(leader: number): number[] {
    const { dice } = this.#context;
    const others = this.#nodes.filter(({ id }) => id === machineOf(id) && id !== machineOf(leader));
    const followers = dice.shuffled(others).map(({ id }) => dice.pick(this.#on(id)).id);
    return [leader, ...followers.slice(0, 2)];
  }

  async #jumpClock({ machine, days, restarts = [] }: Extract<Step, { kind: "clock" }>): Promise<void> {
    const { wall } = (this.#on(machine)[0] as Machine).node;
    for (const { node } of restarts.flatMap((id) => this.#on(id))) node.end("power");
    wall.jump(days * DAY_MS);
    for (const id of restarts) {
      for (const each of this.#on(id)) each.start();
      await this.#live(FAULT_MS);
    }
    await this.#settle();
    await this.#live(FAULT_MS);
    wall.jump(-days * DAY_MS);
    await this.#live(FAULT_MS);
  }

  async #cut({ machine, from }: Extract<Step, { kind: "cut" }>): Promise<void> {
    const hostOf = (id: number): string => (this.#on(id)[0] as Machine).node.host;
    const others = from === undefined ? this.#nodes.filter(({ id }) => id === machineOf(id)) : this.#on(from);
    const routes = others.flatMap(({ node: { host } }): [string, string][] =>
      host === hostOf(machine)
        ? []
        : [
            [host, hostOf(machine)],
            [hostOf(machine), host],
          ],
    );
    // Across one cut link, neither machine has a majority against the other.
    this.#suspects = from === undefined ? [machine] : [];
    for (const route of routes) this.#network.block(...route);
    await this.#live(FAULT_MS);
    if (from === undefined) await this.#untilServedWithout(machine);
    for (const route of routes) this.#network.unblock(...route);
    this.#suspects = "all";
  }

  async #losePower({ machine, kind }: Step): Promise<void> {
    const stopWriting = this.#workload.startWriting();
    await this.#live(this.#context.dice.between(30, 120));
    stopWriting();
    this.#suspects = [machine];
    for (const { node } of this.#on(machine)) node.end("power");
    for (const each of kind === "lostDisk" ? this.#on(machine) : []) {
      each.node.disk.root = new Directory();
      await each.format(true);
    }
    await this.#untilServedWithout(machine);
    await this.#workload.useEverything();
    this.#suspects = "all";
  }

  #untilServedWithout(machine: number): Promise<void> {
    const remaining = this.#nodes.filter(({ id }) => machineOf(id) !== machine);
    const isServed = ({ role: { isr } }: Replica): boolean =>
      isr.length >= 2 && isr.every((id) => machineOf(id) !== machine);
    return this.#until("M2 the other machines serve every partition", () => this.#unserved(remaining, isServed));
  }

  /** Starts all nodes, and waits until every replica is in sync, and no node is suspected. */
  async #settle(): Promise<void> {
    for (const each of this.#nodes) each.start();
    const isInSync = ({ role, topic, partition, logEndOffset }: Replica): boolean =>
      role.isr.length === role.replicas.length &&
      role.replicas.every((id) => this.#replica(id, topic, partition)?.lastStableOffset === logEndOffset);
    await this.#until("K3 every replica is in sync again", () => {
      const down = this.#nodes.find(({ node }) => !node.isUp)?.id ?? this.#foundSilent()[0];
      return down === undefined ? this.#unserved(this.#nodes, isInSync) : `node ${down} is not back`;
    });
    for (const { id, services } of this.#nodes) {
      for (const replica of services?.replicas.all() ?? []) {
        const { replicas } = replica.role;
        if (new Set(replicas.map(machineOf)).size < replicas.length)
          this.#world.fail("M1 replicas are on different machines", `${replica.name} is on ${replicas}`);
        this.#workload.check(replica, id);
      }
    }
  }

  #replica(nodeId: number, topic: string, partition: number): Replica | undefined {
    return this.#nodes.find(({ id }) => id === nodeId)?.services?.replicas.get(topic, partition);
  }

  /** Names a partition whose leader, as these nodes know it, is not ready. */
  #unserved(nodes: readonly Machine[], isReady: (leader: Replica) => boolean): string | null {
    for (const { services } of nodes) {
      const topics = services?.image().topicsByName;
      const unknown = this.#workload.topics.find((name) => topics?.has(name) !== true);
      if (unknown !== undefined) return `topic ${unknown} is unknown`;
      for (const { name, partitions } of topics?.values() ?? []) {
        for (const [index, state] of partitions) {
          const leader = this.#replica(state.leader, name, index);
          if (leader?.isLeader !== true || !isReady(leader)) return `${name}-${index} ${JSON.stringify(state)}`;
        }
      }
    }
    return null;
  }

  #foundSilent(): number[] {
    const images = this.#nodes.flatMap(({ services }) => services?.image() ?? []);
    return this.#nodes.flatMap(({ id }) => (images.some((image) => isNodeFault(healthOf(image, id).node)) ? id : []));
  }

  #live(ms: number): Promise<void> {
    const endMs = this.#world.nowMs + ms;
    return this.#until("time passes", () => (this.#world.nowMs < endMs ? "not yet" : null));
  }

  async #until(invariant: string, obstacle: () => string | null): Promise<void> {
    const world = this.#world;
    for (const endMs = world.nowMs + PROGRESS_MS; ; await world.sleep(POLL_MS)) {
      const suspects = this.#suspects;
      const blamed = suspects === "all" ? [] : this.#foundSilent().filter((id) => !suspects.includes(machineOf(id)));
      if (blamed.length > 0) world.fail("M3 no healthy machine is blamed", `node ${blamed} is found silent`);
      const reason = obstacle();
      if (reason === null) return;
      if (world.nowMs > endMs) world.fail(invariant, reason);
      for (const { failure } of this.#nodes) if (failure !== null) world.fail("K3 every node starts", failure);
    }
  }
}
