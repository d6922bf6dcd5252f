/** Counts the leader elections in the changes that this node applies, as Kafka's ControllerStats. */
import type { ImageChanges } from "./changes.ts";
import { NO_LEADER, RECOVERING } from "./image.ts";

export class ElectionCounts {
  /** The leader was in neither the ISR nor the ELR. As in Kafka, that includes a last leader after its crash. */
  unclean = 0;
  fromEligibleReplicas = 0;

  /** The first image has only created topics, so the elections before startup are not counted. */
  changed({ changedTopics }: ImageChanges): void {
    for (const { before, after, partitions } of changedTopics) {
      for (const id of partitions) {
        const was = before.partitions.get(id);
        const is = after.partitions.get(id);
        if (was === undefined || is === undefined || is.leader === NO_LEADER || is.leader === was.leader) continue;
        if (was.elr.includes(is.leader)) this.fromEligibleReplicas++;
        else if (is.leaderRecoveryState === RECOVERING) this.unclean++;
      }
    }
  }
}
