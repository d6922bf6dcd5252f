/** What startup reads from a log directory's small files, and what it concludes. */
import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../base/uuid.ts";
import {
  CLEANER_OFFSETS_FILE,
  HIGH_WATERMARKS_FILE,
  LOG_STARTS_FILE,
  putFile,
  RECOVERY_POINTS_FILE,
} from "../files/checkpoint.ts";
import { logName } from "../files/names.ts";
import { COPY_MARK_FILE } from "../files/own-files.ts";
import { PARTITION_METADATA_FILE, partitionMetadataText, readPartitionMetadata } from "../log/partition-metadata.ts";
import { fixture, silent } from "../testing/log-fixture.ts";
import { CLEAN_SHUTDOWN_FILE, readCleanShutdown } from "./clean-shutdown.ts";
import { StartupCheckpoints } from "./startup-checkpoints.ts";
import { readStrayLog } from "./stray-logs.ts";

const topicId = "S7lkWmYJQbS8F3X3Ho0dCw";

async function diskWith(files, directory = "/data") {
  const { disk } = fixture();
  disk.makeDirectory(directory);
  for (const [name, text] of Object.entries(files))
    if (text !== null) await putFile(disk, `${directory}/${name}`, text);
  return disk;
}

const ours = {
  [RECOVERY_POINTS_FILE]: "0\n1\norders 0 3\n",
  [LOG_STARTS_FILE]: "0\n1\norders 0 2\n",
  [HIGH_WATERMARKS_FILE]: "0\n+2\norders 0 7\nempty 0 0\n",
  [CLEANER_OFFSETS_FILE]: "0\n1\norders 0 1\n",
};
const apaches = { [HIGH_WATERMARKS_FILE]: "0\n1\norders 0 7\n" };

async function checkpointsOf(changes, isClean = false, missingSegments = null) {
  const warnings = [];
  const logger = { ...silent, warn: (line) => warnings.push(line) };
  const options = { disk: await diskWith({ ...ours, ...changes }), path: "/data", logger };
  return { warnings, checkpoints: new StartupCheckpoints(options, isClean, missingSegments) };
}

test.each([
  ["this broker's files", {}, false, {}, 0],
  ["Apache's files after a crash", apaches, false, { gapsAreLosses: false, highWatermark: undefined }, 0],
  ["Apache's files after a clean shutdown", apaches, true, { gapsAreLosses: false }, 0],
  ["no recovery points", { [RECOVERY_POINTS_FILE]: null }, false, { gapsAreLosses: false, recoveryPoint: 0 }, 0],
  ["malformed log starts", { [LOG_STARTS_FILE]: "x" }, false, { logStartOffset: 0 }, 1],
  ["malformed high watermarks", { [HIGH_WATERMARKS_FILE]: "x" }, false, { highWatermark: 0 }, 1],
  ["a malformed cleaner checkpoint", { [CLEANER_OFFSETS_FILE]: "x" }, false, { compactedTo: Infinity }, 0],
])("with %s, recovery relies on no more than they prove", async (_, changes, cleanShutdown, differences, warned) => {
  const { checkpoints, warnings } = await checkpointsOf(changes, cleanShutdown);
  const usual = { recoveryPoint: 3, gapsAreLosses: true, logStartOffset: 2, highWatermark: 7, compactedTo: 1 };
  expect(checkpoints.optionsFor("orders-0")).toEqual({ cleanShutdown, ...usual, ...differences });
  expect([warnings.length, checkpoints.areMissing]).toEqual([warned, false]);
});

test("a segment that only the journal knows had a durable record, which later checkpoints keep", async () => {
  const { checkpoints } = await checkpointsOf({}, false, new Map([["orders-0", 10]]));
  const entries = checkpoints.entriesOf({ name: "orders-0", topic: "orders", partition: 0 });
  expect(Object.values(entries).map(({ offset }) => offset)).toEqual([3, 2, 11]);
  expect(["orders-0", "new-0"].map((name) => checkpoints.optionsFor(name).highWatermark)).toEqual([11, 0]);
  expect(checkpoints.logsWithRecords).toEqual(["orders-0"]);
  const neverLoaded = await checkpointsOf({ [RECOVERY_POINTS_FILE]: null, [HIGH_WATERMARKS_FILE]: null });
  expect(neverLoaded.checkpoints.areMissing).toBe(true);
});

test.each([
  [null, false, -1],
  ["", true, -1],
  ['{"version":0,"brokerEpoch":12}', true, 12],
  ['{"version":0,"brokerEpoch":1.5}', true, -1],
])("the shutdown marker %p is clean: %p, with the broker epoch %d", async (text, clean, brokerEpoch) => {
  expect(readCleanShutdown(await diskWith({ [CLEAN_SHUTDOWN_FILE]: text }), "/data")).toEqual({ clean, brokerEpoch });
});

test.each([
  ["version: 0", "is malformed"],
  [`version: x0\ntopic_id: ${topicId}`, "is malformed"],
  [`version: 0x\ntopic_id: ${topicId}`, "is malformed"],
  [`version: 0: 1\ntopic_id: ${topicId}`, "is malformed"],
  [partitionMetadataText(`${topicId}: more`), "is malformed"],
  [partitionMetadataText(topicId.slice(1)), "invalid topic id"],
  [partitionMetadataText(ZERO_UUID), "invalid topic id"],
])("the partition metadata %j is rejected", async (text, message) => {
  const disk = await diskWith({ [PARTITION_METADATA_FILE]: text });
  expect(() => readPartitionMetadata(disk, "/data")).toThrow(message);
});

const STRAY = `orders-4.${"0".repeat(32)}-stray`;
const strayFiles = { [logName(9)]: "ab", [logName(0)]: "c", [PARTITION_METADATA_FILE]: partitionMetadataText(topicId) };

test.each([
  ["no records", { [logName(0)]: "", [logName(9)]: null }],
  ["no topic id", { [PARTITION_METADATA_FILE]: null }],
  ["a malformed topic id", { [PARTITION_METADATA_FILE]: "x" }],
  ["the mark of an unfinished move", { [COPY_MARK_FILE]: "" }],
])("a stray log with %s is never used again", async (_, changes) => {
  expect(readStrayLog(await diskWith({ ...strayFiles, ...changes }, `/data/${STRAY}`), "/data", STRAY)).toBeNull();
});

test("a stray log is described by its segments, and a disk error is not taken for a malformed file", async () => {
  const path = `/data/${STRAY}`;
  const disk = await diskWith(strayFiles, path);
  expect(readStrayLog(disk, "/data", STRAY)).toEqual({ path, topicId, partition: 4, sizeBytes: 3, lastBaseOffset: 9 });
  disk.fault = (operation) => (operation === "read" ? "EIO" : null);
  expect(() => readStrayLog(disk, "/data", STRAY)).toThrow("EIO");
});
