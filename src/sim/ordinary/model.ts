/**
 * Runs a history of ordinary life, and checks what it has cost. The rule is that an automatic action never leaves users
 * worse off than doing nothing would have.
 *
 * L1: no acknowledged record or committed offset is lost, with `acks=1` too.
 * L2: no client gets a fatal error, or an offset that a later commit has replaced.
 * L3: writes go on while enough replicas run, and all replicas are soon in sync again.
 * L4: a returning replica fetches about what it missed.
 * L5: no disk fills, and nothing is set aside after clean restarts.
 */
import { stackOf } from "../../../base/stack.ts";
import type { Model, RunContext } from "../../../base/testing/model.ts";
import { AlterPartitionReassignments } from "../../../protocol/generated/alter-partition-reassignments.ts";
import { CLUSTER_METADATA } from "../../broker/metadata/topic-names.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { askAny } from "../../client/admin/cluster.ts";
import { check } from "../../client/errors.ts";
import { Machine } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { type Incarnation, PORT } from "../node.ts";
import { World } from "../world.ts";
import type { Feed } from "./feed.ts";
import { generate, type Shape, type Step } from "./history.ts";
import { Workload } from "./workload.ts";

const POLL_MS = 50;
/** The longest wait of a write after an interruption has ended, or while a node that it can do without is down. */
const WRITE_MS = 3_000;
/** After several pauses in a row, a node is kept out of the ISRs for a hold-off that doubles each time. */
const IN_SYNC_MS = { afterRestart: 10_000, afterSilence: 90_000 };
/** What the coordinators write during a restart. */
const FETCH_SLACK_BYTES = 50_000;
/** Apache Kafka loses what the followers have not fetched yet when a reassignment takes the leader away. */
const HANDOVER_MS = 2 * POLL_MS;

const settingsOf = ({ replicas, minIsr, hasUncleanElections = false }: Shape): Record<string, string> => ({
  "min.insync.replicas": String(minIsr),
  "unclean.leader.election.enable": String(hasUncleanElections),
  "offsets.topic.num.partitions": "3",
  "offsets.topic.replication.factor": String(replicas),
  "transaction.state.log.replication.factor": String(replicas),
  "transaction.state.log.min.isr": String(minIsr),
  // Whatever can expire is checked often, so that it meets a wrong clock.
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "500",
  "offsets.retention.check.interval.ms": "500",
  "producer.id.expiration.check.interval.ms": "500",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "500",
  // The disks have a few megabytes.
  "log.cleaner.backoff.ms": "500",
  "log.segment.delete.delay.ms": "0",
  "odradek.disk.reserve.bytes": "32768",
});

