/** Histories of an application's consumer group: messages, members and faults. `ApplicationModel` judges them. */
import type { Dice } from "../../../base/testing/dice.ts";
import type { Producer } from "../../client/api/index.ts";
import type { Entry } from "../mirror/logs.ts";
import { Application, type ApplicationSetup, DEAD_LETTERS, GROUP, INPUT, OUTPUT } from "./application.ts";
import { ApplicationModel, type Behaviour, type ModelMessage } from "./application-model.ts";
import { type ClientCluster, groupAssignors } from "./client-cluster.ts";
import { OffsetWatch } from "./offset-watch.ts";
import { isolate, kill } from "./processes.ts";

const NOTHING_SKIPPED = "A1 every message from the first position on is processed or dead-lettered, and committed";
const EXACTLY_ONCE = "A9 the output of transactions has each message once";
const DEAD_LETTER = "A10 a dead letter has failed every retry";
const GOOD_MESSAGE = "A12 a good message is never dead-lettered";
const WRITTEN = "A16 an acknowledged message is in its topic";
/** The last one is quiet. */
export const PARTITION_COUNT = 3;
/**
 * A member of a KIP-848 group does not know the broker's session timeout. After it was frozen or isolated, it may hand
 * out what its successor has processed, until its next heartbeat is rejected. That takes at most this time.
 */
const FENCING_MS = 3_000;
const FOREIGN_RETRIES = `other.${INPUT}.retry-0`;
const MEMBERS_MAX = 3;
const KEYS = ["a", "b", "c", "d", "e"];

export interface Setup extends ApplicationSetup {
  readonly nodeCount: 1 | 3;
  /** The retry topics exist already, with a retention that is shorter than their delays. */
  readonly hasShortRetention: boolean;
}

export type Step =
  | { readonly kind: "produce"; readonly partition: number; readonly behaviours: readonly Behaviour[] }
  | { readonly kind: "wait" | "outage"; readonly ms: number }
  | { readonly kind: "join" | "settle" | "recreateTopic" | "startOver" | "deleteRetryTopic" | "abort" }
  | { readonly kind: "stop" | "shutDown" | "kill"; readonly member: number }
  | { readonly kind: "pause" | "freeze" | "isolate" | "killNode"; readonly member: number; readonly ms: number }
  | { readonly kind: "uncleanElection"; readonly ms: number; readonly replacesMembers: boolean };

export class ApplicationHistory {
  readonly #cluster: ClientCluster;
  readonly #setup: Setup;
  readonly #dice: Dice;
  readonly #count: (event: string) => void;
  readonly #model: ApplicationModel;
  readonly #producer: Producer;
  readonly #offsets: OffsetWatch;
  #members: Application[] = [];
  /** Faults, pauses and stops that have not ended yet. */
  readonly #lasting: Promise<unknown>[] = [];
  /** A member may have been removed from the group without knowing it. */
  #mayHaveZombie = false;
  /** Since the last `settle`, through an unclean election. */
  #mayHaveLostRecords = false;

