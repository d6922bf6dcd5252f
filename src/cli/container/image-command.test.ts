import { describe, expect, test } from "bun:test";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { configure, run } from "./image-command.ts";

const FILE = "/etc/kafka/kafka.properties";

function partsWith(environment) {
  const printed = [];
  const readFile = () => Buffer.alloc(0);
  const host = { disk: new MemoryDisk(), workingDirectory: "/odradek", environment, readFile };
  return { host, printed, terminal: { printError: (text) => printed.push(text) } };
}

describe("Confluent's scripts", () => {
  const password = { KAFKA_REST_CLIENT_SSL_TRUSTSTORE_PASSWORD: "secret" };

  test("do not read the variables of another service as a broker's", async () => {
    const parts = partsWith({ KAFKA_REST_BOOTSTRAP_SERVERS: "kafka:9092", ...password });
    expect(await configure([FILE], parts)).toBe(0);
    expect(await run([FILE], parts)).toEqual(await run([], parts));
    expect(parts.printed).toEqual([]);
  });

  test("refuse a broker's security variable that cannot be applied", async () => {
    const parts = partsWith({ KAFKA_LISTENERS: "PLAINTEXT://:9092", KAFKA_TLS_CIPHERS: "x" });
    await expect(configure([FILE], parts)).rejects.toThrow("KAFKA_TLS_CIPHERS");
    await expect(run([FILE], parts)).rejects.toThrow("KAFKA_TLS_CIPHERS");
  });
});
