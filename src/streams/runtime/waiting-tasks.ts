/**
 * The tasks that this instance cannot run, because their next record needs a window that it has lost.
 *
 * After a long stop, each instance has the only copy of its former tasks' windows, and the first one to start gets all
 * tasks. So it leaves such a task alone, and goes on with the others. A member cannot return one task to its group, so
 * it leaves the group from time to time, and the other members then get that task too. Once an instance has processed
 * the old windows' records, any other can continue.
 *
 * No I/O.
 */
import type { Ports } from "../../../base/ports.ts";
import type { LostWindowsError } from "../errors.ts";

/** The other members learn of a task at their next heartbeat, within five seconds, and then have to open it. */
const TURN_MS = 10_000;

export class WaitingTasks {
  /** One of its tasks has begun from a local file with windows, so other instances may have the rest. */
  hasOwnWindows = false;
  readonly #ports: Pick<Ports, "clock" | "random">;
  readonly #patienceMs: number;
  /** By task: its last failure, and since when it has failed at that record. */
  readonly #failures = new Map<string, { readonly failure: LostWindowsError; readonly sinceMs: number }>();
  /** Those that have failed since the instance last joined. */
  readonly #current = new Set<string>();
  #leaveAtMs = Infinity;

  constructor(ports: Pick<Ports, "clock" | "random">, patienceMs: number) {
    this.#ports = ports;
    this.#patienceMs = patienceMs;
  }

  /** Differs between instances, so that they do not all leave at once. */
  get turnMs(): number {
    return TURN_MS + this.#ports.random.below(TURN_MS);
  }

  has(task: string): boolean {
    return this.#current.has(task);
  }

  /** The instance's files of such a task are no reason to get it. */
  hasFailed(task: string): boolean {
    return this.#failures.has(task);
  }

  /** @throws the failure, if no instance has got the task past this record in time */
  add(failure: LostWindowsError): void {
    const nowMs = this.#ports.clock.ticksMs();
    const earlier = this.#failures.get(failure.taskId);
    const sinceMs = earlier?.failure.message === failure.message ? earlier.sinceMs : nowMs;
    if (nowMs - sinceMs >= this.#patienceMs) throw failure;
    this.#failures.set(failure.taskId, { failure, sinceMs });
    this.#current.add(failure.taskId);
    this.#leaveAtMs = nowMs + (this.hasOwnWindows ? this.turnMs : 0);
  }

  /** The failure of an assigned task, once it is time to leave the group for it. */
  dueAmong(assigned: readonly string[]): LostWindowsError | null {
    if (this.#current.size === 0 || this.#ports.clock.ticksMs() < this.#leaveAtMs) return null;
    const task = assigned.find((id) => this.#current.has(id));
    return task === undefined ? null : (this.#failures.get(task)?.failure ?? null);
  }

  /** Another instance may have got the tasks further, so they are tried again. */
  left(): void {
    this.#current.clear();
  }
}
