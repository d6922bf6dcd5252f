/**
 * `npm run bench -- test-broker [confluent=PATH]`: an application's smallest test, on the test broker and on Apache
 * Kafka. It connects, subscribes, sends a record, receives it and disconnects, with the client's default settings.
 */
import { join, resolve } from "node:path";
import { startApache } from "../../tests/harness/brokers.ts";
import { java } from "../../tests/harness/java.ts";
import { root } from "../../tests/harness/place.ts";
import { run } from "../../tests/harness/process.ts";
import { createTopic } from "../admin.ts";
import { median } from "../clients/main.ts";
import { bundledProgram } from "../subject.ts";

/** A client's process runs the test once on each. The first run also loads the client's code. */
const TOPICS = ["first", "second"];

interface StartedBroker extends AsyncDisposable {
  readonly bootstrap: string;
}

/** As `startBroker` of the package does it: from one file. */
async function startTestBroker(): Promise<StartedBroker> {
  const options = JSON.stringify({ topics: TOPICS.map((name) => ({ name })) });
  const command = [process.execPath, bundledProgram(), "start", "--test", "--exit-with-stdin", "--options", options];
  const child = Bun.spawn(command, { stdin: "pipe" });
  for await (const line of child.stdout.values({ preventCancel: true })) {
    const stop = async (): Promise<void> => {
      await child.stdin.end();
      await child.exited;
    };
    return { bootstrap: JSON.parse(Buffer.from(line).toString()).bootstrapServers, [Symbol.asyncDispose]: stop };
  }
  throw new Error("The test broker did not start");
}

/** As it is set up for tests: with the JVM flags that start fastest, no rebalance delay, and a small offsets topic. */
async function startApacheForTests(): Promise<StartedBroker> {
  const settings = { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1" };
  const broker = await startApache({ settings });
  for (const topic of TOPICS) await createTopic(broker.bootstrap, topic, 1);
  return broker;
}

function clientCommands(given: readonly string[]): Map<string, string[]> {
  const inNode = (library: string, path: string): string[] => [
    "node",
    join(import.meta.dir, "one-record.cjs"),
    library,
    path,
  ];
  const commands = new Map([["kafkajs", inNode("kafkajs", join(root, "node_modules/kafkajs"))]]);
  for (const each of given) {
    const [, path] = /^confluent=(.+)$/.exec(each) ?? [];
    if (path === undefined) throw new Error(`Expected confluent=PATH, but got ${each}`);
    commands.set("Confluent's Node client", inNode("confluent", resolve(path)));
  }
  if (given.length === 0) console.log("Confluent's Node client is left out: add confluent=PATH, its installed folder.");
  return commands.set("Java", java(join(import.meta.dir, "OneRecord.java")));
}

export async function runTestBrokerBench(given: readonly string[], rounds: number, withApache: boolean): Promise<void> {
  const brokers = new Map([["Odradek", startTestBroker]]);
  if (withApache) brokers.set("Apache", startApacheForTests);
  bundledProgram();
  const table: Record<string, Record<string, number>> = {};
  for (const [client, command] of clientCommands(given)) {
    const times = new Map<string, { start: number; first: number; second: number }[]>();
    for (let round = 0; round < rounds; round++) {
      for (const [name, startBroker] of brokers) {
        const beganMs = performance.now();
        await using broker = await startBroker();
        const start = performance.now() - beganMs;
        const { exitCode, stdout, stderr } = await run([...command, broker.bootstrap, ...TOPICS], {
          timeoutMs: 120_000,
        });
        const [first, second] = stdout.trim().split("\n").map(Number) as [number, number];
        if (exitCode !== 0 || !(first > 0 && second > 0))
          throw new Error(`${client} failed on ${name}: ${stdout}${stderr}`);
        times.getOrInsert(name, []).push({ start, first, second });
      }
    }
    for (const [name, all] of times) {
      table[`${client} on ${name}`] = {
        "first test, ms": Math.round(median(all.map(({ first }) => first))),
        "second test, ms": Math.round(median(all.map(({ second }) => second))),
        "broker's start and first test, ms": Math.round(median(all.map(({ start, first }) => start + first))),
      };
    }
  }
  console.table(table);
}
