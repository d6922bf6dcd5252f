import { expect, test } from "bun:test";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import { rejectedPartition } from "./fetch/read.ts";
import type { FetchTarget } from "./fetch/sessions.ts";
import { countFetched, countReplicated, countRequested, NodeTraffic, Traffic } from "./traffic.ts";

test("produce requests count for the topic and the broker, and only unexpected errors as failures", () => {
  const all = new NodeTraffic();
  const topic = new Traffic(all);
  topic.appended(3, 100);
  topic.rejected("MESSAGE_TOO_LARGE", 20);
  topic.rejected("NOT_LEADER_OR_FOLLOWER", 4);
  topic.rejected("INVALID_RECORD", 8);
  topic.rejected("INVALID_REQUIRED_ACKS", 16);
  const counts = { messagesIn: 3, bytesIn: 100, bytesRejected: 20, produceRequests: 4, failedProduceRequests: 1 };
  expect([topic, all]).toMatchObject([counts, counts]);
});

test("a fetch counts once for each partition", () => {
  const all = new NodeTraffic();
  const topics = { a: new Traffic(all), b: new Traffic(all) };
  const trafficOf = (name: string) => topics[name as keyof typeof topics];
  const read = (topic: string, bytes: number, error: ErrorName) => ({
    target: { topic } as FetchTarget,
    data: { ...rejectedPartition(0, code(error)), records: new Uint8Array(bytes) },
  });
  const reads = [
    read("a", 10, "NONE"),
    read("b", 0, "NONE"),
    read("b", 5, "NONE"),
    read("b", 0, "OFFSET_OUT_OF_RANGE"),
    read("a", 0, "CORRUPT_MESSAGE"),
  ];
  countRequested(
    reads.map(({ target }) => target),
    trafficOf,
  );
  countFetched(reads, trafficOf);
  countReplicated(reads, all, ({ topic }) => topic === "b");
  expect([topics.a, topics.b, all]).toMatchObject([
    { fetchRequests: 2, bytesOut: 10, failedFetchRequests: 1 },
    { fetchRequests: 3, bytesOut: 5, failedFetchRequests: 0 },
    { fetchRequests: 5, bytesOut: 15, failedFetchRequests: 1, replicationBytesOut: 15, reassignmentBytesOut: 5 },
  ]);
});
