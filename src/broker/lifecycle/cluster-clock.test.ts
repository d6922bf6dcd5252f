import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { silent } from "../../../storage/testing/log-fixture.ts";
import { READING_KEPT_MS } from "../metadata/controller/node-clocks.ts";
import { JUMP_HELD_MS } from "./clock-jumps.ts";
import { ClusterClock, JUMP_SETTLES_MS, UNCONFIRMED_KEPT_MS } from "./cluster-clock.ts";

const DAY = 86_400_000;

/** A node that knows of other nodes, but only its own clock. Times are relative to the true time. */
function started() {
  const own = new FakeClock();
  const clock = new ClusterClock(own, silent);
  const startMs = own.nowMs() - own.ticksMs();
  const trueMs = () => startMs + own.ticksMs();
  clock.expectOtherClocks();
  const receive = (earliest, latest, hasMajority) =>
    clock.received({ earliestMs: trueMs() + earliest, latestMs: trueMs() + latest, hasMajority }, true);
  return { own, clock, receive, interval: () => [clock.earliestMs() - trueMs(), clock.nowMs() - trueMs()] };
}

test.each([
  ["the other of two clocks is behind", 0, [-DAY, 0, false], [-DAY, 0]],
  ["its own is behind", -DAY, [-DAY, 0, false], [-DAY, 0]],
  ["its own is ahead", DAY, [0, DAY, false], [0, DAY]],
  ["a controller of 0.8 sends only the earlier time", 0, [-DAY, -DAY, false], [-DAY, 0]],
  ["its own is behind a majority", -DAY, [0, 0, true], [0, 0]],
  ["its own is ahead of a majority", DAY, [0, 0, true], [0, 0]],
  ["its own is a little behind", -30_000, [0, 0, true], [-30_000, 0]],
  ["its own is a little ahead", 30_000, [0, 0, true], [0, 30_000]],
])("the interval has the true time if %s", (_, ownMs, time, expected) => {
  const { own, receive, interval } = started();
  own.jumpWall(ownMs);
  receive(...time);
  expect(interval()).toEqual(expected);
});

test("while two clocks disagree, the time that they last agreed on goes on", () => {
  const { own, receive, interval } = started();
  receive(0, 0, true);
  receive(0, DAY, false);
  own.jumpWall(-DAY);
  receive(-DAY, 0, false);
  expect(interval()).toEqual([0, 0]);
});

test.each([
  ["alone", 0],
  ["with all others", DAY],
])("a clock that jumps ahead %s stamps at once, and then follows the majority", (_, agreedMs) => {
  const { own, clock, receive, interval } = started();
  receive(0, 0, true);
  own.jumpWall(DAY);
  receive(0, 0, true);
  expect([interval(), clock.hasJumped]).toEqual([[0, DAY], true]);
  own.advance(JUMP_SETTLES_MS);
  receive(agreedMs, agreedMs, true);
  expect([interval(), clock.hasJumped]).toEqual([[agreedMs, agreedMs], false]);
});

test("nothing expires for a minute while this node is the controller and knows no second clock", () => {
  const { own, clock, interval } = started();
  clock.received(undefined, false);
  expect(clock.earliestMs()).toBe(0);
  own.advance(UNCONFIRMED_KEPT_MS);
  expect(interval()).toEqual([0, 0]);
});

test("under Apache Kafka's controller the own clock counts, once an agreed time is ten minutes old", () => {
  const { own, clock, receive, interval } = started();
  clock.received(undefined, true);
  expect(interval()).toEqual([0, 0]);
  receive(DAY, DAY, true);
  own.advance(READING_KEPT_MS);
  clock.received(undefined, true);
  expect(interval()).toEqual([DAY, DAY]);
  own.advance(1);
  clock.received(undefined, true);
  expect(interval()).toEqual([0, 0]);
});

test("without another machine, each jump ahead counts for expiry a day later, and a corrected one never", () => {
  const { own, clock, interval } = started();
  own.advance(UNCONFIRMED_KEPT_MS);
  own.jumpWall(30 * DAY);
  expect([interval(), clock.heldJumpMs()]).toEqual([[0, 30 * DAY], 30 * DAY]);
  own.jumpWall(-30 * DAY);
  expect([interval(), clock.heldJumpMs()]).toEqual([[0, 0], 0]);
  for (const jumps of [1, 2]) {
    own.jumpWall(DAY);
    expect(interval()).toEqual([0, jumps * DAY]);
    own.advance(JUMP_HELD_MS / 2);
  }
  expect(interval()).toEqual([DAY, 2 * DAY]);
  own.advance(JUMP_HELD_MS / 2);
  expect(interval()).toEqual([2 * DAY, 2 * DAY]);
});
