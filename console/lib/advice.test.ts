import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { buttonFor, inConsoleTerms } from "./advice.ts";

/** The lines of code with advice, with a word in place of each variable. */
function adviceIn(file: string, advice: RegExp): string[] {
  return readFileSync(new URL(`../../src/services/${file}`, import.meta.url), "utf8")
    .split("\n")
    .filter((line) => advice.test(line) && !/^\s*(\/\/|\/?\*)/.test(line))
    .map((line) => line.replace(/\$\{[\w.]+(\([\w.[\]]+\))?\}/g, "x").replaceAll("\\`", "`"));
}

test.each([
  "http/resources/users.ts",
  "registry/usage/retained.ts",
  "balancer/operations.ts",
  "balancer/removal.ts",
  "mirror/coordinator/coordinator.ts",
  "mirror/coordinator/definition.ts",
  "mirror/coordinator/failback.ts",
  "mirror/coordinator/failover.ts",
  "mirror/coordinator/rollback.ts",
  "mirror/leader/copied-partition.ts",
  "mirror/coordinator/pauses.ts",
  "mirror/coordinator/promotion.ts",
  "mirror/coordinator/readiness.ts",
  "mirror/coordinator/schemas.ts",
  "mirror/coordinator/source-history.ts",
  "mirror/coordinator/topics.ts",
  "status/verdict/application-rules.ts",
  "status/verdict/space-rules.ts",
])("the console shows the advice of %s without flags and REST calls", (file) => {
  const flags = /--(force|truncate|failback|plain|consistent|topics|groups|shift-by)|force=true/;
  const advice = new RegExp(`${flags.source}|odradek (mirror|balance|brokers|connectors) |\`(GET|POST) `);
  const lines = adviceIn(file, advice);
  expect(lines).not.toEqual([]);
  expect(lines.map(inConsoleTerms).filter((line) => advice.test(line))).toEqual([]);
});

test("a finding's command gives way to a button only where one does the same", () => {
  expect(buttonFor("sudo odradek mirror resume dr")).toBe("Use Resume on the mirror's page.");
  expect(buttonFor("odradek mirror copy-schemas dr")).toBeNull();
});
