/**
 * Where consumers fetch in one replica, so that the disk budget deletes nothing ahead of them. A position is noted when
 * a fetch reads the partition. While the partition is idle in a fetch session, its position costs nothing.
 *
 * A consumer that has left the partition, as after a rebalance, looks like one that is still processing its last
 * records: both stay connected and do not fetch. A fetch names no group, and client ids may be shared, so both count.
 */
import type { Clock } from "../../../../base/ports.ts";

/** The default of `max.poll.interval.ms`: a consumer may process records for this long before it fetches again. */
export const POLL_INTERVAL_MS = 300_000;
/**
 * A consumer whose last fetch got no records has none to process. This is below Java's `delivery.timeout.ms`, so that
 * producers outlast the position that such a member leaves behind in a rebalance.
 */
const AT_END_MS = 60_000;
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
  offset: number;
  fetchedMs: number;
  /** Its last fetch was at the end of the partition. */
  isAtEnd: boolean;
  /** The partition is idle in its fetch session, which updates `fetchedMs` when that ends. */
  isIdle: boolean;
  /** Infinity while it is connected. */
  closedMs: number;
  forget?: () => void;
}

export class ConsumerPositions {
  private readonly clock: Pick<Clock, "ticksMs">;
  /** By connection id. The fetches over HTTP are noted by the second in which they arrive. */
  private readonly noted = new Map<string | number, NotedConsumer>();
  private expiredMs = -Infinity;

  constructor(clock: Pick<Clock, "ticksMs">) {
    this.clock = clock;
  }

  note(origin: FetchOrigin, offset: number, isAtEnd: boolean): void {
    const nowMs = this.clock.ticksMs();
    const noted = this.of(origin);
    if (noted === undefined) {
      this.add(origin, offset, isAtEnd, nowMs);
      return;
    }
    noted.offset = offset;
    noted.fetchedMs = nowMs;
    noted.isAtEnd = isAtEnd;
  }

  of({ connectionId }: FetchOrigin): NotedConsumer | undefined {
    return this.noted.get(connectionId);
  }

  /** The consumers that still count. It forgets the others. */
  current(): NotedConsumer[] {
    const nowMs = this.clock.ticksMs();
    this.expiredMs = nowMs;
    for (const [key, { fetchedMs, closedMs, isAtEnd, isIdle, forget }] of this.noted) {
      const countsMs = isAtEnd ? AT_END_MS : POLL_INTERVAL_MS;
      if (nowMs <= closedMs + RECONNECT_MS && (isIdle || nowMs <= fetchedMs + countsMs)) continue;
      forget?.();
      this.noted.delete(key);
    }
    return [...this.noted.values()];
  }

  private add(origin: FetchOrigin, offset: number, isAtEnd: boolean, nowMs: number): void {
    if (nowMs - this.expiredMs > RECONNECT_MS) this.current();
    const client = `${origin.clientId ?? ""}/${origin.clientHost}`;
    const noted: NotedConsumer = { client, offset, fetchedMs: nowMs, isAtEnd, isIdle: false, closedMs: Infinity };
    // The readers of an HTTP gateway cannot be told apart, in this process or on its connection from another broker.
    // So the lowest offset of each second counts as a reader that has just disconnected.
    if (origin.clientPort === undefined || /^broker-\d+-http$/.test(origin.clientId ?? "")) {
      const second = Math.floor(nowMs / 1_000);
      const lowest = this.noted.getOrInsert(second, noted);
      lowest.offset = Math.min(lowest.offset, offset);
      lowest.closedMs = nowMs;
      return;
    }
    noted.forget = origin.onClose(() => {
      noted.closedMs = this.clock.ticksMs();
    });
    this.noted.set(origin.connectionId, noted);
  }
}
