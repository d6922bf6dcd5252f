/** Runs some of Apache's tests against Odradek, and compares the results with verdicts.json. */

import { expect, test } from "bun:test";
import { join } from "node:path";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { available, cache, folder, jars } from "../../../tests/harness/place.ts";
import { SUITE_JARS } from "./jvm.ts";
import { staysOnLoopback } from "./loopback.ts";
import { runMethods } from "./runner.ts";
import { isRepeated, mismatches, readVerdicts, type Verdict } from "./verdicts.ts";
import type { TestResult } from "./worker.ts";

/** The number of files in lanes/. */
export const LANE_COUNT = 8;

/**
 * These four expect dozens of requests to finish within the assignment interval of one second, so they fail on a busy
 * machine. The lanes run their twins in WithAssignmentBatchingDisabledTest, which have no such interval.
 */
const TIMED = /ConsumerProtocolMigrationTest#testOnlineMigrationWith\w+Members$/;

/** One of SslProducerSendTest's tests spends two CPU minutes on RSA keys, and four JVMs may share two cores. */
const TEST_TIMEOUT_MS = 480_000;

export const suiteAvailable = (): boolean => available("Java with Apache Kafka's test jars", jars(SUITE_JARS) !== null);

export async function expectVerdicts(chosen: readonly Verdict[], jobs: number): Promise<void> {
  const byMethod = Map.groupBy(readVerdicts(), ({ method }) => method);
  const runs = [...Map.groupBy(chosen, ({ method }) => method)].map(([method, verdicts]) => {
    const variants = (byMethod.get(method) ?? []).map(({ variant }) => variant);
    return { method, leftOut: variants.filter((variant) => !verdicts.some((each) => each.variant === variant)) };
  });
  const logs = folder(join(cache, "apache-suite", "odradek"));
  const results: TestResult[] = [];
  await runMethods(runs, {
    against: "odradek",
    jobs,
    timeoutMs: TEST_TIMEOUT_MS,
    logs,
    onResult: (one) => results.push(one),
  });
  expect(results.length).toBeGreaterThan(0);
  expect(mismatches(chosen, results), `The logs are in ${logs}`).toEqual([]);
}

/** Lane 1 of 8 takes the first method, the ninth and so on, which spreads the slow classes over all lanes. */
export function longLane(lane: number): void {
  const methods = Map.groupBy(readVerdicts().filter(isRepeated), ({ method }) => method);
  const chosen = [...methods]
    .filter(([method], index) => index % LANE_COUNT === lane - 1 && staysOnLoopback(method) && !TIMED.test(method))
    .flatMap(([, verdicts]) => verdicts);
  test.skipIf(!isLong || !suiteAvailable())(
    `${chosen.length} of Apache's tests have their verdicts ${LONG_ONLY}`,
    () => expectVerdicts(chosen, 4),
    24 * 60_000,
  );
}
