/**
 * Keeps this broker's leader pins (ADR 81). The rule is that a leader acknowledges an `acks=1` write before it is
 * committed only while its own metadata shows the partition as pinned. It gives up a pin only when every in-sync
 * follower has all that it acknowledged in that way. So no early change of the leader loses such a record.
 */
import type { Cancel, Clock } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import type { ErrorName } from "../../../../protocol/errors.ts";
import { allWell, healthOf, isDiskFault, isKeptOutOfIsr, replicaState } from "../../metadata/broker-health.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import { fitted, hasPins, type PinList, pinsOf } from "../../metadata/leader-pins.ts";
import type { Replica } from "../../partition/replica.ts";
import { OffsetQueue } from "../../partition/waiters.ts";
import { ticksIn } from "./ticks.ts";

/** A partition without such a write for this long gets its fast failover back. */
export const IDLE_TICKS = ticksIn(600_000);
/** After a burst of 2 MB, a broker's lists add at most 1 KB a second to the metadata log. */
const LIST_BYTES_PER_TICK = 250;
const BURST_TICKS = 2_000_000 / LIST_BYTES_PER_TICK;
/** How long a shutdown waits for the followers to fetch what was acknowledged. */
const HANDOVER_MS = 2_000;
const HANDOVER_POLL_MS = 5;

/**
 * For a write that waits when the leadership ends. The next leader may have it, and with `acks=1` Apache Kafka's
 * NOT_LEADER_OR_FOLLOWER means that nothing was appended. KAFKA_STORAGE_ERROR makes no such promise, and is passed on.
 */
export const errorOfWaitingWrite = ({ unavailable }: Replica): ErrorName =>
  unavailable === "KAFKA_STORAGE_ERROR" ? unavailable : "REQUEST_TIMED_OUT";

interface Pin {
  /** The first version of the list that has the partition. Infinity while no list has it. */
  version: number;
  usedTick: number;
  /** The end of the records that were acknowledged before they were committed. */
  acknowledgedEnd: number;
  /** The controller wants to replace this leader, because its disk or the whole node is slow. */
  isYielding: boolean;
  /** The writes that wait until they are committed, or until the pin is recorded. */
  waiting: { readonly queue: OffsetQueue; readonly unsubscribe: Cancel } | null;
}

export interface PinKeeperOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  /** The replicas must have applied it, or a pin could show for a partition that already has another leader. */
  readonly image: () => MetadataImage;
  /** False if the settings leave a silent leader its whole session anyway. */
  readonly stepsAside: () => boolean;
  readonly hasController: () => boolean;
}

export class PinKeeper {
  readonly #options: PinKeeperOptions;
  readonly #pins = new Map<Replica, Pin>();
  #list: PinList = { version: 0, topics: {} };
  #isListOutdated = false;
  #nextListTick = -BURST_TICKS;
  /** -1 if the metadata has no list. */
  #recordedVersion = -1;
  /** The controller is Apache Kafka's or an earlier release's, so no pin will be recorded. */
  #isIgnored = false;
  #isStopping = false;
  #tick = 0;

  constructor(options: PinKeeperOptions) {
    this.#options = options;
  }

  /** The list for the next heartbeat; null if the metadata has it. */
  get unrecorded(): PinList | null {
    return this.#recordedVersion === (hasPins(this.#list) ? this.#list.version : -1) ? null : this.#list;
  }

  /** The controller has responded to a heartbeat with a list. */
  responded(knowsPins: boolean): void {
    this.#isIgnored = !knowsPins;
  }

  /**
   * The leader has appended a batch with `acks=0` or `acks=1`. Returns null if it may acknowledge the batch now, and
   * otherwise the queue in which the response must wait.
   */
  appended(replica: Replica): OffsetQueue | null {
    if (replica.followers === null) return null;
    const pin = this.#pins.get(replica) ?? this.#add(replica);
    pin.usedTick = this.#tick;
    if (this.#mayAcknowledge(replica, pin)) {
      pin.acknowledgedEnd = replica.logEndOffset;
      return null;
    }
    pin.waiting ??= queueForCommits(replica, pin);
    return pin.waiting.queue;
  }

