/** The markers that a promotion writes for each producer of the source. */
import { expect, test } from "bun:test";
import * as batch from "../../../../protocol/records/batch.ts";
import { seal } from "./seal.ts";

const idle = { producerId: 100, producerEpoch: 0, coordinatorEpoch: -1, lastSequence: -1, currentTxnStartOffset: -1 };

/** The producer epoch of each marker. Local producers may have the ids 100 to 199. */
function markerEpochs(producer, reset) {
  const epochs = [];
  const log = {
    logEndOffset: 5,
    producers: { active: () => [{ ...idle, ...producer }] },
    epochs: { entries: () => [] },
    append: (marker) => epochs.push(batch.producerEpoch(marker, 0)),
  };
  seal({ log, leaderEpoch: 1, followers: null, mirrored() {} }, [[100, 200]], 0, reset);
  return epochs;
}

test.each([
  ["an id below the local ones", { producerId: 99, lastSequence: 0 }, "restart", []],
  ["the first local id, after one record", { producerId: 100, lastSequence: 0 }, "restart", [1, 0]],
  ["the last local id", { producerId: 199, lastSequence: 0 }, "restart", [1, 0]],
  ["an id above the local ones", { producerId: 200, lastSequence: 0 }, "restart", []],
  ["a transaction open at offset 0", { producerId: 7, producerEpoch: 4, currentTxnStartOffset: 0 }, "restart", [4]],
  ["a later producer epoch", { producerEpoch: 1, lastSequence: 3 }, "restart", [0]],
  ["a later coordinator epoch", { coordinatorEpoch: 1 }, "restart", [0]],
  ["a producer that was already restarted", { coordinatorEpoch: 0 }, "restart", []],
  ["a restarted producer that is to be forgotten", { coordinatorEpoch: 0 }, "forget", [0]],
  ["a producer that was already forgotten", {}, "forget", []],
])("%s", (_, producer, reset, expected) => {
  expect(markerEpochs(producer, reset)).toEqual(expected);
});
