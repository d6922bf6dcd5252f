/**
 * Every line that Apache's scripts print, against Apache Kafka and against Odradek, equal after the same
 * normalisation. Differences that are known stand in `scripts.known.json` with their reason; that list may only shrink.
 *
 * Odradek's own scripts must give the same exit code and standard output: every step against a second Odradek, and the
 * steps that change nothing against the same Apache broker. A long run gives them an Apache broker of their own.
 */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { isLong } from "../../base/testing/long.ts";
import { runCommand, startCommand } from "../../src/cli/tools/testing/run.ts";
import { startApache, startOdradek } from "../lib/brokers.ts";
import { RELEASE } from "../lib/java.ts";
import { apacheAvailable } from "../lib/place.ts";
import { ScriptHost } from "../lib/script-host.ts";
import { commandSteps } from "./command-steps.ts";
import { changesNothing, contractOf, hasOwnScript, ownScripts } from "./own-scripts.ts";
import { printed, type Side, titleOf } from "./printed.ts";
import { allHaveLearned } from "./raw/learned.ts";
import known from "./scripts.known.json";
import { steps as brokerSteps } from "./scripts.ts";

const have = apacheAvailable();
const steps = [...brokerSteps, ...commandSteps];
const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

describe.skipIf(!have)("what Apache's scripts print", () => {
  /** Apache's scripts on Apache's broker and on ours, then our scripts on each. */
  let sides: Side[] = [];
  beforeAll(async () => {
    const starts = [startApache, startOdradek, startOdradek, ...(isLong ? [startApache] : [])];
    const brokers = await Promise.all(starts.map((start) => start({ features: RELEASE, settings })));
    sides = brokers.map((broker, index) => ({ broker, host: index < 2 ? new ScriptHost() : ownScripts }));
  });
  afterAll(async () => {
    for (const side of sides) {
      await side.host.stop();
      await side.broker.dispose();
    }
  });

  const reasons = new Map(Object.entries(known as Record<string, string>));
  steps.forEach((step, index) => {
    const title = `${index} ${titleOf(step)}`;
    test(title, async () => {
      const isOwn = hasOwnScript(step.script);
      const asked = isOwn ? [...sides] : sides.slice(0, 2);
      if (isOwn && changesNothing(step)) asked.push({ ...sides[0], host: ownScripts });
      await Promise.all(sides.map(({ broker }) => allHaveLearned(broker, [broker])));
      const [theirs, ours, ...own] = await Promise.all(asked.map((side) => printed(side, step, index)));
      if (reasons.has(title)) {
        expect(ours.all, "is known to differ; if it no longer does, take it from the list").not.toBe(theirs.all);
      } else {
        // Usage errors list enum sets on standard error, in an order that differs from JVM to JVM.
        const part = commandSteps.includes(step) ? "contract" : "all";
        expect(ours[part]).toBe(theirs[part]);
      }
      for (const each of own) expect(each.contract, `our script printed\n${each.all}`).toBe(theirs.contract);
    });
  });

  test("our scripts describe a group with members as Apache's do", async () => {
    const { broker, host } = sides[0];
    const to = ["--bootstrap-server", broker.bootstrap, "--group", "live"];
    const members = ["one", "two"].map((name) =>
      startCommand("console-consumer", [...to, "--topic", "flags", "--command-property", `group.instance.id=${name}`]),
    );
    try {
      const isSettled = ([group]) =>
        group?.state === "Stable" && group.members.filter(({ assignment }) => assignment.length > 0).length === 2;
      while (
        !isSettled(JSON.parse((await runCommand("consumer-groups", [...to, "--describe", "--json"])).stdout || "[]"))
      ) {
        await Bun.sleep(20);
      }
      for (const line of [
        "--describe --members",
        "--describe --members --verbose",
        "--describe --state --verbose",
        "--reset-offsets --topic flags --to-earliest --execute",
        "--delete-offsets --topic flags",
        "--delete",
      ]) {
        const [theirs, ours] = await Promise.all(
          [host, ownScripts].map((each) => each.run("kafka-consumer-groups", [...to, ...line.split(" ")])),
        );
        expect(contractOf(ours), line).toBe(contractOf(theirs));
      }
    } finally {
      for (const member of members) member.interrupt();
      await Promise.all(members.map(({ finished }) => finished));
    }
  });

  test("the list of known differences names steps that exist", () => {
    const titles = new Set(steps.map((step, index) => `${index} ${titleOf(step)}`));
    expect([...reasons.keys()].filter((title) => !titles.has(title))).toEqual([]);
  });
});
