/** Three combined nodes of a dynamic quorum in this process. Each has its own file and clock, and can restart. */

import { runCommand } from "../../../src/cli/testing/run.ts";
import { lineLogger } from "../../../src/common/runtime/logger.ts";
import { machinePorts } from "../../../src/common/runtime/ports.ts";
import { scrape } from "../../../src/services/metrics/scrape.ts";
import { startCluster } from "../../harness/cluster.ts";
import { httpClient, threeListeners } from "../../harness/http.ts";
import { freePorts } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";

const IDS = [1, 2, 3];

const defaults = {
  "controller.quorum.fetch.timeout.ms": "10000",
  "odradek.flush.before.ack": "false",
};
const gateway = { "odradek.http.listener": "127.0.0.1:0", "odradek.http.security.listener": "CLIENT" };

/** Only node 1 has an HTTP listener. */
export async function startThreeNodes(common = {}, formatArgs = []) {
  const [lines, clockShiftsMs, internalPorts] = [[], {}, await freePorts(3)];
  const voter = ({ id, controller }) => `${id}@${controller}:${String(id).repeat(21)}A`;
  const cluster = await startCluster({
    nodes: 3,
    dynamicQuorum: true,
    settings: defaults,
    own: (node) => ({ ...threeListeners(node, internalPorts[node.id - 1]), ...(node.id === 1 && gateway), ...common }),
    format: (node, all) => node.format(["--initial-controllers", all.map(voter).join(","), ...formatArgs]),
    sharedLog: lines,
    inProcess(options, id) {
      const ports = machinePorts((clock) => lineLogger("info", clock, (line) => lines.push(line)));
      ports.clock.nowMs = () => Date.now() + (clockShiftsMs[id] ?? 0);
      return { ...options, ports, onFatal: (error) => lines.push(`fatal ${error}`) };
    },
  });
  const run = (line, ...more) => {
    const [word, ...args] = line.split(" ");
    return runCommand(word, [...args, ...more, "--bootstrap-server", cluster.bootstrap]);
  };
  const health = async () => (await httpClient(cluster.node(1).broker.httpUrl)("GET /cluster")).body.health;
  await until(async () => (await health()).status === "healthy");
  return Object.assign(cluster, {
    lines,
    clockShiftsMs,
    run,
    health,
    async doctor() {
      const { exitCode, stdout } = await run("doctor --json --timeout-ms 30000");
      return { exitCode, problems: JSON.parse(stdout).filter(({ status }) => status === "problem") };
    },
    metrics: async (ids = IDS) =>
      (await Promise.all(ids.map((id) => scrape(cluster.node(id).broker.services, [])))).join(""),
  });
}
