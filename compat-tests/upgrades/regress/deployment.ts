/**
 * A cluster on disk images, and its standby. It runs in network and mount namespaces of its own, so that every copy has
 * the same addresses and paths as the original.
 */
import { statfsSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../../src/client/client.ts";
import { type ClusterNode, type Settings, type Site, startCluster } from "../../../tests/harness/cluster.ts";
import { MKFS } from "../../../tests/harness/loop-device.ts";
import { BRIDGE_HOST, Network } from "../../../tests/harness/network.ts";
import { folder } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { bunOf } from "../../../tests/harness/release-dependencies.ts";
import { SEAWEEDFS, startSeaweedFs } from "../../../tests/harness/seaweedfs.ts";
import { connect } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import { asArguments, type ClusterAccess, OPEN_ACCESS } from "./access.ts";
import { InitCluster } from "./init-cluster.ts";
import type { LedgerSite } from "./ledger.ts";
import type { RegressionPlan } from "./plan.ts";

export const METRICS_PORT = 9404;
const REGISTRY_PORT = 8081;
const INIT_HTTP_PORT = 8092;

/** The day lasts minutes, so Kafka's periodic work comes more often. */
const SHORT_INTERVALS = {
  "log.initial.task.delay.ms": "1000",
  "log.retention.check.interval.ms": "2000",
  "log.segment.delete.delay.ms": "1000",
  "log.cleaner.backoff.ms": "1000",
};
const AUTHORIZER: Settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
  // Only super users can elect a controller before the ACLs are loaded, and the clients must not be super users.
  "super.users": "User:node",
  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
  "sasl.mechanism.controller.protocol": "PLAIN",
  "sasl.enabled.mechanisms": "PLAIN",
  "listener.name.controller.plain.sasl.jaas.config":
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="pw" user_node="pw";',
};

const AWS_VARIABLES = [
  `AWS_ACCESS_KEY_ID=${SEAWEEDFS.accessKeyId}`,
  `AWS_SECRET_ACCESS_KEY=${SEAWEEDFS.secretAccessKey}`,
  "AWS_EC2_METADATA_DISABLED=true",
];
const tiering = (nodes: number): Record<string, string> => ({
  "remote.log.storage.system.enable": "true",
  "odradek.remote.storage.url": `s3://${SEAWEEDFS.bucket}/kafka`,
  "odradek.remote.storage.endpoint": `http://127.0.0.1:${SEAWEEDFS.port}`,
  "remote.log.manager.task.interval.ms": "1000",
  "rlmm.config.remote.log.metadata.topic.replication.factor": String(nodes),
  "rlmm.config.remote.log.metadata.topic.min.isr": String(Math.min(2, nodes)),
});

export const hostOf = (node: ClusterNode): string => node.bootstrap.split(":")[0] as string;
export const addressOf = (node: ClusterNode): string => `${hostOf(node)}:9092`;

export const registryUrlOf = (node: ClusterNode): string => `http://${hostOf(node)}:${REGISTRY_PORT}`;

export class UsedDeployment {
  readonly plan: RegressionPlan;
  /** Has the images, the standby's directory and the backup. */
  readonly home: string;
  /** The built checkout whose commands the operator uses, and which a node runs from its next start. */
  checkout: string;
  network!: Network;
  client!: Client;
  nodes: readonly ClusterNode[] = [];
  standby: ClusterNode | undefined;
  restored: ClusterNode | undefined;
  /** Of the operator and the ledger. The standby and a restored node are open. */
  access: ClusterAccess = OPEN_ACCESS;
  /** Of the stock clients. */
  shopAccess: ClusterAccess = OPEN_ACCESS;
  readonly #cleanup = new AsyncDisposableStack();

  constructor(plan: RegressionPlan, home: string, checkout: string) {
    this.plan = plan;
    this.home = home;
    this.checkout = checkout;
  }

