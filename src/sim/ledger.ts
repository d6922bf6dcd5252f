/**
 * What producers with a transactional id were promised: a transaction is there as a whole or not at all, once where its
 * commit was acknowledged, never where nobody asked for it (T1); and none stays open (T2). They write to a topic of
 * their own, which is read back as a consumer with read_committed reads it.
 */
import { ZERO_UUID } from "../../base/uuid.ts";
import { Fetch } from "../../protocol/generated/fetch.ts";
import { ListOffsets } from "../../protocol/generated/list-offsets.ts";
import { committedIn } from "./committed-records.ts";
import { compacted, createTopic } from "./create-topic.ts";
import type { Scenario } from "./scenario.ts";
import { Indeterminate, type WireClient } from "./wire.ts";

export const LEDGER = "ledger";
export const LEDGER_PARTITIONS = 3;
const ANSWER_MS = 10_000;
const LATEST = -1;
const READ_COMMITTED = 1;
const utf8 = new TextDecoder();

export interface Entry {
  readonly id: string;
  /** The life of the disk in which it began: a lost one takes everything. */
  readonly era: number;
  /** The partitions that have acknowledged a record of it. */
  readonly wroteTo: Set<number>;
  /** Unknown from the moment in which its commit was asked for until that is acknowledged. */
  outcome: "not committed" | "unknown" | "committed";
}

export class Ledger {
  readonly entries: Entry[] = [];
  /** The transactions that were there when somebody last looked. */
  committed: ReadonlySet<string> = new Set();
  private readonly scenario: Scenario;
  private madeIn = -1;

  constructor(scenario: Scenario) {
    this.scenario = scenario;
  }

  /** Its topic exists. Throws Indeterminate. */
  async open(client: WireClient): Promise<void> {
    const { scenario } = this;
    const { era } = scenario;
    if (this.madeIn === era) return;
    const configs = scenario.plan.compacts ? compacted(scenario) : [];
    await createTopic(scenario, client, { name: LEDGER, partitions: LEDGER_PARTITIONS, configs });
    this.madeIn = era;
  }

  /** Somebody who reads what is committed was given a record of the transaction. */
  shown(id: string, where: string): void {
    const entry = this.entries.find((each) => each.id === id);
    if (entry === undefined || entry.era !== this.scenario.era || entry.outcome !== "not committed") return;
    this.scenario.world.fail("T1 what is not committed is not shown", `${id} in ${where}`);
  }

  /** There is something to look at: a lost disk takes the topic with it. */
  get isThere(): boolean {
    return this.madeIn === this.scenario.era;
  }

  /** Once the world has healed, and again after all nodes have ended. Resolves when no transaction is open any more. */
  async check(client: WireClient): Promise<void> {
    const found = new Map<string, number[]>();
    for (let index = 0; index < LEDGER_PARTITIONS; index++) {
      for (const id of await this.read(client, index)) found.set(id, [...(found.get(id) ?? []), index]);
    }
    this.committed = new Set(found.keys());
    for (const entry of this.entries) {
      if (entry.era === this.scenario.era) this.compare(entry, found.get(entry.id) ?? []);
    }
  }

  private compare({ id, wroteTo, outcome }: Entry, found: readonly number[]): void {
    const seen = found.toSorted((a, b) => a - b).join();
    const whole = [...wroteTo].toSorted((a, b) => a - b).join();
    const allowed = { "not committed": [""], unknown: ["", whole], committed: [whole] }[outcome];
    if (allowed.includes(seen)) return;
    const detail = `${id}, ${outcome}, wrote to partitions ${whole || "none"} and is in ${seen || "none"}`;
    this.scenario.world.fail("T1 a transaction is whole or not there", detail);
  }

  /** The transactions with a record in the partition, one for each. */
  private async read(client: WireClient, index: number): Promise<string[]> {
    for (;;) {
      try {
        const end = await this.endOf(client, index, 0);
        const stable = await this.endOf(client, index, READ_COMMITTED);
        if (end !== null && end === stable) return await this.readTo(client, index, end);
      } catch (failure) {
        if (!(failure instanceof Indeterminate)) throw failure;
      }
      client.forgetLeaders();
      await client.sleep(200);
    }
  }

  private async endOf(client: WireClient, index: number, isolationLevel: number): Promise<number | null> {
    const partitions = [{ partitionIndex: index, currentLeaderEpoch: -1, timestamp: LATEST }];
    const request = { replicaId: -1, isolationLevel, topics: [{ name: LEDGER, partitions }], timeoutMs: ANSWER_MS };
    const answer = (await client.call(ListOffsets, 7, request, ANSWER_MS)).topics[0]?.partitions[0];
    if (answer === undefined || this.scenario.error(answer.errorCode, "ListOffsets") !== "NONE") return null;
    return answer.offset;
  }

  private async readTo(client: WireClient, index: number, end: number): Promise<string[]> {
    const found: string[] = [];
    for (let at = 0; at < end; ) {
      const partition = {
        ...{ partition: index, currentLeaderEpoch: -1, fetchOffset: at, lastFetchedEpoch: -1, logStartOffset: -1 },
        ...{ partitionMaxBytes: 100_000, replicaDirectoryId: ZERO_UUID, highWatermark: Infinity },
      };
      const request = {
        ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 }, maxWaitMs: 0 },
        ...{ minBytes: 0, maxBytes: 100_000, isolationLevel: READ_COMMITTED, sessionId: 0, sessionEpoch: -1 },
        ...{ forgottenTopicsData: [], rackId: "" },
        topics: [{ topic: LEDGER, topicId: ZERO_UUID, partitions: [partition] }],
      };
      const answer = (await client.call(Fetch, 12, request, ANSWER_MS)).responses[0]?.partitions[0];
      if (answer?.errorCode !== 0 || answer.records === null) throw new Indeterminate("nothing can be read");
      const { records, nextOffset } = committedIn(answer.records, at, answer.abortedTransactions ?? []);
      if (nextOffset === at) throw new Indeterminate("nothing more can be read");
      for (const { value } of records) found.push(utf8.decode(value ?? new Uint8Array()));
      at = nextOffset;
    }
    return found;
  }
}
