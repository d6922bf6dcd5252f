/** The clocks of one process. Monotonic time is the simulation's time; the wall clock may drift and jump. */
import type { Cancel, Clock } from "../../base/ports.ts";
import { stackOf } from "../../base/stack.ts";
import type { Dice } from "../../base/testing/dice.ts";
import type { Life, World } from "./world.ts";

/** 2026-01-01, so that no timestamp is special. */
const EPOCH_MS = 1_767_225_600_000;

/** Wall time without drift or jumps, for file modification times. */
export const trueTimeMs = ({ nowMs }: World): number => Math.floor(EPOCH_MS + nowMs);

/** The wall clock of one host, which outlives its processes. */
export class WallClock {
  offsetMs = 0;
  /** Milliseconds gained per millisecond. */
  drift = 0;
  /** Its jumps stand for time that has passed, so a node follows them at once, as it does the test broker's clock. */
  isTrusted = false;
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
  }

  jump(byMs: number): void {
    this.offsetMs += byMs;
  }

  nowMs(): number {
    return Math.floor(EPOCH_MS + this.world.nowMs * (1 + this.drift) + this.offsetMs);
  }
}

/** Sets all clocks right. */
export function resetClocks(clocks: readonly WallClock[]): void {
  for (const clock of clocks) {
    clock.drift = 0;
    clock.offsetMs = 0;
  }
}

export class SimClock implements Clock {
  private readonly world: World;
  private readonly life: Life;
  private readonly wall: WallClock;
  private readonly dice: Dice;
  private readonly startedMs: number;
  private endings: (() => void)[] = [];

  constructor(world: World, life: Life, wall: WallClock, dice: Dice) {
    this.world = world;
    this.life = life;
    this.wall = wall;
    this.dice = dice;
    this.startedMs = world.nowMs;
  }

  get isShared(): boolean {
    return this.wall.isTrusted;
  }

  nowMs(): number {
    return this.wall.nowMs();
  }

  ticksMs(): number {
    return this.world.nowMs - this.startedMs;
  }

  after(delayMs: number, fire: () => void): Cancel {
    const lateMs = this.dice.unit() * 0.2;
    return this.world.at(Math.max(0, delayMs) + lateMs, fire, this.life);
  }

  /** A turn may take a moment, so that several inputs can share its end. */
  turnEnd(run: () => void): void {
    if (this.endings.push(run) > 1) return;
    const lengthMs = this.dice.chance(0.5) ? 0 : this.dice.unit() * 0.3;
    this.world.at(lengthMs, () => this.endTurn(), this.life);
  }

  private endTurn(): void {
    const endings = this.endings;
    this.endings = [];
    for (const run of endings) {
      try {
        run();
      } catch (failure) {
        if (!this.life.doomed) this.world.fail("no callback fails", stackOf(failure));
      }
    }
  }
}
