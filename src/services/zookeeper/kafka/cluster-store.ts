/** What the endpoint remembers of its Kafka cluster: stored znodes beneath /odradek, which clients can only read. */
import { ZooKeeperError } from "../protocol/errors.ts";
import { ANY_VERSION, createModes, OPEN_ACL } from "../protocol/messages.ts";
import { parentOf } from "../protocol/paths.ts";
import type { ZooKeeperServer } from "../server/options.ts";
import { BROKER_SEQUENCE_PATH, type JoinRequest, OWN_ROOT } from "./discovery.ts";
import { bytesOf, textOf } from "./json.ts";
import { aclRoots, computedChildren } from "./view.ts";

const CLUSTER_ID = `${OWN_ROOT}/cluster-id`;
const CHROOT = `${OWN_ROOT}/chroot`;
const PENDING_CONFIGS = `${OWN_ROOT}/pending-configs`;
const KEEPS_TOPICS = `${OWN_ROOT}/keeps-topics`;
/** Has a child for each broker with `auto.leader.rebalance.enable=false`. */
const KEEPS_LEADERS = `${OWN_ROOT}/keeps-leaders`;
/** The old tools add a child for each change of a config. Relative to the chroot. */
const NOTIFICATIONS = "/config/changes";
const NOTIFICATIONS_KEPT = 100;

/** What the old kafka-configs can write without a broker. Relative to the chroot. */
const importedPaths: readonly string[] = ["/config/users", "/config/clients", "/config/ips", "/config/brokers"];

export interface EarlyConfig {
  /** Relative to the chroot. */
  readonly path: string;
  readonly data: Uint8Array | null;
}

export class ClusterStore {
  private readonly tree: Pick<ZooKeeperServer, "read" | "write">;
  private knownChroot: string | null = null;

  constructor(tree: Pick<ZooKeeperServer, "read" | "write">) {
    this.tree = tree;
  }

  /** The first proposal in the ensemble wins. Waits for a quorum. */
  async agreeOnClusterId(proposal: string): Promise<string> {
    for (;;) {
      try {
        await this.createOnce(CLUSTER_ID, proposal);
        return this.text(CLUSTER_ID) as string;
      } catch (error) {
        if (!(error instanceof ZooKeeperError && error.code === "CONNECTIONLOSS")) throw error;
      }
    }
  }

  /** Where Kafka's znodes are: the chroot of the first broker, for good. Null until it has joined. */
  get chroot(): string | null {
    this.knownChroot ??= this.text(CHROOT);
    return this.knownChroot;
  }

  /** `importConfig` is given the credentials, quotas and configs that were written before the first broker joined. */
  async join({ chroot, broker }: JoinRequest, importConfig: (config: EarlyConfig) => Promise<void>): Promise<void> {
    if (this.chroot === null) {
      this.checkHidesNothing(chroot, importedPaths);
      for (const path of importedPaths) await this.importBeneath(chroot, path, importConfig);
      this.checkHidesNothing(chroot, []);
    }
    await this.createOnce(CHROOT, chroot);
    if (this.chroot !== chroot) {
      throw new ZooKeeperError("BADARGUMENTS", `The brokers of this endpoint use the chroot "${this.chroot || "/"}"`);
    }
    for (const path of [...computedChildren.keys(), BROKER_SEQUENCE_PATH, NOTIFICATIONS, "/consumers"]) {
      await this.createOnce(`${chroot}${path}` || "/", null);
    }
    if (broker === null) return;
    const path = `${KEEPS_TOPICS}/${broker.id}`;
    await (broker.deletesTopics ? this.remove(path) : this.createOnce(path, null));
    const leaders = `${KEEPS_LEADERS}/${broker.id}`;
    await (broker.balancesLeaders ? this.remove(leaders) : this.createOnce(leaders, null));
  }

