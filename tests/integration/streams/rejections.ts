/** Outputs that only the broker can reject, on Odradek and on Apache Kafka. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { SessionWindows } from "../../../src/streams/index.ts";
import { until } from "../../harness/wait.ts";
import { application, configure, reaches } from "./support.ts";

/** It does not compress, and differs each time that its input is processed. */
export const noise = (bytes) => randomBytes(bytes).toString("base64");

export function testRejections(cluster) {
  test.each(["exactly_once_v2", "at_least_once"])(
    "with %s, outputs that are too large after compression are dead letters, and the others keep their order",
    async (guarantee) => {
      const define = (builder, name) =>
        builder
          .stream(name("in"))
          .mapValues((value) => (value.startsWith("bad") ? noise(9_000) : value))
          .to(name("out"));
      const config = { "processing.guarantee": guarantee, "compression.type": "gzip", "batch.size": 20_000 };
      const app = await application(define, { in: 1, out: 1, dead: 1 }, config, cluster());
      await configure(app.name("out"), { "max.message.bytes": "5000" }, cluster());
      const values = Array.from({ length: 200 }, (_, n) => (n % 33 < 2 ? `bad${n}` : `good${n}`));
      await app.seed(
        "in",
        values.map((value) => ({ key: "k", value })),
      );
      const instance = await app.start({ "errors.dead.letter.queue.topic.name": app.name("dead") });
      await reaches(
        () => app.values("out"),
        values.filter((each) => each.startsWith("good")),
      );
      await reaches(
        () => app.values("dead"),
        values.filter((each) => each.startsWith("bad")),
      );
      expect(instance.metrics()).toMatchObject({ processedRecords: 200, failedRecords: 14 });
    },
  );

  const append = (all, more) => all + more;
  const cached = (grouped) => grouped.reduce(append);
  const uncached = (grouped) => grouped.reduce(append, { caching: false });
  const sessions = (grouped) => grouped.windowedBy(SessionWindows.ofInactivityGapAndGrace(600_000, 0)).reduce(append);
  const gzip = { "compression.type": "gzip" };
  // With the key "k", a value of 4,929 bytes makes a batch of exactly 5,000.
  test.each([
    ["a cached store", cached, {}, 10, noise(9_000)],
    ["a cached store, by max.request.size", cached, { "max.request.size": 4_000 }, 2_500, "x".repeat(1_500)],
    ["a store, by one byte", uncached, {}, 4_928, "xx"],
    ["a store, after compression", uncached, gzip, 20_000, noise(9_000)],
    ["a session store", sessions, {}, 10, noise(9_000)],
  ])("a row that is too large for the changelog of %s fails only its input", async (_, table, own, keptBytes, bad) => {
    let timeMs = Date.now();
    const define = (builder, name) =>
      table(builder.stream(name("in"), { timestampExtractor: () => timeMs++ }).groupByKey())
        .toStream()
        .map((_key, value) => ["k", value && `${value.length}${value.at(-1)}`])
        .to(name("out"));
    const config = { "topic.max.message.bytes": 5_000, ...own };
    const app = await application(define, { in: 1, out: 1, dead: 1 }, config, cluster());
    await app.seed(
      "in",
      ["a".repeat(keptBytes), bad, "z"].map((value) => ({ key: "k", value })),
    );
    await app.start({ "errors.dead.letter.queue.topic.name": app.name("dead") });
    await until(async () => app.errors.length > 0 || (await app.table("out")).k?.endsWith("z"));
    expect([app.errors, await app.table("out")]).toEqual([[], { k: `${keptBytes + 1}z` }]);
    await reaches(() => app.keys("dead"), ["k"]);
  });
}