  get bootstrap(): string {
    return this.nodes.map(addressOf).join();
  }
  get allNodes(): readonly ClusterNode[] {
    return this.standby === undefined ? this.nodes : [...this.nodes, this.standby];
  }
  /** With the node of the restore, which has stopped again. */
  get startedNodes(): readonly ClusterNode[] {
    return this.restored === undefined ? this.allNodes : [...this.allNodes, this.restored];
  }
  get turnsFile(): string {
    return join(this.home, "turns");
  }
  get heapsFile(): string {
    return join(this.home, "heaps");
  }
  get ledgerFile(): string {
    return join(this.home, "ledger.json");
  }
  /** The operator's client properties, with the cluster's address. */
  get clientFile(): string {
    return join(this.home, "client.properties");
  }
  get site(): LedgerSite {
    const { client, bootstrap, access, plan } = this;
    const first = this.nodes[0] as ClusterNode;
    const registryUrl = plan.isOfInit ? `https://${hostOf(first)}:${INIT_HTTP_PORT}` : registryUrlOf(first);
    return {
      client,
      bootstrap,
      access,
      registryUrl,
      replicas: plan.nodes,
      hasAcls: plan.hasAcls,
      hasTiering: plan.hasTiering,
      command: (args) => this.command(args),
    };
  }
  diskOf(id: number): string {
    return folder(this.home, `disk-${id}`);
  }

  /** Of the fullest disk, as `df` counts. */
  space(): { freeBytes: number; totalBytes: number } {
    const disks = this.nodes.map(({ id }) => statfsSync(this.diskOf(id)));
    const { bavail, bfree, blocks, bsize } = disks.reduce((a, b) => (a.bavail <= b.bavail ? a : b));
    return { freeBytes: bavail * bsize, totalBytes: (blocks - bfree + bavail) * bsize };
  }