/** `print` gets the trace, with the nodes' logs. */
export const ordinaryModel = (print: ((line: string) => void) | null = null): Model<Shape, Step> => ({
  generate,
  run({ setup, steps }, context) {
    const world = new World(context.seed, print);
    let isDone = false;
    new Run(world, { ...setup, settings: { ...settingsOf(setup), ...setup.settings } }, context).run(steps).then(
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
  readonly #shape: Shape;
  readonly #context: RunContext;
  readonly #network: Network;
  readonly #machines: readonly Machine[];
  readonly #brokers: readonly Machine[];
  readonly #workload: Workload;
  /** When each partition last had a reason not to take writes. */
  readonly #excusedMs = new Map<Feed, number>();
  /** When a reassignment changed a partition's leader. */
  readonly #handovers: { readonly feed: Feed; readonly atMs: number }[] = [];
  #isInterrupted = false;
  #moves = 0;

  constructor(world: World, shape: Shape, context: RunContext) {
    this.#world = world;
    this.#shape = shape;
    this.#context = context;
    this.#network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    this.#machines = Array.from({ length: shape.size }, (_, n) => new Machine(this.#network, shape, n + 1));
    this.#brokers = this.#machines.filter(({ isBroker }) => isBroker);
    this.#workload = new Workload(
      this.#network,
      shape,
      this.#brokers.map(({ id }) => id),
    );
  }

  async run(steps: readonly Step[]): Promise<void> {
    await this.#setUp();
    this.#world.at(300, () => this.#workload.startLateProducers());
    for (const step of steps) {
      this.#world.note(`step ${JSON.stringify(step)}`);
      this.#context.count(step.kind);
      await this.#perform(step);
      await this.#live(1_500);
      await this.#untilInSync(IN_SYNC_MS.afterSilence);
    }
    await this.#live(WRITE_MS);
    await this.#workload.stop();
    await this.#live(1_000);
    await this.#workload.checkOffsets();
    for (const feed of this.#workload.feeds) this.#checkRecords(feed);
  }

  async #setUp(): Promise<void> {
    const {
      wrongClock = { node: 1, byMs: 0 },
      hasTightDisks,
      compactedPartitions = 0,
      linkBytesPerSecond,
    } = this.#shape;
    const { wall } = this.#machine(wrongClock.node).node;
    wall.jump(wrongClock.byMs);
    for (const machine of this.#machines) await machine.format(true);
    for (const machine of this.#machines) machine.start();
    await this.#untilUp(this.#machines);
    await this.#workload.start();
    await this.#live(2_500);
    wall.jump(-wrongClock.byMs);
    if (wrongClock.byMs !== 0) await this.#untilClocksAreRead();
    if (hasTightDisks === true && compactedPartitions > 0) {
      // A move can give a broker more replicas than the others have.
      const spareBytes = this.#shape.replicas < this.#brokers.length ? 500_000 : 0;
      const usedBytes = spareBytes + Math.max(...this.#brokers.map(({ node }) => node.disk.usedBytes()));
      const capacityBytes = Math.ceil(usedBytes / 0.7);
      for (const { disk } of this.#brokers.map(({ node }) => node)) {
        // The controller wants a megabyte of free space whatever a disk's size, so its log is as if on another.
        const freeBytesMax = (path: string): number =>
          path.includes(CLUSTER_METADATA) ? Infinity : capacityBytes - disk.usedBytes();
        disk.faults = { ...disk.faults, freeBytesMax };
      }
    }
    if (linkBytesPerSecond === undefined) return;
    const hosts = this.#brokers.map(({ node }) => node.host);
    const distance = { roundTripMs: 1, bytesPerSecond: linkBytesPerSecond };
    for (const [n, host] of hosts.entries()) this.#network.setDistance([host], hosts.slice(n + 1), distance);
  }

  async #perform(step: Step): Promise<void> {
    if (step.kind === "move") return this.#move();
    if (step.kind === "rollingRestart") {
      for (const machine of this.#machines) await this.#restart(machine, step.downMs, step.apartMs);
      return;
    }
    const machine = this.#machine(step.node);
    const { host, wall, current } = machine.node;
    const others = this.#machines.filter((each) => each !== machine).map(({ node }) => node.host);
    switch (step.kind) {
      case "restart":
        return this.#restart(machine, step.downMs);
      case "cut":
        return this.#block(step.ms, [
          ...(step.lost === "in" ? [] : others.map((other) => [host, other] as const)),
          ...(step.lost === "out" ? [] : others.map((other) => [other, host] as const)),
        ]);
      case "blockedPort":
        return this.#block(
          step.ms,
          others.map((other) => [other, `${host}:${PORT}`]),
        );
      case "pause":
        this.#world.pause((current as Incarnation).life);
        await this.#interruptFor(step.ms);
        return this.#world.resume((current as Incarnation).life);
      case "clock":
        wall.jump(step.byMs);
        if (step.restarts === true) await this.#restart(machine, 0);
        await this.#workload.writeToNewTopic();
        await this.#live(step.ms);
        wall.jump(-step.byMs);
        return this.#untilClocksAreRead();
    }
  }

  async #block(ms: number, routes: readonly (readonly [from: string, to: string])[]): Promise<void> {
    for (const route of routes) this.#network.block(...route);
    await this.#interruptFor(ms);
    for (const route of routes) this.#network.unblock(...route);
  }

  async #interruptFor(ms: number): Promise<void> {
    this.#isInterrupted = true;
    await this.#live(ms);
    this.#isInterrupted = false;
  }

  /** One heartbeat of each broker. Until then, the controller would see a second wrong clock as a majority. */
  #untilClocksAreRead(): Promise<void> {
    return this.#live(2_100);
  }

  async #restart(machine: Machine, downMs: number, apartMs?: number): Promise<void> {
    const [sentBefore, asideBefore] = [this.#workload.sentBytes, this.#setAside()];
    await machine.stop();
    await this.#live(downMs);
    machine.start();
    await this.#untilUp([machine]);
    await (apartMs === undefined ? this.#untilInSync(IN_SYNC_MS.afterRestart) : this.#live(apartMs));
    const missedBytes = this.#workload.sentBytes - sentBefore;
    const fetchedBytes = machine.services?.replicas.traffic.replicationBytesIn ?? 0;
    if (fetchedBytes > missedBytes + FETCH_SLACK_BYTES) {
      const detail = `node ${machine.id} has fetched ${fetchedBytes} bytes, and missed at most ${missedBytes}`;
      this.#world.fail("L4 a returning replica fetches about what it missed", detail);
    }
    const [aside] = this.#setAside().difference(asideBefore);
    if (aside !== undefined) this.#world.fail("L5 nothing is set aside after a clean restart", aside);
  }

  #setAside(): Set<string> {
    const paths = this.#brokers.flatMap(({ id, node }) =>
      Array.from(node.disk.names("/data"), (name) => `${id}:${name}`),
    );
    return new Set(paths.filter((path) => path.endsWith("-stray")));
  }

  async #move(): Promise<void> {
    const moved = this.#workload.feeds.filter(({ partition }) => partition === 0);
    const leaders = new Map(moved.map((feed) => [feed, this.#leaderOf(feed)]));
    const partitions = [{ partitionIndex: 0, replicas: this.#workload.assignment(++this.#moves) }];
    const topics = moved.map(({ topic }) => ({ name: topic, partitions }));
    const request = { timeoutMs: 5_000, allowReplicationFactorChange: true, topics };
    check(await askAny(this.#workload.admin, AlterPartitionReassignments, request));
    await this.#live(3_000, () => {
      for (const [feed, leader] of leaders) {
        if (leader?.isLeader === false && leaders.delete(feed)) this.#handovers.push({ feed, atMs: this.#world.nowMs });
      }
    });
  }

  #checkRecords(feed: Feed): void {
    const isExcused = (lostMs: number): boolean =>
      feed.acks === 1 &&
      this.#handovers.some((each) => each.feed === feed && lostMs <= each.atMs && each.atMs - lostMs <= HANDOVER_MS);
    const replicas = this.#replicasOf(feed);
    if (replicas.length !== this.#shape.replicas) this.#world.fail("L3 every replica runs", feed.topic);
    for (const replica of replicas) {
      const lost = feed.lostFrom(replica).filter((atMs) => !isExcused(atMs));
      if (lost.length === 0) continue;
      this.#world.fail("L1 no acknowledged record is lost", `${replica.name} lacks ${lost.length}, from ${lost[0]} ms`);
    }
  }

  /** Lets the time pass, and checks what must always hold. */
  async #live(ms: number, observe: () => void = () => {}): Promise<void> {
    const world = this.#world;
    for (const endMs = world.nowMs + ms; world.nowMs < endMs; await world.sleep(POLL_MS)) {
      observe();
      for (const { id, failure, services } of this.#machines) {
        if (failure !== null) world.fail("L3 every node keeps running", failure);
        if (services?.replicas.directories.some(({ reserve }) => reserve.isFull))
          world.fail("L5 no disk fills", `node ${id}`);
      }
      for (const feed of this.#workload.feeds) {
        if (this.#isInterrupted || !this.#hasEnoughReplicas(feed)) this.#excusedMs.set(feed, world.nowMs);
        const sinceMs = Math.max(feed.waitingSinceMs ?? Infinity, this.#excusedMs.get(feed) ?? 0);
        if (world.nowMs - sinceMs > WRITE_MS) world.fail("L3 writes go on", `${feed.topic}-${feed.partition} waits`);
      }
    }
  }

  #hasEnoughReplicas(feed: Feed): boolean {
    return this.#replicasOf(feed).length >= (feed.acks === 1 ? 1 : this.#shape.minIsr);
  }

  #untilUp(machines: readonly Machine[]): Promise<void> {
    return this.#until("L3 a node starts", 30_000, () => machines.find(({ node }) => !node.isUp)?.node.host);
  }

  #untilInSync(limitMs: number): Promise<void> {
    const isBehind = ({ role }: Replica): boolean => role.leader < 0 || role.isr.length < role.replicas.length;
    const all = (): Replica[] => this.#brokers.flatMap(({ services }) => [...(services?.replicas.all() ?? [])]);
    return this.#until("L3 every replica is in sync again", limitMs, () => all().find(isBehind)?.name);
  }

  async #until(invariant: string, limitMs: number, obstacle: () => string | undefined): Promise<void> {
    const endMs = this.#world.nowMs + limitMs;
    for (let reason = obstacle(); reason !== undefined; reason = obstacle()) {
      if (this.#world.nowMs > endMs) this.#world.fail(invariant, reason);
      await this.#live(POLL_MS);
    }
  }

  /** Those on the nodes that run. */
  #replicasOf({ topic, partition }: Feed): Replica[] {
    return this.#brokers.flatMap(({ services }) => services?.replicas.get(topic, partition) ?? []);
  }

  #leaderOf(feed: Feed): Replica | undefined {
    return this.#replicasOf(feed).find(({ isLeader }) => isLeader);
  }

  #machine(id: number): Machine {
    return this.#machines[id - 1] as Machine;
  }
}
