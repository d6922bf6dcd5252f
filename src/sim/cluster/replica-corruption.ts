/**
 * Corrupts a bit or a sector of one replica's fsynced data while its node is down and other ISR members have all of it.
 * The corrupt data must never be served or replicated. The operator then applies the documented repair: delete the
 * partition directory and the clean shutdown file while the node is down, so that it replicates everything again.
 */

import type { Dice } from "../../../base/testing/dice.ts";
import { CLEAN_SHUTDOWN_FILE } from "../../../storage/log-dir/clean-shutdown.ts";
import { Corruption } from "../corruption.ts";
import { fetchFrom } from "../fetching.ts";
import { Indeterminate } from "../wire.ts";
import { type Cluster, type ClusterNode, isBroker } from "./cluster.ts";

/** The fault is retried until all brokers are up and in sync. */
const TRIES = 50;
const RETRY_MS = 50;
const REPAIR_RETRY_MS = 200;
const REPAIR_MEAN_MS = 2_000;

export class ReplicaCorruption {
  private readonly cluster: Cluster;
  private readonly isSpare: (member: ClusterNode) => boolean;
  private readonly onReplicaDeleted: (member: ClusterNode) => void;
  /** Node → the directory of its corrupt partition. */
  private readonly corrupt = new Map<ClusterNode, string>();

  /** `isSpare` says whether other nodes have all of a node's data. `onReplicaDeleted` is called after the repair. */
  constructor(
    cluster: Cluster,
    isSpare: (member: ClusterNode) => boolean,
    onReplicaDeleted: (member: ClusterNode) => void,
  ) {
    this.cluster = cluster;
    this.isSpare = isSpare;
    this.onReplicaDeleted = onReplicaDeleted;
  }

  /** Whether the node has a corrupt replica. */
  has(member: ClusterNode): boolean {
    return this.corrupt.has(member);
  }

  get any(): boolean {
    return this.corrupt.size > 0;
  }

  /** At most one replica is corrupt at a time, so each batch loses at most one copy. */
  inject(dice: Dice, tries = TRIES): void {
    const { cluster } = this;
    const { members, world, healed } = cluster;
    if (this.any || healed) return;
    const member = dice.shuffled(members).find((each) => isBroker(each.plan) && this.isSpare(each));
    if (member === undefined) {
      if (tries > 1) world.at(RETRY_MS, () => this.inject(dice, tries - 1));
      return;
    }
    member.operator.whileDown(() => {
      if (this.any || cluster.healed || !this.isSpare(member)) return;
      const topics = dice.chance(0.3) ? /^__consumer_offsets$/ : /^topic-/;
      const corruption = new Corruption(cluster.world, member.node.disk, cluster.directoriesOf(member.plan), topics);
      const directory = dice.chance(0.5) ? corruption.flipRecord(dice) : corruption.zeroSector(dice);
      if (directory === null) return;
      cluster.counts.replicasDamaged++;
      this.corrupt.set(member, directory);
      cluster.observer?.durability.lost(member.plan.id);
      void this.readAgain(member, directory);
      cluster.world.at(dice.exponential(REPAIR_MEAN_MS), () => this.repair(member));
    });
  }

  /** Reads the corrupt replica from its start, because the other consumers are already at the log end. */
  private async readAgain(member: ClusterNode, directory: string): Promise<void> {
    const { cluster } = this;
    const [, name = "", index] = /([^/]+)-(\d+)$/.exec(directory) ?? [];
    const topic = cluster.topics.get(name);
    if (topic === undefined) return;
    const client = cluster.client(`rereader-${cluster.counts.replicasDamaged}`);
    client.readsFrom = member.plan.id;
    const dice = cluster.world.dice(client.name);
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 100_000 };
    for (let at = topic.partitions[Number(index)]?.earliest ?? 0; this.has(member); ) {
      const before = at;
      try {
        at = (await fetchFrom(cluster, client, dice, topic, Number(index), at, limits)).nextOffset;
      } catch (failure) {
        if (!(failure instanceof Indeterminate)) throw failure;
      }
      if (at === before) await client.sleep(RETRY_MS);
    }
  }

  /** Deletes the corrupt replica once the other nodes have all its data. */
  private repair(member: ClusterNode): void {
    const { world } = this.cluster;
    const directory = this.corrupt.get(member);
    if (directory === undefined) return;
    const again = (): void => {
      world.at(REPAIR_RETRY_MS, () => this.repair(member));
    };
    if (!this.isSpare(member)) {
      again();
      return;
    }
    member.operator.whileDown(() => {
      if (!this.isSpare(member)) {
        again();
        return;
      }
      const { disk } = member.node;
      world.note(`the operator deletes ${directory} of node ${member.plan.id}`);
      if (disk.info(directory) !== null) disk.erase(directory);
      for (const root of this.cluster.directoriesOf(member.plan)) {
        if (disk.info(`${root}/${CLEAN_SHUTDOWN_FILE}`) !== null) disk.erase(`${root}/${CLEAN_SHUTDOWN_FILE}`);
      }
      this.corrupt.delete(member);
      this.cluster.observer?.replicasLost(member.plan.id);
      this.onReplicaDeleted(member);
    });
  }
}
