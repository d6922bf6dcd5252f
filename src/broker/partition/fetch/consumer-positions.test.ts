import { expect, test } from "bun:test";
import { ChangeWatchers } from "../change-watchers.ts";
import { ConsumerPositions } from "./consumer-positions.ts";
import { SessionPartitions } from "./session-partitions.ts";

const REPLICA = { leaderEpoch: 0, highWatermark: 100 };

function watched() {
  const clock = { nowMs: 0, ticksMs: () => clock.nowMs };
  const positions = new ConsumerPositions(clock);
  const origin = { connectionId: "1", clientId: "a", clientHost: "::1", clientPort: 1 };
  origin.onClose = (close) => void Object.assign(origin, { close });
  const countsAt = (nowMs) => Object.assign(clock, { nowMs }) && positions.current().length > 0;
  return { clock, positions, origin, countsAt };
}

test.each([
  ["that is connected", {}, false, null, 300_000],
  ["that disconnects after a minute", {}, false, 60_000, 75_000],
  ["that is sent to another replica", {}, true, null, 15_000],
  ["that uses HTTP", { clientPort: undefined }, false, null, 15_000],
])("how long a consumer %s counts", (_, facts, isRedirected, closedMs, countsMs) => {
  const { clock, positions, origin, countsAt } = watched();
  positions.note({ ...origin, ...facts }, 7, REPLICA, true, isRedirected);
  clock.nowMs = closedMs ?? 0;
  if (closedMs !== null) origin.close();
  expect([countsMs, countsMs + 1].map(countsAt)).toEqual([true, false]);
});

test("a partition that is idle in a session counts from the session's last fetch", () => {
  const { positions, origin, countsAt } = watched();
  positions.note(origin, 100, REPLICA, true, false);
  const replica = { changes: new ChangeWatchers() };
  const session = new SessionPartitions([], 0);
  const reads = { target: { topic: "t", topicId: "id", partition: 0 }, data: REPLICA };
  session.addSent(reads, () => ({ replica, follower: null, consumer: positions.of(origin) }));
  session.lastFetchMs = 900_000;
  expect(countsAt(1_000_000)).toBe(true);
  replica.changes.notify();
  expect([1_200_000, 1_200_001].map(countsAt)).toEqual([true, false]);
});

test.each([
  ["reads on", 100, REPLICA, false, 0],
  ["skips records", 101, REPLICA, false, 20],
  ["fetches in a new leader epoch", 50, { ...REPLICA, leaderEpoch: 1 }, false, 20],
  ["fetches after another has begun", 50, REPLICA, true, 20],
])("when a consumer has begun that %s", (_, offset, replica, hasOther, beganMs) => {
  const { clock, positions, origin } = watched();
  positions.note(origin, 7, REPLICA, true, false);
  clock.nowMs = 10;
  if (hasOther) positions.note({ ...origin, connectionId: "2" }, 7, REPLICA, true, false);
  clock.nowMs = 20;
  positions.note(origin, offset, replica, true, false);
  expect(positions.of(origin).beganMs).toBe(beganMs);
});
