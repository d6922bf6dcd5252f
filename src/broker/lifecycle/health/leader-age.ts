/** Whether the quorum's leader was elected so recently that a working voter may not have fetched from it yet. */
import type { Cancel, Clock } from "../../../../base/ports.ts";
import { SILENT_MS } from "./voters.ts";

const LOOK_MS = 1_000;

interface Leadership {
  readonly leaderId: number | null;
  readonly epoch: number;
}

export class LeaderAge {
  readonly #clock: Pick<Clock, "after" | "ticksMs">;
  readonly #quorum: () => Leadership;
  #seen: Leadership = { leaderId: null, epoch: -1 };
  #sinceMs = 0;
  #cancelTimer: Cancel = () => {};

  constructor(clock: Pick<Clock, "after" | "ticksMs">, quorum: () => Leadership) {
    this.#clock = clock;
    this.#quorum = quorum;
    this.#look();
  }

  /** `epoch` is the one that the leader reports. */
  isNew(epoch: number): boolean {
    const { leaderId, epoch: seenEpoch } = this.#seen;
    return leaderId === null || epoch !== seenEpoch || this.#clock.ticksMs() - this.#sinceMs <= SILENT_MS;
  }

  stop(): void {
    this.#cancelTimer();
  }

  #look(): void {
    const { leaderId, epoch } = this.#quorum();
    if (leaderId !== this.#seen.leaderId || epoch !== this.#seen.epoch) this.#sinceMs = this.#clock.ticksMs();
    this.#seen = { leaderId, epoch };
    this.#cancelTimer = this.#clock.after(LOOK_MS, () => this.#look());
  }
}
