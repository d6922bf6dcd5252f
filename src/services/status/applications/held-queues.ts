/** Finds the share partitions of one leader whose oldest record keeps failing, or has long held up the later ones. */
import type { Clock } from "../../../../base/ports.ts";
import { eachFew, type Steps } from "../../../../base/slices.ts";
import type { LedPartition } from "../../../broker/share/partition/led-partition.ts";
import type { HeldQueue } from "../verdict/application-facts.ts";

/** The default of `share.delivery.count.limit`: Apache Kafka would have given the record up by now. */
const FAILURES_MIN = 5;

export class HeldQueues {
  readonly #clock: Pick<Clock, "nowMs">;
  /** The first check that has found this record failing, or holding up the others. */
  readonly #seen = new WeakMap<LedPartition, { readonly offset: number; readonly sinceMs: number }>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  *find(partitions: readonly LedPartition[], stallMs: number): Steps<HeldQueue[]> {
    const nowMs = this.#clock.nowMs();
    const held: HeldQueue[] = [];
    yield* eachFew(partitions, (led) => {
      const oldest = led.isCurrent ? led.oldestRecord : null;
      if (oldest === null || (oldest.failures === 0 && !oldest.blocksOthers)) return;
      const seen = this.#seen.get(led);
      const sinceMs = seen?.offset === oldest.offset ? seen.sinceMs : nowMs;
      this.#seen.set(led, { offset: oldest.offset, sinceMs });
      if (oldest.failures < FAILURES_MIN && !(oldest.blocksOthers && nowMs - sinceMs >= stallMs)) return;
      const { topic, partition } = led.replica;
      held.push({ group: led.groupId, topic, partition, sinceMs, ...oldest });
    });
    return held;
  }
}
