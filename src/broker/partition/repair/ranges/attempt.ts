/** One attempt to repair the damaged segments of a replica, by the broker itself or for an operator. */
import { assert } from "../../../../../base/assert.ts";
import type { Limiter } from "../../../../../base/limiter.ts";
import type { SalvagedSegment } from "../../../../../protocol/own/messages/salvage.ts";
import type { Log } from "../../../../../storage/log/log.ts";
import type { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import { LogRepair } from "../../../../../storage/repair/log-repair.ts";
import type { Hole, Patch, RangeSource } from "../../../../../storage/repair/patch.ts";
import type { SegmentPlan } from "../../../../../storage/repair/rewrite.ts";
import type { Segment } from "../../../../../storage/segment/segment.ts";
import type { Replica } from "../../replica.ts";
import type { RangeHost } from "./host.ts";
import { PeerSource, tierSource } from "./sources.ts";

/** Patches are held in memory. With more bad bytes in a segment, the replica is copied whole if that is possible. */
const PATCH_BYTES_MAX = 64 << 20;

export type Obstacle =
  | { readonly kind: "space" }
  | { readonly kind: "size" }
  /** These sources may have the batches. */
  | { readonly kind: "silence"; readonly sources: readonly string[] }
  /** Every source has responded. None has the batches, or they could bring a deleted key back. */
  | { readonly kind: "loss" };

export function describeObstacle(obstacle: Obstacle): string {
  if (obstacle.kind === "silence") return `${obstacle.sources.join(" and ")}, which may have the batches`;
  return obstacle.kind === "space" ? "enough free disk space to write the segment again" : "an operator";
}

export const offsetsOf = ({ firstOffset, endOffset }: Hole): [number, number] => [firstOffset, endOffset - 1];

export interface AttemptEvents {
  replaced(offsets: readonly [number, number][], hasDropped: boolean): void;
}

export class Attempt {
  private readonly host: RangeHost;
  private readonly replica: Replica;
  private readonly log: Log;
  private readonly directory: LogDirectory;
  private readonly disk: Limiter;
  private readonly events: AttemptEvents;
  private readonly repair: LogRepair;
  private readonly peers: readonly PeerSource[];
  private readonly sources: readonly RangeSource[];
  private readonly ended = Promise.withResolvers<"ended">();
  private isEnded = false;

  /** `disk` lets one segment of the directory be written at a time. */
  constructor(host: RangeHost, replica: Replica, directory: LogDirectory, disk: Limiter, events: AttemptEvents) {
    const { log, role, tier } = replica;
    this.host = host;
    this.replica = replica;
    this.log = log;
    this.directory = directory;
    this.disk = disk;
    this.events = events;
    this.repair = new LogRepair(directory, log, () => this.isEnded);
    const others = [...new Set([...role.isr, ...role.replicas])].filter((id) => id !== host.nodeId);
    this.peers = others.map((id) => new PeerSource(host, replica, id));
    this.sources = tier === null ? this.peers : [...this.peers, tierSource(tier, replica, this.ended.promise)];
  }

  /** Also stops the step that is running. */
  end(): void {
    this.isEnded = true;
    this.ended.resolve("ended");
    for (const peer of this.peers) peer.close();
  }

  /** Repairs what can be repaired without any loss, and returns the obstacle of each other segment. */
  async repairHarmlessly(): Promise<Obstacle[]> {
    const { repair, log } = this;
    const obstacles: Obstacle[] = [];
    for (const segment of log.damage.suspects) if (!segment.isSurveyed) await repair.survey(segment);
    for (const segment of log.damage.suspects.filter(({ isSurveyed }) => isSurveyed)) {
      const badBytes = segment.badRanges.reduce((sum, range) => sum + range.toPosition - range.fromPosition, 0);
      if (badBytes > PATCH_BYTES_MAX) {
        const offset = Math.max(segment.baseOffset, log.logStartOffset);
        await Promise.all(this.peers.map((peer) => peer.read(offset, offset + 1))); // for `copyHelps`
        obstacles.push({ kind: "size" });
        continue;
      }
      const patches = await repair.collect(segment, this.sources);
      if (!patches.every((patch) => repair.isHarmless(patch))) obstacles.push(silenceOf(patches) ?? { kind: "loss" });
      else if ((await this.apply(await repair.plan(segment, patches), false)) === null)
        obstacles.push({ kind: "space" });
    }
    await repair.refresh();
    return obstacles;
  }

  /**
   * Whether a whole copy would end, and is worth its cost. It takes the replica out of the ISR, so it does not begin
   * while that would stop the producers only because another replica is away.
   */
  get copyHelps(): boolean {
    const { role, rules } = this.replica;
    if (!this.peers.some(({ id, condition }) => condition === "valid" && role.isr.includes(id))) return false;
    const isNeeded = role.isr.includes(this.host.nodeId) && role.isr.length <= rules.minInsyncReplicas;
    return !isNeeded || this.peers.every(({ condition }) => condition !== "silent");
  }

  /** Reads the whole log, and describes its damaged segments. With `execute`, it replaces them whatever is lost. */
  async salvage(execute: boolean): Promise<SalvagedSegment[]> {
    const { repair, log } = this;
    for await (const _ of log.scan()) if (this.isEnded) break;
    log.local.health.ensureUsable();
    for (const segment of log.damage.suspects) await repair.survey(segment);
    const results: SalvagedSegment[] = [];
    for (const segment of log.damage.suspects) {
      const file = segment.file.path;
      const plan = await repair.plan(segment, await repair.collect(segment, this.sources));
      const silence = silenceOf(plan.patches);
      const keptIn = execute && silence === null ? await this.apply(plan, true) : null;
      const obstacle =
        silence ?? (keptIn === null && (execute || !this.hasRoomFor(segment)) ? { kind: "space" as const } : null);
      results.push({ file, ...this.describe(plan), waitsFor: obstacle && describeObstacle(obstacle), keptIn });
    }
    await repair.refresh();
    return results;
  }

  private describe({ patches, markers }: SegmentPlan): Pick<SalvagedSegment, "ranges" | "transactions"> {
    return {
      ranges: patches.map((patch) => ({
        offsets: offsetsOf(patch.range),
        position: patch.range.fromPosition,
        sizeBytes: patch.damaged.length,
        lost: this.repair.lossesOf(patch).map(offsetsOf),
        takenFrom: patch.takenFrom,
        mayRevive: patch.mayRevive,
      })),
      transactions: markers.map(({ producerId, firstOffset, outcome, hole }) => ({
        producerId,
        firstOffset,
        outcome,
        getsMarker: hole !== null,
      })),
    };
  }

  private hasRoomFor({ sizeBytes }: Segment): boolean {
    return this.directory.reserve.hasSpare(sizeBytes);
  }

  /**
   * Resolves with the files that keep the dropped bytes, or with null if the disk has no room. If the offsets 40 to 49
   * are corrupt here and on broker 2, and broker 3 has not responded, they are not dropped: broker 3 may have them.
   */
  private async apply(plan: SegmentPlan, mayDrop: boolean): Promise<string[] | null> {
    const { segment, patches } = plan;
    const { path } = segment.file;
    assert(!mayDrop || silenceOf(patches) === null, "nothing is dropped while a source may still have it");
    const kept = await this.disk.run(async () => (this.hasRoomFor(segment) ? this.repair.apply(plan, mayDrop) : null));
    if (kept === null) return null;
    const { logger } = this.host;
    const { name } = this.log;
    if (patches.length === 0) logger.info(`${name}: Wrote ${path} and its indexes again; all its batches were valid`);
    for (const patch of patches) {
      const offsets = `${offsetsOf(patch.range).join(" to ")} in ${path}`;
      const lost = this.repair.lossesOf(patch).map((hole) => offsetsOf(hole).join(" to "));
      const sources = patch.takenFrom.join(" and ");
      if (lost.length > 0)
        logger.warn(`${name}: Dropped the unreadable offsets ${lost.join(", ")} at an operator's request`);
      else if (patch.mayRevive)
        logger.warn(
          `${name}: Took offsets ${offsets} from ${sources} at an operator's request; a deleted key may return`,
        );
      else
        logger.info(
          `${name}: Repaired offsets ${offsets}${sources === "" ? ", which no reader needs" : ` from ${sources}`}`,
        );
    }
    this.events.replaced(
      patches.map(({ range }) => offsetsOf(range)),
      kept.length > 0,
    );
    return kept;
  }
}

function silenceOf(patches: readonly Patch[]): Obstacle | null {
  const sources = [...new Set(patches.flatMap(({ silent }) => silent))];
  return sources.length === 0 ? null : { kind: "silence", sources };
}
