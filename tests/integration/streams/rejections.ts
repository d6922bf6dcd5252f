/** Outputs that only the broker can reject, on Odradek and on Apache Kafka. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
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
}
