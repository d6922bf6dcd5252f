/** Tells `zkServer.sh status`, which health checks run without a file, where the container's server listens. */
import { writeFileSync } from "node:fs";
import type { Logger } from "../../../../base/ports.ts";
import type { Environment } from "../../../common/config/sources.ts";
import { formatProperties } from "../../../common/files/properties.ts";
import type { ZooKeeperFile } from "../../../services/zookeeper/launch/settings.ts";
import { runningConfigPath } from "../../frame/zookeeper-config-path.ts";

export function describeForStatus({ client, dataDir }: ZooKeeperFile, environment: Environment, logger: Logger): void {
  const path = runningConfigPath(environment);
  if (path === null) return;
  const settings = { dataDir, clientPort: String(client.port), clientPortAddress: client.host };
  try {
    writeFileSync(path, formatProperties(Object.entries(settings)));
  } catch (error) {
    logger.warn(`zkServer.sh status will not find this server: ${(error as Error).message}`);
  }
}
