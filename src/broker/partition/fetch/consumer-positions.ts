/**
 * Where consumers fetch in one replica, so that the disk budget deletes nothing ahead of them. A position is noted when
 * a fetch reads the partition. While the partition is idle in a fetch session, its position costs nothing.
 */
import type { Clock } from "../../../../base/ports.ts";

/** The default of `max.poll.interval.ms`: a consumer may process records for this long before it fetches again. */
export const POLL_INTERVAL_MS = 300_000;
/** In this time a running consumer fetches again, on a new connection if it has lost its last one. */
export const RECONNECT_MS = 15_000;
/** In this time consumers find the replica that serves them after a restart, a leader change or a shrunk ISR. */
export const FAILOVER_MS = 60_000;

/** What is needed of a request's context. */
export interface FetchOrigin {
  readonly connectionId: string;
  readonly clientId: string | null;
  readonly clientHost: string;
  readonly clientPort?: number | undefined;
  onClose(run: () => void): () => void;
}

export interface NotedConsumer {
  /** "id/host" */
  readonly client: string;
  /** Null for fetches that cannot be told from other readers'. Those of one second share their lowest offset. */
  readonly connectionId: string | null;
  offset: number;
  /** When it began to read the partition, or came back to it. */
  beganMs: number;
  /** When its last fetch arrived. */
  fetchedMs: number;
  /** Of the replica, at the last read. */
  leaderEpoch: number;
  highWatermark: number;
  /** The partition is idle in its fetch session, which updates `fetchedMs` when that ends. */
  isIdle: boolean;
  closedMs: number;
  forget?: () => void;
}

type ReplicaState = Pick<NotedConsumer, "leaderEpoch" | "highWatermark">;

export class ConsumerPositions {
  private readonly clock: Pick<Clock, "ticksMs">;
  private readonly noted = new Map<string | number, NotedConsumer>();
  private lastBeganMs = -Infinity;
  private expiredMs = -Infinity;

  constructor(clock: Pick<Clock, "ticksMs">) {
    this.clock = clock;
  }

  /** `isFirst` is false when a fetch reads again after its wait. A redirected consumer goes on at another replica. */
  note(origin: FetchOrigin, offset: number, replica: ReplicaState, isFirst: boolean, isRedirected: boolean): void {
    const nowMs = this.clock.ticksMs();
    const noted = (isRedirected ? undefined : this.of(origin)) ?? this.add(origin, isRedirected, nowMs);
    if (noted.connectionId === null) noted.closedMs = nowMs;
    // A consumer has come back to the partition if the leader has changed, if it skips records, or if another one has
    // begun since its last fetch.
    else if (replica.leaderEpoch !== noted.leaderEpoch || offset > noted.highWatermark)
      noted.beganMs = this.lastBeganMs = nowMs;
    else if (isFirst && this.lastBeganMs > noted.fetchedMs) noted.beganMs = nowMs;
    if (isFirst) noted.fetchedMs = nowMs;
    noted.offset = noted.connectionId === null ? Math.min(noted.offset, offset) : offset;
    noted.leaderEpoch = replica.leaderEpoch;
    noted.highWatermark = replica.highWatermark;
  }

  of({ connectionId }: FetchOrigin): NotedConsumer | undefined {
    return this.noted.get(connectionId);
  }

  /** The consumers that still count. It forgets the others. */
  current(): NotedConsumer[] {
    const nowMs = this.clock.ticksMs();
    this.expiredMs = nowMs;
    for (const [key, { fetchedMs, closedMs, isIdle, forget }] of this.noted) {
      if (nowMs <= closedMs + RECONNECT_MS && (isIdle || nowMs <= fetchedMs + POLL_INTERVAL_MS)) continue;
      forget?.();
      this.noted.delete(key);
    }
    return [...this.noted.values()];
  }

  private add(origin: FetchOrigin, isRedirected: boolean, nowMs: number): NotedConsumer {
    if (nowMs - this.expiredMs > RECONNECT_MS) this.current();
    // The readers of an HTTP gateway cannot be told apart, in this process or on its connection from another broker.
    const isShared = isRedirected || origin.clientPort === undefined || /^broker-\d+-http$/.test(origin.clientId ?? "");
    return this.noted.getOrInsertComputed(isShared ? Math.floor(nowMs / 1_000) : origin.connectionId, () => {
      const noted: NotedConsumer = {
        client: `${origin.clientId ?? ""}/${origin.clientHost}`,
        connectionId: isShared ? null : origin.connectionId,
        offset: Infinity,
        beganMs: nowMs,
        fetchedMs: nowMs,
        leaderEpoch: -1,
        highWatermark: -1,
        isIdle: false,
        closedMs: Infinity,
      };
      const closed = (): void => {
        noted.closedMs = this.clock.ticksMs();
      };
      if (!isShared) noted.forget = origin.onClose(closed);
      return noted;
    });
  }
}
