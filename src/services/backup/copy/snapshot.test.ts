import { afterEach, expect, mock, spyOn, test } from "bun:test";
import * as transactions from "../../../client/admin/transactions.ts";
import { groupConfigKind } from "../../cluster-state/configs.ts";
import * as masks from "../masking-rules.ts";
import * as policies from "../topic-policies.ts";
import * as state from "./cluster-state.ts";
import * as cut from "./cut.ts";
import { readSnapshot } from "./snapshot.ts";

afterEach(() => mock.restore());

test("groups are read after acknowledged commits have their markers, and end offsets after the groups", async () => {
  const events = [];
  const noting = (event, result) => async () => {
    await Bun.sleep(1);
    events.push(event);
    return result;
  };
  // "b" begins to commit after the backup has begun, so it is not waited for.
  const committing = [["a"], ["a", "b"], ["b"]];
  spyOn(transactions, "listTransactions").mockImplementation(async () => {
    events.push("list");
    return committing.shift().map((transactionalId) => ({ transactionalId }));
  });
  spyOn(state, "readTopicSettings").mockResolvedValue(new Map());
  spyOn(state, "readAccess").mockResolvedValue({});
  spyOn(policies, "backUpPolicies").mockResolvedValue({});
  spyOn(masks, "backUpMaskingRules").mockResolvedValue({});
  spyOn(state, "readGroups").mockImplementation(noting("groups", { groups: [], shareGroups: [] }));
  spyOn(groupConfigKind, "read").mockResolvedValue([]);
  spyOn(cut, "readCut").mockImplementation(noting("end offsets", {}));
  const client = {
    ports: { clock: { ticksMs: () => 0 } },
    properties: { int: (_, fallback) => fallback },
    retry: (attempt) => attempt(),
    sleep: () => Bun.sleep(5),
    metadata: async () => ({ clusterId: "c", brokers: [], topics: [] }),
    sendToAny: async () => ({ finalizedFeatures: [] }),
  };
  await readSnapshot(client, { topics: null }, []);
  expect(events).toEqual(["list", "list", "list", "groups", "end offsets"]);
});
