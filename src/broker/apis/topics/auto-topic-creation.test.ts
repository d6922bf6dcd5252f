import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code } from "../../../../protocol/errors.ts";
import type { CreateTopicsRequest, CreateTopicsResponse } from "../../../../protocol/generated/create-topics.ts";
import { LiveConfig } from "../../config/live.ts";
import { parseStatic } from "../../config/static.ts";
import { MemoryLogger } from "../../coordinator/testing/memory-log.ts";
import type { ControllerChannel } from "../../metadata/controller/channel.ts";
import { AutoTopicCreation } from "./auto-topic-creation.ts";

function creation(overrides: [string, string][] = []) {
  const config = new LiveConfig(parseStatic({ file: null, overrides, workingDirectory: "/work" }), { warn: () => {} });
  const sent: CreateTopicsRequest[] = [];
  let respond: (errorCode: number) => void = () => {};
  let fail: (error: unknown) => void = () => {};
  const controller = {
    send(_: unknown, request: CreateTopicsRequest) {
      sent.push(request);
      return new Promise<CreateTopicsResponse>((resolve, reject) => {
        fail = reject;
        respond = (errorCode) =>
          resolve({
            throttleTimeMs: 0,
            topics: request.topics.map(({ name }) => ({
              name,
              topicId: ZERO_UUID,
              errorCode,
              errorMessage: "because",
              topicConfigErrorCode: 0,
              numPartitions: 1,
              replicationFactor: 1,
              configs: [],
            })),
          });
      });
    },
  } as unknown as ControllerChannel;
  const logger = new MemoryLogger();
  const time = { ms: 0 };
  const topics = new AutoTopicCreation(config, controller, logger, { ticksMs: () => time.ms });
  return {
    topics,
    time,
    sent,
    logger,
    respond: (code: number) => respond(code),
    fail: (error: unknown) => fail(error),
  };
}

test("the offsets topic has the configured partitions, replicas and segment size, and is compacted", () => {
  const { topics, sent } = creation([
    ["offsets.topic.num.partitions", "7"],
    ["offsets.topic.segment.bytes", "1000000"],
  ]);
  topics.create(["__consumer_offsets"]);
  expect(sent[0]?.topics).toEqual([
    {
      name: "__consumer_offsets",
      numPartitions: 7,
      replicationFactor: 1,
      assignments: [],
      configs: [
        { name: "cleanup.policy", value: "compact" },
        { name: "compression.type", value: "producer" },
        { name: "segment.bytes", value: "1000000" },
      ],
    },
  ]);
});

test("other topics use the controller's defaults, unless this node's file overrides them", () => {
  const plain = creation();
  plain.topics.create(["t"]);
  expect(plain.sent[0]?.topics[0]).toMatchObject({ numPartitions: -1, replicationFactor: -1, configs: [] });
  const given = creation([["num.partitions", "3"]]);
  given.topics.create(["t"]);
  expect(given.sent[0]?.topics[0]).toMatchObject({ numPartitions: 3, replicationFactor: -1 });
});

test("a topic has one request in flight, and is retried after a failure, which is logged", async () => {
  const { topics, sent, logger, respond, fail } = creation();
  topics.create(["t"]);
  topics.create(["t"]);
  expect(sent).toHaveLength(1);
  respond(38);
  await Promise.resolve();
  await Promise.resolve();
  topics.create(["t"]);
  expect(sent).toHaveLength(2);
  fail(new Error("no controller"));
  await Promise.resolve();
  await Promise.resolve();
  topics.create(["t"]);
  expect(sent).toHaveLength(3);
  expect(logger.lines).toEqual([
    "warn Auto topic creation failed for topic t: INVALID_REPLICATION_FACTOR: because",
    "warn Auto topic creation failed for topic t: Error: no controller",
  ]);
});

test("the topics of one client request are created in one request", () => {
  const { topics, sent } = creation();
  topics.create(["a"]);
  topics.create(["a", "b", "c"]);
  expect(sent.map((request) => request.topics.map(({ name }) => name))).toEqual([["a"], ["b", "c"]]);
});

test("the wait for the controller continues over the attempts of an outage, and starts again after it", async () => {
  const { topics, time, respond, fail } = creation();
  const waitedAfter = async (end: () => void): Promise<number | undefined> => {
    time.ms += 30_000;
    end();
    await topics.creationOf("t")?.result;
    topics.create(["t"]);
    return topics.creationOf("t")?.waitedMs();
  };
  topics.create(["t"]);
  expect(await waitedAfter(() => fail(new Error("no controller")))).toBe(30_000);
  expect(await waitedAfter(() => respond(code("REQUEST_TIMED_OUT")))).toBe(60_000);
  expect(await waitedAfter(() => respond(code("NONE")))).toBe(0);
});

test("Connect's names are reserved only where its workers are configured", () => {
  const names = ["connect-status", "connect-offsets", "_connect.order-status"];
  const plain = creation();
  plain.topics.create([...names, "_schemas"]);
  expect(plain.sent[0]?.topics).toMatchObject(names.map((name) => ({ name, configs: [] })));
  const { topics, sent, logger } = creation([["odradek.connect.urls", "http://localhost:8083"]]);
  topics.create(names);
  topics.create(names);
  expect(sent).toEqual([]);
  expect(logger.lines.map((line) => line.split(" ")[2])).toEqual(names);
  topics.create(Array.from({ length: 500 }, (_, n) => `_connect.${n}.status`));
  expect(logger.lines).toHaveLength(100);
});
