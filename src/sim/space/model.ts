/**
 * The disk budget and its splits on three simulated brokers, with a producer that is faster than some readers.
 *
 * - Safety: no replica ever starts above an offset that a reader needs, and the records that stay are unchanged.
 * - Progress: once no reader is stalled, all of them catch up, and the producer writes another budget's worth.
 */
import { assert } from "../../../base/assert.ts";
import { type History, type Model, type RunContext, stepsOf } from "../../../base/testing/model.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { POLL_INTERVAL_MS } from "../../broker/partition/fetch/consumer-positions.ts";
import { createAcls } from "../../client/admin/acls.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { sendProduce } from "../../client/requests/produce.ts";
import { committedIn } from "../mirror/logs.ts";
import { WITH_ACLS_AND_QUEUES } from "../mirror/site-state.ts";
import { Sites } from "../mirror/sites.ts";
import { World } from "../world.ts";
import { BudgetReader, READER_KINDS, type ReaderKind } from "./readers.ts";

const RECORD_BYTES = 20_000;
const BUDGET_RECORDS = 60;
const SETTINGS = { ...WITH_ACLS_AND_QUEUES, "share.coordinator.state.topic.replication.factor": "3" };
/** Several voters could not elect a leader without being super users. */
const WITHOUT_SUPER_USERS = {
  ...SETTINGS,
  "super.users": "User:nobody",
  "allow.everyone.if.no.acl.found": "true",
  "controller.quorum.voters": "1@10.1.0.1:9093",
};

export interface BudgetSetup {
  readonly readers: readonly ReaderKind[];
  /** Only the clients' hosts may then describe the topic. */
  readonly hasAcls: boolean;
  /** It is throttled to less than the producer's rate. */
  readonly hasMirror: boolean;
  /** Written before the budget is set. They share one segment, which needs a split. */
  readonly earlierRecords: number;
}

export type BudgetStep =
  | { readonly kind: "wait"; readonly ms: number }
  | { readonly kind: "read"; readonly ms: number }
  | { readonly kind: "toggle"; readonly reader: number }
  | { readonly kind: "stampAhead" }
  | { readonly kind: "cut"; readonly node: number; readonly from: "brokers" | "all"; readonly ms: number }
  | { readonly kind: "restart"; readonly node: number; readonly loses: "process" | "power"; readonly downMs: number };

class BudgetRun {
  readonly #sites: Sites;
  readonly #setup: BudgetSetup;
  readonly #count: RunContext["count"];
  readonly #readers: BudgetReader[];
  /** The keys of the acknowledged records, by offset. */
  readonly #written = new Map<number, string>();
  #aheadMs = 0;

  constructor(sites: Sites, setup: BudgetSetup, count: RunContext["count"]) {
    this.#sites = sites;
    this.#setup = setup;
    this.#count = count;
    this.#readers = setup.readers.map((kind) => new BudgetReader(sites.a, kind));
  }

  async run(steps: readonly BudgetStep[]): Promise<void> {
    const sites = this.#sites;
    await this.#prepare();
    void this.#produceAndCheck();
    for (const step of steps) await this.#apply(step);
    for (const reader of this.#readers) reader.isStalled = false;
    const endOffset = Math.max(0, ...this.#written.keys());
    // After a cut or a restart, a reader may go on at another replica and keep its old connection. The budget cannot
    // tell that from a reader that is still processing its last records, and waits for one poll interval. The
    // reader moves twice: at the fault, and when the preferred leader returns. So each of the two stages can take that
    // wait. The first does because a full replica holds up an application's writes, and so its reads.
    const extraMs = steps.some(({ kind }) => kind === "cut" || kind === "restart") ? POLL_INTERVAL_MS : 0;
    const haveCaughtUp = (): boolean => this.#readers.every(({ neededFrom }) => neededFrom >= endOffset);
    await sites.until("the readers catch up", haveCaughtUp, extraMs);
    const wantedCount = this.#written.size + BUDGET_RECORDS;
    await sites.until("writes go on", () => this.#written.size > wantedCount, extraMs);
    this.#checkRecords();
    if (sites.a.lines.some((line) => line.includes("Split a segment"))) this.#count("split");
  }

  async #prepare(): Promise<void> {
    const { a, b } = this.#sites;
    const { hasAcls, hasMirror, earlierRecords } = this.#setup;
    await a.createTopic("t", 1, { "odradek.disk.budget.min.age.ms": "0" });
    await a.createTopic("out", 1);
    if (hasAcls) {
      const entries = this.#clientHosts.map((host) => ({ principal: "User:*", host, operation: 2, permissionType: 3 }));
      await createAcls(a.client, { resourceType: 2, resourceName: "t", patternType: 3 }, entries);
    }
    for (const reader of this.#readers) await reader.start();
    if (hasMirror) {
      await b.mirror({ action: "create", name: "m", source: a.asSource, topics: "t", throttle: 2 * RECORD_BYTES });
      await this.#sites.until("the mirror copies", () => this.#produce().then(() => this.#mirrorEnd > 0));
    }
    await this.#sites.until("the topic fills", () => this.#produce().then(() => this.#written.size >= earlierRecords));
    await alterConfigs(a.client, "broker", "", [["odradek.disk.budget", String(BUDGET_RECORDS * RECORD_BYTES)]]);
  }

  async #apply(step: BudgetStep): Promise<void> {
    const { a, world } = this.#sites;
    if (step.kind === "wait") await world.sleep(step.ms);
    else if (step.kind === "stampAhead") this.#aheadMs = 1_800_000;
    else if (step.kind === "read") {
      const stalled = this.#readers.filter(({ isStalled }) => isStalled);
      for (const reader of stalled) reader.isStalled = false;
      await world.sleep(step.ms);
      for (const reader of stalled) reader.isStalled = true;
    } else if (step.kind === "toggle") {
      const reader = this.#readers[step.reader % this.#readers.length] as BudgetReader;
      reader.isStalled = !reader.isStalled;
    } else if (step.kind === "cut") await this.#cut(step);
    else {
      a.nodes[step.node]?.end(step.loses);
      await world.sleep(step.downMs);
      a.start();
      await this.#sites.until("the node restarts", () => a.isUp);
    }
    this.#checkRecords();
  }

  /** A leader that is cut off goes on for a while with what it last knew of the readers. */
  async #cut({ node, from, ms }: BudgetStep & { kind: "cut" }): Promise<void> {
    const { a, network, world } = this.#sites;
    const host = a.hostOf(node + 1);
    const brokers = a.nodes.map((each) => each.host).filter((each) => each !== host);
    const others = from === "all" ? [...brokers, ...this.#clientHosts] : brokers;
    const links = others.flatMap((other) => [[host, other] as const, [other, host] as const]);
    for (const link of links) network.block(...link);
    await world.sleep(ms);
    for (const link of links) network.unblock(...link);
  }

  /** Of the mirror, the producer and the readers. */
  get #clientHosts(): string[] {
    const { a, b } = this.#sites;
    return [b.hostOf(1), a.hostOf(100), ...READER_KINDS.map((_, n) => a.hostOf(101 + n))];
  }

  get #mirrorEnd(): number {
    return this.#sites.b.leader("t", 0)?.logEndOffset ?? 0;
  }

