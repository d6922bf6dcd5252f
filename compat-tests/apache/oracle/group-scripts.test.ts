/**
 * Our scripts for share and streams groups, transactions, client metrics and latency, against Odradek, give the exit
 * code and standard output that Apache's give against Apache Kafka. Those are recorded, so `npm test` starts no JVM. A
 * long run checks the recording, and runs our scripts against Apache Kafka too.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { isLong } from "../../../base/testing/long.ts";
import { startApache } from "../../../tests/harness/brokers.ts";
import { RELEASE } from "../../../tests/harness/java.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { Recording } from "../../../tests/harness/recording.ts";
import { ScriptHost } from "../../../tests/harness/script-host.ts";
import { startOdradek } from "./first-producer-id.ts";
import { type Compared, steps } from "./group-script-steps.ts";
import { ownScripts } from "./own-scripts.ts";
import { printed, type Side, titleOf } from "./printed.ts";
import type { Own } from "./raw/case.ts";
import { loadDefinitions } from "./raw/fill.ts";
import { allHaveLearned, allHavePublished } from "./raw/learned.ts";
import { runCase } from "./raw/run.ts";

const have = apacheAvailable() && loadDefinitions();
const recording = new Recording<string>("group-scripts", [
  "compat-tests/apache/oracle/{group-script-steps,group-scripts.test,printed,normalise,own-scripts}.ts",
]);

/** The members only join: their sessions must outlast the test. */
const settings = Object.fromEntries(
  ["share", "streams"].flatMap((type) =>
    ["session", "max.session"].map((name) => [`group.${type}.${name}.timeout.ms`, "900000"]),
  ),
);

/** Times and durations differ. A masked cell keeps its width, so that the columns are still compared. */
async function output(side: Side, step: Compared, index: number): Promise<string> {
  // The address must stand before a subcommand.
  const run = (script, args) => side.host.run(script, [...args.slice(-2), ...args.slice(0, -2)]);
  const { contract } = await printed({ ...side, host: { ...side.host, run } }, step, index);
  if (step.script === "kafka-e2e-latency") return contract.replace(/\d+\.\d+(?= ms|$)|(?<=th = )\d+/gm, "<ms>");
  if (step.script !== "kafka-transactions") return contract;
  return contract
    .replace(/(?<=\b\d{13} *\t)\d[\d ]{20}(?=\t)/g, "<duration>".padEnd(21))
    .replace(/\b\d{13}\b/g, "<time>".padEnd(13));
}

describe.skipIf(!have)("our scripts print what Apache's do", () => {
  /** Apache's scripts on Apache's broker come first, unless the recording stands in. */
  const sides: (Side & { readonly own: Own })[] = [];
  async function startSide(start: typeof startApache, host: Side["host"]): Promise<void> {
    sides.push({ broker: await start({ features: RELEASE, settings }), host, own: new Map() });
  }
  beforeAll(async () => {
    if (recording.isLive) await startSide(startApache, new ScriptHost());
    await startSide(startOdradek, ownScripts);
    if (isLong) await startSide(startApache, ownScripts);
  });
  afterAll(async () => {
    for (const { host, broker } of sides) {
      await host.stop();
      await broker.dispose();
    }
    recording.save();
  });

  const settled = recording.isLive ? allHavePublished : allHaveLearned;
  steps.forEach((step, index) => {
    if (Array.isArray(step)) return;
    const title = `${index} ${titleOf(step)}`;
    test(title, async () => {
      const asks = steps.slice(steps.findLastIndex((each, at) => at < index && !Array.isArray(each)) + 1, index).flat();
      const results = await Promise.all(
        sides.map(async (side) => {
          if (asks.length > 0) await runCase(side.broker, { title, steps: asks }, [], [], { own: side.own });
          await settled(side.broker, [side.broker]);
          return output(side, step, index);
        }),
      );
      const [theirs, ...ours] = recording.isLive ? results : [recording.get(title), ...results];
      const recorded = recording.isLive && recording.put(title, theirs);
      if (recorded) expect(recorded, "the recording is right").toBe(theirs);
      expect(theirs, "the step shows what it is for").toMatch(step.shows ?? /^exit/);
      for (const each of ours) expect(each).toBe(theirs);
    });
  });
});
