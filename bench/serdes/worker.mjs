/**
 * `worker.mjs CLIENT_FOLDER REGISTRY_URL`: prints the process's CPU time for one value, in µs, for each format, size and
 * library. One process runs them all in turn, so none has a JIT that has seen only one schema.
 */
import { deepStrictEqual } from "node:assert";
import { createRequire } from "node:module";
import { orderOf, schemas } from "./orders.mjs";

const ROUNDS = 9;
const ROUND_US = 60_000;
const VALUES = 64;
const ITEM_COUNTS = [1, 20, 500];

const [folder, url] = process.argv.slice(2);
const require = createRequire(new URL("../../compat-tests/package.json", import.meta.url));
const { Serdes, typedTopic } = require(folder);
const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");
const avsc = require("avsc");

/** Each has `encode` of a value and `decode` of its bytes, through the library's public interface. */
async function librariesOf(schemaType) {
  const [schema, topic] = [schemas[schemaType], `orders-${schemaType}`];
  const serde = Serdes.SchemaRegistry({ url, schema, schemaType });
  const typed = typedTopic(topic, { value: serde });
  await typed.decode((await typed.encode([{ value: orderOf(0, 1) }])).messages[0]);
  const registry = new SchemaRegistry({ host: url });
  const { id } = await registry.register({ type: schemaType, schema }, { subject: `theirs-${schemaType}` });
  const type = schemaType === "AVRO" ? avsc.Type.forSchema(JSON.parse(schema)) : null;
  // A later version of the schema, whose reader resolves each record.
  const later = type && {
    ...JSON.parse(schema),
    fields: [...JSON.parse(schema).fields, { name: "channel", type: "string", default: "web" }],
  };
  const resolving =
    later && typedTopic(topic, { value: Serdes.SchemaRegistry({ url, schema: JSON.stringify(later) }) });
  return {
    ...(later && {
      resolving: {
        encode: (value) => serde.serialize(value, topic),
        decode: (value) => resolving.decode({ key: null, value }),
        orderIn: ({ value }) => value,
      },
    }),
    serde: { encode: (value) => serde.serialize(value, topic), decode: (bytes) => serde.deserialize(bytes, topic) },
    typedTopic: {
      encode: (value) => typed.encode([{ value }]),
      bytesOf: ({ messages }) => messages[0].value,
      decode: (value) => typed.decode({ key: null, value }),
      orderIn: ({ value }) => value,
    },
    package: { encode: (value) => registry.encode(id, value), decode: (bytes) => registry.decode(bytes) },
    ...(type && { avsc: { encode: (value) => type.toBuffer(value), decode: (bytes) => type.fromBuffer(bytes) } }),
  };
}

function cpuUs() {
  const { user, system } = process.cpuUsage();
  return user + system;
}

async function measure(run, inputs) {
  const start = cpuUs();
  let count = 0;
  for (; cpuUs() - start < ROUND_US; count += inputs.length) {
    for (const input of inputs) {
      const result = run(input);
      if (result instanceof Promise) await result;
    }
  }
  return (cpuUs() - start) / count;
}

const cases = [];
for (const format of Object.keys(schemas)) {
  for (const [library, each] of Object.entries(await librariesOf(format))) {
    for (const items of ITEM_COUNTS) {
      const values = Array.from({ length: items > 1 ? VALUES : 16 * VALUES }, (_, n) => orderOf(n + 1, items));
      const encoded = [];
      for (const value of values) {
        const output = await each.encode(value);
        encoded.push(Buffer.from(each.bytesOf?.(output) ?? output));
      }
      const result = await each.decode(encoded[0]);
      const { customer, items: decodedItems } = each.orderIn?.(result) ?? result;
      deepStrictEqual([customer, decodedItems.at(-1).price], [values[0].customer, values[0].items.at(-1).price]);
      if (library !== "resolving")
        cases.push({ format, items, direction: "encode", library, run: each.encode, inputs: values, times: [] });
      cases.push({ format, items, direction: "decode", library, run: each.decode, inputs: encoded, times: [] });
    }
  }
}
// The first round warms up.
for (let round = 0; round <= ROUNDS; round++) {
  for (const { run, inputs, times } of cases) times.push(await measure(run, inputs));
}
const median = (times) => times.slice(1).sort((a, b) => a - b)[ROUNDS >> 1];
console.log(JSON.stringify(cases.map(({ run, inputs, times, ...rest }) => ({ ...rest, us: median(times) }))));
process.exit(0);