  async #produce(): Promise<void> {
    const { a } = this.#sites;
    const nowMs = a.client.ports.clock.nowMs();
    const key = String(nowMs);
    const record = { timestamp: nowMs + this.#aheadMs, key: Buffer.from(key), value: new Uint8Array(RECORD_BYTES) };
    const batches = [{ topic: "t", partition: 0, records: buildBatch([record]) }];
    const result = (await sendProduce(a.client, a.leader("t", 0)?.role.leader ?? 1, batches, {}))[0]?.[1];
    if (typeof result === "number") {
      this.#written.set(result, key);
      this.#aheadMs = 0;
    } else if (result?.error === "KAFKA_STORAGE_ERROR") this.#count("rejected");
  }

  async #produceAndCheck(): Promise<void> {
    const { a, world } = this.#sites;
    let isSending = false;
    for (; ; await world.sleep(150)) {
      const needs = this.#readers.map(({ kind, neededFrom }): [string, number] => [kind, neededFrom]);
      if (this.#setup.hasMirror) needs.push(["mirror", this.#mirrorEnd]);
      for (const { log } of a.replicas("t", 0)) {
        for (const [kind, offset] of needs.filter(([, needed]) => needed < log.logStartOffset))
          world.fail("no unread record is deleted", `${kind} needs ${offset}, below ${log.logStartOffset}`);
        if (log.sizeBytes > 1.5 * BUDGET_RECORDS * RECORD_BYTES) world.fail("the budget holds", `${log.sizeBytes}`);
      }
      if (isSending) continue;
      isSending = true;
      void Promise.allSettled([this.#produce()]).then(() => {
        isSending = false;
      });
    }
  }

  #checkRecords(): void {
    for (const replica of this.#sites.a.replicas("t", 0)) {
      const found = new Map(committedIn(replica).map(({ offset, key }) => [offset, key]));
      for (const [offset, key] of this.#written) {
        const isKept = offset >= replica.log.logStartOffset && offset < replica.highWatermark;
        assert(!isKept || found.get(offset) === key, "a replica has every record from its log start");
      }
    }
  }
}

export const budgetModel: Model<BudgetSetup, BudgetStep> = {
  generate: (dice): History<BudgetSetup, BudgetStep> => ({
    setup: {
      readers: READER_KINDS.filter((kind) => kind === "application" || dice.below(2) === 0),
      hasAcls: dice.below(2) === 0,
      hasMirror: dice.below(3) === 0,
      earlierRecords: dice.below(3) === 0 ? 0 : BUDGET_RECORDS - 2,
    },
    steps: stepsOf<BudgetStep>(dice, 14, [
      [5, () => ({ kind: "wait", ms: dice.between(500, 10_000) })],
      [3, () => ({ kind: "read", ms: dice.between(500, 3_000) })],
      [4, () => ({ kind: "toggle", reader: dice.below(60) })],
      [1, () => ({ kind: "stampAhead" })],
      [1, () => ({ kind: "cut", node: dice.below(3), from: dice.pick(["brokers", "all"]), ms: dice.below(15_000) })],
      [
        1,
        () => ({
          kind: "restart",
          node: dice.below(3),
          loses: dice.below(2) === 0 ? "process" : "power",
          downMs: dice.below(15_000),
        }),
      ],
    ]),
  }),
  run({ setup, steps }, { seed, count }): void {
    const world = new World(seed, null);
    const sites = new Sites(world, { sizes: [3, 1], settings: { a: setup.hasAcls ? WITHOUT_SUPER_USERS : SETTINGS } });
    sites.run(() => new BudgetRun(sites, setup, count).run(steps));
    if (world.violation === null) return;
    const outlooks = sites.a.nodes.map(({ current }) => current?.broker?.services.space?.report?.outlooks);
    throw new Error(`${world.violation.message}\n${JSON.stringify(outlooks)}`);
  },
};
