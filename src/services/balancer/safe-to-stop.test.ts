import { expect, test } from "bun:test";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { safeToStop } from "./safe-to-stop.ts";
import { memoryAccess } from "./testing/memory-access.ts";
import { brokersOf, partitionOn } from "./testing/snapshots.ts";

const quorum = { errorCode: 0, currentVoters: [], observers: [] };

/** The brokers, of four, that are safe to stop with `min.insync.replicas=2`. */
async function safeWith(replicas, state) {
  const snapshot = { brokers: brokersOf(4), partitions: [partitionOn("t", 0, replicas, state)] };
  const access = {
    ...memoryAccess(snapshot, { clock: new BunClock(), minIsr: 2 }),
    send: async () => ({ errorCode: 0, topics: [{ partitions: [quorum] }] }),
  };
  const checks = await Promise.all([1, 2, 3, 4].map((id) => safeToStop(access, id, async () => [])));
  return checks.flatMap(({ id, isSafe }) => (isSafe ? id : []));
}

test("only a broker outside an ISR at its minimum is safe to stop", async () => {
  expect(await safeWith([1, 2, 3], { isr: [1, 2] })).toEqual([3, 4]);
});

test("a move of a healthy partition makes no broker unsafe", async () => {
  const state = { isr: [1, 2, 3], addingReplicas: [4], removingReplicas: [1] };
  expect(await safeWith([4, 2, 3, 1], state)).toEqual([1, 2, 3, 4]);
});

test("a new replica is not safe to stop if the ISR needs it as soon as the move completes", async () => {
  const state = { isr: [1, 2], addingReplicas: [4], removingReplicas: [1] };
  expect(await safeWith([4, 2, 3, 1], state)).toEqual([3]);
});

test("the minimum ISR holds until a smaller replication factor has taken effect", async () => {
  expect(await safeWith([2, 1, 3], { isr: [1, 3], removingReplicas: [1, 3] })).toEqual([4]);
});
