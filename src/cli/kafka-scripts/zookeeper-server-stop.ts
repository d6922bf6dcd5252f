/** zookeeper-server-stop: stops the ZooKeeper endpoints that were started from this installation. */
import { tool } from "../frame/tool.ts";
import { runningServers, stopServers } from "./server-stop/signals.ts";

export const command = tool({
  options: {},
  async run(_, context) {
    const pids = runningServers("zookeeper").map(({ pid }) => pid);
    if (pids.length === 0) context.print("No zookeeper server to stop");
    await stopServers("zookeeper", pids, context);
    return pids.length === 0 ? 1 : 0;
  },
});
