import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { restore } from "../core.ts";
import type { Voter } from "../state.ts";
import { controllerAt, silent } from "../testing/raft-fixture.ts";
import { ElectionWatch } from "./election-watch.ts";
import { Addresses, type RaftHost } from "./host.ts";

const directoryId = "AdirectoryOfThisNodeAA";
const voter = (id: number): Voter => {
  return { id, directoryId, endpoints: [controllerAt(9092 + id)], kraftVersions: [0, 1] };
};

function watching() {
  const clock = new FakeClock();
  const lines: string[] = [];
  const write = (line: string) => void lines.push(line);
  const state = restore({
    self: { id: 2, directoryId },
    endpoints: [controllerAt(9099)],
    election: { epoch: 1, leaderId: null, votedFor: null },
    log: { offset: 5, epoch: 1, durableOffset: 5 },
    voters: [{ offset: 1, value: [voter(1), voter(2), voter(3)] }],
    kraftVersion: [{ offset: 1, value: 1 }],
  });
  const host = { state, clock, logger: { ...silent, warn: write, info: write } };
  return { clock, lines, host, watch: new ElectionWatch(host as unknown as RaftHost, new Addresses()) };
}

test("a long election logs the missing voters once a minute, and finally the leader", () => {
  const { clock, lines, watch } = watching();
  for (let seconds = 0; seconds <= 100; seconds++) {
    watch.record(1, "refused");
    watch.record(3, "silent");
    clock.advance(1_000);
  }
  const each =
    "2 of the 3 voters are needed. Voter 1 at localhost:9093 rejected the vote: its log is ahead, " +
    "or it started empty and waits for all voters; " +
    "Voter 2 is this node; " +
    "Voter 3 at localhost:9095 does not respond";
  watch.leaderFound(3);
  watch.leaderFound(1); // no warning was logged for this election
  expect(lines).toEqual([
    `No controller leads for 10 s: ${each}`,
    `No controller leads for 70 s: ${each}`,
    "Controller 3 was elected after 101 s without a leader",
  ]);
});

test("a late vote does not count as the start of the next election", () => {
  const { clock, lines, host, watch } = watching();
  const { state } = host;
  watch.record(1, "granted");
  host.state = { ...state, leaderId: 1, role: { name: "follower", hasFetched: true, leaderIsGone: false } };
  watch.leaderFound(1);
  watch.record(3, "granted");
  clock.advance(3_600_000);
  host.state = state;
  watch.record(1, "silent");
  expect(lines).toEqual([]);
});
