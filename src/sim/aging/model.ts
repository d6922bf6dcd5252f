/**
 * Runs a history in which a cluster grows old. Every retention and expiry has its default. The days of an idle stretch
 * pass at once, on all clocks together.
 *
 * A1: an offset stays for seven days after its commit, and after the last member that reads its topic has left.
 *     It stays beyond that while a topic of its group has unread records, and in a streams group.
 * A2: what has been unused for longer is removed: offsets, transactional ids, producer ids, tokens and records.
 * A3: a topic without retention has exactly the committed records, also of producers that have expired and returned.
 * A4: a share group gets each job once.
 * A5: no client gets a fatal error, and `odradek verify` finds the files valid. An expired producer that returns with
 *     an empty transaction must begin a new epoch before its next record, as in Apache Kafka.
 */
import { stackOf } from "../../../base/stack.ts";
import type { Model, RunContext } from "../../../base/testing/model.ts";
import { createDelegationToken } from "../../broker/apis/38-create-delegation-token.ts";
import { invokeAs } from "../../broker/apis/handler/local-call.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { describeProducers, listTransactions } from "../../client/admin/transactions.ts";
import type { SocketClient } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { WallClock } from "../clock.ts";
import { verifyStopped } from "../disk-check.ts";
import { committedIn } from "../mirror/logs.ts";
import { takeJobs } from "../mirror/share-worker.ts";
import { Writer } from "../mirror/writer.ts";
import { Machine, newClient } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { generate, PROTOCOLS, type Protocol, type Shape, type Step } from "./history.ts";
import { QuietMember } from "./quiet-member.ts";

const DAY_MS = 86_400_000;
const RETENTION_DAYS = 7;
/** The applications' topic. It has the default retention. */
const EVENTS = "events";
/** It has no retention, and is the queue of `takeJobs`. */
const KEPT = "t";
const CHECK_INTERVAL_MS = 1_000;
/** Time for the nodes to compare their clocks, and then for every periodic check to run. */
const SETTLE_MS = 5_000;

const CHECK_INTERVALS = [
  "log.retention.check.interval.ms",
  "offsets.retention.check.interval.ms",
  "producer.id.expiration.check.interval.ms",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms",
  "transaction.remove.expired.transaction.cleanup.interval.ms",
  "delegation.token.expiry.check.interval.ms",
  "share.coordinator.state.topic.prune.interval.ms",
  "log.cleaner.backoff.ms",
];

const settingsOf = ({ size }: Shape): Record<string, string> => ({
  ...Object.fromEntries(CHECK_INTERVALS.map((name) => [name, String(CHECK_INTERVAL_MS)])),
  "log.initial.task.delay.ms": "0",
  "offsets.topic.num.partitions": "1",
  "offsets.topic.replication.factor": String(size),
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.state.topic.replication.factor": String(size),
  "share.coordinator.state.topic.min.isr": String(Math.min(2, size)),
  "delegation.token.secret.key": "a key for the simulator",
});

/** `print` gets the trace, with the nodes' logs. */
export const agingModel = (print: ((line: string) => void) | null = null): Model<Shape, Step> => ({
  generate,
  run({ setup, steps }, context) {
    const world = new World(context.seed, print);
    let isDone = false;
    new Run(world, { ...setup, settings: settingsOf(setup) }, context).run(steps).then(
      () => {
        isDone = true;
      },
      (failure: unknown) => world.fail("A5 no client gets a fatal error", stackOf(failure)),
    );
    world.run(3_600_000, () => isDone);
    if (!isDone) world.fail("progress", "the history does not end");
    if (world.violation !== null) throw world.violation;
  },
});

interface Application {
  readonly member: QuietMember;
  /** Null once it has expired. */
  offset: number | null;
  /** The day of its last commit, or on which it last ran. */
  usedDay: number;
}

class Run {
  readonly #world: World;
  readonly #shape: Shape;
  readonly #context: RunContext;
  readonly #network: Network;
  readonly #machines: readonly Machine[];
  readonly #clientsWall: WallClock;
  readonly #admin: SocketClient;
  readonly #applications: Readonly<Record<Protocol, Application>>;
  readonly #idempotent: Writer;
  readonly #transactional: Writer;
  readonly #committed: string[] = [];
  readonly #doneJobs = new Set<number>();
  /** The record of the open transaction. */
  #pending: string | null = null;
  /** The day of the last transaction. The producer begins again if its transactional id has expired since. */
  #transactionDay = -Infinity;
  /** The partition has forgotten the producer's sequence, and has since got only markers of the same epoch. */
  #hasOnlyMarkers = false;
  #day = 0;
  #serial = 0;

