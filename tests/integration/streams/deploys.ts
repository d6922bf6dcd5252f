/** Deploys of changed topologies, which must work on Odradek and on Apache Kafka. */
import { expect, test } from "bun:test";
import { StreamsBuilder, Suppressed, TimeWindows } from "../../../src/streams/index.ts";
import { application, reaches } from "./support.ts";

export const keys = (...names) => names.map((key) => ({ key, value: "v" }));

/** Counts by key into "out", with further stores. */
export const counting =
  (...more) =>
  (builder, name) => {
    const grouped = builder.stream(name("in")).groupByKey();
    grouped.count({ store: "counts" }).toStream().mapValues(String).to(name("out"));
    for (const store of more) grouped.count({ store });
  };

export async function deploy(app, define, config = {}) {
  const builder = new StreamsBuilder();
  define(builder, app.name);
  const instance = app.create(config, builder);
  await instance.start();
  return instance;
}

export function testDeploys(cluster) {
  test.each(["streams", "classic"])("a %s group gets another store instance by instance", async (protocol) => {
    const config = { "heartbeat.interval.ms": 200, ...(protocol === "classic" && { "group.protocol": protocol }) };
    const app = await application(counting(), { in: 2, out: 1 }, config, cluster());
    let sent = 0;
    const countOne = async () => {
      await app.seed("in", keys("a", "d"));
      await reaches(() => app.table("out"), { a: `${++sent}`, d: `${sent}` });
    };
    const next = [];
    for (const old of [await app.start(), await app.start()]) {
      next.push(await deploy(app, counting("more")));
      await countOne();
      expect(next.flatMap((each) => each.metrics().tasks)).toEqual([]);
      await old.close();
    }
    await countOne();
    await reaches(
      () => next.map((each) => [each.groupProtocol, each.metrics().tasks.length]),
      Array(2).fill([protocol, 1]),
    );
    expect(app.errors).toEqual([]);
  });

  test("after a full stop with a longer grace period, a closed window stays closed", async () => {
    const windowed = (graceMs) => (builder, name) =>
      builder
        .stream(name("in"), { timestampExtractor: ({ value }) => startMs + Number(value) })
        .groupByKey()
        .windowedBy(TimeWindows.ofSizeAndGrace(1_000, graceMs))
        .count({ store: "windows" })
        .suppress(Suppressed.untilWindowCloses())
        .toStream()
        .map(({ key, window }, count) => [key, `${window.start - startMs}: ${count}`])
        .to(name("out"));
    const startMs = Math.floor(Date.now() / 1_000) * 1_000;
    const at = (...times) => times.map((time) => ({ key: "a", value: `${time}` }));
    const app = await application(windowed(0), { in: 1, out: 1 }, {}, cluster());
    await app.seed("in", at(1, 2, 9_000));
    const first = await app.start();
    await reaches(() => app.values("out"), ["0: 2"]);
    await first.close();
    const second = await deploy(app, windowed(2_000), { "replication.factor": 1 });
    await app.seed("in", at(3, 9_001, 20_000));
    await reaches(() => app.values("out"), ["0: 2", "9000: 2"]);
    expect(second.groupProtocol).toBe("streams");
  });
}
