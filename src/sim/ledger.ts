/**
 * What producers with a transactional id were promised: a transaction is there as a whole or not at all, once where its
 * commit was acknowledged, never where nobody asked for it (T1); and none stays open (T2). They write to a topic of
 * their own, which is read back as a consumer with read_committed reads it.
 */
import { compacted, createTopic } from "./create-topic.ts";
import { readCommitted } from "./read-committed.ts";
import type { Scenario } from "./scenario.ts";
import type { WireClient } from "./wire.ts";

export const LEDGER = "ledger";
export const LEDGER_PARTITIONS = 3;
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
    const configs = scenario.plan.compacts ? compacted(scenario) : (scenario.plan.tiering?.ledgerConfigs ?? []);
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
      for (const { value } of await readCommitted(this.scenario, client, LEDGER, index)) {
        const id = utf8.decode(value ?? new Uint8Array());
        found.set(id, [...(found.get(id) ?? []), index]);
      }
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
}
