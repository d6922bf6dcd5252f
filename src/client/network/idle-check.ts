/**
 * Checks a connection that has been idle, before it carries another request. A NAT or load balancer may have dropped it
 * without telling either side, and a request would then wait for its whole timeout.
 *
 * The check is an ApiVersions request. If its response is overdue, a second connection shows whether the peer is only
 * slow: a paused broker responds on neither, and then on both. No other request is sent meanwhile, so replacing the
 * connection cannot duplicate one.
 */
import type { Cancel, Clock } from "../../../base/ports.ts";

/** Longer than the usual time between heartbeats, and far below the idle timeout of any NAT. */
export const IDLE_MS = 6_000;
const RESPONSE_WAIT_MS = 750;
/** A peer that resumes may serve the second connection first. */
const GRACE_MS = 200;

export interface IdleCheck {
  readonly clock: Clock;
  /** Opens the second connection, and calls back when the peer has responded on it or it has failed. */
  probe(onEnd: () => void): Cancel;
  onDead(): void;
}

/** Call it when the check is sent. Call the result when its response arrives, or the connection closes. */
export function watchIdleCheck({ clock, probe, onDead }: IdleCheck): Cancel {
  let cancelProbe: Cancel = () => {};
  let cancelTimer = clock.after(RESPONSE_WAIT_MS, () => {
    cancelProbe = probe(() => {
      cancelTimer = clock.after(GRACE_MS, onDead);
    });
  });
  return () => {
    cancelProbe();
    cancelTimer();
  };
}
