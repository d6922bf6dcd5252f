import { expect, test } from "bun:test";
import { ChangeWatchers } from "../change-watchers.ts";
import { ConsumerPositions } from "./consumer-positions.ts";
import { SessionPartitions } from "./session-partitions.ts";

function watched() {
  const clock = { nowMs: 0, ticksMs: () => clock.nowMs };
  const positions = new ConsumerPositions(clock);
  const origin = { connectionId: "1", clientId: "a", clientHost: "::1", clientPort: 1 };
  origin.onClose = (close) => void Object.assign(origin, { close });
  const countsAt = (nowMs) => Object.assign(clock, { nowMs }) && positions.current().length > 0;
  return { clock, positions, origin, countsAt };
}

test.each([
  ["that is connected", {}, null, 300_000],
  ["at the end of its partition", { isAtEnd: true }, null, 60_000],
  ["that disconnects after a minute", {}, 60_000, 75_000],
  ["that uses HTTP", { clientPort: undefined }, null, 15_000],
])("how long a consumer %s counts", (_, facts, closedMs, countsMs) => {
  const { clock, positions, origin, countsAt } = watched();
  positions.note({ ...origin, ...facts }, 7, facts.isAtEnd);
  clock.nowMs = closedMs ?? 0;
  if (closedMs !== null) origin.close();
  expect([countsMs, countsMs + 1].map(countsAt)).toEqual([true, false]);
});

test("a partition that is idle in a session counts from the session's last fetch", () => {
  const { positions, origin, countsAt } = watched();
  positions.note(origin, 100);
  const replica = { changes: new ChangeWatchers() };
  const session = new SessionPartitions([], 0);
  const reads = { target: { topic: "t", topicId: "id", partition: 0 }, data: { highWatermark: 100 } };
  session.addSent(reads, () => ({ replica, follower: null, consumer: positions.of(origin) }));
  session.lastFetchMs = 900_000;
  expect(countsAt(1_000_000)).toBe(true);
  replica.changes.notify();
  expect([1_200_000, 1_200_001].map(countsAt)).toEqual([true, false]);
});

test("a connection counts by its last offset, and the readers over HTTP by their lowest", () => {
  const { positions, origin } = watched();
  const http = { ...origin, connectionId: "2", clientPort: undefined };
  for (const offset of [8, 7, 9]) for (const each of [origin, http]) positions.note(each, offset);
  expect(positions.current().map(({ offset }) => offset)).toEqual([9, 7]);
});
