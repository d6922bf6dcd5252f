import { expect, test } from "bun:test";
import { ElectionCounts } from "./election-counts.ts";
import { NO_LEADER, RECOVERING } from "./image.ts";

const topicWith = (partition) => ({ partitions: new Map([[0, { elr: [], leaderRecoveryState: 0, ...partition }]]) });

test.each([
  ["a clean election", { leader: 1 }, { leader: 2 }, [0, 0]],
  ["an unclean election", { leader: NO_LEADER }, { leader: 2, leaderRecoveryState: RECOVERING }, [1, 0]],
  ["an election from the ELR", { leader: NO_LEADER, elr: [2] }, { leader: 2 }, [0, 1]],
  ["a change during recovery", { leader: 2 }, { leader: 2, leaderRecoveryState: RECOVERING }, [0, 0]],
  ["the loss of a recovering leader", { leader: 2 }, { leader: NO_LEADER, leaderRecoveryState: RECOVERING }, [0, 0]],
])("%s", (_, was, is, expected) => {
  const counts = new ElectionCounts();
  counts.changed({ changedTopics: [{ before: topicWith(was), after: topicWith(is), partitions: [0] }] });
  expect([counts.unclean, counts.fromEligibleReplicas]).toEqual(expected);
});
