/** The cluster that the demo's mirror copies from: a second node in the same process, on a free loopback port. */
import type { Ports } from "../../../../base/ports.ts";
import type { Setting } from "../../../broker/config/static.ts";
import { lineLogger } from "../../../common/runtime/logger.ts";
import { type Broker, startBroker } from "../../../node/broker.ts";
import { loadSettings, settingsHost } from "../../frame/node-settings.ts";

export function startMirrorSource(ports: Ports, directory: string): Promise<Broker> {
  const overrides: Setting[] = [
    ["listeners", "PLAINTEXT://localhost:0"],
    ["log.dirs", directory],
    ["odradek.flush.before.ack", "false"],
  ];
  return startBroker({
    config: loadSettings({ file: null, overrides }, settingsHost(ports.disk, directory, {})),
    // Its log lines would pass for those of the demo's node.
    ports: { ...ports, logger: lineLogger("silent", ports.clock, () => {}) },
    clusterId: null,
    onFatal: (failure) => ports.logger.warn(`The source of the demo's mirror has failed: ${failure}`),
  });
}
