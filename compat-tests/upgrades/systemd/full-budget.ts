/** A stopped group keeps the disk budget full, while librdkafka's idempotent producer waits to write the rest. */
import assert from "node:assert/strict";
import { enter, eventually, kafka1 } from "../../../tests/docs/production-cluster/site.ts";
import { run } from "../../../tests/harness/process.ts";
import { until } from "../../../tests/harness/wait.ts";
import { kcat } from "./load.ts";

const TOPIC = "shop.backlog";
const RECORD_BYTES = 50_000;
/** Its margin of 4 % must take what the other applications write meanwhile. */
const RECORDS_IN_BUDGET = 6_000;
const RECORDS = 10_000;
const READ_RECORDS = 2_000;
const CHANGE_DEFAULTS = "odradek configs --alter --entity-type brokers --entity-default";

async function offsetAt(time: "earliest" | "latest"): Promise<number> {
  return Number((await enter(kafka1, `odradek get-offsets --topic ${TOPIC} --time ${time}`)).split(":")[2]);
}

const commit = (offset: number): Promise<string> =>
  enter(
    kafka1,
    `odradek consumer-groups --reset-offsets --group stopped --topic ${TOPIC} --to-offset ${offset} --execute`,
  );

/** A record's key is its number. It writes at most 10 MB a second, so that it passes the budget only slightly. */
function startProducer(): Bun.Subprocess {
  const settings = ["enable.idempotence=true", "message.timeout.ms=0", "queue.buffering.max.messages=100"];
  const flags = ["-Pt", TOPIC, "-K:", ...settings.flatMap((setting) => ["-X", setting])];
  async function* lines() {
    for (let key = 0; key < RECORDS; key++) {
      yield `${key}:${"x".repeat(RECORD_BYTES)}\n`;
      await Bun.sleep(5);
    }
  }
  return Bun.spawn([...kcat, ...flags], { stdin: new Response(lines()), stderr: "ignore" });
}

export async function fillBudget() {
  const settings = "--config odradek.disk.budget.min.age.ms=0 --config segment.bytes=10000000";
  await enter(kafka1, `odradek topics --create --topic ${TOPIC} --partitions 1 ${settings}`);
  await enter(kafka1, `${CHANGE_DEFAULTS} --add-config odradek.disk.budget=${RECORDS_IN_BUDGET * RECORD_BYTES}`);
  let committed = 0;
  await commit(committed);
  const producer = startProducer();

  async function expectFullAndUnread(): Promise<void> {
    await eventually(kafka1, "odradek status --json", /"budget-reached"/);
    const [start, end] = [await offsetAt("earliest"), await offsetAt("latest")];
    assert(start <= committed, `The log starts at ${start}, after the group's offset ${committed}`);
    assert(end - start <= 1.05 * RECORDS_IN_BUDGET, `The log has ${end - start} records`);
    assert.equal(producer.exitCode, null);
  }
  await expectFullAndUnread();

  return {
    expectFullAndUnread,
    async readSomeAndFillAgain(): Promise<void> {
      committed = READ_RECORDS;
      await commit(committed);
      const holds = (end: number) => end > RECORDS_IN_BUDGET + READ_RECORDS / 2;
      await until(() => offsetAt("latest"), { holds, intervalMs: 3_000 });
      await expectFullAndUnread();
    },
    /** The producer must finish without an error, and each unread record must be at its offset. */
    async removeAndVerify(): Promise<void> {
      await enter(kafka1, `${CHANGE_DEFAULTS} --delete-config odradek.disk.budget`);
      await until(() => producer.exitCode !== null);
      assert.equal(producer.exitCode, 0);
      const { stdout } = await run([...kcat, "-Ceq", "-t", TOPIC, "-o", `${committed}`, "-f", "%o %k %S\n"]);
      const keys = Array.from({ length: RECORDS - committed }, (_, index) => committed + index);
      assert.deepEqual(
        stdout.trimEnd().split("\n"),
        keys.map((key) => `${key} ${key} ${RECORD_BYTES}`),
      );
    },
    [Symbol.dispose]: () => producer.kill("SIGKILL"),
  };
}
