/** `odradek start --zookeeper FILE`: runs a ZooKeeper endpoint as `start` runs a broker. */

import { parseStatic } from "../../broker/config/static.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { parseOverride } from "../../common/files/properties.ts";
import { startEndpoint } from "../../node/zookeeper-endpoint.ts";
import { controllerSettings } from "../../services/zookeeper/launch/controller-settings.ts";
import { checkDataDirectory, logDirectories } from "../../services/zookeeper/launch/data-directory.ts";
import { readZooKeeperFile, type ZooKeeperFile } from "../../services/zookeeper/launch/settings.ts";
import { settingsHost } from "../frame/node-settings.ts";
import type { RunningNode, StartParts } from "../frame/running-node.ts";
import type { StartArguments } from "../frame/start-arguments.ts";
import { start } from "./start.ts";
import { ownOverrides } from "./start-settings.ts";

/** Resolves to the exit code, once the server has ended. `fromVariables` replaces the file of the arguments. */
export function runZooKeeper(
  args: StartArguments,
  parts: StartParts,
  fromVariables?: () => ZooKeeperFile,
): Promise<number> {
  const { ports, terminal } = parts;
  const host = settingsHost(ports.disk, terminal.workingDirectory);
  const fromArguments = (): ZooKeeperFile => {
    if (args.file === null) throw new ConfigError("--zookeeper needs a file, such as config/zookeeper.properties.");
    const overrides = [...(args.container?.defaults.map(parseOverride) ?? []), ...ownOverrides(args)];
    return readZooKeeperFile(args.file, overrides, host);
  };
  let file: ZooKeeperFile;
  return start(args, {
    ...parts,
    readSettings: async () => {
      file = (fromVariables ?? fromArguments)();
      checkDataDirectory(ports.disk, file);
      const settings = await controllerSettings(file, ports.net);
      const config = parseStatic({ file: settings, workingDirectory: host.workingDirectory, sources: host });
      return { ...config, notes: [...file.warnings, ...config.notes] };
    },
    startNode: async (options) => {
      const startNode = (): Promise<RunningNode> => startEndpoint(file, options, parts.startNode);
      if (args.container === null) return startNode();
      const { asContainerUser } = await import("../container/lifecycle.ts");
      const { describeForStatus } = await import("../container/stand-ins/zookeeper-status.ts");
      const { environment } = args.container;
      return asContainerUser(environment, Object.values(logDirectories(file.logDir)), ports, () => {
        describeForStatus(file, environment, ports.logger);
        return startNode();
      });
    },
  });
}
