/** The rows of `__odradek_mirrors`: JSON values under the keys `KIND/MIRROR/ID`. They hold no credentials. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Acl } from "../../client/admin/acls.ts";
import type { Change, Rows, TopicTable } from "../../client/table/topic-table.ts";
import type { GroupEntry } from "../cluster-state/offsets.ts";
import type { UndoneTail } from "./leader/requests.ts";
import type { FollowedName, MirrorSettings, Pause, Promotion, Recovery } from "./types.ts";

export interface MirrorRow {
  readonly settings: MirrorSettings;
  readonly state: "running" | "paused" | "promoted";
  readonly sourceClusterId: string;
  readonly bootstrapServers: string;
  /** At the new primary: a switch has promoted all topics, and then has turned the mirror around. */
  readonly switchStep?: "reversing" | "done";
  /** At the old primary, whose mirror is paused until the new one is promoted: when the switch made it read-only. */
  readonly demotedMs?: number | undefined;
  /** At the new primary, before `switchStep`. It is stored before the stage begins. */
  readonly switchStage?: "demoting" | "promoting" | undefined;
  /** At both sites: the last run of a switch that has asked for a demotion. */
  readonly switchAttempt?: number | undefined;
  /** The mirror has paused itself because of this evidence. */
  readonly lostHistory?: string | undefined;
}

/** What the source was last seen to have. */
export interface SourceHistory {
  readonly topics: readonly (readonly [name: string, topicId: string])[];
  /** The high watermark of its metadata log; 0 if it does not say. */
  readonly metadataOffset: number;
  readonly timeMs: number;
}

/** See stored-point.ts. */
export interface PointRow {
  readonly timeMs: number;
  readonly slot: number;
  readonly partCount: number;
}

/** A consistent failover has begun. */
export interface RollbackRow extends Pick<Recovery, "timeMs" | "problems"> {
  readonly stage: "keeping" | "undoing" | "done";
}

/** The settings that a row of 0.6 or 0.7 lacks. */
export const LATER_SETTINGS = { users: false, quotas: false, policies: false, onGap: "continue" } as const;

/** The offsets of a partition that the source deleted before they were copied. */
export interface Missed {
  readonly count: number;
  /** The end of the last gap, so that none is counted twice. */
  readonly endOffset: number;
}

export const NONE_MISSED: Missed = { count: 0, endOffset: 0 };

export interface TopicRow {
  /** In this cluster. Leaders copy nothing into a topic with another id. */
  readonly topicId: string;
  /** The zero UUID before Kafka 2.8. */
  readonly sourceTopicId: string;
  /** When the topic was added; null for one that had records already, which the source may lack. */
  readonly addedMs: number | null;
  /** By partition: where an empty log begins. That is the source's log start when it was added, or `startAt`. */
  readonly startOffsets: readonly number[];
  /** By partition: the operator has accepted that tombstones below these offsets may be missing. */
  readonly acceptedOffsets: readonly number[];
  /** Grows at each resume, so that leaders check again. */
  readonly generation: number;
  readonly pause: Pause | null;
  /** By partition, for a topic that had records already: its leader epoch before it became read-only. */
  readonly adoptedEpochs?: readonly number[];
  /**
   * By partition, for such a topic: the source never had the records below these offsets, so it has not deleted
   * them.
   */
  readonly historyEndOffsets?: readonly number[];
  /** By partition, for such a topic: the source's log start when it was adopted. */
  readonly sourceStartOffsets?: readonly number[];
  /** By partition. */
  readonly missed?: readonly Missed[];
  /** By partition: a checkpoint of the leaders' `copiedEpoch`; null if none has reported one. */
  readonly copiedEpochs?: readonly (number | null)[];
  readonly isPromoted: boolean;
  /** By partition: where the copy ended at the promotion. */
  readonly promotedEndOffsets?: readonly number[];
  /** These three are checkpoints of what leaders know, for their successors. */
  readonly caughtUpMs: number | null;
  readonly sourceEndOffsets: readonly (number | null)[];
  readonly sourceSeenMs: number | null;
}

/** A truncation has removed the offsets from `from` up to, but without, `to`. */
export interface LostOffsets {
  readonly from: number;
  readonly to: number;
}

/** The row of a followed kind marks an entry as a copy, and holds its fingerprint as the mirror last copied it. */
interface RowTypes extends Record<Exclude<FollowedName, "acl">, string> {
  /** Its id is empty. */
  readonly mirror: MirrorRow;
  readonly topic: TopicRow;
  /** The offsets that the mirror last committed for a group, by partition name. */
  readonly group: Readonly<Record<string, number>>;
  /** An ACL that the mirror created. */
  readonly acl: Acl;
  /**
   * Under "KIND ID": an entry of the source that was not copied, with the fingerprint of this cluster's own one. Under
   * "KIND": all other entries have been copied.
   */
  readonly uncopied: string;
  /** By group: it has to be moved back, because these partitions were truncated. */
  readonly rewind: { readonly isShare: boolean; readonly partitions: Readonly<Record<string, LostOffsets>> };
  /** The ids of these three are empty. */
  readonly history: SourceHistory;
  readonly point: PointRow;
  readonly rollback: RollbackRow;
  /** Under "SLOT.INDEX". */
  readonly pointPart: string;
  /** The plan of a consistent failover: under "TOPIC_ID PARTITION", and by group. */
  readonly tail: UndoneTail;
  readonly groupAtPoint: GroupEntry;
  /** What a switch has to report, for a repetition of the command. Its id is empty. */
  readonly report: Required<Pick<Promotion, "warnings" | "differences">>;
  /** By name, and without a mirror: a promoted mirror that was deleted. Its other rows are under `formerName`. */
  readonly former: MirrorRow;
  /** By topic id, and without a mirror, which it outlasts: where `startAt` or a failback began each partition. */
  readonly start: readonly number[];
  /** The end of the producer ids that this cluster allocated before it moved to its own range. No mirror, no id. */
  readonly producerIds: number;
}

