/**
 * What the members of a share group were told of each record, and what may still come of it (KIP-932): what is finished
 * never comes again, each delivery counts, nobody is given what another one surely holds, and no record is forgotten.
 */
import type { World } from "../world.ts";

/** How a member is done with a record. */
export const ACCEPT = 1;
export const RELEASE = 2;
export const REJECT = 3;
export const RENEW = 4;

/** As the plan has set the broker. */
export interface ShareLimits {
  readonly lockMs: number;
  /** A record that comes back after so many deliveries is given up. */
  readonly deliveriesMax: number;
}

/** One session of a member with one node. What it was told is in doubt until the session has proved to last. */
export class Sitting {
  readonly memberId: string;
  private readonly world: World;
  private doubts: { readonly atMs: number; readonly detail: string }[] = [];

  constructor(world: World, memberId: string) {
    this.world = world;
    this.memberId = memberId;
  }

  /** Somebody else was given what this member holds: wrong, if the session was still there. */
  doubt(detail: string): void {
    this.doubts.push({ atMs: this.world.nowMs, detail });
  }

  /** A request of then was answered within the session. */
  lasted(untilMs: number): void {
    const proved = this.doubts.find(({ atMs }) => atMs <= untilMs);
    if (proved !== undefined) this.world.fail("S2 a record is with one member at a time", proved.detail);
  }
}

/** What one answer gave a member. */
export interface Holding {
  readonly sitting: Sitting;
  /** When it was asked for. */
  readonly beganMs: number;
  readonly toldMs: number;
  readonly lockedUntilMs: number;
  /** Who led the partition all the time from the question to the answer; null: not one and the same, or not known. */
  readonly reign: string | null;
}

export interface AcquiredRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
}

/** What a member has said of records of one partition. */
export interface Saying {
  readonly partition: string;
  readonly memberId: string;
  readonly saidMs: number;
  /** Offset → what is said of it, and the delivery that it is said of. */
  readonly records: ReadonlyMap<number, { readonly type: number; readonly deliveryCount: number }>;
}

interface Fate {
  /** Of all deliveries that were heard of. */
  highestCount: number;
  holding: Holding | null;
  /** What is asked for from then on does not have it. */
  finishedMs: number;
  /** Of those who gave it back, and from when on the next ones count on. */
  releasedCount: number;
  releasedMs: number;
  /** So many times it may have been finished without an answer. */
  unsure: number;
  /** A member has said so, whatever the response was. */
  mayBeAccepted: boolean;
  mayBeRejected: boolean;
}

class PartitionFates {
  readonly records = new Map<number, Fate>();
  /** Answers that never came: each may have had any record, and counts as a delivery. */
  lost = 0;
  /** All records below are done with. */
  next = 0;
  /** Where the group begins, as the share coordinator has told, and when. */
  start = 0;
  startToldMs = -1;

  fateOf(offset: number): Fate {
    let fate = this.records.get(offset);
    if (fate === undefined) {
      fate = {
        highestCount: 0,
        holding: null,
        finishedMs: Infinity,
        releasedCount: 0,
        releasedMs: Infinity,
        unsure: 0,
        mayBeAccepted: false,
        mayBeRejected: false,
      };
      this.records.set(offset, fate);
    }
    return fate;
  }
}

/** After these nothing has changed. */
const certain: ReadonlySet<string> = new Set([
  ...["INVALID_RECORD_STATE", "INVALID_REQUEST", "UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_OR_PARTITION"],
  "SHARE_SESSION_NOT_FOUND",
]);

export class ShareModel {
  readonly name: string;
  readonly limits: ShareLimits;
  private readonly world: World;
  private readonly partitions = new Map<string, PartitionFates>();

  constructor(world: World, name: string, limits: ShareLimits) {
    this.world = world;
    this.name = name;
    this.limits = limits;
  }

  diskLost(): void {
    this.partitions.clear();
  }

