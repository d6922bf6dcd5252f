/** The mirror partitions that this broker leads, and its responses to the coordinator. */

import { assert } from "../../../../base/assert.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { TopicLag } from "../../../broker/apis/handler/mirrors.ts";
import { partitionOf } from "../../../broker/metadata/image.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import type { MirrorContext } from "../context.ts";
import { demotedBy, isStopped, mirrorOf } from "../controller.ts";
import { needsOf, storedPoint } from "../stored-point.ts";
import { CompactionLag } from "./compaction-lag.ts";
import type { CopiedPartition } from "./copied-partition.ts";
import { Copier } from "./copier.ts";
import type { DrainedPartition, IdRanges, LeaderRequest, PartitionStatus, SealedPartition } from "./requests.ts";
import { isReplicated, seal } from "./seal.ts";
import { StatelessTopics } from "./stateless.ts";
import { rewrite, truncateBothTiers } from "./truncation.ts";
import { TransactionUndo } from "./undo.ts";

export class MirrorLeaders {
  readonly #context: MirrorContext;
  readonly #lags = new WeakMap<Replica, CompactionLag>();
  readonly #copiers = new Map<string, Copier>();
  readonly #stateless: StatelessTopics;
  readonly #undo: TransactionUndo;
  readonly #truncating = new Set<Replica>();
  #mirrorTopics: { readonly from: unknown; readonly names: readonly string[] } = { from: null, names: [] };

  constructor(context: MirrorContext) {
    this.#context = context;
    this.#stateless = new StatelessTopics(context);
    this.#undo = new TransactionUndo(context);
  }