  async open(isNew: boolean): Promise<void> {
    const { nodes, isOfInit, hasAcls, hasMirror, hasTiering } = this.plan;
    const network = await Network.create(nodes + 2);
    if (typeof network === "string") throw new Error(network);
    this.network = network;
    for (let id = 1; id <= nodes; id++) await this.#mount(id, isNew);
    for (const file of [this.turnsFile, this.heapsFile]) writeFileSync(file, "");
    const probe = [
      `BUN_OPTIONS=--preload=${join(import.meta.dir, "turn-probe.ts")}`,
      `TURN_PROBE_FILE=${this.turnsFile}`,
      `HEAP_PROBE_FILE=${this.heapsFile}`,
    ];
    const sites = network.sites.map(({ host, prefix }) => ({
      host,
      prefix: [...prefix, "env", ...probe, ...AWS_VARIABLES],
    }));
    if (hasTiering) await this.#startObjectStore(network.sites.slice(0, nodes));
    const storage = hasTiering ? tiering(nodes) : {};
    this.nodes = await this.#configure(sites.slice(0, nodes), isNew && !isOfInit, (id) => ({
      "log.dirs": join(this.diskOf(id), "data"),
      ...(hasAcls && AUTHORIZER),
      ...storage,
    }));
    if (isOfInit) await this.#secure(sites, isNew, storage);
    const properties = { "bootstrap.servers": this.bootstrap, ...this.access.properties };
    writeFileSync(this.clientFile, `${asArguments(properties).join("\n")}\n`);
    if (hasMirror) {
      const settings = { "log.dirs": join(this.home, "standby") };
      [this.standby] = await this.#configure(sites.slice(nodes, nodes + 1), isNew, () => settings);
    }
    await Promise.all(this.allNodes.map((node) => node.isRunning || this.start(node)));
    this.client = this.#cleanup.adopt(await this.connect(), (client) => client.close());
    await this.inSync();
  }

  connect(properties: Readonly<Record<string, string>> = {}): Promise<Client> {
    return connect(this.bootstrap, { ...this.access.properties, ...properties });
  }

  /** A node of a new cluster, for a restore. */
  async startEmptyNode(): Promise<ClusterNode> {
    // The restored ACLs of a cluster of `init` allow only its own users.
    const authorizer = { ...AUTHORIZER, "super.users": "User:node;User:ANONYMOUS" };
    const settings = { "log.dirs": join(this.home, "restored"), ...(this.plan.hasAcls && authorizer) };
    const [node] = await this.#configure(this.network.sites.slice(-1), true, () => settings);
    this.restored = node;
    await this.start(node as ClusterNode);
    return node as ClusterNode;
  }

  start(node: ClusterNode): Promise<void> {
    return node.start("odradek", join(this.checkout, "dist/start.js"));
  }

  async stop(node: ClusterNode): Promise<void> {
    const exitCode = await node.stop();
    if (exitCode !== 0) throw new Error(`Node ${node.id} exited with ${exitCode}:\n${node.output.slice(-2_000)}`);
  }

  /** Runs `odradek`, and resolves with its output. */
  async command(args: readonly string[], { bootstrap = this.bootstrap, exitCodes = [0] } = {}): Promise<string> {
    const program = join(this.checkout, "dist/main.js");
    const command = [bunOf(program), program, ...args, "--bootstrap-server", bootstrap];
    if (this.plan.isOfInit && bootstrap === this.bootstrap) command.push("--command-config", this.clientFile);
    const { exitCode, stdout, stderr } = await run(command, { timeoutMs: TIMEOUT_MS });
    if (exitCodes.includes(exitCode ?? -1)) return stdout;
    throw new Error(`odradek ${args.join(" ")} exited with ${exitCode}:\n${stdout}${stderr}`);
  }

  async inSync(): Promise<void> {
    const lagging = async (): Promise<unknown[]> => {
      const { brokers, topics } = await this.client.metadata(null);
      if (brokers.length < this.plan.nodes) return ["a broker is fenced"];
      return topics
        .filter(({ partitions }) =>
          partitions.some((each) => each.leaderId < 0 || each.isrNodes.length < each.replicaNodes.length),
        )
        .map(({ name }) => name);
    };
    const options = { what: "full ISRs", retries: () => true, intervalMs: 250, timeoutMs: TIMEOUT_MS };
    await until(lagging, { holds: ({ length }) => length === 0, ...options });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  async #secure(sites: readonly Site[], isNew: boolean, storage: Record<string, string>): Promise<void> {
    const cluster = new InitCluster(this.home, this.checkout);
    const machines = this.nodes.map((node, index) => ({
      node,
      site: sites[index] as Site,
      dataDirectory: join(this.diskOf(node.id), "data"),
      overrides: { "odradek.metrics.listener": `${hostOf(node)}:${METRICS_PORT}`, ...SHORT_INTERVALS, ...storage },
    }));
    if (isNew) await cluster.create(machines, (node) => this.start(node));
    else for (const node of this.nodes) cluster.configure(node);
    [this.access, this.shopAccess] = [cluster.accessAs("admin"), cluster.accessAs("shop")];
  }

  async #startObjectStore(sites: readonly Site[]): Promise<void> {
    this.#cleanup.use(await startSeaweedFs(join(this.home, "objects")));
    const forward = [process.execPath, join(import.meta.dir, "forward.ts"), String(SEAWEEDFS.port), BRIDGE_HOST];
    for (const { prefix } of sites)
      this.#cleanup.adopt(Bun.spawn([...prefix, ...forward], { stdin: "pipe" }), (child) => child.kill());
  }

  async #mount(id: number, isNew: boolean): Promise<void> {
    const { fileSystem, diskBytes } = this.plan;
    const [disk, image] = [this.diskOf(id), `${this.diskOf(id)}.img`];
    const isBtrfsCopy = !isNew && fileSystem === "btrfs";
    if (isNew) {
      writeFileSync(image, "");
      truncateSync(image, diskBytes);
      await Bun.$`${MKFS[fileSystem]} ${image}`.quiet();
    }
    // With one UUID, the kernel would take the copies for devices of one file system.
    if (isBtrfsCopy) await Bun.$`btrfstune -m ${image}`.quiet();
    await Bun.$`mount -o loop ${image} ${disk}`;
    this.#cleanup.defer(async () => void (await Bun.$`sync --file-system ${disk} && umount --lazy ${disk}`));
    if (isBtrfsCopy) await Bun.$`btrfs subvolume snapshot -r ${disk} ${disk}/snapshot`.quiet();
  }

  async #configure(
    sites: readonly Site[],
    isNew: boolean,
    own: (id: number) => Settings,
  ): Promise<readonly ClusterNode[]> {
    const cluster = await startCluster({
      nodes: sites.length,
      sites,
      late: sites.map((_, index) => index + 1),
      program: join(this.checkout, "dist/main.js"),
      format: (node) => isNew && node.format([]),
      own: (node, all) => ({
        listeners: `PLAINTEXT://${addressOf(node)},CONTROLLER://${hostOf(node)}:9093`,
        "controller.quorum.voters": all.map((voter) => `${voter.id}@${hostOf(voter)}:9093`).join(),
        "odradek.metrics.listener": `${hostOf(node)}:${METRICS_PORT}`,
        "odradek.schema.registry.listener": `${hostOf(node)}:${REGISTRY_PORT}`,
        "min.insync.replicas": String(Math.min(2, sites.length)),
        "transaction.state.log.min.isr": String(Math.min(2, sites.length)),
        ...SHORT_INTERVALS,
        ...own(node.id),
      }),
    });
    return this.#cleanup.use(cluster).nodes;
  }
}
