import { afterEach, expect, mock, spyOn, test } from "bun:test";
import * as leaders from "../../../client/admin/leaders.ts";
import * as coordinators from "../../cluster-state/coordinators.ts";
import { BackupError } from "../errors.ts";
import { readCut } from "./cut.ts";

afterEach(() => mock.restore());

const client = { ports: { clock: { ticksMs: () => 0, nowMs: () => 0 } }, apiTimeoutMs: 1_000, sleep: async () => {} };
const offsets = (first, second) => new Map(Object.entries({ "t-0": first, "t-1": second }));
const described = (producerId, transactionState, more = {}) => ({
  transactionalId: `id-${producerId}`,
  producerId,
  producerEpoch: 0,
  transactionStartTimeMs: 1,
  transactionState,
  topics: [],
  ...more,
});

/** `readings` are the log starts, and then the end offsets. `descriptions` are two for each reading of a cut. */
function cutOf(readings, descriptions) {
  spyOn(leaders, "listOffsets").mockImplementation(async () => readings.shift());
  spyOn(coordinators, "listAllTransactions").mockResolvedValue(descriptions[0]);
  spyOn(coordinators, "describeTransactions").mockImplementation(
    async () => new Map(descriptions.shift().map((state) => [state.transactionalId, state])),
  );
  const partitions = [0, 1].map((partition) => ({ topic: "t", partition }));
  return readCut(client, partitions, new Set());
}

// restore/plan.test.ts has the restore of this backup.
test("the example of cut.ts: a producer whose commit lacks a marker is cut at the second reading", async () => {
  const lacksMarker = { topics: [{ topic: "t", partitions: [1] }] };
  const first = [described(1, "CompleteCommit"), described(2, "PrepareCommit", lacksMarker)];
  const second = [described(2, "CompleteCommit")];
  const cut = await cutOf([offsets(0, 0), offsets(4, 3), offsets(6, 6), offsets(6, 6)], [first, first, second, second]);
  expect([cut.firstEnds, cut.copyEnds, cut.problems]).toEqual([offsets(4, 3), offsets(6, 6), []]);
  expect(cut.producers).toEqual({
    settledProducers: [1],
    laterCuts: [{ producerIds: [2], ends: { "t-0": 6, "t-1": 6 } }],
    transactionStarts: [],
  });
});

test("an open transaction without a start time is the coordinator's error, not a broken invariant", async () => {
  const descriptions = [[described(1, "Empty")], [described(1, "Ongoing", { transactionStartTimeMs: -1 })]];
  await expect(cutOf([offsets(0, 0), offsets(1, 1)], descriptions)).rejects.toBeInstanceOf(BackupError);
});
