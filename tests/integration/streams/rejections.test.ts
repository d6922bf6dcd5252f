/** What happens to an input whose output a topic does not take. */
import { expect, test } from "bun:test";
import { until } from "../../harness/wait.ts";
import { keys } from "./deploys.ts";
import { testRejections } from "./rejections.ts";
import { application, broker, configure, reaches, useBroker } from "./support.ts";

useBroker();
testRejections(() => broker);

/** Such a topic takes a tombstone, but no value without a schema. */
const validated = { "odradek.value.schema.validation": "id" };

async function validatedCopy(records) {
  const app = await application((builder, name) => builder.stream(name("in")).to(name("out")), {
    in: 1,
    out: 1,
    dead: 1,
  });
  await configure(app.name("out"), validated);
  await app.seed("in", [{ key: "a", value: null }, ...records, { key: "z", value: null }]);
  return app;
}

test("a failed schema validation stops the application, unless its handler goes on", async () => {
  const app = await validatedCopy(keys("bad"));
  await app.start();
  await until(() => app.errors.length > 0);
  expect(await app.table("out")).toEqual({});
  await app.start({ "processing.exception.handler": "LogAndContinue" });
  await reaches(() => app.table("out"), { a: null, z: null });
  expect(app.log.join()).toMatch(/offset 1.*Cannot write to .*The record is skipped/);
});

test("a dead letter that the broker rejects too is sent without its value", async () => {
  const app = await validatedCopy(keys("bad"));
  await configure(app.name("dead"), validated);
  await app.start({ "errors.dead.letter.queue.topic.name": app.name("dead") });
  await reaches(async () => [await app.table("out"), await app.values("dead")], [{ a: null, z: null }, [null]]);
});

test("a transaction that is lost among many rejections is repeated in parts, with one dead letter each", async () => {
  const values = Array.from({ length: 400 }, (_, n) => `${n}`);
  const app = await validatedCopy(values.map((value) => ({ key: "bad", value })));
  const instance = await app.start({ "errors.dead.letter.queue.topic.name": app.name("dead") });
  await until(() => instance.metrics().processedRecords > 0, 1);
  await broker.rebalance(app.id);
  await reaches(() => app.values("dead"), values);
  expect(await app.values("out")).toEqual([null, null]);
});

test("after such a loss, the transactions start with one input, which may have many outputs", async () => {
  const app = await validatedCopy(keys(..."bcdef"));
  const config = { "commit.interval.ms": 600_000, "transaction.timeout.ms": 800_000 };
  const instance = await app.start({ ...config, "errors.dead.letter.queue.topic.name": app.name("dead") });
  await until(() => instance.metrics().failedRecords === 5);
  await broker.rebalance(app.id);
  await until(() => instance.metrics().failedRecords === 10);
  await instance.close();
  await reaches(() => app.keys("dead"), [..."bcdef"]);
  // The transactions are a, bc and defz. A commit marker takes one offset.
  const offsets = (await broker.read(app.name("dead"))).map(({ offset }) => Number(offset));
  expect(offsets.map((offset) => offset - offsets[0])).toEqual([0, 1, 3, 4, 5]);
});

test.each(["exactly_once_v2", "at_least_once"])(
  "with %s, outputs that a topic rejects are dead letters",
  async (guarantee) => {
    const timestampExtractor = ({ key }) => Date.now() + (key === "ahead" ? 7_200_000 : 0);
    const copy = (builder, name) => builder.stream(name("in"), { timestampExtractor }).to(name("out"));
    const app = await application(copy, { in: 1, out: 1, dead: 1 }, { "processing.guarantee": guarantee });
    await configure(app.name("out"), { "cleanup.policy": "compact", "max.message.bytes": "50000" });
    await configure(app.name("dead"), { "max.message.bytes": "50000" });
    await app.seed("in", [...keys("a", null, "ahead"), { key: "large", value: "x".repeat(60_000) }, ...keys("z")]);
    await app.start({ "errors.dead.letter.queue.topic.name": app.name("dead") });
    await reaches(() => app.table("out"), { a: "v", z: "v" });
    await reaches(() => app.table("dead"), { null: "v", ahead: "v", large: null });
  },
);
