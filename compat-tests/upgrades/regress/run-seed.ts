/** One seed: the baseline builds the cluster, and both sides run its day at the same time, under the same load. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../base/message-of.ts";
import { hasBtrfs } from "../../../tests/harness/loop-device.ts";
import { mayHaveOwnNetwork, runInOwnNetwork } from "../../../tests/harness/own-network.ts";
import { cache, folder, has, temporary } from "../../../tests/harness/place.ts";
import { findPostgres } from "../../../tests/harness/postgres.ts";
import { isSeaweedFsInstalled } from "../../../tests/harness/seaweedfs.ts";
import type { RegressionPlan } from "./plan.ts";
import type { SideJob } from "./side.ts";
import { type DayResult, type PairedDays, regressionsIn } from "./verdict.ts";

export interface SeedOptions {
  /** Built checkouts. */
  readonly baseline: string;
  readonly candidate: string;
  /** The day is repeated up to so many times, for as long as the candidate looks worse. */
  readonly rounds: number;
  /** Gets the nodes' logs and the counts. */
  readonly logs: string;
}

/** It only ends a side that hangs. On two slow cores, the day of seed 4 takes more than 14 minutes. */
export const SIDE_TIMEOUT_MS = 30 * 60_000;

export const canRunSeeds = (): boolean =>
  hasBtrfs &&
  mayHaveOwnNetwork() &&
  has("kcat") &&
  existsSync(join(cache, "python/bin/python")) &&
  has("java") &&
  findPostgres() !== null &&
  isSeaweedFsInstalled();

export async function runSeed(plan: RegressionPlan, options: SeedOptions): Promise<PairedDays[]> {
  const { baseline, candidate } = options;
  const logs = folder(options.logs, `seed-${plan.seed}`);
  const { path, remove } = temporary("regress", "/dev/shm");
  using _ = { [Symbol.dispose]: remove };
  process.once("exit", remove); // after an interrupt, the disk images would stay in memory
  const side = (task: SideJob["task"], tested: string, name: string): Promise<unknown> => {
    const job: SideJob = { task, plan, baseline, tested, home: folder(path, "cluster"), logs: join(logs, name) };
    return runInOwnNetwork(join(import.meta.dir, "side.ts"), [JSON.stringify(job)], SIDE_TIMEOUT_MS);
  };
  await side("build", baseline, "build");
  const rounds: PairedDays[] = [];
  do {
    const round = rounds.length + 1;
    // A candidate that does not start, or hangs, is a regression. If the baseline does, the run cannot be made.
    const unfinished = (error: unknown): DayResult => ({ counts: {}, notes: [], failure: messageOf(error) });
    const days = [
      side("day", baseline, `baseline-${round}`),
      side("day", candidate, `candidate-${round}`).catch(unfinished),
    ];
    await Promise.allSettled(days); // so that neither outlives its folder
    rounds.push((await Promise.all(days)) as unknown as PairedDays);
    writeFileSync(join(logs, "counts.json"), JSON.stringify(rounds));
  } while (rounds.length < options.rounds && regressionsIn(rounds).length > 0 && rounds.at(-1)?.[1].failure === null);
  return rounds;
}
