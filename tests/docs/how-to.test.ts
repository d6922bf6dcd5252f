/** The commands on quotas and on moving partitions work as the manual has them. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, startCluster } from "../harness/cluster.ts";
import { root, temporary } from "../harness/place.ts";
import { run } from "../harness/process.ts";
import { steps } from "../harness/shell.ts";
import { until } from "../harness/wait.ts";

const { path, remove } = temporary("how-to");
let cluster: Cluster;
beforeAll(async () => {
  symlinkSync(join(root, "bin"), join(path, "bin"));
  cluster = await startCluster({ kind: "odradek", nodes: 3 });
});
afterAll(async () => {
  await cluster?.dispose();
  remove();
});

function commandsOf(page: string, heading: string): string[] {
  const section = readFileSync(join(root, "docs", page), "utf8").split(`\n## ${heading}\n`)[1];
  return (/```sh\n(.*?)\n```/s.exec(section) as RegExpExecArray)[1].split("\n");
}

async function shell(line: string): Promise<string> {
  const { bootstrap } = cluster.node(1);
  // The default address is not ours here.
  const own = `export ODRADEK_BOOTSTRAP_SERVER=${bootstrap}\nodradek() { bin/odradek.mjs "$@"; }`;
  const command = `${own}\n${line.replaceAll("localhost:9092", bootstrap)}`;
  const { exitCode, stdout, stderr } = await run(["sh", "-ec", `cd "$0"\n${command}`, path]);
  expect(exitCode, `${line}\n${stderr}`).toBe(0);
  return stdout;
}

test("quotas are set, shown and removed", async () => {
  const commands = commandsOf("quotas.md", "Set and remove quotas");
  const describe = commands.find((line) => line.includes("--describe")) as string;
  for (const line of commands) {
    if (line === describe) await until(async () => /alice.*producer_byte_rate=5/.test(await shell(line)));
    else await shell(line);
  }
  await until(async () => !(await shell(describe)).includes("alice"));
  expect(await shell(describe)).toMatch(/default user.*producer_byte_rate=1/);
});

test("a throttled move completes, and --verify removes its throttle", async () => {
  const topics = "bin/kafka-topics.sh --bootstrap-server localhost:9092 --topic orders";
  await shell(`${topics} --create --replica-assignment 1:2`);
  const [plan, execute, verify] = steps("docs/balancing.md", "Move partitions with a throttle");
  await shell(plan);
  expect(await shell(execute)).toContain("throttle limit was set to 20000000");
  await until(async () => (await shell(verify)).includes("Clearing topic-level throttles"));
  await until(async () => !(await shell(`${topics} --describe`)).includes("throttled"));
  expect(await shell(`${topics} --describe`)).toContain("Replicas: 2,3");
});
