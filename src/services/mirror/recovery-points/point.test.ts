import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { requestIn } from "../../../../protocol/message.ts";
import { Client } from "../../../client/client.ts";
import { ClientProperties } from "../../../client/properties.ts";
import { tryReadPoint } from "./point.ts";

const scope = { topics: ".*", topicNames: [], groups: ".*" };

/** One broker. Topic t ends at 9, behind a transaction that is open from 5. `onRead` runs when that end is read. */
function source(onRead = () => {}) {
  const state = { logEnd: 30_000, transactions: ["CompleteCommit", "Ongoing"], listedCount: 0 };
  const offsetOf = (name, timestamp, isolationLevel) => {
    if (name !== "t") return state.logEnd;
    if (timestamp === -2) return 2;
    if (isolationLevel === 1) return 5;
    onRead(state);
    return 9;
  };
  const handlers = {
    ListGroups: () => ({ groups: [] }),
    ListOffsets: ({ topics, isolationLevel }) => ({
      topics: topics.map(({ name, partitions: [{ timestamp }] }) => ({
        name,
        partitions: [{ partitionIndex: 0, errorCode: 0, offset: offsetOf(name, timestamp, isolationLevel) }],
      })),
    }),
    ListTransactions({ stateFilters }) {
      const listed = state.transactions.filter((each) => stateFilters.length === 0 || stateFilters.includes(each));
      state.listedCount += listed.length;
      return {
        unknownStateFilters: [],
        transactionStates: listed.map((each) => ({ transactionalId: each, transactionState: each })),
      };
    },
    Metadata: ({ topics }) => ({
      brokers: [{ nodeId: 1, host: "localhost", port: 1 }],
      topics: (topics ?? [{ name: "t" }]).map(({ name }) => ({
        name,
        errorCode: 0,
        partitions: [{ partitionIndex: 0, errorCode: 0, leaderId: 1, leaderEpoch: 0 }],
      })),
    }),
  };
  const sendToAny = async ({ name }, request) => ({ errorCode: 0, ...handlers[name](requestIn(request, 7)) });
  const transport = {
    sendToAny,
    send: (_, ...rest) => sendToAny(...rest),
    leaderOf: () => 1,
    explain: (cause) => cause,
  };
  const ports = { clock: new FakeClock(), random: new Prng(1) };
  return { state, client: new Client({ ports, properties: new ClientProperties() }, () => transport) };
}

test("a point ends behind an open transaction, and no idle id is listed or described for it", async () => {
  const { client, state } = source();
  expect(await tryReadPoint(client, scope)).toMatchObject({
    hasTransactions: true,
    topics: [{ name: "t", startOffsets: [2], stableOffsets: [5], endOffsets: [9] }],
  });
  expect(state.listedCount).toBe(0);
});

test.each([
  ["has completed", (state) => state.logEnd++],
  ["is writing its markers", (state) => state.transactions.push("PrepareCommit")],
])("a reading is no point if a commit %s meanwhile", async (_, commit) => {
  expect(await tryReadPoint(source(commit).client, scope)).toBeNull();
});
