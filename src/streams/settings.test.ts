import { expect, test } from "bun:test";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { settingsOf } from "./settings.ts";

const of = (config = {}) => settingsOf({ "application.id": "app", ...config });
const DEAD_LETTERS = "errors.dead.letter.queue.topic.name";

test("the defaults are those of Java's Kafka Streams with exactly-once", () => {
  const { consumer, producer, defaultSerdes, ...others } = of({ "state.dir": undefined });
  expect(others).toEqual({
    acceptableLag: 10_000,
    lmdbBytesMax: 32 << 20,
    groupProtocol: null,
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 3_000,
    standbyReplicas: 0,
    server: null,
    applicationId: "app",
    discardedStores: [],
    stateDirectory: join(tmpdir(), "kafka-streams"),
    isExactlyOnce: true,
    commitIntervalMs: 100,
    cacheBytes: 10 << 20,
    idleMs: 0,
    pollIntervalMsMax: 300_000,
    replicationFactor: -1,
    extraRetentionMs: 86_400_000,
    purgeIntervalMs: 30_000,
    cleanupDelayMs: 600_000,
    stateAgeMsMax: Infinity,
    offsetReset: "earliest",
    failures: {
      deadLetterTopic: null,
      continuesAfter: { decode: false, process: false },
      continuesAfterMisplacedKey: false,
    },
    topicConfig: {},
  });
  expect([consumer.string("client.id"), consumer.string("isolation.level")]).toEqual(["app", "read_committed"]);
  expect([producer.string("linger.ms"), producer.string("transaction.timeout.ms")]).toEqual(["100", "10000"]);
});

test.each([
  [{ "group.protocol": "classic" }, { groupProtocol: "classic" }],
  [{ "cache.max.bytes.buffering": 0, acks: -1 }, { cacheBytes: 0 }],
  [{ "state.dir": "state" }, { stateDirectory: resolve("state") }],
  [{ "state.cleanup.dir.max.age.ms": 0 }, { stateAgeMsMax: 0 }],
  [{ "max.poll.interval.ms": 2 ** 31 - 1 }, { pollIntervalMsMax: 2 ** 31 - 1 }],
  [{ "application.server": "one:80" }, { server: { host: "one", port: 80 } }],
  [{ "topic.min.insync.replicas": 2 }, { topicConfig: { "min.insync.replicas": "2" } }],
  [{ "num.stream.threads": 1, acks: "ALL", "commit.interval.ms": 60_000 }, { commitIntervalMs: 60_000 }],
  [{ "processing.guarantee": "at_least_once" }, { isExactlyOnce: false, commitIntervalMs: 30_000 }],
  [{ "consumer.isolation.level": "read_uncommitted" }, { isExactlyOnce: false }],
  [{ "auto.offset.reset": "none", "consumer.auto.offset.reset": "latest" }, { offsetReset: "latest" }],
  [{ "consumer.session.timeout.ms": 1, "main.consumer.session.timeout.ms": 2 }, { sessionTimeoutMs: 2 }],
])("%j gives %j", (config, expected) => {
  expect(of(config)).toMatchObject(expected);
});

test("a prefix gives a property to one client, and exactly once always reads only what is committed", () => {
  const ids = { "client.id": "both", "producer.client.id": "writer", "isolation.level": "read_uncommitted" };
  const { consumer, producer } = of({ ...ids, "processing.guarantee": "exactly_once_v2" });
  expect([consumer.string("client.id"), producer.string("client.id")]).toEqual(["both", "writer"]);
  expect(consumer.string("isolation.level")).toBe("read_committed");
});

test.each([
  [{ [DEAD_LETTERS]: "dead" }, "dead", true, true],
  [{ [DEAD_LETTERS]: "" }, null, false, false],
  [{ [DEAD_LETTERS]: "dead", "processing.exception.handler": "LogAndFail" }, "dead", true, false],
  [
    { "deserialization.exception.handler": "org.apache.kafka.streams.errors.LogAndContinueExceptionHandler" },
    null,
    true,
    false,
  ],
])("with %j, dead letters go to %p; it continues after decoding: %p, processing: %p", (config, ...expected) => {
  const { deadLetterTopic, continuesAfter } = of(config).failures;
  expect([deadLetterTopic, continuesAfter.decode, continuesAfter.process]).toEqual(expected);
});

test.each([
  [{ "application.id": "" }, "application.id is missing"],
  [{ "my.ssl.key": "x" }, "my.ssl.key is unknown"],
  [{ "state.producer.dir": "x" }, "state.producer.dir is unknown"],
  [{ "partitioner.class": "Mine" }, "Java classes cannot be loaded"],
  [{ "admin.security.protocol": "SSL" }, "must equal consumer.security.protocol"],
  [{ "security.protocol": "SSL", "producer.ssl.engine.factory.class": "Mine" }, "ssl.engine.factory.class"],
  [{ "security.protocol": "SSL", "ssl.ca.location": "a" }, "did you mean ssl.truststore.location"],
  [{ constructor: "x" }, "constructor is unknown"],
  [{ "default.timestamp.extractor": "Mine" }, "is not supported: pass a timestampExtractor"],
  [{ "application.server": "one:80,two:80" }, "must be one host:port"],
  [{ "compression.type": "brotli" }, "compression.type"],
  [{ "transaction.timeout.ms": 10_000, "commit.interval.ms": 10_000 }, "below transaction.timeout.ms"],
  [{ "processing.exception.handler": "com.example.LogAndContinue" }, "must be LogAndFail or LogAndContinue"],
  [{ "processing.exception.handler": "LogAndContinueTwice" }, "must be LogAndFail or LogAndContinue"],
  [{ [DEAD_LETTERS]: "a/b" }, 'dead-letter topic "a/b" is invalid'],
])("%j is rejected", (config, message) => {
  expect(() => of(config)).toThrow(message);
});

test.each([
  "max.poll.records",
  "client.dns.lookup",
  "connections.max.idle.ms",
  "socket.connection.setup.timeout.max.ms",
  "producer.send.buffer.bytes",
  "receive.buffer.bytes",
  "restore.consumer.fetch.max.bytes",
  "num.stream.threads",
  "transactional.id",
])("%s gives a warning, and reaches no client", (name) => {
  const warnings = [];
  const { consumer, producer } = settingsOf({ "application.id": "app", [name]: 4 }, warnings);
  expect(warnings).toEqual([expect.stringContaining(`${name} has no effect`)]);
  expect([...consumer.texts.values(), ...producer.texts.values()]).not.toContain("4");
});

test.each([
  [{ "commit.interval.ms": 10_000 }, 1],
  [{ "commit.interval.ms": 10_000, "processing.guarantee": "exactly_once_v2" }, 0],
  [{ "commit.interval.ms": 10_000, "processing.guarantee": "at_least_once" }, 0],
  [{ "commit.interval.ms": 200 }, 0],
])("%j gives %d warnings on the delay of results", (config, count) => {
  const warnings = [];
  settingsOf({ "application.id": "app", ...config }, warnings);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining("delays every result")));
});