  /** A znode is deleted after its import, so the next join continues an interrupted one. */
  private async importBeneath(
    chroot: string,
    path: string,
    importConfig: (config: EarlyConfig) => Promise<void>,
  ): Promise<void> {
    const node = this.tree.read(chroot + path);
    if (node === null) return;
    for (const name of node.children) await this.importBeneath(chroot, `${path}/${name}`, importConfig);
    if (textOf(node.data) !== "") await importConfig({ path, data: node.data });
    const deletion = this.tree.write("delete", { path: chroot + path, version: node.stat.version });
    await unless("NONODE", deletion); // two brokers may be joining
  }

  /** Until the first join, a topic or an ACL from an old tool is an ordinary znode, which Kafka never reads. */
  private checkHidesNothing(chroot: string, except: readonly string[]): void {
    const computed = [...computedChildren].flatMap(([parent, names]) => names.map((name) => `${parent}/${name}`));
    const hidden = [...computed, ...aclRoots.map((name) => `/${name}`)]
      .filter((path) => !except.includes(path))
      .map((path) => chroot + path)
      .filter((path) => {
        const node = this.tree.read(path);
        return node !== null && node.children.length + node.stat.dataLength > 0;
      });
    if (hidden.length > 0) throw new ZooKeeperError("NOTEMPTY", `Kafka's znodes would hide ${hidden.join(", ")}`);
  }

  /** Whether the broker last started with `delete.topic.enable=false`. */
  keepsTopics(brokerId: number): boolean {
    return this.tree.read(`${KEEPS_TOPICS}/${brokerId}`) !== null;
  }

  keepsLeaders(brokerId: number): boolean {
    return this.tree.read(`${KEEPS_LEADERS}/${brokerId}`) !== null;
  }

  pendingConfig(topic: string): string | null {
    return this.text(`${PENDING_CONFIGS}/${topic}`);
  }

  pendingTopics(): readonly string[] {
    return this.tree.read(PENDING_CONFIGS)?.children ?? [];
  }

  /** Replicated, because the tool may move to another server before it creates the topic. Null removes it. */
  async setPendingConfig(topic: string, text: string | null): Promise<void> {
    const path = `${PENDING_CONFIGS}/${topic}`;
    if (text === null) return this.remove(path);
    await this.createOnce(path, text);
    if (this.text(path) !== text) await this.tree.write("setData", { path, data: bytesOf(text), version: ANY_VERSION });
  }

  /** The brokers follow the metadata log, so nothing else reads or deletes the notifications. */
  async purgeNotifications(): Promise<void> {
    const parent = `${this.chroot}${NOTIFICATIONS}`;
    const old = (this.tree.read(parent)?.children ?? []).toSorted().slice(0, -NOTIFICATIONS_KEPT);
    // Two for each change, so that a backlog shrinks without delaying one write for long.
    for (const name of old.slice(0, 2)) await unless("NOTEMPTY", this.remove(`${parent}/${name}`));
  }

  /** Null if there is no such stored znode. */
  text(path: string): string | null {
    const node = this.tree.read(path);
    return node === null ? null : textOf(node.data);
  }

  /** With its parents. Resolves once this server can read the znode, even if another client created it. */
  private async createOnce(path: string, text: string | null): Promise<void> {
    if (this.tree.read(path) !== null) return;
    await this.createOnce(parentOf(path), null);
    const data = text === null ? null : bytesOf(text);
    await unless("NODEEXISTS", this.tree.write("create", { path, data, acl: OPEN_ACL, flags: createModes.PERSISTENT }));
  }

  private async remove(path: string): Promise<void> {
    if (this.tree.read(path) !== null)
      await unless("NONODE", this.tree.write("delete", { path, version: ANY_VERSION }));
  }
}

async function unless(code: ZooKeeperError["code"], write: Promise<unknown>): Promise<void> {
  try {
    await write;
  } catch (error) {
    if (!(error instanceof ZooKeeperError && error.code === code)) throw error;
  }
}
