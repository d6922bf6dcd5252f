import { expect, test } from "bun:test";
import { FEW_NAMES_MAX } from "../../../base/name-shards.ts";
import type { Clock } from "../../../base/ports.ts";
import { CHOSEN, crowdedMaps } from "../../../base/testing/crowded-maps.ts";
import { Timers } from "./timers.ts";

/** Fires due timers only when the test says so, to model a paused process. */
class StoppableClock implements Clock {
  private ticks = 0;
  private readonly endings: (() => void)[] = [];
  private due: { readonly atMs: number; readonly fire: () => void }[] = [];

  nowMs(): number {
    return this.ticks;
  }
  ticksMs(): number {
    return this.ticks;
  }
  after(delayMs: number, fire: () => void): () => void {
    const timer = { atMs: this.ticks + delayMs, fire };
    this.due.push(timer);
    return () => {
      this.due = this.due.filter((other) => other !== timer);
    };
  }
  turnEnd(run: () => void): void {
    this.endings.push(run);
  }

  pass(ms: number): void {
    for (const run of this.endings.splice(0)) run();
    this.ticks += ms;
    const now = this.due.filter(({ atMs }) => atMs <= this.ticks);
    this.due = this.due.filter(({ atMs }) => atMs > this.ticks);
    for (const { fire } of now) fire();
  }
}

function open(): { clock: StoppableClock; timers: Timers<string>; fired: string[] } {
  const clock = new StoppableClock();
  const fired: string[] = [];
  return { clock, fired, timers: new Timers<string>(clock, (event) => void fired.push(event)) };
}

test("a timer fires at its deadline, and not before a postponed one", () => {
  const { clock, timers, fired } = open();
  timers.set({ key: "a", afterMs: 100, event: "a" });
  clock.pass(60);
  timers.set({ key: "a", afterMs: 100, event: "later" });
  clock.pass(60);
  expect(fired).toEqual([]);
  clock.pass(40);
  expect(fired).toEqual(["later"]);
});

test("after a pause, a session does not expire before its heartbeats have been read", () => {
  const { clock, timers, fired } = open();
  timers.set({ key: "alive", afterMs: 10_000, event: "alive" });
  timers.set({ key: "dead", afterMs: 10_000, event: "dead" });
  clock.pass(12_000);
  expect(fired).toEqual([]);
  timers.set({ key: "alive", afterMs: 10_000, event: "alive" });
  for (let i = 0; i < 3; i++) clock.pass(1_000);
  expect(fired).toEqual(["dead"]);
  for (let i = 0; i < 7; i++) clock.pass(1_000);
  expect(fired).toEqual(["dead", "alive"]);
});

test("a timer with unlessSet keeps an existing deadline", () => {
  const { clock, timers, fired } = open();
  timers.set({ key: "a", afterMs: 100, event: "first", unlessSet: true });
  clock.pass(60);
  timers.set({ key: "a", afterMs: 100, event: "second", unlessSet: true });
  clock.pass(40);
  expect(fired).toEqual(["first"]);
});

test("keys contain names from clients, so they are not stored in a native Map", async () => {
  const { timers } = open();
  const places = await crowdedMaps(async () => {
    for (let n = 0; n <= FEW_NAMES_MAX; n++) timers.set({ key: `${CHOSEN}${n}`, afterMs: 100, event: "" });
  });
  expect(places).toEqual([]);
});