  constructor(cluster: ClientCluster, setup: Setup, dice: Dice, count: (event: string) => void) {
    this.#cluster = cluster;
    this.#setup = setup;
    this.#dice = dice;
    this.#count = count;
    this.#model = new ApplicationModel({
      isKeyed: setup.style === "concurrency",
      retryDelayMs: setup.retryDelaysMs && (setup.retryDelaysMs[0] ?? 0),
      fail: (invariant, detail) => cluster.world.fail(invariant, detail),
    });
    this.#offsets = new OffsetWatch(cluster, GROUP);
    this.#producer = cluster.process().kafka.producer({ transactionalId: "writer", retry: { retries: Infinity } });
  }

  async run(steps: readonly Step[]): Promise<void> {
    const cluster = this.#cluster;
    await this.#createTopics();
    await this.#producer.connect();
    await this.#createOldRetryTopics();
    void this.#offsets.run();
    for (const partition of [0, 2]) await this.#produce(partition, [this.#setup.fromBeginning ? "quick" : "hidden"]);
    await this.#join();
    for (const step of steps) {
      cluster.world.note(`step ${JSON.stringify(step)}`);
      await this.#apply(step);
      await cluster.world.sleep(this.#dice.exponential(200));
    }
    // The quiet partition must not have lost its position.
    await this.#produce(2, ["quick"]);
    await this.#settle();
    await Promise.all(this.#members.map(({ consumer }) => consumer.disconnect()));
  }

  async #createTopics(): Promise<void> {
    await this.#cluster.createTopic(INPUT, PARTITION_COUNT);
    await this.#cluster.site.createTopic(OUTPUT, 1);
  }

  get #retryTopics(): string[] {
    return (this.#setup.retryDelaysMs ?? []).map((_, index) => `${GROUP}.${INPUT}.retry-${index}`);
  }

  /** The group's own, and one of another group, whose message this group must not get. */
  async #createOldRetryTopics(): Promise<void> {
    const { site } = this.#cluster;
    for (const topic of this.#setup.hasShortRetention ? this.#retryTopics : [])
      await site.createTopic(topic, PARTITION_COUNT, { "retention.ms": "100" });
    if (!this.#setup.hasPattern) return;
    await site.createTopic(FOREIGN_RETRIES, 1);
    await this.#producer.send({ ...this.#messages(0, ["hidden"]), topic: FOREIGN_RETRIES });
  }

  async #apply(step: Step): Promise<void> {
    switch (step.kind) {
      case "produce":
        return this.#produce(step.partition, step.behaviours);
      case "abort":
        return this.#produceAborted();
      case "wait":
        return this.#cluster.world.sleep(step.ms);
      case "settle":
        return this.#settle();
      case "join":
        if (this.#members.length < MEMBERS_MAX) void this.#join();
        return;
      case "outage":
        this.#fault("outage");
        return this.#cluster.outage(step.ms);
      case "recreateTopic":
        return this.#offsets.excusing(() => this.#recreateTopic());
      case "startOver":
        return this.#offsets.excusing(() => this.#startOver());
      case "shutDown":
        // So that the signal finds handlers at work.
        for (const partition of [0, 1]) await this.#produce(partition, ["slow", "slow"]);
        await this.#cluster.world.sleep(300);
        return this.#affectMember(step);
      case "deleteRetryTopic":
        return this.#deleteRetryTopic();
      case "uncleanElection":
        return this.#offsets.excusing(() => this.#electUncleanly(step.ms, step.replacesMembers));
      case "killNode":
        this.#fault("a node was killed");
        this.#cluster.site.nodes[step.member % this.#setup.nodeCount]?.end("process");
        await this.#cluster.world.sleep(step.ms);
        return this.#cluster.restart();
      default:
        return this.#affectMember(step);
    }
  }

  #affectMember(step: Extract<Step, { readonly member: number }>): void {
    const { world, site } = this.#cluster;
    const member = this.#members[step.member % this.#members.length];
    if (member?.hasJoined !== true) return;
    const { client, consumer } = member;
    const stops = step.kind === "stop" || step.kind === "shutDown";
    if (stops || step.kind === "kill") this.#members = this.#members.filter((each) => each !== member);
    if (!stops && step.kind !== "pause") this.#fault(`member: ${step.kind}`);
    const isKip848 = "groupProtocol" in groupAssignors[this.#setup.protocol];
    this.#mayHaveZombie ||= isKip848 && (step.kind === "freeze" || step.kind === "isolate");
    if (stops) this.#lasting.push(member.stop(step.kind === "shutDown"));
    else if (step.kind === "kill") kill(site, client);
    else if (step.kind === "isolate") this.#lasting.push(isolate(site, client.host, site.nodes, step.ms));
    else if (step.kind === "freeze") {
      world.pause(client.life);
      this.#lasting.push(world.sleep(step.ms).then(() => world.resume(client.life)));
    } else if (step.kind === "pause") {
      this.#model.holdBack([...Array(PARTITION_COUNT).keys()]);
      consumer.pause([{ topic: INPUT }]);
      this.#lasting.push(world.sleep(step.ms).then(() => consumer.resume([{ topic: INPUT }])));
    }
  }

  #fault(event: string): void {
    this.#count(event);
    this.#model.hasFault = true;
  }

  #join(): Promise<void> {
    const member = new Application(this.#cluster, this.#model, this.#setup, this.#count);
    this.#members.push(member);
    return member.start();
  }

  #messages(partition: number, behaviours: readonly Behaviour[]): Parameters<Producer["send"]>[0] {
    const added = behaviours.map((behaviour) => this.#model.add(partition, this.#dice.pick(KEYS), behaviour));
    return { topic: INPUT, messages: added.map(({ id, key }) => ({ partition, key, value: id })) };
  }

  async #produce(partition: number, behaviours: readonly Behaviour[]): Promise<void> {
    await this.#producer.send(this.#messages(partition, behaviours));
  }

  async #produceAborted(): Promise<void> {
    const transaction = await this.#producer.transaction();
    await transaction.send(this.#messages(1, ["hidden", "hidden"]));
    await transaction.abort();
  }

  async #recreateTopic(): Promise<void> {
    // A member that has never seen the old topic starts at the end of the new one, as a new group does.
    if (!this.#setup.fromBeginning) await this.#settle();
    this.#count("the topic was created again");
    this.#model.topicRecreated();
    await this.#cluster.recreateTopic(INPUT, PARTITION_COUNT);
    for (const partition of [0, 1, 2]) await this.#produce(partition, ["quick", "quick"]);
    if (!this.#setup.fromBeginning) await this.#settle();
  }

  /** The members and the producer keep running. Other services start, and are the first to ask for producer ids. */
  async #startOver(): Promise<void> {
    const cluster = this.#cluster;
    await this.#settle();
    this.#fault("a new cluster");
    this.#model.topicRecreated();
    await cluster.startOver();
    await this.#createTopics();
    // A member that starts may have created them already.
    for (const topic of this.#retryTopics) await cluster.site.createTopic(topic, PARTITION_COUNT).catch(() => {});
    if (this.#setup.retryDelaysMs !== null) await cluster.site.createTopic(DEAD_LETTERS, 1).catch(() => {});
    for (const _ of [1, 2]) {
      const restarted = cluster.process().kafka.producer({ retry: { retries: Infinity } });
      await restarted.connect();
      for (const partition of [0, 1, 2]) {
        for (const sender of [restarted, restarted, restarted, this.#producer])
          await sender.send(this.#messages(partition, ["quick"]));
      }
      await restarted.disconnect();
    }
    await this.#settle();
  }

  /** An empty one, so that the deletion loses no message. The next failure needs it. */
  async #deleteRetryTopic(): Promise<void> {
    const [topic] = this.#retryTopics;
    if (topic === undefined) return;
    await this.#settle();
    this.#count("a retry topic was deleted");
    await this.#offsets.excusing(async () => {
      await this.#cluster.deleteTopic(topic);
      await this.#produce(0, ["failsOnce", "quick"]);
      await this.#settle();
    });
  }

  /** The group reads records that the next leader lacks, and that one gets more records than it lacks. */
  async #electUncleanly(outageMs: number, replacesMembers: boolean): Promise<void> {
    const cluster = this.#cluster;
    if (this.#setup.nodeCount === 1) return;
    await this.#settle();
    this.#fault("unclean election");
    this.#mayHaveLostRecords = true;
    await cluster.electUncleanly(INPUT, outageMs, async () => {
      await this.#produce(0, ["quick", "quick", "quick", "slow", "failsOnce", "slow"]);
      await cluster.world.sleep(this.#dice.pick([300, 5_000]));
      if (replacesMembers) for (const { client } of this.#members.splice(0)) kill(cluster.site, client);
    });
    await this.#produce(0, Array(10).fill("quick"));
    await cluster.restart();
    await this.#settle();
  }

  /** Ends all faults, and waits until the group has processed and committed everything. */
  async #settle(): Promise<void> {
    const cluster = this.#cluster;
    await Promise.all(this.#lasting.splice(0));
    if (this.#mayHaveZombie) await cluster.world.sleep(FENCING_MS);
    this.#mayHaveZombie = false;
    let lacking = "";
    const isSettled = async (): Promise<boolean> => {
      // A stuck instance goes on running, and must not keep its partitions.
      this.#members = this.#members.filter(({ isStuck }) => !isStuck);
      if (this.#members.length === 0) void this.#join();
      lacking = await this.#lacking();
      return lacking === "";
    };
    await cluster.until(NOTHING_SKIPPED, isSettled, () => lacking);
    this.#model.settle(this.#logs(INPUT) as Entry[][]);
    this.#mayHaveLostRecords = false;
    this.#count("settled");
  }

  /** Its handler succeeds within the attempts that it has. */
  #isGood({ behaviour }: ModelMessage): boolean {
    const { retryDelaysMs, hasHandlerTimeout } = this.#setup;
    const hasRetry = retryDelaysMs?.length !== 0;
    if (behaviour === "hangs") return hasRetry || !hasHandlerTimeout;
    if (behaviour === "hangsForEver") return !hasHandlerTimeout;
    return behaviour === "quick" || behaviour === "slow" || (behaviour === "failsOnce" && hasRetry);
  }

  /** Null while the end of a partition is not settled. */
  #logs(topic: string): Entry[][] | null {
    const count = topic === OUTPUT || topic === DEAD_LETTERS ? 1 : PARTITION_COUNT;
    const logs = Array.from({ length: count }, (_, partition) => this.#cluster.log(topic, partition));
    return logs.includes(null) ? null : (logs as Entry[][]);
  }

  /** Why the group is not done yet; empty if it is. */
  async #lacking(): Promise<string> {
    const { retryDelaysMs, style } = this.#setup;
    const model = this.#model;
    const committed = await this.#cluster.committed(GROUP);
    if (this.#members.some((each) => !each.hasJoined || each.runningCount > 0)) return "a member is busy";
    const shares = this.#members.map(({ partitions }) => partitions.length);
    if (Math.max(...shares) > Math.ceil(PARTITION_COUNT / shares.length) || shares.includes(0))
      return `A14 every member gets its share of the source partitions, but they have ${shares}`;
    const [input, output] = [this.#logs(INPUT), this.#logs(OUTPUT)?.flat()];
    const dead = retryDelaysMs !== null ? this.#logs(DEAD_LETTERS)?.flat() : [];
    if (input === null || output === undefined || dead === undefined) return "a log has no settled end";
    const deadLetters = new Set(model.visibleIn(dead));
    const early = [...deadLetters].find(({ attempts }) => attempts <= (retryDelaysMs?.length ?? 0));
    if (early !== undefined) this.#cluster.world.fail(DEAD_LETTER, early.id);
    const good = [...deadLetters].find((each) => this.#isGood(each));
    if (good !== undefined) this.#cluster.world.fail(GOOD_MESSAGE, good.id);
    if (deadLetters.size > 0) this.#count("dead letter");
    const written = new Set(model.visibleIn(output));
    if (style === "transaction" && written.size < output.length)
      this.#cluster.world.fail(EXACTLY_ONCE, output.map(({ value }) => value).join());
    const unwritten = model.missingFrom(input.flat());
    if (unwritten.length > 0 && !this.#mayHaveLostRecords)
      this.#cluster.world.fail(WRITTEN, unwritten.map(({ id }) => id).join());
    const missing = model
      .visibleIn(input.flat())
      .filter((each) => (style === "transaction" ? !written.has(each) : !each.isProcessed && !deadLetters.has(each)));
    if (missing.length > 0) return `missing ${missing.map(({ id }) => id)}`;
    for (const topic of [INPUT, ...this.#retryTopics]) {
      for (const [partition, log] of (this.#logs(topic) ?? [[{ offset: Infinity } as Entry]]).entries()) {
        const last = log.findLast(({ value }) => model.get(value)?.behaviour !== "hidden")?.offset ?? -1;
        if ((committed.get(`${topic}-${partition}`)?.offset ?? 0) <= last)
          return `${topic}-${partition} is not committed`;
      }
    }
    return "";
  }
}
