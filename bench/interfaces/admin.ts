/** The commands and console pages that look at a whole cluster, on a node with 5,000 partitions and 2,000 groups. */
import { FindCoordinator } from "../../protocol/generated/find-coordinator.ts";
import type { Broker } from "../../tests/harness/brokers.ts";
import { until } from "../../tests/harness/wait.ts";
import { Wire } from "../../tests/harness/wire.ts";
import { median } from "../clients/main.ts";
import { mainThreadSeconds, processSeconds } from "../measure.ts";
import { createTopics, pages, TOPICS_PER_REQUEST } from "../scale/console.ts";
import { oneRecord, produce, send } from "../scale/requests.ts";
import { commit, numbers, PARTITIONS_OF_GROUP, spread } from "../scale/state.ts";
import { spentBy } from "./process-time.ts";
import { type Bed, request } from "./records.ts";

const TOPICS = 500;
const GROUPS = 2_000;
const READ_TOPICS = 100;
const CONNECTIONS = 20;
const PAGE_REPEATS = 11;

async function fill(bootstrap: string): Promise<void> {
  const wires = await Promise.all(numbers(CONNECTIONS).map(() => Wire.open(bootstrap)));
  const [wire] = wires as [Wire];
  try {
    for (let first = 0; first < TOPICS; first += TOPICS_PER_REQUEST) await createTopics(wire, first);
    const batches = Array(PARTITIONS_OF_GROUP).fill(oneRecord());
    for (const n of numbers(READ_TOPICS)) await produce(wire, `topic-${n}`, batches);
    await send(wire, FindCoordinator, 3, { key: "first", keyType: 0, coordinatorKeys: [] });
    await spread(wires, GROUPS, (each, n) => until(() => commit(each, `group-${n}`, `topic-${n % READ_TOPICS}`)));
  } finally {
    for (const each of wires) each.close();
  }
}

/** It stops the node, for `verify`. */
export async function measureAdmin({ bootstrap, origin, pid, odradek }: Bed, node: Broker): Promise<object> {
  await fill(bootstrap);
  const figures: Record<string, Record<string, number>> = {};
  const rounded = (seconds: number): number => Math.round(1_000 * seconds);
  for (const command of ["lag", "status"]) {
    const before = processSeconds(pid);
    // The exit code of status tells of its findings, such as the single node.
    const { wallSeconds, cpuSeconds } = await spentBy(
      `${odradek} ${command} --bootstrap-server ${bootstrap} || test $? -le 2`,
    );
    const nodeMs = rounded(processSeconds(pid) - before);
    figures[command] = { "wall ms": rounded(wallSeconds), "CPU ms": rounded(cpuSeconds), "node's CPU ms": nodeMs };
  }
  for (const [page, path] of Object.entries(pages)) {
    const get = async (): Promise<unknown> => (await request(`${origin}/api/v1/${path}`)).bytes();
    const times: number[] = [];
    while (times.length < PAGE_REPEATS) {
      const before = mainThreadSeconds(pid);
      await get();
      times.push(mainThreadSeconds(pid) - before);
    }
    // The median leaves out the node's periodic work, such as its status checks.
    figures[`console: ${page}`] = { "node's CPU ms": rounded(median(times)) };
  }
  await node.stop();
  const { wallSeconds, cpuSeconds } = await spentBy(`${odradek} verify ${node.directory}`);
  figures.verify = { "wall ms": rounded(wallSeconds), "CPU ms": rounded(cpuSeconds) };
  return figures;
}
