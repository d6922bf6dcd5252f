/** Running a plan, and the requests for many topics, against a client that only records them. */
import { expect, test } from "bun:test";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { TopicDescription } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { awaitResult, planAll, runPlan, type Target } from "./reconcile.ts";
import { declare, newPlan } from "./testing/plans.ts";
import { deleteTopics } from "./topic-requests.ts";

/** Three attempts, without a pause. */
async function retry<Result>(attempt: () => Promise<Result>, { when = (_: unknown): boolean => true } = {}) {
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (failure) {
      if (count === 3 || !when(failure)) throw failure;
    }
  }
}

test("steps run one at a time in the order of their phases, and progress counts their objects", async () => {
  const [plan, events] = [newPlan(), [] as string[]];
  const run = async (batch: string[]): Promise<void> => {
    await Bun.sleep(1);
    events.push(batch.join(""));
  };
  plan.addSteps("Deleting topics", [["d"]], run);
  plan.addSteps("Creating topics", [["a", "b"], ["c"]], run);
  await runPlan(plan, (phase, done, all) => events.push(`${phase} ${done}/${all}`));
  expect(events).toEqual(["ab", "Creating topics 2/3", "c", "Creating topics 3/3", "d", "Deleting topics 1/1"]);
});

test("a kind that is declared or pruned needs its endpoint", async () => {
  const target = { client: null, registry: null, workers: null } as Target;
  const declarations = declare(["Schema", "s", { schema: '"int"' }]);
  const { options } = newPlan({ prunedKinds: new Set(["KafkaConnector"]) });
  expect((await planAll(target, declarations, options)).problems).toEqual([
    "a.yaml:1: A Schema needs --schema-registry-url.",
    "--scope: A KafkaConnector needs --connect-url.",
  ]);
});

test.each([
  [2, null],
  [3, "The cluster still differs from the files: KafkaConnector old"],
])("a run waits for its own changes, which the cluster shows after %d readings", async (staleReadings, failure) => {
  let readings = 0;
  // Another client creates `foreign` and deletes `untouched` in the meantime.
  const call = async () => (readings++ < staleReadings ? { old: {}, foreign: {} } : { foreign: {} });
  const target = { client: { retry }, registry: null, workers: { call } } as unknown as Target;
  const declarations = declare(
    ["KafkaConnector", "untouched", { class: "Sink" }],
    ["Schema", "s", { schema: '"int"' }],
  );
  const plan = newPlan({ isPruned: () => true, prunedKinds: new Set(["KafkaConnector"]) });
  plan.add({ action: "delete", kind: "KafkaConnector", name: "old", details: [] });
  const result = await awaitResult(target, declarations, plan).catch(({ message }) => message.trim());
  expect([result ?? null, readings]).toEqual([failure, 3]);
});

test.each([
  [0, null, 8],
  [2, "The cluster still differs from the files: KafkaConnector c0", 9],
])(
  "a run waits longer while a slow cluster shows more of its changes; %d never show",
  async (stuck, failure, count) => {
    const names = Array.from({ length: 7 }, (_, n) => `c${n}`);
    let readings = 0;
    const call = async () => Object.fromEntries(names.slice(0, Math.max(stuck, 7 - readings++)).map((n) => [n, {}]));
    const target = { client: { retry }, registry: null, workers: { call } } as unknown as Target;
    const plan = newPlan({ isPruned: () => true, prunedKinds: new Set(["KafkaConnector"]) });
    for (const name of names) plan.add({ action: "delete", kind: "KafkaConnector", name, details: [] });
    const result = await awaitResult(target, declare(), plan).catch(({ message }) => message.trim());
    expect([result ?? null, readings]).toEqual([failure, count]);
  },
);

test.each([5, 6])("DeleteTopics v%d is repeated for the topics that were held back, and no others", async (version) => {
  const errors: Record<string, ErrorName[]> = {
    a: [],
    b: ["THROTTLING_QUOTA_EXCEEDED", "NOT_CONTROLLER"],
    c: ["TOPIC_AUTHORIZATION_FAILED"],
  };
  const sent: string[] = [];
  const sendToAny = async (
    _: unknown,
    build: (version: number) => { topics: { name: string }[]; topicNames: string[] },
  ) => {
    const { topics, topicNames } = build(version);
    const [names, unused] = version === 6 ? [topics.map(({ name }) => name), topicNames] : [topicNames, topics];
    sent.push([...names, ...unused].join(""));
    return { responses: names.map((name) => ({ name, errorCode: code(errors[name].shift() ?? "NONE") })) };
  };
  const topics = Object.keys(errors).map((name) => ({ name }) as TopicDescription);
  const failures = await deleteTopics({ retry, sendToAny } as unknown as Client, topics);
  expect([sent, [...failures].map(([name, { error }]) => [name, error])]).toEqual([
    ["abc", "b", "b"],
    [["c", "TOPIC_AUTHORIZATION_FAILED"]],
  ]);
});
