/** The machines of a cluster as its operator sees them: each has a file of settings, a disk and perhaps a process. */
import { stackOf } from "../../../base/stack.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { parseStatic } from "../../broker/config/static.ts";
import { formatDirectories } from "../../broker/identity/format.ts";
import type { RepairPorts } from "../../broker/identity/repair/metadata-files.ts";
import { bootstrapFeatures, bootstrapRecords } from "../../broker/metadata/bootstrap.ts";
import { supportedKraftVersions } from "../../broker/raft/voters.ts";
import { Client, type SocketClient } from "../../client/client.ts";
import { ClientProperties } from "../../client/properties.ts";
import { SocketTransport } from "../../client/socket-transport.ts";
import { SimClock, WallClock } from "../clock.ts";
import { directoryIdOf, hostOf } from "../cluster/cluster.ts";
import { CLUSTER_ID } from "../cluster/format.ts";
import { SimDisk } from "../disk.ts";
import type { Network } from "../network.ts";
import { PORT, SimNode } from "../node.ts";
import { ProcessDisk } from "../process-disk.ts";
import { Life } from "../world.ts";
import type { Setup } from "./history.ts";

const DISK = { capacityBytes: 1 << 30, syncMeanMs: 1 };

export const voterIdsOf = ({ size, hasOneController }: Setup): number[] =>
  size < 3 || hasOneController === true ? [1] : [1, 2, 3];

export class Machine {
  readonly id: number;
  readonly node: SimNode;
  readonly directories: readonly string[];
  /** Why the last process exited by itself. */
  failure: string | null = null;
  readonly #setup: Setup;
  readonly #network: Network;
  #disks = 0;