  /** Follows the leaderships and the state. */
  update(): void {
    const { state, client, ports } = this.#context;
    if (client.isClosed) return;
    for (const [name, replicas] of Map.groupBy(state.isLoaded ? this.#replicas() : [], ({ rules }) => rules.mirror)) {
      const point = storedPoint(state, name as string);
      const hasDelay = (state.get("mirror", name as string)?.settings.deleteDelayMs ?? 0) > 0;
      const copier = this.#copiers.get(name as string);
      for (const each of replicas) {
        const lag = hasDelay ? this.#lags.getOrInsertComputed(each, () => new CompactionLag()) : null;
        each.undoableFrom = Math.min(
          needsOf(point, each.topic, each.partition).stableOffset,
          lag?.compactsBelow(each.highWatermark, point?.timeMs, ports.clock.ticksMs()) ?? Infinity,
        );
        // The source's settings arrive later than its records. So with a delay, retention waits for the source's log
        // start. A follower leaves retention to its leader.
        each.sourceRetainsFrom = hasDelay ? (copier?.partitions.get(each)?.sourceStartOffset ?? 0) : Infinity;
      }
    }
    const byMirror = Map.groupBy(this.#led(), ({ rules }) => rules.mirror as string);
    for (const [name, copier] of this.#copiers) {
      if (byMirror.has(name) && state.get("mirror", name) !== undefined) continue;
      copier.close();
      this.#copiers.delete(name);
    }
    for (const [name, led] of byMirror) {
      const mirror = state.get("mirror", name);
      if (mirror !== undefined)
        this.#copiers.getOrInsertComputed(name, () => new Copier(this.#context, name)).update(mirror, led);
    }
    this.#stateless.update(
      [...byMirror].flatMap(([name, led]) =>
        led.filter((replica) => !this.#copiers.get(name)?.partitions.has(replica)),
      ),
    );
  }

  close(): void {
    for (const copier of this.#copiers.values()) copier.close();
  }

  async respond(request: LeaderRequest): Promise<unknown> {
    // These come once for each partition, and need no update of all the others.
    if (request.request === "findCommit") return this.#undo.findCommit(request);
    if (request.request === "keepTail" || request.request === "undoTail") return this.#undo.poll(request);
    this.update();
    switch (request.request) {
      case "transactional":
        return this.#copied(request.mirror).flatMap(({ topic, hasTransactions }) => (hasTransactions ? topic : []));
      case "status":
        return this.#status(request.mirror, new Set(request.recheck));
      case "seal":
        return this.#seal(new Set(request.topicIds), request.ownIds, request.isAtPoint === true);
      case "drained":
        return this.#drained(request.mirror);
      case "writable":
        return request.topics.every((topic) => mirrorOf(this.#context.image(), topic) === null);
      case "truncate":
        return this.#truncate(request);
      default:
        throw new KafkaError("INVALID_REQUEST", "Unknown mirror request.");
    }
  }

  lags(): TopicLag[] {
    const nowMs = this.#context.ports.clock.nowMs();
    const lags = [...this.#copiers.keys()].flatMap((mirror) =>
      [...Map.groupBy(this.#copied(mirror), ({ topic }) => topic)].map(([topic, partitions]) => {
        const lag = {
          mirror,
          topic,
          lagRecords: 0,
          lagSeconds: 0,
          isPaused: false,
          isMissing: false,
          lacksState: false,
          copiedBytes: 0,
          missedRecords: 0,
        };
        for (const copied of partitions) {
          const { sourceEndOffset, highWatermark, lagSinceMs, isPaused, halt } = copied.status();
          lag.copiedBytes += copied.copiedBytes;
          lag.missedRecords += copied.gaps.count;
          lag.isPaused ||= isPaused || halt !== null;
          lag.isMissing ||= copied.isMissing;
          lag.lagRecords += Math.max(0, (sourceEndOffset ?? 0) - highWatermark);
          if (copied.isMissing) continue;
          lag.lagSeconds = Math.max(lag.lagSeconds, Math.floor((nowMs - lagSinceMs) / 1_000));
        }
        return lag;
      }),
    );
    return [...lags, ...this.#stateless.lags()];
  }

  #status(mirror: string, recheck: ReadonlySet<string>): PartitionStatus[] {
    const partitions = this.#copied(mirror);
    for (const copied of partitions) if (recheck.has(copied.topic)) copied.recheck();
    return partitions.map((copied) => copied.status());
  }

  #copied(mirror: string): CopiedPartition[] {
    return [...(this.#copiers.get(mirror)?.partitions.values() ?? [])];
  }

  #led(): Replica[] {
    return this.#replicas().filter(({ isLeader }) => isLeader);
  }

  #replicas(): Replica[] {
    const image = this.#context.image();
    if (this.#mirrorTopics.from !== image.configs) {
      const names = [...image.topicsByName.keys()].filter((topic) => mirrorOf(image, topic) !== null);
      this.#mirrorTopics = { from: image.configs, names };
    }
    return this.#mirrorTopics.names.flatMap((topic) =>
      [...(image.topicsByName.get(topic)?.partitions.keys() ?? [])].flatMap((partition) => {
        const replica = this.#context.replicas.get(topic, partition);
        return replica?.rules.mirror ? replica : [];
      }),
    );
  }

  #drained(mirror: string): DrainedPartition[] {
    const image = this.#context.image();
    return this.#led()
      .filter(({ rules }) => rules.mirror === demotedBy(mirror))
      .filter(({ topic, partition, leaderEpoch }) => partitionOf(image, topic, partition)?.leaderEpoch === leaderEpoch)
      .filter((replica) => replica.lastStableOffset === replica.logEndOffset && isReplicated(replica))
      .map(({ topicId, partition, logEndOffset }) => ({ topicId, partition, endOffset: logEndOffset }));
  }

  async #seal(topicIds: ReadonlySet<string>, ownIds: IdRanges, isAtPoint: boolean): Promise<SealedPartition[]> {
    const { replicas, ports } = this.#context;
    let sealed: SealedPartition[] = [];
    // No truncation runs meanwhile, and the roles of the promotion are applied.
    await replicas.betweenUpdates(async () => {
      const image = this.#context.image();
      sealed = this.#led()
        .filter(({ topicId, topic }) => topicIds.has(topicId) && isStopped(image, topic))
        .filter(
          ({ topic, partition, leaderEpoch }) => partitionOf(image, topic, partition)?.leaderEpoch === leaderEpoch,
        )
        .flatMap((replica) => {
          const mirror = replica.rules.mirror as string;
          if (!isAtPoint) this.#copiers.get(mirror)?.partitions.get(replica)?.followLogStart(Infinity);
          return seal(replica, ownIds, ports.clock.nowMs()) ?? [];
        });
    });
    return sealed;
  }

  async #truncate(request: Extract<LeaderRequest, { request: "truncate" }>): Promise<boolean> {
    const { mirror, topicId, partition, generation, offset, restarts } = request;
    const copied = this.#copied(mirror).find(
      ({ replica }) => replica.topicId === topicId && replica.partition === partition,
    );
    if (copied === undefined || this.#truncating.has(copied.replica)) return false;
    const { replica } = copied;
    const isAllowed = (): boolean =>
      copied.isLed &&
      this.#copiers.get(mirror)?.partitions.get(replica) === copied &&
      copied.row.pause !== null &&
      copied.row.generation === generation &&
      !replica.rules.isMirrorStopped;
    const restart = async (): Promise<void> => {
      // Also a log that ends exactly there: the source's first batch may begin below its log start.
      const isBelow = replica.logEndOffset <= offset && replica.log.logStartOffset < offset;
      if (!isAllowed() || !isBelow) return;
      // The copy ends at 100, say, and the source starts at 300. An operator has accepted that gap.
      assert(replica.highWatermark <= offset, "the source has deleted every committed record of its copy");
      await replica.log.truncateFullyAndStartAt(offset);
    };
    if (!isAllowed()) return false;
    this.#truncating.add(replica);
    try {
      await (restarts
        ? rewrite(this.#context, replica, restart)
        : truncateBothTiers(this.#context, replica, offset, isAllowed));
    } finally {
      this.#truncating.delete(replica);
    }
    return isAllowed() && isReplicated(replica);
  }
}
