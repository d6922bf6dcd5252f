/** One of the clusters: its nodes, and a client on a host of its own. */

import type { Ports } from "../../../base/ports.ts";
import { formatDirectories } from "../../broker/identity/format.ts";
import { META_PROPERTIES_FILE } from "../../broker/identity/meta-properties.ts";
import { bootstrapFeatures, bootstrapRecords } from "../../broker/metadata/bootstrap.ts";
import { record } from "../../broker/metadata/records/record.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { Client, type SocketClient } from "../../client/client.ts";
import { ClientProperties } from "../../client/properties.ts";
import { SocketTransport } from "../../client/socket-transport.ts";
import { sendCommand } from "../../services/mirror/send-command.ts";
import type { MirrorCommand, MirrorResults, SourceConfig } from "../../services/mirror/types.ts";
import { SimClock, WallClock } from "../clock.ts";
import { directoryIdOf } from "../cluster/cluster.ts";
import { SimDisk } from "../disk.ts";
import type { Network } from "../network.ts";
import { PORT, SimNode } from "../node.ts";
import { ProcessDisk } from "../process-disk.ts";
import { SimStore } from "../tiered/store.ts";
import { Life } from "../world.ts";

const DISK = { capacityBytes: 1 << 30, syncMeanMs: 1 };

/** The settings of a site with tiered storage, which then has an object store of its own. */
export const TIERING: Readonly<Record<string, string>> = {
  "remote.log.storage.system.enable": "true",
  "odradek.remote.storage.url": "s3://simulated/",
  "remote.log.manager.task.interval.ms": "500",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
};

export class Site {
  readonly name: "A" | "B" | "C";
  readonly nodes: readonly SimNode[];
  readonly client: SocketClient;
  /** What the nodes have logged. */
  readonly lines: string[] = [];
  readonly network: Network;
  /** A part of the cluster id, for the next disk that is formatted. */
  generation = 0;

  constructor(network: Network, name: "A" | "B" | "C", size: number, settings: Readonly<Record<string, string>> = {}) {
    const { world } = network;
    this.name = name;
    this.network = network;
    const ids = Array.from({ length: size }, (_, n) => n + 1);
    const hostOf = (id: number): string => this.hostOf(id);
    const isTiered = settings["remote.log.storage.system.enable"] === "true";
    const store = isTiered ? new SimStore(world, { latencyMeanMs: 10, faults: [], ledgerConfigs: [] }) : null;
    this.nodes = ids.map((id) => {
      const isVoter = settings["controller.quorum.voters"]?.includes(`${id}@`) ?? true;
      const own = {
        "process.roles": isVoter ? "broker,controller" : "broker",
        "node.id": String(id),
        listeners: `PLAINTEXT://${hostOf(id)}:${PORT}${isVoter ? `,CONTROLLER://${hostOf(id)}:${PORT + 1}` : ""}`,
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": ids.map((voter) => `${voter}@${hostOf(voter)}:${PORT + 1}`).join(","),
        "auto.create.topics.enable": "false",
        "offsets.topic.num.partitions": "2",
        "offsets.topic.replication.factor": String(size),
        "transaction.state.log.num.partitions": "2",
        "transaction.state.log.replication.factor": String(size),
        "transaction.state.log.min.isr": String(Math.min(2, size)),
        "min.insync.replicas": String(Math.min(2, size)),
        "log.cleaner.backoff.ms": "1000",
        "log.cleaner.dedupe.buffer.size": String(2 << 20),
        "replica.lag.time.max.ms": "5000",
        ...settings,
      };
      const options = { host: hostOf(id), disk: DISK, store, settings: Object.entries(own) };
      const node: SimNode = new SimNode(
        world,
        network,
        { ...options, prepare: (ports) => this.#format(ports, id) },
        {
          ready: () => {},
          failed: (_, failure) => world.fail("no node stops by itself", `${node.host}: ${failure}`),
          logged: (line) => void this.lines.push(line),
          doomed: () => {},
        },
      );
      return node;
    });
    this.client = this.newClient(100);
  }

  /** Nodes have their ids, and clients numbers from 100. */
  hostOf(id: number): string {
    return `10.${{ A: 1, B: 2, C: 4 }[this.name]}.0.${id}`;
  }

  newClient(hostId: number, sameAs?: { readonly host: string; readonly clientId: string }): SocketClient {
    const { network, name } = this;
    const { world } = network;
    const host = sameAs?.host ?? this.hostOf(hostId);
    const life = new Life(`client of ${name}`);
    const clock = new SimClock(world, life, new WallClock(world), world.dice(`clock ${host}`));
    const disk = new ProcessDisk(new SimDisk(world, host, DISK), life, () => {});
    const ports = { clock, disk, random: world.dice(`random ${host}`), net: network.forProcess(life, host) };
    const properties = new ClientProperties([
      ...Object.entries(this.asSource.properties),
      ["request.timeout.ms", "5000"],
      ...(sameAs === undefined ? [] : [["client.id", sameAs.clientId] as [string, string]]),
    ]);
    const security = { protocol: "PLAINTEXT", tls: undefined, login: undefined } as const;
    return new Client({ ports, properties }, (client) => new SocketTransport(client, ports, security));
  }

  get asSource(): SourceConfig {
    return { properties: { "bootstrap.servers": this.nodes.map(({ host }) => `${host}:${PORT}`).join(",") } };
  }

  get isUp(): boolean {
    return this.nodes.every(({ isUp }) => isUp);
  }

  /** Starts the nodes that are not running. */
  start(): void {
    for (const node of this.nodes) if (node.current === null) node.start();
  }

  mirror<Command extends MirrorCommand>(command: Command): Promise<MirrorResults[Command["action"]]> {
    return sendCommand(this.client, command);
  }

  createTopic(name: string, numPartitions: number, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const configs = Object.entries(settings).map(([setting, value]) => ({ name: setting, value }));
    return createTopic(this.client, {
      name,
      numPartitions,
      replicationFactor: this.nodes.length,
      assignments: [],
      configs,
    });
  }

  /** Of the nodes that are running. */
  replicas(topic: string, partition: number): Replica[] {
    return this.nodes.flatMap(({ current }) => current?.broker?.services.replicas.get(topic, partition) ?? []);
  }

  leader(topic: string, partition: number): Replica | undefined {
    const leaders = this.replicas(topic, partition).filter(({ isLeader }) => isLeader);
    return leaders.sort((a, b) => b.leaderEpoch - a.leaderEpoch)[0];
  }

  async #format({ disk, clock }: Ports, nodeId: number): Promise<void> {
    if (disk.info(`/data/${META_PROPERTIES_FILE}`) !== null) return;
    await formatDirectories({
      disk,
      nodeId,
      nowMs: clock.nowMs(),
      clusterId: `SimulatedCluster${this.name}${String(this.generation || "").padStart(4, "A")}A`,
      voters: null,
      directories: [{ path: "/data", id: directoryIdOf(nodeId, 1) }],
      metadataDirectory: "/data",
      // As on Apache Kafka, the producer ids begin at 0. Those of two clusters then collide, which is the harder case.
      bootstrap: [
        ...bootstrapRecords(bootstrapFeatures()),
        record("ProducerIdsRecord", { brokerId: -1, brokerEpoch: -1, nextProducerId: 0 }),
      ],
    });
  }
}
