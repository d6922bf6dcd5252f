/** Blackouts of simulated clusters: single cases, and then random histories. */
import { test } from "bun:test";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../base/testing/model.ts";
import type { Setup } from "../mistakes/history.ts";
import { type Blackout, RELEASE_4_0 } from "./history.ts";
import { blackoutsModel } from "./model.ts";

const model = blackoutsModel(process.env.MODEL_TRACE ? console.log : null);
const three: Setup = { size: 3, isDynamic: false, directories: 1 };
const withoutElr: Setup = { ...three, metadataVersion: RELEASE_4_0 };
const dedicated: Setup = { ...three, size: 6, hasDedicatedControllers: true };
const victimLast = { delaysMs: [0, 0, 7_000] };

test.each<[string, Setup, Partial<Blackout>]>([
  ["two nodes return", three, { staysAway: true }],
  ["two nodes return, without ELR", withoutElr, { staysAway: true }],
  [
    "two brokers return to controllers that kept running",
    dedicated,
    { victim: 0, staysAway: true, sparesControllers: true },
  ],
  [
    "one of two returning brokers was killed while the others lost power",
    dedicated,
    { staysAway: true, sparesControllers: true, killsOne: true, delaysMs: [0, 0, 0, 12_000, 12_000, 0] },
  ],
  ["the third returns from a snapshot", three, { fate: "old", ...victimLast }],
  ["the snapshot returns before a whole node", three, { fate: "old", delaysMs: [20_000, 0, 0] }],
  ["one node has a new disk", three, { fate: "empty", ...victimLast }],
  ["one node has a new disk, without ELR", withoutElr, { fate: "empty", ...victimLast }],
  ["one node's journal is deleted", three, { fate: "journalDeleted", ...victimLast }],
  [
    "min.insync.replicas is set while there is no leader",
    dedicated,
    { setsMinIsr: true, delaysMs: [0, 0, 0, 15_000, 25_000, 25_000] },
  ],
  [
    "a new topic's leader loses its disks",
    { ...three, directories: 2 },
    { fate: "empty", during: "topicCreation", ...victimLast },
  ],
  [
    "an empty voter and a lagging one return first",
    three,
    { fate: "empty", during: "lagging", delaysMs: [0, 20_000, 0] },
  ],
])(
  "after a blackout, every record is served when %s",
  (_, setup, how) =>
    runHistory(model, { setup, steps: [{ kind: "blackout", ending: "power", victim: 2, fate: "whole", ...how }] }),
  NO_TEST_TIMEOUT,
);

test(
  "an old copy and a lagging voter elect neither of them while the whole voter campaigns",
  () => {
    const setup = { size: 4, isDynamic: true, directories: 2 };
    const how = { victim: 1, fate: "old", during: "lagging", delaysMs: [0, 0, 0, 25_000] };
    return runHistory(model, { setup, steps: [{ kind: "blackout", ending: "process", ...how }] }, { seed: 7002 });
  },
  NO_TEST_TIMEOUT,
);

modelTest("blackouts lose nothing, and need no election", model, {
  seeds: 6,
  longSeeds: 40,
  mustReach: ["served without a node", "second crash", "old", "empty"],
});
