/**
 * The timers of one shard, by key. Setting a key again replaces its timer. Postponing a deadline, as every heartbeat
 * does, creates no clock timer: the existing one fires, sees the later deadline and is set again.
 */

import { NameMap } from "../../../base/name-map.ts";
import type { Cancel, Clock } from "../../../base/ports.ts";
import { BACKGROUND, schedulerOf, type WorkKind } from "../../../base/scheduler.ts";
import type { TimerChange } from "./outcome.ts";

/** A timer that fires this late shows that the process was paused or stalled. */
const STALLED_MS = 1_000;
/** The default heartbeat interval of clients. */
const HEARTBEAT_MS = 3_000;

const TIMER_STEPS = 4;

interface Armed<Event> {
  event: Event;
  deadlineMs: number;
  /** When the clock's timer fires. Never later than the deadline. */
  firesMs: number;
  cancel: Cancel;
}

export class Timers<Event> {
  private readonly clock: Clock;
  private readonly kind: WorkKind;
  private readonly fire: (event: Event, key: string) => void;
  private readonly armed = new NameMap<Armed<Event>>();

  constructor(clock: Clock, fire: (event: Event, key: string) => void, work = "coordinator timers") {
    this.kind = { name: work, priority: BACKGROUND, steps: TIMER_STEPS };
    this.clock = clock;
    this.fire = fire;
  }

  get size(): number {
    return this.armed.size;
  }

  set({ key, afterMs, event, unlessSet = false }: TimerChange<Event>): void {
    if (event === null) {
      this.cancel(key);
      return;
    }
    const deadlineMs = this.clock.ticksMs() + afterMs;
    const timer = this.armed.get(key);
    if (timer !== undefined && unlessSet) return;
    if (timer !== undefined && timer.firesMs <= deadlineMs) {
      timer.event = event;
      timer.deadlineMs = deadlineMs;
      return;
    }
    timer?.cancel();
    this.arm(key, event, deadlineMs, afterMs);
  }

  cancelAll(): void {
    for (const timer of this.armed.values()) timer.cancel();
    this.armed.clear();
  }

  private cancel(key: string): void {
    this.armed.get(key)?.cancel();
    this.armed.delete(key);
  }

  private arm(key: string, event: Event, deadlineMs: number, afterMs: number): void {
    const cancel = this.clock.after(afterMs, () => this.wake(key));
    this.armed.set(key, { event, deadlineMs, firesMs: deadlineMs, cancel });
  }

  private wake(key: string): void {
    const timer = this.armed.get(key);
    if (timer === undefined) return;
    const nowMs = this.clock.ticksMs();
    const leftMs = timer.deadlineMs - nowMs;
    if (leftMs > 0) {
      this.arm(key, timer.event, timer.deadlineMs, leftMs);
      return;
    }
    if (leftMs <= -STALLED_MS) {
      // After a stall, heartbeats may be waiting in the sockets, or another broker may be the coordinator. Process
      // those before expiring a member.
      this.arm(key, timer.event, nowMs + HEARTBEAT_MS, HEARTBEAT_MS);
      return;
    }
    // Thousands of sessions may expire together. A heartbeat can still postpone a timer that waits for the scheduler.
    schedulerOf(this.clock).run(this.kind, () => {
      if (this.armed.get(key) !== timer) return;
      const postponedMs = timer.deadlineMs - this.clock.ticksMs();
      if (postponedMs > 0) this.arm(key, timer.event, timer.deadlineMs, postponedMs);
      else {
        this.armed.delete(key);
        this.fire(timer.event, key);
      }
    });
  }
}
