/**
 * Share sessions (KIP-932). The broker caches the partitions that a member fetches, so requests list only changes and
 * responses only partitions with new data. A session ends with its connection. Rules, limits and errors follow Kafka's
 * SharePartitionManager, ShareSessionCache and ShareSessionContext.
 */
import { NameMap } from "../../../base/name-map.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { MetadataImage } from "../metadata/image.ts";

/** Opens a new session. */
export const INITIAL_EPOCH = 0;
/** Ends the session. */
export const FINAL_EPOCH = -1;
/**
 * The limit on cached partitions over all sessions. Apache Kafka limits only the sessions, each of which can grow
 * without bound.
 */
const PARTITIONS_MAX = 2_000_000;

export interface SessionPartition {
  readonly topicId: string;
  readonly partition: number;
}

export interface SessionKey {
  readonly groupId: string;
  readonly memberId: string;
}

export interface SessionHead extends SessionKey {
  readonly epoch: number;
  /** Whether the request carries acknowledgements. The first request of a session must not. */
  readonly acknowledges: boolean;
  /** Registers a callback for the close of the connection. Returns a function that cancels it. */
  readonly onClose: (run: () => void) => () => void;
}

/** The fields of a partition's result that decide whether it is sent. */
export interface SessionResult {
  readonly errorCode: number;
  readonly hasRecords: boolean;
}

/** One request's view of its session. */
export interface ShareContext {
  /** The partitions to fetch, in order. */
  readonly partitions: readonly SessionPartition[];
  /** A later request has advanced the epoch, so this one gets INVALID_SHARE_SESSION_EPOCH. */
  readonly isOutdated: () => boolean;
  /** The session was closed or its connection was lost. */
  readonly isOver: () => boolean;
  /** Whether the response must include the partition. Updates the session accordingly. */
  readonly mustSend: (partition: SessionPartition, result: SessionResult) => boolean;
}

interface Cached extends SessionPartition {
  /** The partition is new in the session or last had an error, so the next response includes it. */
  needsResponse: boolean;
}

type Topics = MetadataImage["topicsById"];

interface Session extends SessionKey {
  epoch: number;
  /** The topics at the last check for unknown partitions. */
  topics: Topics | null;
  /** Unknown partitions were dropped, so the session ends at the next topic change, which may have created them. */
  isPartial: boolean;
  /** In fetch order. A partition that returned records moves to the end. */
  readonly partitions: Map<string, Cached>;
  cancelClose: () => void;
  isOver: boolean;
}

export interface SessionsOptions {
  readonly topics: () => Topics;
  /**
   * The most unknown partitions that a session caches. Otherwise every small request would produce an error for each.
   */
  readonly unknownPartitionsMax: number;
  /** `group.share.max.share.sessions` */
  readonly sessionsMax: () => number;
  /** A member's session has ended. Releases its acquired records. */
  readonly left: (key: SessionKey) => Promise<void>;
  /** The group's last session on this broker has ended. */
  readonly emptied: (groupId: string) => void;
  readonly partitionsMax?: number;
}

const keyOf = ({ topicId, partition }: SessionPartition): string => `${partition}:${topicId}`;

const nextEpoch = (epoch: number): number => (epoch === 0x7fff_ffff ? 1 : epoch + 1);

export class ShareSessions {
  private readonly options: SessionsOptions;
  private readonly groups = new NameMap<Map<string, Session>>();
  private sessionCount = 0;
  private partitionCount = 0;

  constructor(options: SessionsOptions) {
    this.options = options;
  }

  get count(): number {
    return this.sessionCount;
  }

  get cachedPartitions(): number {
    return this.partitionCount;
  }

  /**
   * @throws SHARE_SESSION_NOT_FOUND (also to make the client resend all its partitions), INVALID_REQUEST for
   * acknowledgements in the first request, SHARE_SESSION_LIMIT_REACHED, INVALID_SHARE_SESSION_EPOCH.
   */
  open(head: SessionHead, fetched: readonly SessionPartition[], forgotten: readonly SessionPartition[]): ShareContext {
    if (head.epoch === INITIAL_EPOCH) return this.begin(head, fetched);
    const session = this.find(head);
    if (head.epoch === FINAL_EPOCH) return { ...complete(session), partitions: [] };
    if (session.epoch !== head.epoch) throw new KafkaError("INVALID_SHARE_SESSION_EPOCH");
    if (session.isPartial && session.topics !== this.options.topics()) {
      void this.leave(session);
      throw new KafkaError("SHARE_SESSION_NOT_FOUND");
    }
    if (this.partitionCount + fetched.length > this.partitionsMax) throw new KafkaError("SHARE_SESSION_LIMIT_REACHED");
    const before = session.partitions.size;
    for (const partition of fetched) {
      const key = keyOf(partition);
      if (!session.partitions.has(key)) session.partitions.set(key, { ...partition, needsResponse: true });
    }
    for (const partition of forgotten) session.partitions.delete(keyOf(partition));
    this.partitionCount += session.partitions.size - before;
    const context = incremental(session, this.advance(session));
    this.forgetMissing(session, fetched.length > 0);
    return context;
  }

