/** The step before a container's broker starts: the container may be another service of its Compose file. */

import { sentenceOf } from "../../frame/failure.ts";
import { settingsHost } from "../../frame/node-settings.ts";
import type { StartParts } from "../../frame/running-node.ts";
import type { StartArguments } from "../../frame/start-arguments.ts";
import { type Service, serviceOf } from "./detect.ts";
import { ownNameFinder } from "./names.ts";
import type { StandInParts } from "./run.ts";

/** Resolves with null for a broker, and otherwise with the exit code, once the service has ended. */
export async function runIfStandIn(
  args: StartArguments,
  parts: StartParts,
  runZooKeeper: StandInParts["runZooKeeper"],
): Promise<number | null> {
  const { ports, terminal } = parts;
  const host = settingsHost(ports.disk, terminal.workingDirectory, args.container?.environment);
  const findOwnName = ownNameFinder(host);
  let service: Service;
  try {
    service = await serviceOf(host, findOwnName);
  } catch (failure) {
    const sentence = sentenceOf(failure);
    if (sentence === null) throw failure;
    terminal.printError(`${sentence}\n`);
    return 1;
  }
  if (service === "broker") return null;
  return (await import("./run.ts")).runStandIn(service, { ...parts, args, host, findOwnName, runZooKeeper });
}
