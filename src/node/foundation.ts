/** The startup stages that acquire resources: identity, directory locks, ports and the metadata log. */

import type { Ports } from "../../base/ports.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import { BOOTSTRAP_FILE } from "../broker/identity/format.ts";
import { clusterOptions, type Identity, openCluster } from "../broker/identity/identity.ts";
import { ClusterClock } from "../broker/lifecycle/cluster-clock.ts";
import { SpareSpace } from "../broker/raft/driver/spare-space.ts";
import { ListenerCertificates } from "../broker/security/listener-tls.ts";
import { Gate } from "../broker/server/gate.ts";
import { checkKerberos } from "../broker/server/listener-kerberos.ts";
import type { AuditTrail } from "../common/audit/trail.ts";
import { createAudit } from "./audit.ts";
import { loggingAs } from "./components.ts";
import { type LockedDirectories, lockDirectories } from "./directories.ts";
import { type BoundListeners, type BoundPorts, bindListeners, raftEndpoints } from "./listeners.ts";
import { type MetadataNode, openMetadata } from "./metadata-node.ts";
import { heldLinksMax } from "./settings.ts";

export interface FoundationOptions {
  readonly config: LiveConfig;
  readonly ports: Ports;
  readonly clusterId: string | null;
  readonly onFatal: (error: unknown) => void;
  readonly keepsSpareSpace: boolean;
  readonly keepsLeaders?: ((brokerId: number) => boolean) | undefined;
}

export interface Foundation extends Omit<FoundationOptions, "clusterId" | "keepsSpareSpace"> {
  /** For connections to other brokers. */
  readonly peerPorts: Ports;
  readonly clusterClock: ClusterClock;
  readonly certificates: ListenerCertificates;
  readonly audit: AuditTrail;
  readonly identity: Identity;
  readonly directories: LockedDirectories;
  readonly gate: Gate;
  readonly boundPorts: BoundPorts;
  readonly listeners: BoundListeners;
  readonly metadata: MetadataNode;
}

/** The stage that reads a node's files. `next-startup.ts` runs it too, so a new check of a file belongs here. */
export async function openFiles(
  { config, ports, clusterId }: Pick<FoundationOptions, "config" | "ports" | "clusterId">,
  cleanup: AsyncDisposableStack,
): Promise<Pick<Foundation, "certificates" | "identity">> {
  // First, so that a wrong key store or keytab fails the startup before a directory is formatted.
  const certificates = new ListenerCertificates(config, loggingAs("security", ports));
  cleanup.defer(certificates.watch());
  await checkKerberos(config.static, loggingAs("security", ports));
  return { certificates, identity: await openCluster(await clusterOptions(config.static, ports, clusterId)) };
}

export async function layFoundation(options: FoundationOptions, cleanup: AsyncDisposableStack): Promise<Foundation> {
  const { config, ports, onFatal } = options;
  const { certificates, identity } = await openFiles(options, cleanup);
  const { interBrokerListenerName, controllerListenerNames } = config.static;
  const controllerNet = certificates.toward(controllerListenerNames[0] as string, ports.net);
  const peerPorts = { ...ports, net: certificates.toward(interBrokerListenerName, ports.net) };

  const clusterClock = new ClusterClock(ports.clock, loggingAs("lifecycle", ports).logger);
  const storagePorts = loggingAs("storage", { ...ports, clock: clusterClock });
  const directories = await lockDirectories(config, storagePorts, identity, cleanup);

  for (const { path } of identity.directories) ports.disk.makePrivate?.(`${path}/${BOOTSTRAP_FILE}`);

  const gate = new Gate(ports.net, heldLinksMax(ports.descriptorsMax));
  const boundPorts = await bindListeners(config.static, gate, (name) => certificates.serving(name), cleanup);
  const listeners = boundPorts.advertised;

  const endpoints = raftEndpoints(listeners.controller);
  const audit = createAudit(config, ports, cleanup);
  const { path: metadataPath } = identity.metadataDirectory;
  const disk = directories.watches.get(metadataPath)?.disk ?? ports.disk;
  const spare = options.keepsSpareSpace ? new SpareSpace({ ...ports, disk }, metadataPath) : null;
  const raftPorts = { ...ports, disk: spare?.disk ?? disk };
  const metadata = await openMetadata({
    ports: raftPorts,
    heldJumpMs: () => clusterClock.heldJumpMs(),
    audit,
    controllerNet,
    config,
    identity,
    endpoints,
    keepsLeaders: options.keepsLeaders,
    onFatal,
  });
  cleanup.defer(() => metadata.peers.closeAll());
  cleanup.defer(() => metadata.publisher.stop());
  cleanup.defer(() => metadata.raft.close());
  cleanup.defer(() => spare?.stop());
  spare?.start();
  directories.metadataRecoveryPoint = () => metadata.raft.recoveryPoint;
  return {
    config,
    ports,
    onFatal,
    peerPorts,
    clusterClock,
    certificates,
    audit,
    identity,
    directories,
    gate,
    boundPorts,
    listeners,
    metadata,
  };
}
