/**
 * One to three replicas that roll and compact at different offsets, against a list of the records that were written.
 * Batches rot on some or all of them. A repair is then crashed at each of its changes of the disk in turn.
 *
 * - At no time does a read_committed consumer get a record that is aborted, open or changed.
 * - While a range is bad, all other batches are served.
 * - A repair loses nothing that any replica had, and no deleted key returns.
 * - A drop takes only what was damaged on every replica, and aborts only the transactions that it names.
 */

import { expect } from "bun:test";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { isLong } from "../../base/testing/long.ts";
import { type Model, modelTest, type RunContext, stepsOf } from "../../base/testing/model.ts";
import * as batch from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { readRecords } from "../../protocol/records/cursor.ts";
import { isAbort } from "../producer-state/missing-aborts.ts";
import { PAGE_BYTES, RottingReplica } from "../testing/rotting-replica.ts";
import { markerAt } from "../testing/special-batches.ts";
import type { SegmentPlan } from "./rewrite.ts";

type Setup = { replicas: number; isCompacted: boolean };
type Rot = {
  kind: "rot";
  how: "bit" | "zeros" | "page";
  at: number;
  victim: number;
  others: "none" | "same" | "next";
  afterwards: "runs" | "clean" | "kill";
  crashes: boolean;
};
type Step =
  | { kind: "write"; producer: number; keys: number[]; valueBytes: number | null }
  | { kind: "end"; producer: number; commits: boolean }
  | { kind: "epoch" }
  | { kind: "compact"; victim: number; expires: boolean }
  | Rot;
type Written = {
  offset: number;
  key: string;
  value: string | null;
  producer: number;
  state: "open" | "committed" | "aborted";
};

const TRANSACTIONAL = [1, 2];
const CHANGES = ["write", "truncate", "rename", "unlink", "sync", "syncDirectory", "makeDirectory"];
const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
const span = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);
const tableOf = (records: readonly Pick<Written, "key" | "value">[]) =>
  [...new Map(records.map(({ key, value }) => [key, value]))].filter(([, value]) => value !== null).sort();

class Run {
  readonly clock = new FakeClock();
  readonly written = new Map<number, Written>();
  readonly sequences = new Map<number, number>();
  readonly dropped = new Set<number>();
  /** Committed records that a drop has announced to hide. */
  readonly hidden = new Set<number>();
  readonly replicas: RottingReplica[];
  readonly setup: Setup;
  readonly context: RunContext;
  damaged = new Map<RottingReplica, Set<number>>();
  end = 0;
  epoch = 0;

  constructor(setup: Setup, context: RunContext) {
    this.setup = setup;
    this.context = context;
    const settings = {
      cleanupCompact: setup.isCompacted,
      minCleanableRatio: 0,
      deleteRetentionMs: 100_000,
      fileDeleteDelayMs: 0,
    };
    this.replicas = span(0, setup.replicas).map(
      () => new RottingReplica({ ...settings, segmentBytes: context.dice.pick([2_000, 5_000, 30_000]) }, this.clock),
    );
  }

  async apply(step: Step) {
    if (step.kind === "epoch") this.epoch++;
    else if (step.kind === "write") this.write(step.producer, step.keys, step.valueBytes);
    else if (step.kind === "end") this.endTransaction(step.producer, step.commits);
    else if (step.kind === "rot") await this.rot(step);
    else if (this.setup.isCompacted) {
      if (step.expires) this.clock.jumpWall(200_000);
      await this.replicas[step.victim % this.replicas.length].compact();
      this.checkAll();
    }
  }

  write(producer: number, keys: number[], valueBytes: number | null) {
    const isTransactional = TRANSACTIONAL.includes(producer);
    const records = keys.map((key, n) => {
      const offset = this.end + n;
      const value = valueBytes === null ? null : `${offset}`.padEnd(valueBytes, ".");
      this.written.set(offset, {
        offset,
        key: `${key}`,
        value,
        producer,
        state: isTransactional ? "open" : "committed",
      });
      return {
        timestamp: this.clock.nowMs(),
        key: Buffer.from(`${key}`),
        value: value === null ? null : Buffer.from(value),
      };
    });
    const baseSequence = this.sequences.get(producer) ?? 0;
    this.sequences.set(producer, baseSequence + keys.length);
    this.append(
      buildBatch(records, {
        baseOffset: this.end,
        partitionLeaderEpoch: this.epoch,
        producerId: producer,
        producerEpoch: 0,
        baseSequence,
        isTransactional,
      }),
    );
  }

  endTransaction(producerId: number, commits: boolean) {
    const open = [...this.written.values()].filter(
      ({ producer, state }) => producer === producerId && state === "open",
    );
    for (const record of open) record.state = commits ? "committed" : "aborted";
    if (open.length > 0)
      this.append(
        markerAt(this.end, commits ? "COMMIT" : "ABORT", {
          producerId,
          epoch: this.epoch,
          timestamp: this.clock.nowMs(),
        }),
      );
  }

  append(bytes: Uint8Array) {
    for (const replica of this.replicas) replica.append(bytes);
    this.end = batch.lastOffset(bytes, 0) + 1;
  }

