import { expect, test } from "bun:test";
import { compareLogs } from "./best-log.ts";

const log = (endOffset: number, highWatermark = 0, lastEpoch = 1, lastEpochStartOffset = 0) => ({
  endOffset,
  highWatermark,
  lastEpoch,
  lastEpochStartOffset,
});
const empty = log(0, 0, -1, -1);
const candidate = (log) => ({ isCandidate: true, fsyncs: true, log });
const other = (log) => ({ isCandidate: false, fsyncs: true, log });
const inRepair = (log) => ({ ...candidate(log), isInRepair: true });
const unsynced = (log) => ({ isCandidate: true, fsyncs: false, log });

function outcome(replicas, minInsync: number): string {
  const { best, waitsFor, isDecided, isComplete } = compareLogs(
    replicas.map((each, n) => ({ ...each, id: n + 1 })),
    minInsync,
  );
  return isDecided ? `${best?.id} leads${isComplete ? "" : " uncleanly"}` : `${best?.id} waits for [${waitsFor}]`;
}

test.each([
  ["a replica in repair is not elected", [inRepair(log(9)), candidate(log(9))], 2, "2 leads"],
  ["a longer log in repair is waited for", [inRepair(log(10)), candidate(log(9))], 2, "2 waits for [1]"],
  ["so is its high watermark", [inRepair(log(9, 9)), candidate(log(9, 5, 2, 5))], 2, "2 waits for [1]"],
  ["two candidates overrule it", [inRepair(log(10)), candidate(log(9)), candidate(log(9))], 2, "2 leads"],
  ["two candidates suffice", [log(9), log(10), "down"].map(candidate), 2, "2 leads"],
  ["the first of equal logs wins", ["down", log(9, 9), log(9, 9)].map(candidate), 2, "2 leads"],
  ["a later epoch beats a longer log", [log(20, 5), log(9, 5, 2, 5), "down"].map(candidate), 2, "2 leads"],
  ["two empty logs can be complete", [empty, empty, "down"].map(candidate), 2, "1 leads"],
  [
    "two on one machine prove nothing",
    [candidate(log(9)), { ...candidate(log(9)), machine: 1 }, candidate("down")],
    2,
    "1 waits for [3]",
  ],
  ["one candidate proves nothing", [log(9), "down", "pending"].map(candidate), 2, "1 waits for [2,3]"],
  ["a lagging replica is no witness", [candidate(log(9)), other(log(9)), candidate("down")], 2, "1 waits for [3]"],
  ["a log below a high watermark is no witness", [log(9, 9), log(8), "down"].map(candidate), 2, "1 waits for [3]"],
  ["an offline log is no witness", [log(9), "offline", "down"].map(candidate), 2, "1 waits for [3]"],
  ["all candidates have reported", [candidate(log(5)), candidate(log(9, 9)), other("down")], 2, "2 leads"],
  ["an epoch that was never committed loses", [log(9, 9), log(20, 5, 2, 5)].map(candidate), 2, "1 leads"],
  ["an epoch after an unclean election wins", [log(20, 20), log(9, 9, 2, 5)].map(candidate), 2, "2 leads"],
  ["a log that retention has emptied keeps its end", [log(5, 5), log(9, 9, -1, -1)].map(candidate), 2, "2 leads"],
  ["without fsync, all candidates must report", [log(9), log(9), "down"].map(unsynced), 2, "1 waits for [3]"],
  [
    "an unknown second candidate may be anyone",
    [candidate(log(9)), other(log(9)), other("down")],
    2,
    "1 waits for [3]",
  ],
  ["the only in-sync replica leads alone", [candidate(log(9)), other("down")], 1, "1 leads"],
  ["but waits for a running one's report", [candidate(log(9)), other("pending")], 1, "1 waits for [2]"],
  [
    "a log that is no longer than the candidate's loses",
    [candidate(log(9)), other(log(5)), other(log(9))],
    1,
    "1 leads",
  ],
  ["any log continues an empty one", [candidate(empty), other(log(9))], 1, "2 leads"],
  ["epoch 0 is an epoch", [log(20, 5, 0), log(9, 5, 1, 5), log(20, 5, 0)].map(candidate), 2, "2 leads"],
  ["a log that continues the candidate's wins", [candidate(log(5)), other(log(9))], 1, "2 leads"],
  ["any log beats an empty candidate", [candidate(empty), other(log(9))], 1, "2 leads"],
  ["a brief leader's records do not", [candidate(log(9)), other(log(20, 5, 2, 5))], 1, "1 leads"],
  ["a disproved candidate needs all", [candidate(log(5)), other(log(9, 9)), other("down")], 1, "2 waits for [3]"],
  [
    "two old copies are disproved too",
    [candidate(log(5)), candidate(log(5)), other(log(9, 9))],
    2,
    "3 leads uncleanly",
  ],
  ["no candidate has a log", [other(empty), other(log(9)), candidate("offline")], 1, "2 waits for [3]"],
  ["no candidate is left", [other(empty), other(log(9))], 2, "2 waits for []"],
])("%s", (_, replicas, minInsync, expected) => {
  expect(outcome(replicas, minInsync)).toBe(expected);
});