type Kind = keyof RowTypes;

/** No mirror has a colon in its name. */
export const formerName = (mirror: string): string => `former:${mirror}`;

/** Well below `max.message.bytes`. */
const BATCH_BYTES = 256 << 10;

export function row<K extends Kind>(kind: K, mirror: string, id: string, value: RowTypes[K] | null): Change {
  return [`${kind}/${mirror}/${id}`, value === null ? null : new TextEncoder().encode(JSON.stringify(value))];
}

export class MirrorState {
  readonly table: TopicTable;
  readonly #parsed = new WeakMap<Uint8Array, unknown>();

  constructor(table: TopicTable) {
    this.table = table;
  }

  get isLoaded(): boolean {
    return this.table.rows !== null;
  }

  get<K extends Kind>(kind: K, mirror: string, id = ""): RowTypes[K] | undefined {
    const bytes = this.table.rows?.get(`${kind}/${mirror}/${id}`);
    return bytes === undefined ? undefined : (this.#parse(bytes) as RowTypes[K]);
  }

  /** By id. */
  all<K extends Kind>(kind: K, mirror: string): Map<string, RowTypes[K]> {
    const prefix = `${kind}/${mirror}/`;
    const found = new Map<string, RowTypes[K]>();
    for (const [key, bytes] of this.#rows) {
      if (key.startsWith(prefix)) found.set(key.slice(prefix.length), this.#parse(bytes) as RowTypes[K]);
    }
    return found;
  }

  mirrorNames(): string[] {
    const keys = [...this.#rows.keys()].filter((key) => key.startsWith("mirror/"));
    return keys.map((key) => key.slice("mirror/".length, -1)).sort();
  }

  /** @throws RESOURCE_NOT_FOUND */
  mirror(name: string): MirrorRow {
    const found = this.get("mirror", name);
    if (found === undefined) throw new KafkaError("RESOURCE_NOT_FOUND", `There is no mirror named ${name}.`);
    return { ...found, settings: { ...LATER_SETTINGS, ...found.settings } };
  }

  /** Resolves when the rows have every earlier write. @throws NOT_LEADER_OR_FOLLOWER on another broker */
  catchUp(): Promise<void> {
    return this.table.update(() => []);
  }

  /** In order, and not atomically. */
  async write(changes: readonly Change[]): Promise<void> {
    let batch: Change[] = [];
    let sizeBytes = 0;
    for (const [n, change] of changes.entries()) {
      batch.push(change);
      sizeBytes += change[0].length + (change[1]?.length ?? 0);
      if (sizeBytes < BATCH_BYTES && n < changes.length - 1) continue;
      await this.table.update(() => batch);
      batch = [];
      sizeBytes = 0;
    }
  }

  /** Changes some fields of each topic's row, where it has one. */
  async patchTopics(mirror: string, patches: Iterable<readonly [topic: string, Partial<TopicRow>]>): Promise<void> {
    const changes = [...patches].flatMap(([topic, patch]) => {
      const before = this.get("topic", mirror, topic);
      return before === undefined ? [] : [row("topic", mirror, topic, { ...before, ...patch })];
    });
    await this.write(changes);
  }

  /** The mirror's own row goes last, so that a failed removal can be repeated. */
  async remove(mirror: string): Promise<void> {
    const keys = this.#keysOf(mirror);
    await this.write([
      ...keys.map((key): Change => [key, null]),
      ...(this.get("mirror", mirror) ? [row("mirror", mirror, "", null)] : []),
    ]);
  }

  /** Removes a mirror whose topics are promoted, but keeps what the source needs for a failback. */
  async retire(mirror: string): Promise<void> {
    const kept = this.#keysOf(mirror).map(
      (key): Change => [key.replace(`/${mirror}/`, `/${formerName(mirror)}/`), this.#rows.get(key) ?? null],
    );
    await this.write([...kept, row("former", "", mirror, { ...this.mirror(mirror), state: "promoted" })]);
    await this.remove(mirror);
  }

  /** Before a name is used again. */
  async clear(mirror: string): Promise<void> {
    if (this.get("former", "", mirror) !== undefined) await this.write([row("former", "", mirror, null)]);
    await this.remove(formerName(mirror));
    await this.remove(mirror);
  }

  /** Without the mirror's own row. */
  #keysOf(mirror: string): string[] {
    return [...this.#rows.keys()].filter((key) => key.split("/", 2)[1] === mirror && !key.startsWith("mirror/"));
  }

  get #rows(): Rows {
    return this.table.rows ?? new Map();
  }

  #parse(bytes: Uint8Array): unknown {
    if (!this.#parsed.has(bytes)) this.#parsed.set(bytes, JSON.parse(new TextDecoder().decode(bytes)));
    return this.#parsed.get(bytes);
  }
}
