/**
 * Share groups move between Apache and Odradek with the directory: the same heartbeats leave the same records in
 * `__consumer_offsets`, in the same order, as Apache's own tool reads them, and members go on with whoever opens the
 * directory next.
 */
import { afterAll, describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join as pathOf } from "node:path";
import { type Broker, startApache, startOdradek } from "../../../tests/harness/brokers.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { script } from "../../../tests/harness/tools.ts";
import { loaded, ready } from "../oracle/cases/groups.ts";
import { alter, beat, begin, coordinated, described, forget, initialized, join } from "../oracle/cases/share-groups.ts";
import { createTopic } from "../oracle/cases/steps.ts";
import { sorts } from "../oracle/masks.ts";
import type { Ask, Own } from "../oracle/raw/case.ts";
import { loadDefinitions } from "../oracle/raw/fill.ts";
import { differencesOf } from "../oracle/raw/judge.ts";
import { runCase } from "../oracle/raw/run.ts";

const have = apacheAvailable() && loadDefinitions();

/** The slower of the two may take a while to start: members must not be lost with the other one meanwhile. */
const settings = { "group.share.max.session.timeout.ms": "600000", "group.share.session.timeout.ms": "600000" };

/** Who has which of several partitions of several topics depends on their ids: here one topic has but one. */
const before: readonly Ask[] = [
  ...begin("orders", 1),
  ...createTopic("payments", 3),
  ...coordinated("orders", "payments", 3),
  join("orders", "m1", ["orders"], { rackId: "r" }),
  initialized("orders", 1),
  beat("orders", "m1", 2),
  join("orders", "m2", ["orders", "payments"]),
  initialized("orders", 4),
  beat("orders", "m2", 4),
  beat("orders", "m1", 3),
  join("orders", "m3", ["orders"]),
  beat("orders", "m3", -1),
  described("orders"),
];
const after: readonly Ask[] = [
  ready("orders"),
  loaded("orders"),
  described("orders"),
  beat("orders", "m1", 5),
  beat("orders", "m2", 5),
  beat("orders", "m2", 7, { subscribedTopicNames: ["payments"] }),
  described("orders"),
  beat("orders", "m2", -1),
  beat("orders", "m1", -1),
  ...coordinated("orders", "payments", 3),
  forget("orders", "payments"),
  alter("orders", { payments: [[1, 0]] }),
  initialized("orders", 2),
  { api: "DeleteGroups", request: { groupsNames: ["orders"] } },
  described("orders"),
];

/** The records of the group, in order, as Apache's tool reads them. */
async function dumped({ directory }: Broker, own: Own): Promise<string[]> {
  const folders = readdirSync(directory).filter((name) => name.startsWith("__consumer_offsets-"));
  const files = folders.map((name) => pathOf(directory, name, "00000000000000000000.log"));
  const { exitCode, stdout, stderr } = await script("kafka-dump-log", [
    "--offsets-decoder",
    "--files",
    files.join(","),
  ]);
  expect(exitCode, stderr).toBe(0);
  return [...stdout.matchAll(/key: (.*) payload: (.*)$/gm)].map(([, key, value]) => {
    let text = `${key} ${value}`;
    for (const topic of ["orders", "payments"]) text = text.replaceAll(String(own.get(`id of ${topic}`)), topic);
    return text
      .replace(/("(?:metadataHash|assignmentTimestamp)":)-?\d+/g, "$1N")
      .replace(/\[({"topicId".*?})\]/g, (_, topics: string) => `[${inOrder(topics)}]`);
  });
}

/** Apache walks through topics by their ids, which are random. */
const inOrder = (topics: string): string =>
  topics
    .split(/(?<=}),(?={)/)
    .sort()
    .join();

describe.skipIf(!have)("a share group", () => {
  let brokers: Broker[] = [];
  afterAll(() => Promise.all(brokers.map((broker) => broker.dispose())));

  test("has the same records with both, and goes on when they change places", async () => {
    brokers = await Promise.all([startApache({ settings }), startOdradek({ settings })]);
    const owns: Own[] = [new Map(), new Map()];
    const run = async (steps: readonly Ask[]) => {
      const [theirs = [], ours = []] = await Promise.all(
        brokers.map((broker, n) => runCase(broker, { title: "", steps }, sorts, [], { own: owns[n] as Own })),
      );
      expect(differencesOf(theirs, ours)).toEqual([]);
    };
    const compareRecords = async (last: RegExp, resetEpoch?: number) => {
      await Promise.all(brokers.map((broker) => broker.stop()));
      const [first = [], second] = await Promise.all(brokers.map((broker, n) => dumped(broker, owns[n] as Own)));
      expect(first.at(-1)).toMatch(last);
      // At a reset of offsets, Odradek bumps the group and assignment epochs. Apache Kafka 4.4 does not.
      const ofReset = first.filter((record) => new RegExp(`"(epoch|assignmentEpoch)":${resetEpoch}[,}]`).test(record));
      expect(ofReset).toHaveLength(resetEpoch === undefined ? 0 : 2);
      expect(second).toEqual(first.filter((record) => !ofReset.includes(record)));
    };
    await run(before);
    await compareRecords(/"groupId":"orders".*"epoch":7/);
    const [apache, odradek] = brokers as [Broker, Broker];
    brokers = await Promise.all([apache.succeededBy("odradek"), odradek.succeededBy("apache")]);
    await run(after);
    await compareRecords(/"groupId":"orders".*<DELETE>$/, 11);
  }, 600_000);
});