  /** With `first`, it is a further node on the host of that one, as 1002 is beside 2. */
  constructor(network: Network, setup: Setup, id: number, first?: Machine) {
    this.id = id;
    this.#setup = setup;
    this.#network = network;
    this.directories = ["/data", "/data2"].slice(0, setup.directories);
    const options = {
      host: hostOf(first?.id ?? id),
      ...(first && { further: { name: `${first.node.host} node ${id}`, wall: first.node.wall } }),
      disk: DISK,
      store: null,
      settings: Object.entries(this.#settings()),
    };
    this.node = new SimNode(network.world, network, options, {
      ready: () => {},
      logged: () => {},
      doomed: () => {},
      failed: (_, failure) => {
        const isExplained = failure instanceof Error && ["Error", "LogDamaged"].includes(failure.name);
        if (!isExplained) network.world.fail("O3 a node that stops names the cause", stackOf(failure));
        this.failure = String(failure);
      },
    });
    this.configure();
  }

  get isVoter(): boolean {
    return voterIdsOf(this.#setup).includes(this.id);
  }

  get isBroker(): boolean {
    return !this.isVoter || this.#setup.hasDedicatedControllers !== true;
  }

  get hasPeers(): boolean {
    return this.#setup.size > 1;
  }

  /** Undefined unless the node has started. */
  get services(): Services | undefined {
    return this.node.current?.broker?.services;
  }

  /** Puts the right settings in place, with these changes. */
  configure(changes: Readonly<Record<string, string>> = {}): void {
    const file = new Map(Object.entries({ ...this.#settings(), ...changes }));
    this.node.config = parseStatic({ file, overrides: [], workingDirectory: "/" });
  }

  listeners(roles: string, controllerPort = PORT + 1): string {
    const [host, port] = [hostOf(this.id % 1_000), PORT + 4 * Math.floor(this.id / 1_000)];
    const broker = roles.includes("broker") ? [`PLAINTEXT://${host}:${port}`] : [];
    return [...broker, ...(roles.includes("controller") ? [`CONTROLLER://${host}:${controllerPort}`] : [])].join(",");
  }

  start(): void {
    if (this.node.current !== null) return;
    this.failure = null;
    this.node.start();
  }

  /** A node that is still starting can only be killed. */
  async stop(isKill = false): Promise<void> {
    if (!isKill && this.node.isUp) await Promise.race([this.node.stop(), this.#network.world.sleep(60_000)]);
    if (this.node.current !== null) this.node.end("process");
  }

  /** Formats the disk. With the original ids, a dynamic quorum takes it for the disk that it had. */
  async format(hasOriginalIds: boolean): Promise<void> {
    const { id } = this;
    const number = ++this.#disks;
    const isInitial = hasOriginalIds && this.#setup.isDynamic && this.isVoter;
    const voters = voterIdsOf(this.#setup).map((voter) => ({
      id: voter,
      directoryId: directoryIdOf(voter, 1),
      endpoints: [{ name: "CONTROLLER", host: hostOf(voter), port: PORT + 1 }],
      kraftVersions: supportedKraftVersions,
    }));
    const directories = this.directories.map((path, n) => {
      return { path, id: directoryIdOf(id, isInitial && n === 0 ? 1 : number, n) };
    });
    await this.runTool(({ disk, clock }) =>
      formatDirectories({
        disk,
        nowMs: clock.nowMs(),
        clusterId: CLUSTER_ID,
        nodeId: id,
        directories,
        metadataDirectory: "/data",
        bootstrap: bootstrapRecords(bootstrapFeatures(this.#setup.metadataVersion)),
        voters: isInitial ? voters : null,
      }),
    );
  }

  /** Runs a command on the disk of the stopped node. */
  async runTool<Result>(tool: (ports: RepairPorts) => Promise<Result> | Result): Promise<Result> {
    const { world } = this.#network;
    const life = new Life(`tool on ${this.node.host} at ${world.nowMs}`);
    const clock = new SimClock(world, life, this.node.wall, world.dice(life.name));
    return tool({ clock, disk: new ProcessDisk(this.node.disk, life, () => {}), random: world.dice(life.name) });
  }

  /** Runs a command, and cuts the power after that many disk operations. */
  async interrupt(tool: (ports: RepairPorts) => Promise<unknown>, operations: number): Promise<void> {
    const interrupted = this.runTool((ports) => {
      (ports.disk as ProcessDisk).operationsLeft = operations;
      return tool(ports);
    });
    const ended = interrupted.catch((error: unknown) => {
      if (!(error instanceof Error) || error.name !== "HostGone") throw error;
    });
    await Promise.race([ended, this.#network.world.sleep(1_000)]); // an interrupted fsync never returns
    this.node.disk.powerCut();
  }

  #settings(): Record<string, string> {
    const { size, isDynamic } = this.#setup;
    const roles = [...(this.isBroker ? ["broker"] : []), ...(this.isVoter ? ["controller"] : [])].join(",");
    const voters = voterIdsOf(this.#setup).map((id) => `${isDynamic ? "" : `${id}@`}${hostOf(id)}:${PORT + 1}`);
    const replicas = String(Math.min(3, size));
    return {
      "process.roles": roles,
      "node.id": String(this.id),
      "log.dirs": this.directories.join(","),
      listeners: this.listeners(roles),
      "controller.listener.names": "CONTROLLER",
      [isDynamic ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters"]: voters.join(","),
      "auto.create.topics.enable": "false",
      "transaction.state.log.num.partitions": "1",
      "transaction.state.log.replication.factor": replicas,
      "transaction.state.log.min.isr": String(Math.min(2, size)),
      "min.insync.replicas": String(Math.min(2, size)),
      "log.index.size.max.bytes": "4096",
      "log.cleaner.dedupe.buffer.size": String(2 << 20),
      ...this.#setup.settings,
    };
  }
}

/** A client on a host of its own. */
export function newClient(
  network: Network,
  { size }: Setup,
  name: string,
  wall: WallClock = new WallClock(network.world),
): SocketClient {
  const { world } = network;
  const host = hostOf(100);
  const life = new Life(name);
  const clock = new SimClock(world, life, wall, world.dice(`clock ${name}`));
  const disk = new ProcessDisk(new SimDisk(world, host, DISK), life, () => {});
  const ports = { clock, disk, random: world.dice(`random ${name}`), net: network.forProcess(life, host) };
  const servers = Array.from({ length: size }, (_, n) => `${hostOf(n + 1)}:${PORT}`).join(",");
  const properties = new ClientProperties([
    ["bootstrap.servers", servers],
    ["request.timeout.ms", "5000"],
  ]);
  const security = { protocol: "PLAINTEXT", tls: undefined, login: undefined } as const;
  return new Client({ ports, properties }, (client) => new SocketTransport(client, ports, security));
}