  /** Returns true if there is a new list for the controller. */
  tick(): boolean {
    const image = this.#options.image();
    const { nodeId } = this.#options;
    const isWell = healthOf(image, nodeId) === allWell;
    this.#tick++;
    this.#recordedVersion = pinsOf(image, nodeId)?.version ?? -1;
    for (const [replica, pin] of this.#pins) {
      pin.isYielding = !isWell && shouldYield(image, replica, nodeId);
      this.#update(replica, pin);
    }
    if (!this.#isListOutdated || this.#tick < this.#nextListTick) return false;
    this.#renewList();
    return true;
  }

  /** Before a controlled shutdown: resolves when the successors have every acknowledged record, or the time is up. */
  async handOver(): Promise<void> {
    const { clock } = this.#options;
    this.#isStopping = true;
    const isDone = (): boolean => this.#pins.entries().every(([replica, pin]) => isReplicated(replica, pin));
    const endMs = clock.ticksMs() + HANDOVER_MS;
    while (!isDone() && clock.ticksMs() < endMs) await sleep(clock, HANDOVER_POLL_MS);
  }

  #add(replica: Replica): Pin {
    const pin: Pin = { version: Infinity, usedTick: 0, acknowledgedEnd: 0, isYielding: false, waiting: null };
    this.#pins.set(replica, pin);
    return pin;
  }

  #mayAcknowledge({ followers }: Replica, pin: Pin): boolean {
    const staysLeader = pin.version <= this.#recordedVersion || this.#isIgnored || !this.#options.stepsAside();
    if (staysLeader && !pin.isYielding && !this.#isStopping) return true;
    // It need not wait if it cannot be replaced early. That takes one in-sync follower, or two if it is silent.
    const successorsMin = this.#options.hasController() ? 1 : 2;
    return followers === null || followers.maximalIsr.length <= successorsMin || !followers.hasMinInsync;
  }

  #update(replica: Replica, pin: Pin): void {
    // A leader without a successor first finishes its fsync, and only then completes the waiting writes.
    if (pin.waiting !== null && !replica.isLeader) return;
    if (pin.waiting !== null && this.#mayAcknowledge(replica, pin)) {
      pin.acknowledgedEnd = replica.logEndOffset;
      pin.waiting.queue.passed(replica.logEndOffset);
    }
    const isIdle = this.#tick - pin.usedTick > IDLE_TICKS || replica.followers === null;
    const isNeeded = !(isIdle || pin.isYielding) || !isReplicated(replica, pin);
    if (isNeeded !== (pin.version !== Infinity) && (!isNeeded || !pin.isYielding)) this.#isListOutdated = true;
    if (isNeeded) return;
    pin.version = Infinity;
    if (!isIdle) return;
    pin.waiting?.unsubscribe();
    this.#pins.delete(replica);
  }

  #renewList(): void {
    const version = this.#list.version + 1;
    const topics: Record<string, number[]> = {};
    for (const [{ topicId, partition }, pin] of this.#pins) {
      if (pin.isYielding && pin.version === Infinity) continue;
      pin.version = Math.min(pin.version, version);
      topics[topicId] ??= [];
      topics[topicId].push(partition);
    }
    this.#list = { version, topics: fitted(topics) };
    this.#isListOutdated = false;
    const costTicks = JSON.stringify(this.#list).length / LIST_BYTES_PER_TICK;
    this.#nextListTick = Math.max(this.#nextListTick, this.#tick - BURST_TICKS) + costTicks;
  }
}

/**
 * It stays subscribed after the pin is recorded, because a large request enters its queues only after its last append.
 */
function queueForCommits(replica: Replica, pin: Pin): NonNullable<Pin["waiting"]> {
  const queue = new OffsetQueue();
  const unsubscribe = replica.follow({
    committed: (highWatermark) => queue.passed(highWatermark),
    lost: () => {
      pin.waiting = null;
      queue.passed(replica.highWatermark); // the last fsync of a leader without a successor may have committed some
      queue.fail(errorOfWaitingWrite(replica));
    },
  });
  return { queue, unsubscribe };
}

/** Whether every follower that could be elected has what the leader acknowledged early. */
function isReplicated({ followers, role, highWatermark }: Replica, { acknowledgedEnd }: Pin): boolean {
  if (followers === null || acknowledgedEnd <= highWatermark) return true;
  return followers.maximalIsr.every(
    (id) => id === role.leader || (followers.progressOf(id)?.endOffset ?? -1) >= acknowledgedEnd,
  );
}

/** A silent leader never yields. By the time that it reads that verdict, it is back. */
function shouldYield(image: MetadataImage, { role, rules }: Replica, nodeId: number): boolean {
  const isFaulty = healthOf(image, nodeId).node === "slow" || isDiskFault(replicaState(image, role, nodeId));
  return isFaulty && isKeptOutOfIsr(image, role, nodeId, Math.min(rules.minInsyncReplicas, role.replicas.length));
}
