/** Finds the groups of one coordinator whose members leave records unread, without moving their offset. */
import { NameMap } from "../../../../base/name-map.ts";
import type { Clock } from "../../../../base/ports.ts";
import { eachFew, inSlices, mapFew, type Steps } from "../../../../base/slices.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { ActiveGroup } from "../../../broker/groups/topic-readers.ts";
import type { StalledGroup } from "../verdict/application-facts.ts";

const WORK = "finding stalled groups";
/** After a longer time without a check, a group may have been empty in between, as a nightly job is. */
const UNOBSERVED_MS = 3_600_000;
const SINK_CLIENT_ID = /^connector-consumer-(.+)-\d+$/s;

/** The sink connector whose task has this client id. */
export const connectorOf = (clientId: string): string | undefined => SINK_CLIENT_ID.exec(clientId)?.[1];

export type ReadPosition = TopicPartition & { readonly offset: number };

export interface GroupSources {
  readonly clock: Clock;
  stallMs(): number;
  /** The groups with members. */
  activeGroups(): Steps<ActiveGroup[]>;
  /** When the group's members last changed; 0 if that is not known. */
  rebalancedMs(group: string): number;
  /** Returns whether the webhook has been sent that a group stands there. That outlasts a change of coordinator. */
  sentStalls(): (group: string, position: ReadPosition) => boolean;
  /** For each position: since when a record has waited there, or null if none does. */
  waitingSince(positions: readonly ReadPosition[]): Promise<(number | null)[]>;
}

type GroupOffset = ActiveGroup["offsets"][number];

/** A group at one check. There can be very many offsets, so nothing more is allocated for each. */
interface WatchedGroup extends ActiveGroup {
  /** For each offset, since when it has not moved. */
  readonly unmovedSinceMs: number[];
  /** For each offset, its index among the positions for the leaders; -1 if it has moved lately. */
  readonly asked: number[];
  /** The last check at which it had members. */
  readonly seenMs: number;
  /** A check has found it empty. If it has members again, they may be in a crash loop. */
  readonly wasEmpty: boolean;
  isEmpty: boolean;
  stall: StalledGroup | null;
}

/** Many groups stand at the end of the same partition, which is looked up once. */
class PositionList {
  readonly all: ReadPosition[] = [];
  readonly #lastIndexes = new Map<string, number[]>();

  indexOf({ topic, partition, offset }: ReadPosition): number {
    const byPartition = this.#lastIndexes.get(topic) ?? this.#lastIndexes.getOrInsert(topic, []);
    const last = byPartition[partition];
    if (last !== undefined && this.all[last]?.offset === offset) return last;
    byPartition[partition] = this.all.length;
    return this.all.push({ topic, partition, offset }) - 1;
  }
}

export class StalledGroups {
  readonly #sources: GroupSources;
  /** Of the last check. Some consumers commit the same offset again and again, and others crash and rejoin. */
  #watched = new NameMap<WatchedGroup>();
  #checkedMs = -Infinity;

  constructor(sources: GroupSources) {
    this.#sources = sources;
  }

  async find(): Promise<StalledGroup[]> {
    const { clock, stallMs, waitingSince } = this.#sources;
    if (clock.ticksMs() - this.#checkedMs > UNOBSERVED_MS) this.#watched = new NameMap();
    this.#checkedMs = clock.ticksMs();
    const limitMs = clock.nowMs() - stallMs();
    const positions = await inSlices(clock, WORK, this.#unmovedPositions(limitMs));
    const times = positions.length === 0 ? [] : await waitingSince(positions);
    const judge = (each: WatchedGroup): StalledGroup | null => {
      if (!each.isEmpty) each.stall = stallOf(each, times, limitMs);
      return each.isEmpty && !each.wasEmpty ? null : each.stall;
    };
    const stalled = await inSlices(clock, WORK, mapFew(this.#watched.values(), judge));
    return stalled.filter((each) => each !== null);
  }

  *#unmovedPositions(limitMs: number): Steps<ReadPosition[]> {
    const [positions, next] = [new PositionList(), new NameMap<WatchedGroup>()];
    const [seenMs, wasSent] = [this.#sources.clock.nowMs(), this.#sources.sentStalls()];
    for (const active of yield* this.#sources.activeGroups()) {
      const before = this.#watched.get(active.group);
      const rebalancedMs = this.#sources.rebalancedMs(active.group);
      const wasEmpty = before !== undefined && (before.isEmpty || before.wasEmpty);
      const watched: WatchedGroup = {
        ...active,
        unmovedSinceMs: [],
        asked: [],
        seenMs,
        wasEmpty,
        isEmpty: false,
        stall: null,
      };
      yield* eachFew(active.offsets, (each) => {
        // The offsets keep their order until the group's partitions change, which starts the observation again.
        const index = watched.asked.length;
        const observedMs = isSamePosition(each, before?.offsets[index]) ? before?.unmovedSinceMs[index] : undefined;
        // A nightly job begins with yesterday's offsets, so its time counts from when it joined.
        const sinceMs =
          observedMs ??
          Math.min(Math.max(each.committedMs, rebalancedMs), wasSent(active.group, each) ? limitMs : Infinity);
        watched.unmovedSinceMs.push(sinceMs);
        watched.asked.push(sinceMs > limitMs ? -1 : positions.indexOf(each));
      });
      next.set(active.group, watched);
      yield;
    }
    // A consumer that crashes on a record leaves its group empty until it is restarted.
    yield* eachFew(this.#watched.values(), (each) => {
      each.isEmpty = true;
      if (!next.has(each.group) && each.seenMs > limitMs) next.set(each.group, each);
    });
    this.#watched = next;
    return positions.all;
  }
}

function isSamePosition(one: GroupOffset, other: GroupOffset | undefined): boolean {
  return one.offset === other?.offset && one.partition === other.partition && one.topic === other.topic;
}

function stallOf(watched: WatchedGroup, times: readonly (number | null)[], limitMs: number): StalledGroup | null {
  const { group, clientId, offsets, unmovedSinceMs, asked } = watched;
  // On a quiet topic the offset is old, but the record may have arrived a moment ago.
  const waits = asked.map((at, index) =>
    at < 0 ? Infinity : Math.max(times[at] ?? Infinity, unmovedSinceMs[index] as number),
  );
  const sinceMs = waits.reduce((a, b) => Math.min(a, b), Infinity);
  if (sinceMs > limitMs) return null;
  const { topic, partition, offset } = offsets[waits.indexOf(sinceMs)] as GroupOffset;
  const count = waits.filter((each) => each <= limitMs).length;
  return { group, topic, partition, offset, sinceMs, count, connector: connectorOf(clientId) };
}
