import { expect, test } from "bun:test";
import { growDefaults, raiseMinIsr, readReplication } from "./steps.ts";

const MIN_ISR = "min.insync.replicas";

/** `topics` has the replicas and the ISR of each topic's one partition. All have the default minimum of 1. */
function clusterOf(topics) {
  const written = [];
  const access = {
    partitions: async () =>
      Object.entries(topics).map(([topic, [replicas, isr]]) => ({ topic, replicas, isr, addingReplicas: [] })),
    topicConfigs: async (names) => new Map(names.map((name) => [name, new Map([[MIN_ISR, "1"]])])),
    clusterConfigs: async () => new Map(),
    async send(_, { resources }) {
      for (const { resourceName, configs } of resources) {
        written.push(`${resourceName || "default"}=${configs.find(({ name }) => name === MIN_ISR).value}`);
      }
      return { responses: [] };
    },
  };
  return { access, written };
}

const single = [[1], [1]];
const pair = [
  [1, 2],
  [1, 2],
];
const lagging = [[1, 2, 3], [1]];

test("the minimum rises before the copying, wherever that stops no writes", async () => {
  const { access, written } = clusterOf({ single, pair, lagging });
  await raiseMinIsr(access, await readReplication(access, null));
  expect(written).toEqual(["single=2", "pair=2"]);
});

test("only a topic that stays at two replicas keeps its minimum when the default rises", async () => {
  const { access, written } = clusterOf({ single, stays: pair, grows: pair });
  expect(await growDefaults(access, 1, new Set(["grows"]))).toBeNull();
  expect(written).toEqual(["stays=1", "default=2"]);
});

test("the defaults wait for a topic that they would stop, which gets no setting of its own", async () => {
  const { access, written } = clusterOf({ pair, lagging });
  expect(await growDefaults(access, 1, new Set())).toBe("lagging");
  expect(written).toEqual([]);
});
