/**
 * Random topologies of three to seven operators against Java's TopologyTestDriver. The description, and the bytes and
 * timestamps of every topic, must be equal after each input, once the differences that the manual names are undone.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../../base/testing/long.ts";
import { available, root } from "../../../compat-tests/lib/place.ts";
import { differences } from "./differences.ts";
import { compared, hasJavaDriver, javaLines, ourLines } from "./driver-runs.ts";
import { caseOf, randomCase, topologyOfProgram, withoutRejectedVersions } from "./random-topologies.ts";

const isReady = available("the comparison with Java's TopologyTestDriver", hasJavaDriver());
/** The last three of the short run each show one of the differences. */
const seeds = isLong ? [...Array(520).keys()] : [...Array(13).keys(), 19, 124, 278];

/** The self-join gives k1 four results with the time 21, which wait in one row. The last input closes their window. */
const afterSelfJoin = caseOf(
  -1,
  ["stream in0", "stream in1", "streamJoin 0 0 outerJoin 0:0:1", "streamJoin 2 1 outerJoin 2:2:1", "to 3"],
  ["in0 k2 1 20", "in1 k0 2 21", "in0 k1 3 21", "in0 k1 4 21", "in0 k1 5 23", "in1 k3 6 24", "in0 k3 7 25"],
);

test("the manual lists each difference", () => {
  const [, section] = readFileSync(join(root, "docs/streams.md"), "utf8").split("## Differences from Java");
  for (const words of Object.keys(differences)) expect(section.replaceAll(/\s+/g, " ")).toContain(words);
});

test.skipIf(!isReady)(
  `${seeds.length} random topologies give Java's results`,
  async () => {
    const cases = [...seeds.map(randomCase), afterSelfJoin];
    const theirs = await javaLines("RandomTopologies.java", cases.map(({ text }) => text).join(""));
    for (const each of cases) {
      const adapt = (line, table) => {
        for (const undo of Object.values(differences)) undo(line, table, each.cacheBytes > 0);
      };
      const actual = compared(ourLines(topologyOfProgram(each.program, { adapt }), each));
      const expected = compared(withoutRejectedVersions(each.program, theirs.get(each.head)));
      expect(actual, `${each.head}: ${each.program.join("; ")}`).toEqual(expected);
    }
  },
  850_000,
);