  async rot(step: Rot) {
    if (this.end === 0) return;
    const { replicas } = this;
    const victims =
      step.others === "none" || this.setup.isCompacted ? [replicas[step.victim % replicas.length]] : replicas;
    // After a crash, an unreadable last page hides the log's end, and the log stays offline.
    if (step.how === "page") for (const _ of span(0, 5)) this.write(0, [9], 1_000);
    for (const replica of replicas) await replica.checkpoint();
    const undo = victims.map((victim, n) => this.damage(victim, step, step.others === "next" ? n : 0));
    if (step.afterwards !== "runs") for (const victim of victims) await victim.restart(step.afterwards);
    if (victims[0].log.damage.mark !== null) this.context.count("salvaged at startup");
    for (const victim of victims) await victim.survey();
    for (const victim of victims) this.checkDamaged(victim);
    for (const [n, victim] of victims.entries()) {
      if (await this.repairWithCrashes(victim, step.crashes && n === 0)) continue;
      this.context.count("left to a whole copy");
      undo[n]();
      expect(await this.repairWithCrashes(victim, false)).toBe(true);
    }
    this.damaged.clear();
    this.checkAll();
    await victims[0].checkpoint();
    if (this.context.dice.chance(0.5)) await victims[0].restart(this.context.dice.pick(["clean", "none"]));
    this.checkAll();
  }

  /** Returns what undoes it. */
  damage(victim: RottingReplica, { how, at }: Rot, shift: number) {
    const { dice } = this.context;
    const all = victim.storedBatches();
    const count = all.length - (how === "page" ? 5 : 0);
    const target = all[(Math.floor(at * count) + shift) % count];
    const { path, position, bytes } = target;
    const original = victim.disk.contentOf(path);
    // "What no repair covers": a wrong base offset goes unnoticed beside a gap.
    const first = this.setup.isCompacted || this.dropped.size > 0 ? 8 : 0;
    let from = position + dice.between(first, (dice.chance(0.5) ? batch.HEADER_SIZE : bytes.length) - 1);
    let to = from + (how === "zeros" ? 300 : 1);
    if (how === "page") [from, to] = [0, PAGE_BYTES].map((each) => position - (position % PAGE_BYTES) + each);
    if (how === "bit") victim.flip(target, (from - position) * 8 + dice.below(8));
    else if (how === "zeros") victim.change(path, (content) => content.fill(0, from, to));
    else victim.losePage(path, position);
    const touched = all.flatMap((each, n) => {
      const isTouched = each.path === path && each.position < to && each.position + each.bytes.length > from;
      const end = n + 1 < all.length ? batch.baseOffset(all[n + 1].bytes, 0) : this.end;
      return isTouched ? span(n === 0 ? 0 : batch.lastOffset(all[n - 1].bytes, 0) + 1, end) : [];
    });
    this.damaged.set(victim, new Set(touched));
    return () => victim.disk.plant(path, original);
  }

  async repairWithCrashes(victim: RottingReplica, crashes: boolean): Promise<boolean> {
    const { dice, count } = this.context;
    for (let allowed = crashes ? 0 : Infinity; ; allowed++) {
      let left = allowed;
      victim.disk.fault = (operation) => (CHANGES.includes(operation) && left-- <= 0 ? "EROFS" : null);
      try {
        const isRepaired = await this.repair(victim);
        if (left >= 0) victim.disk.fault = () => null;
        if (left >= 0) return isRepaired;
      } catch (error) {
        if (left >= 0) throw error;
      }
      count("crashed");
      await victim.restart(dice.pick(["kill", "none", dice]));
      await victim.survey();
      this.checkDamaged(victim);
    }
  }

  async repair(victim: RottingReplica): Promise<boolean> {
    const { repair, log } = victim;
    const sources = this.replicas.filter((each) => each !== victim).map(({ source }) => source);
    await victim.survey();
    for (const segment of log.damage.suspects) {
      const patches = await victim.finish(repair.collect(segment, sources));
      expect(patches.flatMap(({ silent }) => silent)).toEqual([]);
      if (patches.some(({ mayRevive }) => mayRevive)) return false;
      const plan = await victim.finish(repair.plan(segment, patches));
      this.announce(victim, plan);
      await victim.finish(repair.apply(plan));
    }
    await victim.finish(repair.refresh());
    return true;
  }

  announce({ repair }: RottingReplica, { patches, markers }: SegmentPlan) {
    const { count } = this.context;
    if (this.setup.isCompacted && patches.some(({ isExact }) => !isExact)) count("compacted differently");
    for (const { firstOffset, endOffset } of patches.flatMap((patch) => repair.lossesOf(patch))) {
      const offsets = span(firstOffset, endOffset);
      expect(offsets.filter((offset) => !this.replicas.every((each) => this.damaged.get(each)?.has(offset)))).toEqual(
        [],
      );
      for (const offset of offsets) this.dropped.add(offset);
    }
    for (const { producerId, firstOffset, outcome, hole } of markers) {
      count(`a lost marker was ${outcome}`);
      if (outcome !== "unknown") continue;
      for (const offset of span(firstOffset, hole?.endOffset ?? firstOffset)) {
        if (this.written.get(offset)?.producer === producerId) this.hidden.add(offset);
      }
    }
  }

