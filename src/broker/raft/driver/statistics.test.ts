import { expect, test } from "bun:test";
import { RaftStatistics } from "./statistics.ts";

/** Each step is the time, the event, and the role, log end offset and high watermark after it. */
function after(steps) {
  const statistics = new RaftStatistics();
  let state = { role: { name: "unattached" }, log: { offset: 0 }, highWatermark: null };
  for (const [nowMs, type, name, offset, highWatermark] of steps) {
    const next = { role: { name }, log: { offset }, highWatermark };
    statistics.stepped(state, { type }, next, nowMs);
    state = next;
  }
  return statistics;
}

test("an election is timed from the first pre-vote, and an append until it is committed", () => {
  const { electionMs, commitMs, appendedRecords, fetchedRecords } = after([
    [100, "electionTimeout", "prospective", 0, null],
    [150, "voteReply", "candidate", 0, null],
    [170, "voteReply", "leader", 1, null],
    [200, "append", "leader", 31, null],
    [210, "append", "leader", 61, null],
    [220, "durable", "leader", 61, 30],
    [240, "durable", "leader", 61, 31],
    [300, "durable", "leader", 61, 61],
  ]);
  const nowMs = 30_000;
  expect([electionMs.max(nowMs), commitMs.max(nowMs), commitMs.average(nowMs)]).toEqual([70, 90, 65]);
  expect([appendedRecords.perSecond(nowMs), fetchedRecords.perSecond(nowMs)]).toEqual([2, 0]);
});

test("an append of an earlier leadership is not timed, and a follower counts what it fetches", () => {
  const { commitMs, fetchedRecords } = after([
    [0, "append", "leader", 5, 0],
    [10, "leaderFound", "follower", 5, 0],
    [20, "replicated", "follower", 95, 0],
    [900, "voteReply", "leader", 96, 96],
  ]);
  expect([commitMs.max(30_000), fetchedRecords.perSecond(30_000)]).toEqual([0, 3]);
});
