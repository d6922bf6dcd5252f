/**
 * `npm run bench -- serdes [bun]`: the CPU time of the packed client's registry serde for one value, beside
 * @kafkajs/confluent-schema-registry and avsc. `serdes search`: a node's CPU time to search records of each format.
 */
import { join } from "node:path";
import { RecordBatchBuilder } from "../../protocol/records/builder.ts";
import { chosenSchema, RecordEncoder } from "../../src/common/schemas/codec/record-encoder.ts";
import { RegistryClient } from "../../src/common/schemas/codec/registry-client.ts";
import type { SearchSummary } from "../../src/services/search/types.ts";
import { startOdradek } from "../../tests/harness/brokers.ts";
import { Wire } from "../../tests/harness/wire.ts";
import { packLibraries } from "../../tools/pack-libraries.ts";
import { createTopic } from "../admin.ts";
import { median } from "../clients/main.ts";
import { type Gateway, gateway, produce } from "../scale/requests.ts";
import { cpuSecondsOf } from "../scale/scenario.ts";
import { orderOf, schemas } from "./orders.mjs";

interface Timing {
  readonly format: string;
  readonly items: number;
  readonly direction: string;
  readonly library: "serde" | "typedTopic" | "resolving" | "package" | "avsc";
  readonly us: number;
}

const SEARCH_ROUNDS = 5;
const BATCH_RECORDS = 200;
/** By the number of an order's items. */
const SEARCHED_RECORDS = new Map([
  [1, 400_000],
  [20, 100_000],
]);
const searches: Readonly<Record<string, Record<string, string>>> = {
  "field filter": { filter: 'value.total > 199.9 && value.country == "DE"' },
  text: { text: "Customer-0x" },
  "text that a number may have": { text: "987654321" },
  regex: { regex: 'customer-\\d+","country":"XX' },
};

const urlOf = ({ settings }: Gateway): string => `http://${settings["odradek.http.listener"]}`;
const rounded = (value: number): number => Number(value.toPrecision(value < 1 ? 2 : 3));

async function compareSerdes(runtime: string, url: string): Promise<void> {
  await packLibraries();
  const folder = join(import.meta.dir, "../../dist/packages/client");
  const child = Bun.spawn([
    runtime === "bun" ? process.execPath : runtime,
    join(import.meta.dir, "worker.mjs"),
    folder,
    url,
  ]);
  if ((await child.exited) !== 0) throw new Error(`The worker failed under ${runtime}`);
  const timings = (await new Response(child.stdout).json()) as Timing[];
  const cases = Map.groupBy(timings, ({ format, items, direction }) => `${format}, ${items} items, ${direction}`);
  const rows = [...cases].map(([name, all]) => {
    const us = Object.fromEntries(all.map((each) => [each.library, each.us])) as Record<Timing["library"], number>;
    const ratios = {
      "serde ÷ package": us.serde / us.package,
      "typedTopic ÷ package": us.typedTopic / us.package,
      ...("resolving" in us && { "resolving ÷ package": us.resolving / us.package }),
    };
    return [
      name,
      Object.fromEntries(Object.entries({ ...us, ...ratios }).map(([label, each]) => [label, rounded(each)])),
    ];
  });
  console.log("CPU µs for one value; the package is @kafkajs/confluent-schema-registry");
  console.table(Object.fromEntries(rows));
}

async function fill(bootstrap: string, topic: string, count: number, encode: (n: number) => Uint8Array): Promise<void> {
  await createTopic(bootstrap, topic, 1);
  const wire = await Wire.open(bootstrap);
  try {
    for (let first = 0; first < count; first += BATCH_RECORDS) {
      const builder = new RecordBatchBuilder({ codec: "none" });
      for (let n = first; n < first + BATCH_RECORDS; n++)
        builder.append(Date.now(), Buffer.from(`order-${n}`), encode(n));
      await produce(wire, topic, [builder.build()]);
    }
  } finally {
    wire.close();
  }
}

async function searchAll(http: Gateway, topic: string, name: string, count: number): Promise<void> {
  const query = new URLSearchParams({ ...searches[name], limit: String(count) });
  const last = (await http.get(`/api/v1/topics/${topic}/search?${query}`)).trimEnd().split("\n").at(-1) as string;
  const { summary }: { summary?: SearchSummary } = JSON.parse(last);
  const isComplete = summary?.scannedRecords === count && summary.failed === null && summary.skipped === null;
  if (!isComplete) throw new Error(`The search of ${topic} ended with ${last}`);
}

async function compareSearches(http: Gateway, { bootstrap, pid }: { bootstrap: string; pid: number }): Promise<void> {
  const registry = new RegistryClient({ url: urlOf(http) });
  const rows: Record<string, object> = {};
  for (const [items, count] of SEARCHED_RECORDS) {
    await fill(bootstrap, `JSON-${items}`, count, (n) => Buffer.from(JSON.stringify(orderOf(n, items))));
    for (const schemaType of ["AVRO", "PROTOBUF"] as const) {
      const topic = `${schemaType}-${items}`;
      const id = await registry.register(`${topic}-value`, { schemaType, schema: schemas[schemaType] });
      const encoder = new RecordEncoder(await chosenSchema(registry, { id }));
      await fill(bootstrap, topic, count, (n) => encoder.encode(orderOf(n, items)));
    }
    for (const name of Object.keys(searches)) {
      const times = { JSON: [] as number[], AVRO: [] as number[], PROTOBUF: [] as number[] };
      for (let round = 0; round < SEARCH_ROUNDS; round++) {
        for (const [format, all] of Object.entries(times)) {
          const before = cpuSecondsOf(pid);
          await searchAll(http, `${format}-${items}`, name, count);
          all.push((1e6 * (cpuSecondsOf(pid) - before)) / count);
        }
      }
      const [json, avro, protobuf] = Object.values(times).map(median) as [number, number, number];
      const ratios = { "Avro ÷ JSON": rounded(avro / json), "Protobuf ÷ JSON": rounded(protobuf / json) };
      rows[`${name}, ${items} items`] = { JSON: rounded(json), ...ratios };
    }
  }
  console.log("The node's CPU µs for one record that it searches");
  console.table(rows);
}

export async function runSerdesBench(word = "node"): Promise<void> {
  const http = await gateway();
  const broker = await startOdradek({ settings: http.settings });
  try {
    if (word === "search") await compareSearches(http, broker);
    else await compareSerdes(word, urlOf(http));
  } finally {
    await broker.dispose();
  }
}
