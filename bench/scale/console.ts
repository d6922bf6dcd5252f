/** What the console's pages and the admin requests cost a node with many partitions and groups. */

import { CreateTopics } from "../../protocol/generated/create-topics.ts";
import { FindCoordinator } from "../../protocol/generated/find-coordinator.ts";
import { LONG_TIMEOUT_MS, until } from "../../tests/harness/wait.ts";
import type { Wire } from "../../tests/harness/wire.ts";
import { measureAdminRequests } from "./admin-requests.ts";
import { count, gateway, oneRecord, produce, send } from "./requests.ts";
import type { Scenario, ScenarioRun } from "./scenario.ts";
import { commit, connectMany, numbers, PARTITIONS_OF_GROUP, spread } from "./state.ts";

const TOPICS = 2_000;
const GROUPS = 5_000;
/** Only these have records and groups. */
const READ_TOPICS = 100;
export const TOPICS_PER_REQUEST = 100;
const REPEATS = 10;

export const pages = {
  "topics, by size": "topics?limit=50&sort=sizeBytes&order=desc",
  "a topic": "topics/topic-0",
  "a topic's consumers": "topics/topic-0/groups?limit=50",
  groups: "groups?limit=50",
  "a group": "groups/group-0",
  brokers: "cluster",
  "log directories": "cluster/log-dirs",
  "a broker's settings": "brokers/1/settings?limit=1000",
  clients: "clients?limit=50",
};

export async function createTopics(wire: Wire, first: number): Promise<void> {
  const topics = numbers(TOPICS_PER_REQUEST).map((n) => ({
    name: `topic-${first + n}`,
    numPartitions: PARTITIONS_OF_GROUP,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  }));
  const response = await send(wire, CreateTopics, 7, { topics, timeoutMs: 60_000, validateOnly: false });
  const failed = response.topics.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw new Error(`Failed to create ${failed.name}: ${failed.errorMessage}`);
}

async function measure(run: ScenarioRun): Promise<void> {
  const http = await gateway();
  const node = await run.node({ ...http.settings, "odradek.flush.before.ack": "false" });
  const wires = await connectMany(run, node.bootstrap);
  const [wire] = wires as [Wire];
  for (let first = 0; first < TOPICS; first += TOPICS_PER_REQUEST) await createTopics(wire, first);
  for (const n of numbers(READ_TOPICS)) await produce(wire, `topic-${n}`, Array(PARTITIONS_OF_GROUP).fill(oneRecord()));
  await send(wire, FindCoordinator, 3, { key: "first", keyType: 0, coordinatorKeys: [] });
  await spread(wires, GROUPS, (each, n) => until(() => commit(each, `group-${n}`, `topic-${n % READ_TOPICS}`)));
  const groupsOfLast = async (): Promise<number> =>
    JSON.parse(await http.get(`/api/v1/topics/topic-${READ_TOPICS - 1}`)).groups;
  await until(async () => (await groupsOfLast()) === GROUPS / READ_TOPICS, {
    intervalMs: 500,
    timeoutMs: LONG_TIMEOUT_MS,
  });

  const size = `${count(TOPICS * PARTITIONS_OF_GROUP)} partitions and ${count(GROUPS)} groups`;
  for (const [page, path] of Object.entries(pages)) {
    await http.get(`/api/v1/${path}`);
    const { cpuSeconds, stallMs } = await run.observe(node, async () => {
      for (let repeat = 0; repeat < REPEATS; repeat++) await http.get(`/api/v1/${path}`);
    });
    run.record({
      load: `Console at ${size}: ${page}`,
      unit: "ms of CPU",
      value: (1_000 * cpuSeconds) / REPEATS,
      stallMs,
    });
  }
  await measureAdminRequests(run, node, wire, {
    topics: numbers(TOPICS).map((n) => `topic-${n}`),
    partitions: numbers(PARTITIONS_OF_GROUP),
    groups: numbers(GROUPS).map((n) => `group-${n}`),
  });
}

export const consoleScenario: Scenario = { name: "console", kinds: ["odradek"], limitSeconds: 240, measure };
