/** Compares the groups' offsets with what retention has deleted, and will delete soon, in the partitions led here. */
import { earliestKnownMs } from "../../../base/expiry-time.ts";
import { NameMap } from "../../../base/name-map.ts";
import type { UnreadRecords } from "../../../protocol/own/messages/space-report.ts";
import { TRANSACTION_STATE } from "../../broker/metadata/topic-names.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { SpaceHost } from "./host.ts";
import { firstRetained, forEachReplica, replicasWhere } from "./replicas.ts";
import { deletedText, expiringText } from "./warnings.ts";

/** Records expire soon once they have used this share of their retention. */
const SOON_SHARE = 0.8;
const REMEMBERED_MS = 86_400_000;
const LOG_INTERVAL_MS = 600_000;

export interface TopicReader {
  readonly group: string;
  /** By partition. */
  readonly offsets: Map<number, number>;
}

/** By topic id. */
export type TopicReaders = ReadonlyMap<string, readonly TopicReader[]>;

interface GroupLosses {
  readonly topicId: string;
  records: UnreadRecords;
  /** By partition: the log start offset up to which `deleted` has counted. */
  readonly countedTo: Map<number, number>;
  belowStartMs: number;
  loggedMs: number;
  loggedDeleted: number;
}

interface Exposure {
  readonly replica: Replica;
  readonly startOffset: number;
  readonly safeOffset: number;
}

async function firstRecordOffset({ log }: Replica): Promise<number> {
  await log.prepareTimestampLookup(0)?.();
  return log.offsetForTimestamp(0)?.offset ?? log.logStartOffset;
}

export class UnreadWatch {
  readonly #services: SpaceHost;
  /** By topic id and group. */
  readonly #losses = new NameMap<GroupLosses>();

  constructor(services: SpaceHost) {
    this.#services = services;
  }

  get records(): UnreadRecords[] {
    return Array.from(this.#losses.values(), ({ records }) => records);
  }

  /** @throws as `findReaders`, with nothing changed */
  async check(findReaders: () => Promise<TopicReaders>): Promise<void> {
    // The logs are read first. Otherwise, records that were read and deleted in between would count as lost.
    const exposures = await this.#exposures();
    const readers: TopicReaders = exposures.length === 0 ? new Map() : await findReaders();
    const { clock, image } = this.#services;
    for (const losses of this.#losses.values())
      losses.records = { ...losses.records, expiring: 0, isBelowStart: false };
    for (const exposure of exposures)
      for (const reader of readers.get(exposure.replica.topicId) ?? []) this.#compare(exposure, reader);
    for (const [key, losses] of this.#losses) {
      const { group, expiring } = losses.records;
      if (clock.ticksMs() - losses.belowStartMs > REMEMBERED_MS) losses.records = { ...losses.records, deleted: 0 };
      const isReader = exposures.length === 0 || readers.get(losses.topicId)?.some((each) => each.group === group);
      if (isReader && image().topicsById.has(losses.topicId) && expiring + losses.records.deleted > 0)
        this.#log(losses);
      else this.#losses.delete(key);
    }
  }

  async #exposures(): Promise<Exposure[]> {
    const services = this.#services;
    const led = await replicasWhere(services, (each) => each.isLeader && each.highWatermark > 0 && each.rules.deletes);
    const exposures: Exposure[] = [];
    await forEachReplica(services, led, async (replica) => {
      const settings = services.config.topic(replica.topic);
      const limits = {
        retentionMs: settings.get("retention.ms") * SOON_SHARE,
        retentionBytes: Math.floor(settings.get("retention.bytes") * SOON_SHARE),
      };
      const keptOffset = await firstRetained(replica, limits, earliestKnownMs(services.clusterClock));
      // Compaction may already have removed all records below that offset. Retention then has nothing to delete.
      const isCompacted = settings.get("cleanup.policy").includes("compact");
      const keepsAll = isCompacted && (await firstRecordOffset(replica)) >= keptOffset;
      const startOffset = replica.log.logStartOffset;
      const safeOffset = keepsAll ? startOffset : keptOffset;
      if (safeOffset > 0) exposures.push({ replica, safeOffset, startOffset });
    });
    return exposures;
  }

  #compare({ replica, startOffset, safeOffset }: Exposure, { group, offsets }: TopicReader): void {
    const { clock, image } = this.#services;
    const { topic, topicId, partition } = replica;
    const offset = replica.logStart.takeSkip(group, startOffset) ?? offsets.get(partition);
    // Many clients commit the offset after their last record, which is that of a transaction's marker.
    const tolerance = image().topicsByName.has(TRANSACTION_STATE) ? 1 : 0;
    if (offset === undefined || safeOffset - offset <= tolerance) return;
    const losses = this.#losses.getOrInsertComputed(`${topicId} ${group}`, () => ({
      topicId,
      records: { group, topic, expiring: 0, deleted: 0, isBelowStart: false },
      countedTo: new Map(),
      belowStartMs: -Infinity,
      loggedMs: -Infinity,
      loggedDeleted: 0,
    }));
    const expiring = losses.records.expiring + Math.max(0, safeOffset - Math.max(offset, startOffset));
    losses.records = { ...losses.records, expiring };
    if (startOffset - offset <= tolerance) return;
    const added = Math.max(0, startOffset - Math.max(offset, losses.countedTo.get(partition) ?? 0));
    losses.records = { ...losses.records, deleted: losses.records.deleted + added, isBelowStart: true };
    losses.countedTo.set(partition, startOffset);
    losses.belowStartMs = clock.ticksMs();
  }

  #log(losses: GroupLosses): void {
    const { clock, logger } = this.#services;
    const { records, loggedDeleted } = losses;
    const isFirstLoss = loggedDeleted === 0 && records.deleted > 0;
    if (!isFirstLoss && clock.ticksMs() - losses.loggedMs < LOG_INTERVAL_MS) return;
    if (records.deleted > loggedDeleted) logger.warn(deletedText(records));
    else if (records.expiring > 0) logger.warn(expiringText(records));
    losses.loggedMs = clock.ticksMs();
    losses.loggedDeleted = records.deleted;
  }
}
