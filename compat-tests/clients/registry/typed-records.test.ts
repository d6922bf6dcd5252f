/** Records of Python's serializers pass through typed topics and Streams, and Python reads the same values. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seedCount } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { RegistryClient } from "../../../src/common/schemas/codec/registry-client.ts";
import { Serdes, typedTopic } from "../../../src/lib/client.ts";
import { StreamsBuilder, TopologyTestDriver } from "../../../src/streams/index.ts";
import { startHttpCluster } from "../../../tests/harness/http.ts";
import { available, cache, temporary } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";

const hasPython = available("Python's registry client", existsSync(join(cache, "python-registry/.complete")));

setDefaultTimeout(600_000);

async function python(...args) {
  const program = [join(cache, "python-registry/bin/python"), join(import.meta.dir, "typed_records.py")];
  const { stdout, stderr, exitCode } = await run([...program, ...args], { timeoutMs: 400_000 });
  expect(exitCode, stderr.slice(-3_000)).toBe(0);
  return JSON.parse(stdout);
}

const mapValues = (object, change) =>
  Object.fromEntries(Object.entries(object ?? {}).map(([name, each]) => [name, change(each)]));
const bytesOf = (hex) => Buffer.from(hex, "hex");
const hexOf = (bytes) => Buffer.from(bytes).toString("hex");

/** Both return a function from a record to its copy. */
function throughTypedTopics(topic, output, [reading, writing]) {
  const [source, target] = [typedTopic(topic, { value: reading }), typedTopic(output, { value: writing })];
  return async ({ value, headers }) => {
    const message = { key: null, value: bytesOf(value), headers: mapValues(headers, bytesOf) };
    const [sent] = (await target.encode([{ ...message, ...(await source.decode(message)) }])).messages;
    return { value: hexOf(sent.value), headers: mapValues(sent.headers, hexOf) };
  };
}

function throughStreams(topic, output, [reading, writing]) {
  const builder = new StreamsBuilder();
  builder
    .stream(topic, { valueSerde: reading })
    .filter(() => true)
    .repartition()
    .groupByKey()
    .reduce((_earlier, later) => later)
    .toStream()
    .to(output, { valueSerde: writing });
  const raw = { valueSerde: Serdes.ByteArray() };
  const open = async () => {
    const created = new TopologyTestDriver(builder.build(), { "application.id": output });
    await created.open();
    return created;
  };
  let running = null;
  return async ({ value, headers }) => {
    const driver = running ?? (await open());
    // A refusal stops the driver.
    running = null;
    const listed = Object.entries(headers).map(([key, each]) => ({ key, value: bytesOf(each) }));
    driver.createInputTopic(topic, raw).pipeInput("k", bytesOf(value), 0, listed);
    await driver.settle();
    running = driver;
    const [sent] = driver.createOutputTopic(output, raw).readRecordsToList();
    return {
      value: hexOf(sent.value),
      headers: Object.fromEntries(sent.headers.map((each) => [each.key, hexOf(each.value)])),
    };
  };
}

test.skipIf(!hasPython)(
  "a value means the same after a typed topic and after Streams, or the step refuses",
  async () => {
    const cluster = await startHttpCluster(1);
    const { path, remove } = temporary("typed-records");
    try {
      const url = cluster.nodes[0].httpUrl;
      const registry = new RegistryClient({ url });
      const [copies, refusals] = [[], []];
      for (const { records, ...source } of await python("write", url, String(seedCount(3, 40)))) {
        const latest = await registry.definition(`${source.topic}-value`, "latest");
        const serdes = {
          "one serde": () => Array(2).fill(Serdes.SchemaRegistry({ url })),
          "two serdes": () => [{ url }, { url, ...latest }].map(Serdes.SchemaRegistry),
          "a reader's schema": () => Array(2).fill(Serdes.SchemaRegistry({ url, ...latest })),
        };
        for (const [step, pass] of Object.entries({ topics: throughTypedTopics, streams: throughStreams })) {
          for (const [at, [kind, create]] of Object.entries(serdes).entries()) {
            const copyOf = pass(source.topic, `${source.topic}-${step}-${at}`, create());
            for (const original of records) {
              await copyOf(original).then(
                (copy) => copies.push({ ...source, path: `${step} with ${kind}`, original, copy }),
                (failure) => refusals.push(`${source.topic}, ${step} with ${kind}: ${failure.message}`),
              );
            }
          }
        }
      }
      // Microseconds do not fit into milliseconds.
      expect(refusals.filter((each) => !/does not fit timestamp-millis/.test(each))).toEqual([]);
      expect(copies.length).toBeGreaterThan(10 * refusals.length);
      writeFileSync(join(path, "copies"), JSON.stringify(copies));
      expect(await python("read", url, join(path, "copies"))).toEqual([]);

      const { stdout, stderr } = await runCommand("schemas", ["types", "--subject", "PROTOBUF-0-value", "--url", url]);
      expect(stdout, stderr).toContain("tags: { [key: string]: bigint };");
      expect(stdout).toMatch(/export type PROTOBUF0Value = (Order \| Cancellation|Cancellation \| Order);/);
    } finally {
      await cluster.stop();
      remove();
    }
  },
);
