/** Runs the stages of a startup that can reject a node's files, beside the running node. It changes nothing. */
import { unwind } from "../../base/cleanup.ts";
import { messageOf } from "../../base/message-of.ts";
import { type Address, type Disk, type DiskError, ListenError, type Logger, type Ports } from "../../base/ports.ts";
import { ingressSettings } from "../broker/config/ingress.ts";
import { ldapSettings } from "../broker/config/ldap.ts";
import { LiveConfig } from "../broker/config/live.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { isEmptyDirectory } from "../broker/identity/identity.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import { httpSettings, registrySettings } from "../services/http/settings.ts";
import { openFiles } from "./foundation.ts";

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {} };

export interface RunningNodeFacts {
  readonly ports: Ports;
  readonly config: StaticConfig;
  readonly clusterId: string;
  /** The log directories without which the node has started. */
  readonly failed: ReadonlyMap<string, DiskError>;
  image(): MetadataImage;
  /** @throws ConfigError if the node has tiered logs */
  rejectTieredLogs(): void;
}

/** Why the next startup would fail, or would come up without the node's data; null if neither. */
export async function startupError(node: RunningNodeFacts, rereadSettings: () => StaticConfig): Promise<string | null> {
  const ports = { ...node.ports, logger: silent, disk: withoutWrites(node.ports.disk, node.failed) };
  const cleanup = new AsyncDisposableStack();
  try {
    const next = rereadSettings();
    if (isEmptyDirectory(ports.disk, next.metadataLogDir))
      return `${next.metadataLogDir} is empty or missing, and the node has started with its data in ${node.config.metadataLogDir}. Check log.dirs and metadata.log.dir.`;
    // With zookeeper.connect, a broker gets its id and its quorum from the cluster.
    const { nodeId, isController } = next.zooKeeper === null ? next : node.config;
    // The bootstrap servers matter only for formatting, and would make this check wait for the name server.
    const config = new LiveConfig({ ...next, nodeId, isController, quorumBootstrapServers: [] }, silent, ports.disk);
    await openFiles({ config, ports, clusterId: next.clusterId ?? node.clusterId }, cleanup);
    ingressSettings(next);
    const ldap = ldapSettings(next);
    if (ldap !== null) (await import("./user-directory.ts")).openDirectory(ldap, next, ports, node.image);
    if (config.get("odradek.certificates.dir")) (await import("./trust.ts")).openTrust(next);
    if (next.isBroker && config.get("remote.log.storage.system.enable"))
      (await import("../broker/config/remote-storage.ts")).storeLocation((name) => config.get(name));
    else node.rejectTieredLogs();
    await bindNewAddresses(ports, addressesOf(node.config), addressesOf(next));
    return null;
  } catch (failure) {
    // Whatever these stages throw ends a startup.
    return failure instanceof ListenError ? `It cannot ${failure.message}` : messageOf(failure);
  } finally {
    await unwind(cleanup);
  }
}

function addressesOf(config: StaticConfig): Address[] {
  const others = [httpSettings(config, false)?.address, registrySettings(config)?.address, config.metricsListener];
  return [...config.listeners, ...others.flatMap((each) => each ?? [])];
}

/** The running node holds its own ports, so for one of those only a new host is tried. */
async function bindNewAddresses({ net }: Ports, held: readonly Address[], wanted: readonly Address[]): Promise<void> {
  for (const { host, port } of wanted) {
    const samePort = held.filter((each) => each.port === port);
    if (samePort.some((each) => each.host === host)) continue;
    const listener = await net.listen({ host, port: samePort.length > 0 ? 0 : port }, (link) => {
      link.destroy();
      return { data() {}, drain() {}, closed() {} };
    });
    listener.close();
  }
}

/** It takes no lock either: to release one would also release the lock of the running node, which is this process. */
function withoutWrites(disk: Disk, failed: RunningNodeFacts["failed"]): Disk {
  const allowed: Partial<Disk> = {
    open: (path) => disk.open(path, { create: false, readOnly: true }),
    close: (file) => disk.close(file),
    sizeBytes: (file) => disk.sizeBytes(file),
    read: (file, position, length) => disk.read(file, position, length),
    readInto: (file, position, into) => disk.readInto(file, position, into),
    info: (path) => disk.info(path),
    list: (path) => (disk.info(path) === null ? [] : disk.list(path)),
    lock(path) {
      // The node could not write this directory, as when its disk is not mounted. It would start without it again.
      const directory = path.slice(0, path.lastIndexOf("/"));
      const failure = failed.get(directory);
      if (failure !== undefined && disk.info(directory) === null) throw failure;
      return { release() {} };
    },
    makeDirectory() {},
    syncDirectory: async () => {},
  };
  const reject = (): never => {
    throw new Error("It would format its directories, instead of using the data that it has now.");
  };
  return new Proxy(disk, { get: (_, name: keyof Disk) => allowed[name] ?? reject });
}
