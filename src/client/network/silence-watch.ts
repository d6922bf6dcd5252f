/**
 * Detects a connection that a network outage has left in TCP's retransmission backoff. Each retransmission waits twice
 * as long as the last, so after an outage of 14 s the connection stays silent for 11 s more.
 *
 * While a response is overdue or a long poll lasts, new connections probe the peer. If a probe fails and a later one
 * succeeds, the network was down and is back. A peer that is only slow or stopped passes every probe, because its
 * kernel accepts them. A probe does not wait for a TLS handshake, which takes long on an overloaded peer.
 */
import type { Address, Cancel, Clock, Net } from "../../../base/ports.ts";

/** How overdue a response is at the first probe. A probe that takes longer has failed, and the next starts at once. */
const PROBE_MS = 500;
/** Between successful probes, and before the first during a long poll. TCP recovers soon from a shorter outage. */
const INTERVAL_MS = 1_500;
/** The old connection may recover by itself at the same moment. */
const GRACE_MS = 50;
/** A timer that is this much too early is set again. On a quiet connection it would wake the process for nothing. */
const STALE_TIMER_MS = 100;

export class SilenceWatch {
  private readonly net: Pick<Net, "connect">;
  private readonly clock: Clock;
  private readonly address: Address;
  private readonly onStuck: () => void;
  /** Infinite while nothing is expected. */
  private probeAtMs = Number.POSITIVE_INFINITY;
  private timerAtMs = Number.POSITIVE_INFINITY;
  private wasUnreachable = false;
  private cancelTimer: Cancel = () => {};
  private cancelProbe: Cancel | null = null;

  constructor(net: Pick<Net, "connect">, clock: Clock, address: Address, onStuck: () => void) {
    this.net = net;
    this.clock = clock;
    this.address = address;
    this.onStuck = onStuck;
  }

  /** The peer should send something within this time. On a busy connection, most calls leave the timer as it is. */
  expect(waitMs: number, isConnecting = false): void {
    this.rest();
    this.wasUnreachable = isConnecting; // the connection attempt itself is the first probe
    this.probeAtMs = this.clock.ticksMs() + Math.min(waitMs + PROBE_MS, INTERVAL_MS);
    if (this.probeAtMs < this.timerAtMs || this.probeAtMs > this.timerAtMs + STALE_TIMER_MS) this.setTimer();
  }

  /** Nothing is expected. */
  rest(): void {
    this.probeAtMs = Number.POSITIVE_INFINITY;
    this.cancelProbe?.();
    this.cancelProbe = null;
  }

  stop(): void {
    this.rest();
    this.cancelTimer();
    this.timerAtMs = Number.POSITIVE_INFINITY;
  }

  private setTimer(): void {
    this.cancelTimer();
    this.timerAtMs = this.probeAtMs;
    this.cancelTimer = this.clock.after(this.probeAtMs - this.clock.ticksMs(), () => {
      const isDue = this.probeAtMs <= this.timerAtMs;
      this.timerAtMs = Number.POSITIVE_INFINITY;
      if (isDue) this.probe();
      else if (this.probeAtMs < Number.POSITIVE_INFINITY) this.setTimer();
    });
  }

  private probe(): void {
    const { clock } = this;
    let isReached = false;
    let isOver = false;
    let cancel = clock.after(PROBE_MS, () => {
      this.cancelProbe?.();
      this.wasUnreachable = true;
      this.probe();
    });
    const reached = (): void => {
      if (isOver || isReached) return;
      isReached = true;
      link.destroy();
      cancel();
      cancel = this.wasUnreachable ? clock.after(GRACE_MS, this.onStuck) : clock.after(INTERVAL_MS, () => this.probe());
    };
    const link = this.net.connect(this.address, () => ({
      handshakeStarted: reached,
      opened: reached,
      data: () => {},
      drain: () => {},
      closed: () => {},
    }));
    this.cancelProbe = () => {
      isOver = true;
      cancel();
      if (!isReached) link.destroy();
    };
  }
}
