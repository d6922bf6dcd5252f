import { expect, test } from "bun:test";
import type { Ports } from "../../base/ports.ts";
import { LiveConfig } from "../broker/config/live.ts";
import { parseStatic } from "../broker/config/static.ts";
import type { RaftSettings } from "../broker/raft/driver.ts";
import { directoryOptions, heldLinksMax, raftSettings, serverSettings } from "./settings.ts";

const configWith = (...overrides: [string, string][]): LiveConfig => {
  return new LiveConfig(parseStatic({ file: null, overrides, workingDirectory: "/work" }), { warn: () => {} });
};
const settingsWith = (...overrides: [string, string][]): RaftSettings => raftSettings(configWith(...overrides));

test.each<[string, string, keyof RaftSettings, number]>([
  ["controller.quorum.election.timeout.ms", "7", "electionTimeoutMs", 7],
  ["controller.quorum.fetch.timeout.ms", "8", "fetchTimeoutMs", 8],
  ["controller.quorum.election.backoff.max.ms", "9", "electionBackoffMaxMs", 9],
  ["controller.quorum.request.timeout.ms", "10", "requestTimeoutMs", 10],
  ["controller.quorum.retry.backoff.ms", "11", "retryBackoffMs", 11],
  ["controller.quorum.fetch.max.bytes", "12", "fetchMaxBytes", 12],
  ["controller.quorum.fetch.snapshot.max.bytes", "13", "fetchSnapshotMaxBytes", 13],
  ["metadata.log.segment.bytes", "8388608", "segmentBytes", 8_388_608],
  ["internal.metadata.log.segment.bytes", "14", "segmentBytes", 14],
  ["metadata.log.segment.ms", "15", "segmentMs", 15],
  ["metadata.max.retention.bytes", "16", "retentionBytes", 16],
  ["metadata.max.retention.ms", "17", "retentionMs", 17],
  ["internal.metadata.delete.delay.millis", "18", "snapshotDeleteDelayMs", 18],
])("%s=%s reaches raft", (name, value, setting, expected) => {
  expect(settingsWith()[setting]).not.toBe(expected);
  expect(settingsWith([name, value])[setting]).toBe(expected);
});

test("internal.metadata.log.segment.bytes goes before metadata.log.segment.bytes", () => {
  const both = settingsWith(["metadata.log.segment.bytes", "8388608"], ["internal.metadata.log.segment.bytes", "14"]);
  expect(both.segmentBytes).toBe(14);
});

test("max.connections.per.ip.overrides knows an address of IPv6 however it is written", () => {
  const { connectionsPerHostMax } = serverSettings(
    configWith(["max.connections.per.ip", "9"], ["max.connections.per.ip.overrides", "::1:3, 10.0.0.1:4,"]),
    Infinity,
  );
  const hosts = ["0:0:0:0:0:0:0:1", "10.0.0.1", "10.0.0.2"];
  expect(hosts.map(connectionsPerHostMax)).toEqual([3, 4, 9]);
});

test.each([
  { descriptorsMax: 1_024, files: 256, links: 512, held: 64 },
  { descriptorsMax: 20_000, files: 4_096, links: 11_808, held: 512 },
  { descriptorsMax: Infinity, files: 4_096, links: Infinity, held: 512 },
])("$descriptorsMax descriptors are enough for $links connections beside the files", (each) => {
  const { descriptorsMax, files, links, held } = each;
  const config = configWith();
  expect(serverSettings(config, descriptorsMax).linksMax()).toBe(links);
  expect(directoryOptions(config, { descriptorsMax } as Ports).openFilesMax).toBe(files);
  expect(heldLinksMax(descriptorsMax)).toBe(held);
});

test("queued.max.request.bytes limits the memory of unfinished requests", () => {
  const settings = serverSettings(configWith(["queued.max.request.bytes", "123456789"]), Infinity);
  expect(settings.inputBytesMax()).toBe(123_456_789);
});

test("the limits on requests and responses follow the container's memory, unless they are set", () => {
  const limits = (config, memoryBytes) => {
    const settings = serverSettings(config, Infinity, memoryBytes);
    return [settings.inputBytesMax(), settings.outputBytesMax()];
  };
  expect(limits(configWith(), Infinity)).toEqual([512 << 20, 256 << 20]);
  expect(limits(configWith(), 512 << 20)).toEqual([128 << 20, 64 << 20]);
  expect(limits(configWith(["odradek.response.memory.bytes", "1000"]), 512 << 20)[1]).toBe(1_000);
});