  constructor(world: World, shape: Shape, context: RunContext) {
    this.#world = world;
    this.#shape = shape;
    this.#context = context;
    this.#network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    this.#machines = Array.from({ length: shape.size }, (_, n) => new Machine(this.#network, shape, n + 1));
    for (const { node } of this.#machines) node.wall.isTrusted = shape.size === 1;
    this.#clientsWall = new WallClock(world);
    this.#admin = this.#client();
    const of = (protocol: Protocol): Application => {
      return { member: new QuietMember(world, this.#client(), protocol, EVENTS), offset: null, usedDay: 0 };
    };
    this.#applications = { classic: of("classic"), consumer: of("consumer"), streams: of("streams") };
    this.#idempotent = new Writer(this.#client());
    this.#transactional = new Writer(this.#client(), "writer");
  }

  async run(steps: readonly Step[]): Promise<void> {
    await this.#setUp();
    for (const step of steps) {
      this.#world.note(`step ${JSON.stringify(step)}`);
      await this.#perform(step);
      await this.#checkOffsets();
    }
    // The snapshots of a clean shutdown are of the state that the last step has left.
    await this.#verify();
    await this.#restart(this.#machines, false);
    await this.#transactional.init();
    await this.#world.sleep(SETTLE_MS);
    for (const { id, services } of this.#machines) {
      const replica = services?.replicas.get(KEPT, 0);
      const stored = replica === undefined ? [] : committedIn(replica).map(({ value }) => value);
      if (stored.toSorted().join() === this.#committed.toSorted().join()) continue;
      this.#world.fail("A3 a topic has the committed records", `node ${id} has ${stored}, not ${this.#committed}`);
    }
    this.#pending = null;
    await this.#takeJobs();
  }

  async #setUp(): Promise<void> {
    for (const machine of this.#machines) await machine.format(true);
    await this.#restart(this.#machines, false);
    for (const name of [EVENTS, KEPT, "other"]) {
      const configs = name === KEPT ? [{ name: "retention.ms", value: "-1" }] : [];
      const replicationFactor = this.#shape.size;
      await createTopic(this.#admin, { name, numPartitions: 1, replicationFactor, assignments: [], configs });
    }
    await alterConfigs(this.#admin, "group", "workers", [["share.auto.offset.reset", "earliest"]]);
    await this.#idempotent.init();
    await this.#perform({ kind: "write" });
    for (const protocol of PROTOCOLS) {
      const hasNeighbour = this.#shape.hasNeighbours && protocol !== "streams";
      if (hasNeighbour) await new QuietMember(this.#world, this.#client(), protocol, "other").start();
      await this.#applications[protocol].member.start();
      await this.#commit(protocol);
    }
  }

  async #perform(step: Step): Promise<void> {
    switch (step.kind) {
      case "idle":
        return this.#idle(step.days);
      case "bounce": {
        const { member, usedDay } = this.#applications[step.protocol];
        if (!member.isRunning) return;
        if (usedDay >= RETENTION_DAYS) this.#context.count("an old application stops");
        await member.stop(step.isKill);
        if (step.restartsNodes) await this.#restart(this.#machines, false);
        await this.#world.sleep(SETTLE_MS);
        return member.start();
      }
      case "toggle": {
        const application = this.#applications[step.protocol];
        if (application.member.isRunning) return application.member.stop(false);
        application.usedDay = this.#day;
        return application.member.start();
      }
      case "commit":
        return this.#commit(step.protocol);
      case "write": {
        const value = String(++this.#serial);
        for (const topic of [EVENTS, KEPT]) await this.#idempotent.send(topic, 0, [["key", value]]);
        this.#committed.push(value);
        return;
      }
      case "transaction":
        return this.#transact(step.outcome);
      case "takeJobs":
        return this.#takeJobs();
      case "createToken":
        return this.#createToken();
      case "restart":
        return this.#restart([this.#machines[step.node - 1] as Machine], step.isKill);
    }
  }

  async #idle(days: number): Promise<void> {
    // The coordinator has noticed the members that have just left.
    await this.#world.sleep(SETTLE_MS);
    for (const wall of [this.#clientsWall, ...this.#machines.map(({ node }) => node.wall)]) wall.jump(days * DAY_MS);
    this.#day += days;
    await this.#world.sleep(2 * SETTLE_MS);
    for (const application of Object.values(this.#applications)) {
      if (application.member.isRunning) application.usedDay = this.#day;
    }
    // The abort of an open transaction counts as a use of its ids.
    const wasOpen = this.#pending !== null;
    this.#pending = null;
    if (wasOpen) this.#transactionDay = -Infinity;
    const left = (what: string, count: number): void => {
      if (count > 0) this.#world.fail("A2 what is unused expires", `${count} ${what} after ${days} days`);
    };
    left("tokens", this.#services.image().delegationTokens.size);
    if (wasOpen) return;
    left("producers", (await describeProducers(this.#admin, [{ topic: KEPT, partition: 0 }])).length);
    if (days < RETENTION_DAYS) return;
    left("transactional ids", (await listTransactions(this.#admin, {})).length);
    const log = this.#services.replicas.get(EVENTS, 0)?.log;
    left("records", log === undefined ? 1 : log.logEndOffset - log.logStartOffset);
  }

  async #checkOffsets(): Promise<void> {
    for (const protocol of PROTOCOLS) {
      const application = this.#applications[protocol];
      const offsets = await committedOffsets(this.#admin, protocol);
      const found = offsets.find(({ topic }) => topic === EVENTS)?.offset ?? null;
      const unusedDays = this.#day - application.usedDay;
      if (unusedDays < RETENTION_DAYS || this.#shape.hasUnread === true || protocol === "streams") {
        if (found === application.offset) continue;
        this.#world.fail("A1 an offset stays", `${protocol} has ${found}, not ${application.offset}`);
      }
      application.offset = null;
      this.#context.count("an offset expires");
      if (found !== null) this.#world.fail("A2 what is unused expires", `${protocol} after ${unusedDays} days`);
    }
  }

  /** In a transaction, as Streams commits. */
  async #commit(protocol: Protocol): Promise<void> {
    const application = this.#applications[protocol];
    const writer = await new Writer(this.#admin, "committer").init();
    application.offset = ++this.#serial;
    application.usedDay = this.#day;
    await writer.sendOffset(protocol, { topic: EVENTS, partition: 0 }, application.offset);
    if (this.#shape.hasUnread === true) await writer.sendOffset(protocol, { topic: KEPT, partition: 0 }, 0);
    await writer.end(true);
    await this.#world.sleep(500); // the marker follows the response
  }

  async #transact(outcome: "commit" | "abort" | "open" | "empty"): Promise<void> {
    const writer = this.#transactional;
    const idleDays = this.#day - this.#transactionDay;
    if (idleDays > 0 && idleDays < RETENTION_DAYS) this.#context.count("a producer returns");
    const isSequenceUnknown = this.#hasOnlyMarkers && idleDays === 0;
    const beginsEpoch =
      idleDays >= RETENTION_DAYS || this.#pending !== null || (isSequenceUnknown && outcome !== "empty");
    if (beginsEpoch) await writer.init();
    this.#hasOnlyMarkers = outcome === "empty" && !beginsEpoch && (idleDays > 0 || isSequenceUnknown);
    this.#transactionDay = this.#day;
    this.#pending = null;
    const value = String(++this.#serial);
    if (outcome === "empty") await writer.addPartition(KEPT, 0);
    else await writer.send(KEPT, 0, [["key", value]]);
    if (outcome === "open") this.#pending = value;
    else await writer.end(outcome !== "abort");
    if (outcome === "commit") this.#committed.push(value);
  }

  /** A share group reads uncommitted records by default, so every record of the log is a job. */
  async #takeJobs(): Promise<void> {
    const nodes = this.#machines.map(({ node }) => node);
    // A fetch ends with its segment.
    for (let before = -1; before < this.#doneJobs.size;) {
      before = this.#doneJobs.size;
      for (const offset of await takeJobs({ client: this.#admin, nodes })) {
        if (this.#doneJobs.has(offset)) this.#world.fail("A4 a job is done once", `offset ${offset}`);
        this.#doneJobs.add(offset);
      }
    }
    const replica = this.#services.replicas.get(KEPT, 0);
    const missed = replica && committedIn(replica).find(({ offset }) => !this.#doneJobs.has(offset));
    if (missed !== undefined) this.#world.fail("A4 every job is done", `offset ${missed.offset}`);
  }

  /** The simulator has no SASL, so the request is made inside a node. */
  async #createToken(): Promise<void> {
    const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 };
    const caller = {
      clientId: "",
      clientHost: "",
      listener: "PLAINTEXT",
      principal: "User:alice",
      authMethod: "credentials",
    } as const;
    await this.#admin.retry(() => invokeAs(this.#services, createDelegationToken, request, caller, check));
  }

  async #restart(machines: readonly Machine[], isKill: boolean): Promise<void> {
    await Promise.all(machines.map((machine) => machine.stop(isKill)));
    for (const machine of machines) machine.start();
    while (!machines.every(({ node }) => node.isUp)) await this.#world.sleep(100);
    await this.#world.sleep(SETTLE_MS);
  }

  async #verify(): Promise<void> {
    await Promise.all(this.#machines.map((machine) => machine.stop()));
    for (const { node } of this.#machines) await verifyStopped(this.#world, node.disk, "/data");
  }

  get #services(): Services {
    return this.#machines[0]?.services as Services;
  }

  #client(): SocketClient {
    return newClient(this.#network, this.#shape, `client ${++this.#serial}`, this.#clientsWall);
  }
}