  /** Checks and advances the epoch for a ShareAcknowledge, which does not change the partitions. */
  acknowledge(key: SessionKey, epoch: number): void {
    if (epoch === INITIAL_EPOCH) throw new KafkaError("INVALID_SHARE_SESSION_EPOCH");
    const session = this.find(key);
    if (epoch === FINAL_EPOCH) return;
    if (session.epoch !== epoch) throw new KafkaError("INVALID_SHARE_SESSION_EPOCH");
    this.advance(session);
  }

  end(key: SessionKey): void {
    const session = this.groups.get(key.groupId)?.get(key.memberId);
    if (session !== undefined) void this.leave(session);
  }

  private get partitionsMax(): number {
    return this.options.partitionsMax ?? PARTITIONS_MAX;
  }

  private find({ groupId, memberId }: SessionKey): Session {
    const session = this.groups.get(groupId)?.get(memberId);
    if (session === undefined) throw new KafkaError("SHARE_SESSION_NOT_FOUND");
    return session;
  }

  private advance(session: Session): number {
    session.epoch = nextEpoch(session.epoch);
    return session.epoch;
  }

  private begin(head: SessionHead, fetched: readonly SessionPartition[]): ShareContext {
    if (head.acknowledges) throw new KafkaError("INVALID_REQUEST");
    const { groupId, memberId } = head;
    const before = this.groups.get(groupId)?.get(memberId);
    if (before !== undefined) this.remove(before);
    const isFull = this.sessionCount >= this.options.sessionsMax();
    if (isFull || this.partitionCount + fetched.length > this.partitionsMax) {
      throw new KafkaError("SHARE_SESSION_LIMIT_REACHED");
    }
    const partitions = new NameMap(fetched.map((each) => [keyOf(each), { ...each, needsResponse: false }]));
    const epoch = nextEpoch(INITIAL_EPOCH);
    const session: Session = {
      groupId,
      memberId,
      epoch,
      topics: null,
      isPartial: false,
      partitions,
      cancelClose: () => {},
      isOver: false,
    };
    const group = this.groups.get(groupId) ?? new NameMap<Session>();
    this.groups.set(groupId, group.set(memberId, session));
    this.sessionCount++;
    this.partitionCount += partitions.size;
    const context = complete(session);
    this.forgetMissing(session, true);
    // runs at once if the connection is already closed
    session.cancelClose = head.onClose(() => void this.leave(session));
    return context;
  }

  /**
   * Drops unknown partitions beyond the limit. The client gets their error once and would not resend them, hence
   * `isPartial`.
   */
  private forgetMissing(session: Session, hasNew: boolean): void {
    const topics = this.options.topics();
    if (!hasNew && session.topics === topics) return;
    session.topics = topics;
    const missing = [...session.partitions].filter(
      ([, { topicId, partition }]) => topics.get(topicId)?.partitions.has(partition) !== true,
    );
    if (missing.length <= this.options.unknownPartitionsMax) return;
    for (const [key] of missing) session.partitions.delete(key);
    this.partitionCount -= missing.length;
    session.isPartial = true;
  }

  private remove(session: Session): void {
    session.isOver = true;
    session.cancelClose();
    const group = this.groups.get(session.groupId);
    if (group?.get(session.memberId) !== session) return;
    group.delete(session.memberId);
    if (group.size === 0) this.groups.delete(session.groupId);
    this.sessionCount--;
    this.partitionCount -= session.partitions.size;
  }

  private async leave(session: Session): Promise<void> {
    this.remove(session);
    await this.options.left(session);
    if (!this.groups.has(session.groupId)) this.options.emptied(session.groupId);
  }
}

/** The context of a full response, which includes every partition. */
const complete = (session: Session): ShareContext => ({
  partitions: [...session.partitions.values()],
  isOutdated: () => false,
  isOver: () => session.isOver,
  mustSend: () => true,
});

function incremental(session: Session, epoch: number): ShareContext {
  return {
    ...complete(session),
    isOutdated: () => session.epoch !== epoch,
    mustSend: (partition, { errorCode, hasRecords }) => {
      const key = keyOf(partition);
      const cached = session.partitions.get(key);
      if (cached === undefined) return errorCode !== 0 || hasRecords;
      const isSent = hasRecords || cached.needsResponse || errorCode !== 0;
      cached.needsResponse = errorCode !== 0; // so that the client learns when the error has cleared
      return isSent;
    },
  };
}
