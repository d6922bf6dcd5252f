/**
 * The cases that are compared with Java's TopologyTestDriver. Java's results of some are recorded as hashes, against
 * which tests/integration/streams/java-results.test.ts runs without Java. UPDATE_FACTS=1 rewrites the recording.
 */
import { expect } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { StreamsBuilder } from "../../../../src/streams/index.ts";
import { differences } from "./differences.ts";
import { compared, ourLines, randomInputs } from "./driver-runs.ts";
import { caseOf, randomCase, topologyOfProgram } from "./random-topologies.ts";
import { topologies } from "./topologies.ts";

const RECORDS = 120;

function topologyOf(name) {
  const builder = new StreamsBuilder();
  topologies[name](builder);
  return builder.build();
}

function inputsOf(name, seed) {
  const topics = Array.from(
    topologyOf(name)
      .describe()
      .matchAll(/topics: \[([abc])\]/g),
    ([, topic]) => topic,
  );
  return randomInputs(topics, seed, RECORDS);
}

/** For each topology of topologies.ts and each seed, one case without caches and one with them. */
export const operatorCases = (seeds) =>
  Object.keys(topologies).flatMap((name, index) =>
    Array.from({ length: 2 * seeds }, (_, n) => {
      // Our session stores have no cache. In Java's, expired sessions still merge for as long as they are cached.
      const cacheBytes = n % 2 === 0 || name.includes("session") ? 0 : 1 << 20;
      return { name, cacheBytes, head: `case ${name} ${cacheBytes} ${n}`, inputs: inputsOf(name, 100 * n + index) };
    }),
  );

export const ourOperatorLines = (each) => compared(ourLines(topologyOf(each.name), each));

/** The self-join gives k1 four results with the time 21, which wait in one row. The last input closes their window. */
const afterSelfJoin = caseOf(
  -1,
  ["stream in0", "stream in1", "streamJoin 0 0 outerJoin 0:0:1", "streamJoin 2 1 outerJoin 2:2:1", "to 3"],
  ["in0 k2 1 20", "in1 k0 2 21", "in0 k1 3 21", "in0 k1 4 21", "in0 k1 5 23", "in1 k3 6 24", "in0 k3 7 25"],
);

/** The last three, and some of the first, each show one of the differences. */
export const firstSeeds = (count) => [...new Set([...Array(count).keys(), 19, 124, 278])];
export const RECORDED_SEEDS = 120;

export const randomCases = (seeds) => [...seeds.map(randomCase), afterSelfJoin];

export function ourRandomLines(each) {
  const adapt = (line, table) => {
    for (const undo of Object.values(differences)) undo(line, table, each.cacheBytes > 0);
  };
  return compared(ourLines(topologyOfProgram(each.program, { adapt }), each));
}

export const isUpdate = process.env.UPDATE_FACTS === "1";

export const hashOf = (lines) => Bun.SHA256.hash(lines.join("\n"), "hex").slice(0, 16);

const fileOf = (kind) => join(import.meta.dir, `java-${kind}.json`);

/** The hashes of Java's lines, by the first line of each case. */
export const recordedHashes = (kind: "operators" | "topologies") => JSON.parse(readFileSync(fileOf(kind), "utf8"));

/** Compares Java's lines of each case with the recording, if that has the case. */
export function checkRecording(kind: "operators" | "topologies", results: readonly string[][]): void {
  const hashes = Object.fromEntries(results.map((lines) => [lines[0], hashOf(lines)]));
  if (isUpdate) writeFileSync(fileOf(kind), `${JSON.stringify(hashes, null, 2)}\n`);
  const recorded = recordedHashes(kind);
  const shared = Object.keys(hashes).filter((head) => head in recorded);
  expect(shared.length).toBeGreaterThan(10);
  const outdated = shared.filter((head) => hashes[head] !== recorded[head]);
  expect(outdated, "the recording is outdated: run this file with UPDATE_FACTS=1").toEqual([]);
}
