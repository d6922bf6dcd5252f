/** Finds a handler that has made no progress for too long. It sets one timer for each timeout, not for each message. */
import type { Client } from "../../client.ts";
import type { RunningHandler } from "./handlers.ts";

export interface ProgressWatch {
  readonly client: Client;
  readonly running: ReadonlySet<RunningHandler>;
  readonly timeoutMs: number;
  /** When the group's coordinator was last unavailable. A handler that waits for the same cluster is not stuck. */
  lastOutageMs(): number;
}

const POLL_MS = 50;

const stuckFromMs = (watch: ProgressWatch, { progressMs }: RunningHandler): number =>
  Math.max(progressMs, watch.lastOutageMs()) + watch.timeoutMs;

/** Resolves with the stuck handler, or with null when the client is closed. */
export async function findStuckHandler(watch: ProgressWatch): Promise<RunningHandler | null> {
  const { client, running, timeoutMs } = watch;
  while (!client.isClosed) {
    const nowMs = client.ports.clock.ticksMs();
    let dueMs = nowMs + timeoutMs;
    for (const handler of running) {
      dueMs = Math.min(dueMs, stuckFromMs(watch, handler));
      if (dueMs <= nowMs) return handler;
    }
    await client.sleep(dueMs - nowMs);
  }
  return null;
}

/** Resolves when each handler has returned or is stuck, or when the client is closed. */
export async function onlyStuckHandlersRun(watch: ProgressWatch): Promise<void> {
  const { client, running, timeoutMs } = watch;
  const isHealthy = ({ progressMs }: RunningHandler): boolean => progressMs + timeoutMs > client.ports.clock.ticksMs();
  while (!client.isClosed && [...running].some(isHealthy)) await client.sleep(POLL_MS);
}
