/** How a seed makes a history of a Streams application. */
import type { Dice } from "../../../../base/testing/dice.ts";
import { type History, stepsOf } from "../../../../base/testing/model.ts";
import { PLACES, type Setup, type Step, StreamsHistory } from "../history.ts";
import { type NewRecord, randomRecord } from "../inputs.ts";
import { KEYS, randomOutput, STREAM_TOPICS } from "../programs.ts";
import { StreamsCluster } from "../streams-cluster.ts";

const STEP_COUNT = 24;

export function randomHistory(dice: Dice): History<Setup, Step> {
  const setup: Setup = {
    nodeCount: dice.chance(0.15) ? 3 : 1,
    partitionCount: dice.between(1, 3),
    behindDays: dice.chance(0.1) ? 3 : 0,
    outputs: Array.from({ length: dice.between(1, 3) }, () => randomOutput(dice)),
  };
  // Each history has only some kinds of faults, so that one remedy does not hide what another fault has done.
  const some = (weight: number): number => (dice.chance(0.45) ? weight : 0);
  const records = (): NewRecord[] => Array.from({ length: dice.between(1, 14) }, () => randomRecord(dice));
  const place = (): number => dice.below(PLACES);
  // Beyond the transaction's timeout, and beyond the session's.
  const ms = (): number => dice.pick([300, 3_000, 15_000, 15_000, 50_000]);
  const slowRecord = (): NewRecord => [dice.pick(STREAM_TOPICS), dice.pick(KEYS), 2, dice.pick(KEYS), ms()];
  const longStop = (): Step => ({
    kind: "longStop",
    days: dice.pick([3, 3, 9, 40]),
    isKilled: dice.chance(0.2),
    losesFiles: dice.chance(0.25),
    meanwhile: dice.chance(0.7) ? records() : [],
  });
  const steps = stepsOf<Step>(dice, STEP_COUNT, [
    [30, () => ({ kind: "produce", records: records() })],
    [2, () => ({ kind: "abort", records: records() })],
    [2, () => ({ kind: "ticks" })],
    [7, () => ({ kind: "nextWindow" })],
    [12, () => ({ kind: "settle" })],
    [6, () => ({ kind: "wait", ms: dice.pick([20, 100, 150, 1_000, 11_000]) })],
    [some(8), () => ({ kind: "start", place: place() })],
    [some(4), () => ({ kind: "close", place: place() })],
    [some(5), () => ({ kind: "kill", place: place(), losesFiles: dice.chance(0.5) })],
    [some(3), () => ({ kind: "freeze", place: place(), ms: ms() })],
    [some(3), () => ({ kind: "failover", node: dice.below(3), ms: ms() })],
    [some(3), () => ({ kind: "produce", records: [...records(), slowRecord(), ...records()] })],
    [some(2), () => ({ kind: "addPartitions", rewritesLabels: dice.chance(0.6), resets: dice.chance(0.5) })],
    [some(2), () => ({ kind: "reset" })],
    [some(5), longStop],
  ]);
  return { setup, steps };
}

/** Returns the hash of the run's trace. `MODEL_TRACE=1` prints its events. */
export function runStreamsHistory(
  { setup, steps }: History<Setup, Step>,
  seed: number = 1,
  count: (event: string) => void = () => {},
): string {
  const print = process.env.MODEL_TRACE ? console.log : null;
  return StreamsCluster.run({ seed, size: setup.nodeCount, print }, (cluster) =>
    new StreamsHistory(cluster, setup, count).run(steps),
  );
}
