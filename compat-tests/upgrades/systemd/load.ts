/** Java's idempotent producer writes orders with acks=all, and a consumer in a group writes one bill for each. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { java } from "../../../tests/harness/java.ts";
import { root } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { until } from "../../../tests/harness/wait.ts";

const BROKERS = "kafka1:9092,kafka2:9092,kafka3:9092";
/** `startLoad` writes its file. */
export const kcat = ["kcat", "-F", "kcat.conf", "-b", BROKERS];

/** `user` is the output of `users add --json`. Its files go into the working directory. */
export function startLoad(user: { ca: string; java: string; librdkafka: string }) {
  writeFileSync("ca.pem", user.ca);
  writeFileSync("java.properties", `${user.java}\nbootstrap.servers=${BROKERS}\n`);
  writeFileSync("producer.properties", `${user.java}\nenable.idempotence=true\nretries=2147483647\n`);
  writeFileSync("kcat.conf", user.librdkafka);
  const [acknowledged, errors]: string[][] = [[], []];
  let commits = 0;

  const flags = `--topic shop.orders --acks -1 --throughput 50 --bootstrap-server ${BROKERS} --command-config producer.properties`;
  const producer = Bun.spawn([...java("org.apache.kafka.tools.VerifiableProducer"), ...flags.split(" ")]);
  const reading = (async () => {
    for await (const line of createInterface({ input: Readable.from(producer.stdout) })) {
      if (line.includes("producer_send_error")) errors.push(line);
      if (!line.includes("producer_send_success")) continue;
      const { partition, offset, value } = JSON.parse(line);
      acknowledged.push(`${partition}@${offset}=${value}`);
    }
  })();

  function startBilling(): Bun.Subprocess {
    const child = Bun.spawn([...java(`${root}/tests/docs/production-cluster/Billing.java`), "java.properties"]);
    void child.stdout.pipeTo(new WritableStream({ write: () => void commits++ }));
    return child;
  }
  let billing = startBilling();

  async function read(topic: string, format: string): Promise<string[]> {
    const { stdout } = await run([...kcat, "-Ceq", "-t", topic, "-f", `${format}\n`]);
    return stdout.split("\n").filter(Boolean).sort();
  }

  return {
    async untilProgress(): Promise<void> {
      const [orders, bills] = [acknowledged.length + 50, commits + 3];
      await until(() => acknowledged.length > orders && commits > bills);
    },
    /** The new consumer continues at the group's offsets, so a lost commit shows as a second bill. */
    async restartConsumer(): Promise<void> {
      billing.kill("SIGKILL");
      await billing.exited;
      billing = startBilling();
    },
    /** The producer completes its sends as it closes, so the topic must have exactly the acknowledged records. */
    async stopAndVerify(): Promise<void> {
      producer.kill();
      await reading;
      console.log(`${acknowledged.length} orders were acknowledged`);
      // The signal can arrive in the middle of a send.
      assert.deepEqual(
        errors.filter((line) => !/after producer has been closed|closed while/.test(line)),
        [],
      );
      const orders = await read("shop.orders", "%p@%o=%s");
      assert.deepEqual(orders, acknowledged.toSorted());
      const holds = (bills: string[]) => new Set(bills).size >= orders.length;
      assert.deepEqual(await until(() => read("shop.bills", "%s"), { holds, intervalMs: 1_000 }), orders);
    },
    [Symbol.dispose](): void {
      for (const child of [producer, billing]) child.kill("SIGKILL");
    },
  };
}
