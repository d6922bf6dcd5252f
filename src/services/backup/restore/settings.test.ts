/** When retention would delete restored records, and which group offsets a restore sets. */
import { expect, test } from "bun:test";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { Archive } from "../archive/archive.ts";
import { draftBackup, MemoryStore, quietTransfer } from "../testing/memory-archive.ts";
import { restoredGroups, usableSettings } from "./cluster-state.ts";
import { planRestore } from "./plan.ts";
import { chooseSettings, deletingRetention } from "./settings.ts";

/** With this `retention.ms`, a record from before the time 1000 expires within the margin. */
const SHORT = { "retention.ms": String(15 * 60_000) };
const NOW_MS = 1_000;

test.each<[string, number[], number, Record<string, string>, Record<string, string | null>]>([
  ["the first record is about to expire", [999, 5_000], 0, SHORT, SHORT],
  ["all are", [0, 0], 0, SHORT, SHORT],
  ["the first is not", [1_000, 10], 0, SHORT, {}],
  ["the old one is below the log start", [10, 1_000], 1, SHORT, {}],
  ["the young one is", [5_000, 0], 1, SHORT, SHORT],
  ["no record has a timestamp", [-1, -1], 0, SHORT, {}],
  ["the first has none", [-1, 5_000], 0, SHORT, {}],
  ["retention is off", [10], 0, { "retention.ms": "-1" }, {}],
  [
    "it keeps nothing",
    [10],
    0,
    { "retention.ms": "0", "retention.bytes": "0" },
    { "retention.ms": "0", "retention.bytes": "0" },
  ],
  ["the topic is only compacted", [10], 0, { ...SHORT, "cleanup.policy": "compact" }, {}],
  ["the log just fits", [5_000], 0, { ...SHORT, "retention.bytes": "68" }, {}],
  ["it is a byte too large", [5_000], 0, { ...SHORT, "retention.bytes": "67" }, { "retention.bytes": "67" }],
  ["the backup lacks the setting", [5_000], 0, {}, { "retention.ms": null }],
  ["and has no records", [5_000], 1, {}, {}],
])("%s", async (_, timestamps, startOffset, settings, expected) => {
  const store = new MemoryStore();
  const batches = timestamps.map((timestamp, baseOffset) =>
    buildBatch([{ timestamp, key: null, value: null }], { baseOffset }),
  );
  const before = await (await draftBackup(store, 1, [{ segments: [batches], startOffset }]))();
  const point = { timeMs: 1, before, after: null };
  const { reader, topics } = await planRestore(new Archive(store), quietTransfer(), point, new Set(["t"]));
  expect(Object.fromEntries(await deletingRetention(reader, topics[0], settings, NOW_MS))).toEqual(expected);
});

test("settings of the old cluster, and invalid ones, are skipped", () => {
  const skipped = {
    "remote.storage.enable": "true",
    "local.retention.ms": "1",
    "leader.replication.throttled.replicas": "*",
    "segment.ms": "soon",
    unknown: "1",
  };
  expect(usableSettings({ ...skipped, ...SHORT, "odradek.mirror": "a" })).toEqual({
    usable: SHORT,
    skipped: Object.keys(skipped),
  });
});

test("a group gets offsets only in restored partitions, under their new names, and never beyond their ends", () => {
  const at = (topic: string, partition: number, offset: number) => ({ topic, partition, offset, metadata: "" });
  const groups = [
    { groupId: "g", offsets: [at("a", 0, 3), at("a", 1, 9), at("b", 0, 1)] },
    { groupId: "other", offsets: [at("b", 0, 1)] },
  ];
  const end = { topic: "copy", endOffset: 5 };
  expect(restoredGroups(groups, new Map(Object.entries({ "a-0": end, "a-1": end })))).toEqual([
    { groupId: "g", offsets: [at("copy", 0, 3), at("copy", 1, 5)] },
  ]);
});

test("a topic stays tiered where the cluster can tier it, within the retention of --config", () => {
  const topic = { settings: { "remote.storage.enable": "true", "local.retention.ms": "9000" }, defaults: {} };
  expect(chooseSettings(topic, {}, null, true).own).toEqual(topic.settings);
  expect(chooseSettings(topic, {}, null, false).skipped).toEqual(Object.keys(topic.settings));
  expect(chooseSettings(topic, { "retention.ms": "5000" }, null, true).own["local.retention.ms"]).toBe("5000");
});