  /** Reads as a read_committed consumer that seeks past the damaged batches. */
  consume(replica: RottingReplica): Written[] {
    const { log } = replica;
    const seen: Written[] = [];
    for (let offset = 0; offset < this.end; offset++) {
      if (log.damage.suspects.some((segment) => segment.badRangeAt(offset))) {
        expect(this.damaged.get(replica)).toContain(offset);
        continue;
      }
      const isBad = (at: number) => log.damage.suspects.some((segment) => segment.badRangeAt(at));
      const bytes = log.readCopy(offset, 1, span(offset, offset + 3).find(isBad) ?? offset + 3, true);
      if (bytes.length === 0) continue;
      offset = batch.lastOffset(bytes, 0);
      if (batch.isControl(bytes, 0) || offset >= log.lastStableOffset) continue;
      const aborted = log
        .abortedTransactions(offset, offset + 1)
        .find(({ producerId }) => producerId === batch.producerId(bytes, 0));
      // A consumer drops the producer's batches until it meets the marker.
      if (aborted !== undefined && !log.damage.exists)
        expect(isAbort(log.readCopy(aborted.lastOffset, 1, this.end, true), 0)).toBe(true);
      for (const { offset: at, key, value } of aborted === undefined ? readRecords(bytes) : []) {
        expect(this.written.get(at)).toMatchObject({
          offset: at,
          key: text(key),
          value: text(value),
          state: "committed",
        });
        seen.push(this.written.get(at) as Written);
      }
    }
    return seen;
  }

  checkDamaged(replica: RottingReplica) {
    expect([replica.directory.offline, replica.log.logEndOffset]).toEqual([null, this.end]);
    this.consume(replica);
  }

  checkAll() {
    const all = [...this.written.values()];
    const isDue = ({ offset }: Written) => !this.dropped.has(offset) && !this.hidden.has(offset);
    const firstOpen = all.find(({ state }) => state === "open")?.offset ?? this.end;
    for (const replica of this.replicas) {
      const { damage, lastStableOffset, producers } = replica.log;
      expect(damage.exists).toBe(false);
      expect(lastStableOffset).toBeGreaterThanOrEqual(firstOpen);
      const expected = all.filter(
        (each) => each.state === "committed" && each.offset < lastStableOffset && isDue(each),
      );
      const seen = this.consume(replica).filter(isDue);
      if (this.setup.isCompacted) expect(tableOf(seen)).toEqual(tableOf(expected));
      else expect(seen.map(({ offset }) => offset)).toEqual(expected.map(({ offset }) => offset));
      if (this.dropped.size > 0) continue;
      for (const [producer, next] of this.sequences) expect(producers.entry(producer)?.lastSequence).toBe(next - 1);
    }
  }
}

const model: Model<Setup, Step> = {
  generate(dice) {
    const isCompacted = dice.chance(0.5);
    const rot = (): Rot => ({
      kind: "rot",
      how: dice.pick(["bit", "bit", "zeros", "page"]),
      at: dice.unit(),
      victim: dice.below(3),
      others: dice.pick(["none", "same", "next"]),
      afterwards: dice.pick(["runs", "runs", "clean", "kill"]),
      crashes: dice.chance(0.3),
    });
    const keys = () => span(0, dice.between(1, 3)).map(() => dice.below(8));
    const steps = stepsOf<Step>(dice, 70, [
      [14, () => ({ kind: "write", producer: dice.below(3), keys: keys(), valueBytes: dice.pick([null, 8, 40, 300]) })],
      [7, () => ({ kind: "end", producer: dice.pick(TRANSACTIONAL), commits: dice.chance(0.5) })],
      [1, () => ({ kind: "epoch" })],
      [5, () => ({ kind: "compact", victim: dice.pick([0, 0, 1]), expires: dice.chance(0.3) })],
      [2, rot],
    ]);
    return { setup: { isCompacted, replicas: dice.between(isCompacted ? 2 : 1, 3) }, steps };
  },
  async run({ setup, steps }, context) {
    const run = new Run(setup, context);
    for (const replica of run.replicas) await replica.start();
    for (const step of steps) await run.apply(step);
    for (const producer of TRANSACTIONAL) run.endTransaction(producer, true);
    for (const victim of [0, 1, 2, 0, 1, 2]) {
      run.write(0, [9], 8);
      await run.apply({ kind: "compact", victim, expires: true });
    }
    run.checkAll();
  },
};

modelTest("a repair loses nothing, and a drop only what it names", model, {
  seeds: 6,
  longSeeds: 300,
  mustReach: !isLong
    ? ["crashed"]
    : [
        "crashed",
        "salvaged at startup",
        "compacted differently",
        "left to a whole copy",
        "a lost marker was committed",
        "a lost marker was aborted",
        "a lost marker was unknown",
      ],
});
