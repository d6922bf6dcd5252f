/** Java, librdkafka, kafkajs and odradek/client behind one interface, each with a client certificate or with SCRAM. */
import { join } from "node:path";
import * as kafkajs from "kafkajs";
import * as own from "../../../src/lib/client.ts";
import { java } from "../../harness/java.ts";
import type { Acknowledged, Read } from "../../harness/load/history.ts";
import { LOAD_SOURCE, LoadTool, type Target } from "../../harness/load/load.ts";
import { cache } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import type { Files } from "./support.ts";

export const PASSWORD = "alice-hush";
const PER_SECOND = 15;
const BATCH = 5;

export interface Way extends Target {
  readonly authentication: "certificate" | "scram";
}

export interface Running {
  readonly acknowledged: readonly Acknowledged[];
  /** Resolves when everything is acknowledged, and rejects if a record was given up. */
  stop(): Promise<void>;
  kill(): void;
}

export interface StockClient {
  produce(way: Way, name: string): Running;
  /** At least `count` records, from the beginning. */
  read(way: Way, count: number): Promise<Read[]>;
}

function processClient(tool: LoadTool, settings: Record<Way["authentication"], readonly string[]>): StockClient {
  return {
    produce(way, name) {
      const producer = tool.produce(way, name, PER_SECOND, settings[way.authentication]);
      const stop = async (): Promise<void> => {
        await producer.stop();
        if (producer.failed.length > 0) throw new Error(`${name} gave up: ${producer.failed[0]}`);
      };
      return { acknowledged: producer.acknowledged, stop, kill: () => producer.kill() };
    },
    read: (way) => tool.read(way, settings[way.authentication]),
  };
}

export function javaClient(files: Files): StockClient {
  const trust = Object.entries(files.trust).map((setting) => setting.join("="));
  const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="${PASSWORD}";`;
  return processClient(new LoadTool(() => java(LOAD_SOURCE, { flags: [`-Djdk.net.hosts.file=${files.hostsFile}`] })), {
    certificate: [
      ...trust,
      "security.protocol=SSL",
      "ssl.keystore.type=PEM",
      `ssl.keystore.location=${files.aliceFile}`,
    ],
    scram: [...trust, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", `sasl.jaas.config=${login}`],
  });
}

export function librdkafkaClient(files: Files): StockClient {
  const variables = Object.entries(files.resolverEnvironment).map((variable) => variable.join("="));
  const command = ["env", ...variables, join(cache, "python/bin/python"), join(import.meta.dir, "load.py")];
  const trust = `ssl.ca.location=${files.caFile}`;
  const identity = [`ssl.certificate.location=${files.aliceFile}`, `ssl.key.location=${files.aliceFile}`];
  const login = ["sasl.mechanism=SCRAM-SHA-512", "sasl.username=alice", `sasl.password=${PASSWORD}`];
  return processClient(new LoadTool(() => command), {
    certificate: [trust, "security.protocol=ssl", ...identity],
    scram: [trust, "security.protocol=sasl_ssl", ...login],
  });
}

/**
 * If a broker stops during a SCRAM exchange, kafkajs reports a failed authentication, and the application must send
 * again. The repeated batch has the same sequence numbers, so it is still written once.
 */
const CLOSED_DURING_SCRAM = /SCRAM \w+ authentication failed: (Closed connection|Connection error|Not connected)/;

export function nodeClient(files: Files, library: "kafkajs" | "odradek"): StockClient {
  const { Kafka, logLevel } = library === "kafkajs" ? kafkajs : (own as unknown as typeof kafkajs);
  // Both send the broker's name in the handshake, and then apply these options, so that no name is looked up.
  const tls = { ca: files.ca, host: "127.0.0.1" };
  const clientOf = ({ authentication, bootstrap }: Way): kafkajs.Kafka =>
    new Kafka({
      brokers: [bootstrap],
      logLevel: logLevel.NOTHING,
      connectionTimeout: 30_000,
      retry: { initialRetryTime: 50, maxRetryTime: 500, retries: 1_000 },
      ...(authentication === "certificate"
        ? { ssl: { ...tls, key: files.alice.key, cert: files.alice.certificate } }
        : { ssl: tls, sasl: { mechanism: "scram-sha-512", username: "alice", password: PASSWORD } }),
    });
  return {
    produce(way, name) {
      const producer = clientOf(way).producer({ idempotent: true, maxInFlightRequests: 1 });
      const acknowledged: Acknowledged[] = [];
      let isStopped = false;
      const done = (async () => {
        await producer.connect();
        for (let number = 0; !isStopped; await Bun.sleep((1000 * BATCH) / PER_SECOND)) {
          const partition = (number / BATCH) % way.partitions;
          const messages = Array.from({ length: BATCH }, () => ({ value: `${name}:${number++}`, partition }));
          const [result] = await until(() => producer.send({ topic: way.topic, acks: -1, messages }), {
            retries: (failure) => library === "kafkajs" && CLOSED_DURING_SCRAM.test(String(failure)),
          });
          const [first, atMs] = [Number(result?.baseOffset), Date.now()];
          acknowledged.push(...messages.map(({ value }, at) => ({ partition, offset: first + at, value, atMs })));
        }
      })().finally(() => producer.disconnect());
      done.catch((failure) => console.error(`${name} stopped: ${failure}`));
      const kill = (): void => {
        isStopped = true;
      };
      return { acknowledged, kill, stop: () => Promise.resolve(kill()).then(() => done) };
    },
    async read(way, count) {
      const consumer = clientOf(way).consumer({ groupId: `${library}-${way.authentication}`, maxWaitTimeInMs: 100 });
      const read = new Map<string, Read>();
      await consumer.connect();
      await consumer.subscribe({ topic: way.topic, fromBeginning: true });
      await consumer.run({
        async eachMessage({ partition, message: { offset, value } }) {
          read.set(`${partition} ${offset}`, { partition, offset: Number(offset), value: String(value).trim() });
        },
      });
      await until(() => read.size >= count).finally(() => consumer.disconnect());
      return [...read.values()];
    },
  };
}
