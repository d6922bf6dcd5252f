/**
 * Stores a partition's former ISR and its overruled replicas in a tagged field of its PartitionRecord and
 * PartitionChangeRecord, at every feature level. Each record has both lists whole. A record without the field empties
 * them, so a controller that does not know them cannot leave outdated ones. The rule for the first election after an
 * import has a second field, which works the same way.
 */

import type { PartitionRecord } from "../../../../protocol/generated/records/metadata/partition-record.ts";
import type { PartitionRegistration } from "../image.ts";

type InImage = Pick<PartitionRegistration, "formerIsr" | "overruled" | "firstElection">;
type InRecord = Pick<PartitionRecord, "formerReplicas" | "firstElection">;

/** A record has the field only if a list has an entry. */
export function formerIsrField({ formerIsr = [], overruled = [], firstElection }: InImage): InRecord {
  return {
    ...(formerIsr.length + overruled.length === 0 ? {} : { formerReplicas: { formerIsr, overruled } }),
    ...(firstElection === undefined ? {} : { firstElection }),
  };
}

/** The image has only the lists that are not empty. */
export function formerIsrIn({ formerReplicas, firstElection }: InRecord): InImage {
  const { formerIsr = [], overruled = [] } = formerReplicas ?? {};
  return {
    ...(formerIsr.length === 0 ? {} : { formerIsr }),
    ...(overruled.length === 0 ? {} : { overruled }),
    ...(firstElection === undefined ? {} : { firstElection }),
  };
}
