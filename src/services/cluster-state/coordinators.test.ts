/** Reading the coordinators, against a client that gives prepared responses. */
import { expect, test } from "bun:test";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { ListedTransaction } from "../../client/admin/transactions.ts";
import type { Client } from "../../client/client.ts";
import { describeTransactions, listFromAllCoordinators } from "./coordinators.ts";

/** One attempt at a list. `errors` are those of the leader's responses, in order. */
async function listWith(leaderId: number, errors: ErrorName[]): Promise<string[]> {
  const events: string[] = [];
  const client = {
    retry: (attempt: () => Promise<void>) => attempt(),
    metadata: async () => ({ topics: [{ partitions: [{ partitionIndex: 0, leaderId, leaderEpoch: 4 }] }] }),
    async send() {
      await Bun.sleep(1);
      events.push("check");
      const partitions = [{ partitionIndex: 0, errorCode: code(errors.shift() ?? "NONE"), offset: 0 }];
      return { topics: [{ name: "__transaction_state", partitions }] };
    },
  } as unknown as Client;
  await listFromAllCoordinators(client, "__transaction_state", async () => events.push("list")).catch(({ error }) =>
    events.push(error),
  );
  return events;
}

test.each<[string, number, ErrorName[], string]>([
  ["the leader is checked before and after a list", 0, [], "check list check"],
  ["a partition has no leader", -1, [], "COORDINATOR_NOT_AVAILABLE"],
  ["it has moved before the list", 1, ["NOT_LEADER_OR_FOLLOWER"], "check NOT_LEADER_OR_FOLLOWER"],
  ["it has moved during the list", 1, ["NONE", "FENCED_LEADER_EPOCH"], "check list check FENCED_LEADER_EPOCH"],
  ["the principal may not check", 1, ["TOPIC_AUTHORIZATION_FAILED"], "check list check"],
])("%s", async (_, leaderId, errors, events) => expect((await listWith(leaderId, errors)).join(" ")).toBe(events));

test("each coordinator describes its ids in batches, and an id without a state is expired or absent", async () => {
  const errors: Record<string, ErrorName> = { 1: "TRANSACTIONAL_ID_NOT_FOUND", 2: "NOT_COORDINATOR" };
  const sizes: number[] = [];
  const send = async (nodeId: number, _: unknown, { transactionalIds }: { transactionalIds: string[] }) => {
    if (nodeId === 2) throw new Error("disconnected");
    sizes.push(transactionalIds.length);
    const transactionStates = transactionalIds.map((id) => ({
      transactionalId: id,
      errorCode: code(errors[id] ?? "NONE"),
    }));
    return { transactionStates };
  };
  const listed = Array.from({ length: 2_001 }, (_, n) => ({ transactionalId: `${n}`, coordinatorId: n === 0 ? 2 : 1 }));
  const states = await describeTransactions({ send } as unknown as Client, listed as ListedTransaction[]);
  expect([sizes, states.size]).toEqual([[1_000, 1_000], 1_999]);
  expect(["0", "1", "2", "2000"].map((id) => states.get(id))).toMatchObject([
    undefined,
    "expired",
    undefined,
    { errorCode: 0 },
  ]);
});
