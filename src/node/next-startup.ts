/** Repeats the first checks of a startup on a running node's files, and changes nothing. */
import { DiskError, type Logger } from "../../base/ports.ts";
import { LiveConfig } from "../broker/config/live.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { ListenerCertificates } from "../broker/security/listener-tls.ts";
import { ConfigError } from "../common/files/config-error.ts";
import type { Foundation } from "./foundation.ts";

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Why the next startup would fail; null if these checks pass. */
export function startupError({ ports, config }: Foundation, rereadSettings: () => StaticConfig): string | null {
  try {
    const [running, next] = [config.static, rereadSettings()];
    // With zookeeper.connect, a broker may get its id from the cluster.
    if (next.zooKeeper === null && next.nodeId !== running.nodeId && next.metadataLogDir === running.metadataLogDir) {
      return `Its file has node.id=${next.nodeId}, but its directories belong to node ${running.nodeId}.`;
    }
    // This loads and checks every key store and trust store.
    new ListenerCertificates(new LiveConfig(next, silent, ports.disk), { ...ports, logger: silent });
    return null;
  } catch (failure) {
    if (failure instanceof ConfigError || failure instanceof DiskError) return failure.message;
    throw failure;
  }
}
