/** The public consumer against a model of what its application sees. `MODEL_TRACE=1` prints the events of a run. */
import type { Dice } from "../../../base/testing/dice.ts";
import { isLong } from "../../../base/testing/long.ts";
import { type Model, modelTest, stepsOf } from "../../../base/testing/model.ts";
import { manualStyles, RETRY_DELAYS_MS } from "./application.ts";
import { ApplicationHistory, type Setup, type Step } from "./application-history.ts";
import type { Behaviour } from "./application-model.ts";
import { ClientCluster } from "./client-cluster.ts";

function setupOf(dice: Dice): Setup {
  const style = dice.pick([
    "eachMessage",
    "eachMessage",
    "eachBatch",
    "concurrency",
    "concurrency",
    ...manualStyles,
    "collectedOffsets",
  ] as const);
  const isManual = manualStyles.some((each) => each === style);
  const commits = dice.pick([{}, {}, { autoCommitThreshold: 2 }, { autoCommitInterval: 500 }]);
  const hasRetryTopics = (style === "eachMessage" || style === "concurrency") && dice.chance(0.6);
  return {
    nodeCount: dice.chance(0.25) ? 3 : 1,
    protocol: dice.pick(["eager", "cooperative", "cooperative", "consumer", "range", "custom", "uniform"] as const),
    style,
    // Without automatic commits, only the member that has chosen the end of the log knows where that was.
    fromBeginning: isManual || dice.chance(0.4),
    retryDelaysMs: hasRetryTopics ? dice.pick([RETRY_DELAYS_MS, RETRY_DELAYS_MS, []]) : null,
    hasPattern: hasRetryTopics && dice.chance(0.3),
    hasShortRetention: hasRetryTopics && dice.chance(0.3),
    hasHandlerTimeout: !isManual && dice.chance(0.4),
    hasShutdownTimeout: dice.chance(0.4),
    sends: style !== "transaction" && dice.chance(0.4),
    options: style === "concurrency" ? commits : { ...commits, partitionsConsumedConcurrently: dice.between(1, 3) },
  };
}

function stepsFor(dice: Dice, { retryDelaysMs, hasHandlerTimeout, nodeCount }: Setup): Step[] {
  const behaviour = (): Behaviour =>
    dice.weighted<Behaviour>([
      [60, "quick"],
      [25, "slow"],
      [6, "failsOnce"],
      [2, "failsUntilCrash"],
      [retryDelaysMs ? 6 : 0, "poison"],
      [hasHandlerTimeout ? 3 : 1, "hangs"],
      [hasHandlerTimeout ? 2 : 0.5, "hangsForEver"],
    ]);
  const behaviours = () => Array.from({ length: dice.between(1, 8) }, behaviour);
  const member = () => dice.below(3);
  // Some outlast the session, the retries and the rebalance timeout.
  const ms = () => dice.pick([300, 3_000, 13_000]);
  return stepsOf<Step>(dice, 20, [
    [30, () => ({ kind: "produce", partition: dice.below(2), behaviours: behaviours() })],
    [1, () => ({ kind: "produce", partition: 2, behaviours: behaviours() })],
    [2, () => ({ kind: "abort" })],
    [4, () => ({ kind: "wait", ms: 1_500 })],
    [6, () => ({ kind: "settle" })],
    [10, () => ({ kind: "join" })],
    [4, () => ({ kind: "stop", member: member() })],
    [4, () => ({ kind: "shutDown", member: member() })],
    [2, () => ({ kind: "pause", member: member(), ms: ms() })],
    [2, () => ({ kind: "kill", member: member() })],
    [2, () => ({ kind: "freeze", member: member(), ms: ms() })],
    [2, () => ({ kind: "isolate", member: member(), ms: ms() })],
    [2, () => ({ kind: "outage", ms: dice.pick([2_000, 25_000, 70_000]) })],
    [1.5, () => ({ kind: "recreateTopic" })],
    [1.5, () => ({ kind: "startOver" })],
    [retryDelaysMs?.length ? 1.5 : 0, () => ({ kind: "deleteRetryTopic" })],
    [nodeCount === 3 ? 2 : 0, () => ({ kind: "killNode", member: member(), ms: ms() })],
    [nodeCount === 3 ? 4 : 0, () => ({ kind: "uncleanElection", ms: ms(), replacesMembers: dice.chance(0.5) })],
  ]);
}

const promptRetention = { "log.retention.check.interval.ms": "1000", "log.initial.task.delay.ms": "0" };

const application: Model<Setup, Step> = {
  generate(dice) {
    const setup = setupOf(dice);
    return { setup, steps: stepsFor(dice, setup) };
  },
  run({ setup, steps }, { seed, dice, count }) {
    const print = process.env.MODEL_TRACE ? console.log : null;
    const settings = setup.hasShortRetention ? promptRetention : {};
    ClientCluster.run({ seed, size: setup.nodeCount, print, settings }, (cluster) =>
      new ApplicationHistory(cluster, setup, dice, count).run(steps),
    );
  },
};

modelTest("the application gets every message, in order, and again only after a fault", application, {
  seeds: 12,
  longSeeds: 150,
  timeoutMs: 600_000,
  mustReach: [
    ...(isLong ? ["crash", "a key outlasted its retries", "a shutdown cut a handler off"] : []),
    ...(isLong ? ["a commit named another member's partition"] : []),
    "a handler timed out",
    "a retry topic was deleted",
    "dead letter",
    "a handler hung",
    "outage",
    "unclean election",
    "the topic was created again",
    "a new cluster",
  ],
});
