/**
 * A network that breaks TCP's promise, as a bad switch or adapter does whose errors the 16 bits of TCP's checksum let
 * through: record batches reach a node with one bit changed, from producers, from the leader of a partition or of the
 * quorum, or as a part of a snapshot. Only what the CRC of a batch covers changes: for all other bytes Kafka's protocol
 * has no checksum but that of TLS.
 */
import * as batch from "../../../protocol/records/batch.ts";
import type { Dice } from "../dice.ts";
import { isSound } from "../log-files.ts";
import type { Cluster, ClusterNode } from "./cluster.ts";

/** For a while, or until the world heals. */
export function spoilWireTo({ node: { host } }: ClusterNode, cluster: Cluster, dice: Dice): void {
  const { world, network, counts } = cluster;
  const untilMs = world.nowMs + dice.between(100, 3_000);
  const share = dice.pick([0.05, 0.3, 1]);
  network.tampering.set(host, (bytes) => {
    if (cluster.healed || world.nowMs > untilMs || !dice.chance(share)) return;
    const batches = batchesIn(bytes);
    if (batches.length === 0) return;
    const hit = dice.pick(batches);
    const at = dice.between(batch.HEADER_UP_TO_MAGIC, hit.length - 1);
    hit[at] = (hit[at] as number) ^ (1 << dice.below(8));
    counts.flipsOnWire++;
    world.note(`byte ${at} of a batch changes on its way to ${host}`);
  });
}

/** Views of the whole batches in a piece of any message: they are known by their checksums. */
function batchesIn(bytes: Uint8Array): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let at = 0; at + batch.HEADER_SIZE <= bytes.length; at++) {
    if (batch.magic(bytes, at) !== 2) continue;
    const sizeBytes = batch.sizeBytes(bytes, at);
    if (at + sizeBytes > bytes.length || !isSound(bytes, at, sizeBytes)) continue;
    found.push(bytes.subarray(at, at + sizeBytes));
  }
  return found;
}
