/**
 * Holds the requests to a coordinator that may have been replaced, until its followers have shown that it was not
 * (ADR 81). From its memory it would otherwise return an old offset, or reject the commit of a transaction that its
 * successor began. After a false alarm the wait is two fetches long.
 */
import type { Clock } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { watchFetchesOfIsr } from "../../partition/leader/confirmation.ts";
import type { Replica } from "../../partition/replica.ts";

/** As long as a coordinator's write waits for the same followers by default. */
export const CONFIRMATION_MS = 5_000;
const POLL_MS = { first: 2, max: 100 };

export interface CoordinatorCheckOptions {
  readonly clock: Clock;
  /** `NodeHealth.mayLackMetadata` */
  readonly isInDoubt: () => boolean;
  readonly replicasOf: (topic: string) => Iterable<Replica>;
}

export class CoordinatorCheck {
  readonly #options: CoordinatorCheckOptions;
  /** By topic. A round says nothing about a request that arrives after its start, so those share the next round. */
  readonly #rounds = new Map<string, { readonly running: Promise<void>; next: Promise<void> | null }>();

  constructor(options: CoordinatorCheckOptions) {
    this.#options = options;
  }

  /**
   * Null if there is no doubt. Otherwise it resolves when this broker knows, for each partition of the topic, that it
   * still leads it or that it does not. It rejects with COORDINATOR_NOT_AVAILABLE, for which clients look again.
   */
  whenConfirmed(topic: string): Promise<void> | null {
    if (!this.#options.isInDoubt()) return null;
    const round = this.#rounds.get(topic);
    if (round === undefined) return this.#begin(topic);
    round.next ??= round.running.then(() => this.#begin(topic));
    return round.next;
  }

  #begin(topic: string): Promise<void> {
    const running = this.#confirm(topic).finally(() => this.#rounds.delete(topic));
    this.#rounds.set(topic, { running, next: null });
    return running;
  }

  async #confirm(topic: string): Promise<void> {
    const { clock, replicasOf, isInDoubt } = this.#options;
    const startedMs = clock.ticksMs();
    let open = Array.from(replicasOf(topic), (replica) => ({ replica, isConfirmed: watchFetchesOfIsr(replica) }));
    while (isInDoubt()) {
      open = open.filter(
        ({ replica, isConfirmed }) => replica.isLeader && (replica.followers?.isCutOff || !isConfirmed()),
      );
      if (open.length === 0) return;
      const waitedMs = clock.ticksMs() - startedMs;
      if (waitedMs >= CONFIRMATION_MS) {
        const message = `This broker may no longer lead ${open[0]?.replica.name}: not all in-sync followers fetch from it`;
        throw new KafkaError("COORDINATOR_NOT_AVAILABLE", message);
      }
      await sleep(clock, Math.min(POLL_MS.max, POLL_MS.first + waitedMs / 4));
      for (const { replica } of open) replica.followerFetches.wakeAll();
    }
  }
}
