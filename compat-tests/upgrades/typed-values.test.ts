/** 1.0.0-rc.2 decoded longs, timestamps, decimals and bytes to other types. Their stored bytes are the same. */
import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { codecOf } from "../../src/common/schemas/codec/schema-codec.ts";
import { registered } from "../../src/common/schemas/codec/testing/codecs.ts";
import { randomAvro } from "../../src/common/schemas/codec/testing/random-avro.ts";
import { randomProtobuf } from "../../src/common/schemas/codec/testing/random-protobuf.ts";
import * as current from "../../src/streams/index.ts";
import { declareInternalTopics } from "../../src/streams/json-values.ts";
import { checkOut, hasCommit, RELEASE_1_0_RC_2 } from "../../tests/harness/releases.ts";
import { producerOf } from "../../tests/integration/streams/encodings/schemas.ts";
import { application, broker, place, reaches, useBroker } from "../../tests/integration/streams/support.ts";

const hasRelease = hasCommit(RELEASE_1_0_RC_2);
const previous = (path) => import(join(place.path, "previous", path));

setDefaultTimeout(240_000);
useBroker();
beforeAll(async () => {
  if (!hasRelease) return;
  mkdirSync(join(place.path, "previous"));
  await checkOut(RELEASE_1_0_RC_2, join(place.path, "previous"));
});

test.skipIf(!hasRelease)("a key that is decoded and encoded again has the same bytes in both releases", async () => {
  const { codecOf: previousCodecOf } = await previous("src/common/schemas/codec/schema-codec.ts");
  for (const [schemaType, create] of Object.entries({ AVRO: randomAvro, PROTOBUF: randomProtobuf })) {
    for (let seed = 0; seed < 60; seed++) {
      const { schema, typed } = create(seed);
      const [codec, old] = [codecOf, previousCodecOf].map((each) => each(registered(schemaType, schema)).at([0]));
      const bytes = codec.encode(typed, "plain");
      const rewritten = old.encode(old.decode(bytes, 0, bytes.length, "standard"), "standard");
      expect(Buffer.from(rewritten).toString("hex"), `${schemaType} ${seed}`).toBe(bytes.toString("hex"));
    }
  }
});

test.skipIf(!hasRelease)("an application continues from the stores that 1.0.0-rc.2 wrote", async () => {
  const fields = [
    { name: "id", type: "long" },
    { name: "at", type: { type: "long", logicalType: "timestamp-millis" } },
    { name: "total", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
    { name: "raw", type: "bytes" },
  ];
  const schema = { schemaType: "AVRO", schema: JSON.stringify({ type: "record", name: "Order", fields }) };
  const app = await application(() => {}, { in: 1, counts: 1, first: 1 });
  const send = await producerOf(broker, app.name("in"), schema, schema);
  const start = async ({ Serdes, Streams, StreamsBuilder }) => {
    const serde = () => Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl });
    const builder = new StreamsBuilder();
    const grouped = builder.stream(app.name("in"), { keySerde: serde(), valueSerde: serde() }).groupByKey();
    const to = (topic, table, textOf) =>
      table
        .toStream()
        .map(({ id }, value) => [`${id}`, textOf(value)])
        .to(app.name(topic));
    const counts = grouped.aggregate(
      () => ({ n: 0 }),
      (_key, _order, { n }) => ({ n: n + 1 }),
      { valueSerde: Serdes.Json() },
    );
    to("counts", counts, ({ n }) => `${n}`);
    to(
      "first",
      grouped.reduce((first) => first),
      ({ total, id }) => `${total} ${typeof id}`,
    );
    const config = { "application.id": app.id, "bootstrap.servers": broker.brokers.join(), "state.dir": place.path };
    const instance = new Streams(
      builder.build(),
      { ...config, "processing.guarantee": "exactly_once_v2" },
      { logger: { info() {}, warn() {} } },
    );
    await instance.start();
    return { [Symbol.asyncDispose]: () => instance.close() };
  };
  const key = { id: 7, at: 1_000, total: "1.50", raw: "AP8=" };
  for (const [library, total, count, first] of [
    [await previous("src/streams/index.ts"), "12.50", "1", "12.50 number"],
    [current, "7.25", "2", "12.50 bigint"],
  ]) {
    await using _instance = await start(library);
    await send([[key, { ...key, total }]]);
    await reaches(() => app.table("counts"), { 7: count });
    await reaches(() => app.table("first"), { 7: first });
  }
});

test.skipIf(!hasRelease)("an instance of 1.0.0-rc.2 fails at a typed JSON value, and reads a plain one", async () => {
  declareInternalTopics(["mixed-cents-repartition"]);
  const old = (await previous("src/streams/index.ts")).Serdes.Json();
  const read = (value) => old.deserialize(current.Serdes.Json().serialize(value, "mixed-cents-repartition"));
  expect(read({ cents: 900 })).toEqual({ cents: 900 });
  expect(() => read({ cents: 900n })).toThrow(SyntaxError);
});
