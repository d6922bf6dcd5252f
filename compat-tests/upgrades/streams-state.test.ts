/** An application goes on from the local files, changelogs, subjects and group that an earlier library has left. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { eachCase } from "../../base/testing/long.ts";
import * as current from "../../src/streams/index.ts";
import { casesSince, checkOut, hasCommit, RELEASE_0_5 } from "../../tests/harness/releases.ts";
import { producerOf, schemaOf } from "../../tests/integration/streams/encodings/schemas.ts";
import { application, broker, place, reaches, useBroker } from "../../tests/integration/streams/support.ts";

const ids = [...Array(6).keys()];
const all = (textOf) => Object.fromEntries(ids.map((id) => [id, textOf(id)]));

setDefaultTimeout(240_000);

useBroker();

function topologyOf({ JoinWindows, Serdes, StreamsBuilder, Suppressed, TimeWindows }, name) {
  const serde = () => Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl });
  const serdes = () => ({ keySerde: serde(), valueSerde: serde() });
  const to = (topic, stream) => stream.map((key, value) => [`${(key.key ?? key).id}`, `${value}`]).to(name(topic));
  const builder = new StreamsBuilder();
  const events = builder.stream(name("events"), serdes());
  to("counts", events.repartition({ partitions: 3 }).groupByKey().count().toStream());
  const moved = builder.stream(name("moved"), serdes());
  to("moved-counts", moved.groupByKey().count().toStream());
  const windows = moved.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(1_000)).count();
  to("closed", windows.suppress(Suppressed.untilWindowCloses()).toStream());
  const payments = builder.stream(name("payments"), { keySerde: serde() });
  to(
    "paid",
    moved.leftJoin(payments, (_event, payment) => payment ?? "unpaid", JoinWindows.ofTimeDifferenceWithNoGrace(1_000)),
  );
  const prices = moved.toTable({ store: "prices", historyRetentionMs: 60_000 });
  to(
    "priced",
    payments.join(prices, (_payment, { n }) => n),
  );
  const orders = builder.table(name("orders"), serdes());
  const names = builder.table(name("names"), { keySerde: serde() });
  to(
    "named",
    orders
      .join(
        names,
        ({ n }) => ({ id: n }),
        (_order, text) => text,
        { valueSerde: Serdes.String() },
      )
      .toStream(),
  );
  return builder;
}

const continues = eachCase(test.skipIf(!hasCommit(RELEASE_0_5)), casesSince(RELEASE_0_5));

continues("it continues from what %s wrote, also under two key schemas", async (_version, commit) => {
  const directory = join(place.path, commit);
  mkdirSync(directory);
  await checkOut(commit, directory);
  const previous = await import(join(directory, "src/streams/index.ts"));
  const topics = [
    "events",
    "moved",
    "payments",
    "orders",
    "counts",
    "moved-counts",
    "closed",
    "paid",
    "priced",
    "named",
  ];
  const app = await application(() => {}, { ...Object.fromEntries(topics.map((each) => [each, 1])), names: 3 });
  const start = async (library) => {
    const config = { "application.id": app.id, "bootstrap.servers": broker.brokers.join(), "state.dir": place.path };
    const options = {
      logger: { info() {}, warn: (line) => app.log.push(line) },
      onError: (error) => app.errors.push(error),
    };
    const instance = new library.Streams(
      topologyOf(library, app.name).build(),
      { ...config, "processing.guarantee": "exactly_once_v2" },
      options,
    );
    await instance.start();
    return { instance, [Symbol.asyncDispose]: () => instance.close() };
  };
  const producer = (topic, addedToKey, addedToValue) =>
    producerOf(
      broker,
      app.name(topic),
      schemaOf("AVRO", "Key", ["id"], addedToKey),
      addedToValue && schemaOf("AVRO", "Value", ["n"], addedToValue),
    );
  const rows = (valueFor) => ids.map((id) => [{ id }, valueFor(id)]);
  const startMs = Math.floor(Date.now() / 1_000) * 1_000 - 30_000;
  const [events, orders] = [await producer("events", [], []), await producer("orders", [], [])];
  const [names, payments] = [await producer("names", []), await producer("payments", [])];
  await producer("moved", [], []);
  await events(rows((n) => ({ n })));
  await names(rows(() => "old"));
  await orders(rows((n) => ({ n })));
  let moved = null;
  {
    await using _first = await start(previous);
    // 0.5 stores these keys with the second version, although the subjects of its changelogs begin with the first.
    moved = await producer("moved", ["region"], []);
    await moved(
      rows((n) => ({ n })),
      startMs,
    );
    await reaches(
      () => app.table("named"),
      all(() => "old"),
    );
    for (const topic of ["counts", "moved-counts"])
      await reaches(
        () => app.table(topic),
        all(() => "1"),
      );
  }

  await producer("events", ["region"], ["extra"]);
  await producer("orders", ["region"], ["extra"]);
  {
    await using fromFiles = await start(current);
    await events(rows((n) => ({ n })));
    await names(rows(() => "new"));
    await payments(rows(() => "paid").slice(0, 3), startMs + 1);
    await reaches(
      () => app.table("counts"),
      all(() => "2"),
    );
    await reaches(
      () => app.table("named"),
      all(() => "new"),
    );
    await reaches(() => app.table("priced"), { 0: "0", 1: "1", 2: "2" });
    await fromFiles.instance.close();
    await fromFiles.instance.cleanUp();
  }
  await using _fromChangelogs = await start(current);
  await moved(rows((n) => ({ n })).slice(0, 1), startMs + 2);
  await moved([[{ id: 9 }, { n: 0 }]], startMs + 10_000);
  await events(rows((n) => ({ n })));
  await reaches(
    () => app.table("counts"),
    all(() => "3"),
  );
  await reaches(() => app.table("moved-counts"), { ...all((id) => (id === 0 ? "2" : "1")), 9: "1" });
  await reaches(
    () => app.table("closed"),
    all((id) => (id === 0 ? "2" : "1")),
  );
  await reaches(
    () => app.table("paid"),
    all((id) => (id < 3 ? "paid" : "unpaid")),
  );
  expect([app.errors, app.log]).toEqual([[], []]);
});