  /** A member has been given these records. */
  delivered(partition: string, acquired: readonly AcquiredRange[], holding: Holding): void {
    const fates = this.fatesOf(partition);
    for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const fate = fates.fateOf(offset);
        this.check(`${partition} ${offset}`, fate, deliveryCount, holding);
        fate.highestCount = Math.max(fate.highestCount, deliveryCount);
        fate.holding = holding;
      }
    }
  }

  private check(record: string, fate: Fate, deliveryCount: number, { sitting, beganMs, reign }: Holding): void {
    const who = `${record} comes to ${sitting.memberId}`;
    if (fate.finishedMs <= beganMs) {
      this.fail("S1 what is finished does not come again", `${who}, and was finished at ${fate.finishedMs}`);
    }
    if (fate.releasedMs <= beganMs && deliveryCount <= fate.releasedCount) {
      const detail = `${who} for the time ${deliveryCount}, and was given back after ${fate.releasedCount}`;
      this.fail("S3 every delivery counts", detail);
    }
    if (deliveryCount > this.limits.deliveriesMax) {
      this.fail("S3 what comes back too often is given up", `${who} for the time ${deliveryCount}`);
    }
    const other = fate.holding;
    if (other === null || other.reign === null || other.reign !== reign) return;
    const isHeld = other.toldMs <= beganMs && this.world.nowMs < other.lockedUntilMs;
    if (isHeld)
      other.sitting.doubt(`${this.name}: ${who}, while ${other.sitting.memberId} has it since ${other.toldMs}`);
  }

  /** From now on it may be so. */
  said({ partition, memberId, records }: Saying): void {
    const fates = this.fatesOf(partition);
    for (const [offset, { type }] of records) {
      const fate = fates.fateOf(offset);
      if (type === RENEW) continue;
      fate.unsure++;
      if (type === ACCEPT) fate.mayBeAccepted = true;
      if (type === REJECT) fate.mayBeRejected = true;
      if (fate.holding?.sitting.memberId === memberId) fate.holding = null;
    }
  }

  /** `error` is NONE or what the partition's leader refused it with. Where there is no answer it stays unsure. */
  answered({ partition, memberId, saidMs, records }: Saying, error: string): void {
    if (error !== "NONE" && !certain.has(error)) return;
    const { deliveriesMax, lockMs } = this.limits;
    const fates = this.fatesOf(partition);
    for (const [offset, { type, deliveryCount }] of records) {
      const fate = fates.fateOf(offset);
      if (type !== RENEW) fate.unsure--;
      if (error !== "NONE") continue;
      if (type === RENEW) {
        const { holding } = fate;
        const isOwn = holding?.sitting.memberId === memberId;
        if (isOwn) fate.holding = { ...holding, lockedUntilMs: Math.max(holding.lockedUntilMs, saidMs + lockMs) };
      } else if (type !== RELEASE || deliveryCount >= deliveriesMax) {
        fate.finishedMs = Math.min(fate.finishedMs, this.world.nowMs);
      } else if (deliveryCount > fate.releasedCount) {
        fate.releasedCount = deliveryCount;
        fate.releasedMs = this.world.nowMs;
      }
    }
  }

  /** An answer with records of the partition may have been on its way to a member, and will not come. */
  answerLost(partition: string): void {
    this.fatesOf(partition).lost++;
  }

  /**
   * Where the group begins was asked for at `beganMs`. `deletedTo`: records below may have been deleted; null: nobody
   * knows which. `isLatest`: the one who told it was surely the coordinator still.
   */
  started(partition: string, start: number, beganMs: number, deletedTo: number | null, isLatest: boolean): void {
    const fates = this.fatesOf(partition);
    if (isLatest && fates.startToldMs <= beganMs && start < fates.start) {
      this.fail("S6 the start of a group never goes back", `${partition}: ${start} after ${fates.start}`);
    }
    if (start >= fates.start) {
      fates.start = start;
      fates.startToldMs = this.world.nowMs;
    }
    const owed = deletedTo === null ? start : this.firstOwed(partition, deletedTo, start);
    if (owed < start)
      this.fail("S6 a group begins with what it has not finished", `${partition}: ${start}, not ${owed}`);
  }

  /**
   * The first record of the partition, from `start` to `end`, that the group has still to be given, or to finish; `end`
   * where there is none.
   */
  firstOwed(partition: string, start: number, end: number): number {
    const fates = this.fatesOf(partition);
    let next = Math.max(fates.next, start);
    while (next < end && this.isDone(fates, next)) next++;
    fates.next = next;
    return Math.min(next, end);
  }

  /** The offsets from `start` on that are finished and were certainly not accepted: each is owed a dead letter. */
  givenUp(partition: string, start: number): number[] {
    return [...this.fatesOf(partition).records]
      .filter(([offset, fate]) => offset >= start && fate.finishedMs < Infinity && !fate.mayBeAccepted)
      .map(([offset]) => offset);
  }

  /** Each is "PARTITION OFFSET". */
  deadLettersFound(letters: Iterable<string>): void {
    for (const letter of letters) {
      const at = letter.lastIndexOf(" ");
      const { records, lost } = this.fatesOf(letter.slice(0, at));
      const fate = records.get(Number(letter.slice(at + 1)));
      if (fate?.mayBeRejected === true || (fate?.highestCount ?? 0) + lost >= this.limits.deliveriesMax) continue;
      this.fail("S7 only records that were given up are dead letters", letter);
    }
  }

  private isDone({ records, lost }: PartitionFates, offset: number): boolean {
    const { highestCount, finishedMs, unsure } = records.get(offset) ?? {
      highestCount: 0,
      finishedMs: Infinity,
      unsure: 0,
    };
    return finishedMs < Infinity || unsure > 0 || highestCount + lost >= this.limits.deliveriesMax;
  }

  private fatesOf(partition: string): PartitionFates {
    let fates = this.partitions.get(partition);
    if (fates === undefined) {
      fates = new PartitionFates();
      this.partitions.set(partition, fates);
    }
    return fates;
  }

  private fail(invariant: string, detail: string): void {
    this.world.fail(invariant, `${this.name}: ${detail}`);
  }
}
