/** The packed tarball, installed once in an empty folder. Needs the registry or npm's cache. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eachCase, isLong } from "../../../base/testing/long.ts";
import { CLIENT_COMMANDS } from "../../../bin/locate.cjs";
import manifest from "../../../package.json";
import { readBatches } from "../../../protocol/index.ts";
import fixtures from "../../../protocol/records/testdata/batches.json";
import { lockedPackages, staleBundledPackages } from "../../../tools/locked-packages.ts";
import { consoleScript, onAnyPorts, portOf, run, untilReady } from "../../harness/launched.ts";
import { NPM_INSTALL } from "../../harness/npm.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { examplesPass } from "../test-kit/examples.ts";
import { checkManualExamples } from "../test-kit/manual.ts";
import { BUNDLERS, bundlings, ESBUILD, runBundled } from "./support/bundlers.ts";
import { checkConnectorTutorial, writeTutorialFiles } from "./support/connector.ts";
import { checkS3 } from "./support/s3.ts";
import { checkWordCount } from "./support/streams.ts";

const root = join(import.meta.dir, "../../..");
const tsc = join(root, "node_modules", ".bin", "tsc");
const folder = temporary("package").path;
const consumer = join(folder, "consumer");
const installed = join(consumer, "node_modules", "odradek");
const entries = Object.keys(manifest.exports)
  .filter((path) => path !== "./package.json")
  .map((path) => `odradek${path.slice(1)}`);

const nameOf = (path: string) => path.split("node_modules/").at(-1);

/** As NAME@VERSION, with those that the tarball bundles. */
function installedPackages(): string[] {
  const { packages } = JSON.parse(readFileSync(join(consumer, "node_modules/.package-lock.json"), "utf8"));
  return Object.entries(packages).map(([path, { version }]) => `${nameOf(path)}@${version}`);
}

let broker: Bun.Subprocess<"ignore", "pipe", "pipe">;
let summary: string;

// npm needs 90 CPU seconds to list and pack the files, and gets a fraction of a core beside the other jobs.
beforeAll(() => {
  run(root, "npm", "pack", "--pack-destination", folder);
}, 900_000);

beforeAll(async () => {
  mkdirSync(consumer);
  writeFileSync(join(consumer, "package.json"), "{}");
  const archive = join(folder, `odradek-${manifest.version}.tgz`);
  run(consumer, ...NPM_INSTALL, "--engine-strict", archive);
  copyFileSync(join(import.meta.dir, "support", "use-libraries.cjs"), join(consumer, "use-libraries.cjs"));
  // In a process group of its own, because npx does not forward signals.
  broker = Bun.spawn(["npx", "odradek", "start", ...onAnyPorts], { cwd: consumer, stderr: "pipe", detached: true });
  summary = await untilReady(broker);
}, 600_000);

afterAll(async () => {
  if (broker !== undefined) {
    process.kill(-broker.pid, "SIGTERM");
    for await (const _ of broker.stdout); // the output ends when the whole group has exited
  }
  rmSync(folder, { recursive: true, force: true });
});

test("it holds no tests and nothing for development only", () => {
  const files = readdirSync(installed, { recursive: true }).map(String);
  const forDevelopment = /\.test\.ts$|\/test(ing|data)(\/|$)|^tests|^tools|^compat-tests|^bench|^build|^src\/sim/;
  expect(files.filter((file) => !file.startsWith("node_modules") && forDevelopment.test(file))).toEqual([]);
  expect(files.filter((file) => /\/tests?\/|\.test\.[jt]s$/.test(file))).toEqual([]);
  expect(installedPackages().filter((name) => name.startsWith("typescript@"))).toEqual([]);
});

test("every package that it brings has the version of the lock file, and @smithy/core is there once", () => {
  const locked = Object.entries(lockedPackages(root)).map(([path, { version }]) => `${nameOf(path)}@${version}`);
  // Node's declarations are a peer: they have no code, and a project chooses their version.
  const brought = installedPackages().filter((name) => !/^(odradek|@types\/node|undici-types)@/.test(name));
  expect(brought.filter((name) => !locked.includes(name))).toEqual([]);
  expect(brought.filter((name) => name.startsWith("@smithy/core@"))).toHaveLength(1);
  expect(staleBundledPackages(root, installed)).toEqual([]);
});

test("npm finds no dependency missing, although it installs no peers for bundled packages", () => {
  expect(run(consumer, "npm", "ls", "--all")).toContain("mysql2@");
});

test("no compiled module requires a TypeScript file", () => {
  const lib = join(installed, "dist", "lib");
  const modules = [...new Bun.Glob("**/*.js").scanSync(lib)];
  expect(modules.filter((file) => /require\("\.[^"]*\.ts"\)/.test(readFileSync(join(lib, file), "utf8")))).toEqual([]);
});

test("it holds the scripts and files of the classic quickstart", () => {
  const files = ["bin/zkServer.sh", "conf/zoo.cfg", "config/zookeeper.properties", "config/kraft/server.properties"];
  expect(readdirSync(installed, { recursive: true })).toEqual(expect.arrayContaining(files));
});

test("it holds the systemd unit, the alerts and the dashboard", () => {
  const files = ["deploy/systemd/odradek.service", "deploy/prometheus/alerts.yaml", "deploy/grafana/dashboard.json"];
  expect(readdirSync(installed, { recursive: true })).toEqual(expect.arrayContaining(files));
});

test("it serves the console without its sources or libraries", async () => {
  expect(installedPackages().join(" ")).not.toContain("preact");
  expect(await consoleScript(summary)).toContain("Send your first record");
});

test.each(["main.js", "client.js", "start.js"])(
  "%s has bytecode, and does not name the directory where it was built",
  (name) => {
    const program = readFileSync(join(installed, "dist", name), "utf8");
    expect([program.includes("@bytecode"), program.includes(root)]).toEqual([true, false]);
  },
);

test("the broker's bundle leaves out the tools, and the other one runs them", () => {
  const modules = readFileSync(join(installed, "dist", "start.js"), "utf8").match(/^\/\/ src\/cli\/.*/gm);
  expect(modules).toContain("// src/cli/command-list.ts");
  expect(modules).not.toContain("// src/cli/run-command.ts");
  expect(modules).not.toContain("// src/cli/kafka-scripts/topics/command.ts");
  const list = ["topics", "--bootstrap-server", `localhost:${portOf(summary)}`, "--list"];
  expect(run(consumer, "node_modules/.bin/odradek", ...list).trim()).toBe("");
});

test("the everyday commands and their scripts run from a bundle without a node", () => {
  expect(readFileSync(join(installed, "dist", "client.js"), "utf8")).not.toContain("// src/node/broker.ts");
  for (const name of CLIENT_COMMANDS)
    expect(run(consumer, "node_modules/.bin/odradek", name, "--help")).toContain(name);
  const scripts = /^case .*?esac/ms.exec(readFileSync(join(installed, "bin/launch.sh"), "utf8"))[0];
  expect(CLIENT_COMMANDS).toEqual(expect.arrayContaining(scripts.match(/(?<=kafka-)[\w-]+/g)));
});

test("it uploads to S3 with an instance role, and its bundle holds nothing of AWS's SDK", async () => {
  expect(readFileSync(join(installed, "dist", "start.js"), "utf8")).not.toMatch(/^\/\/ .*node_modules\/@(aws|smithy)/m);
  await checkS3(join(consumer, "node_modules/.bin/odradek"), folder, "an instance role");
});

test("npx odradek start serves", () => {
  expect(summary).toContain("is ready: node 1 of cluster");
  expect(readdirSync(consumer)).toContain("data");
});

test("the demo starts its connector from the other bundle", async () => {
  const command = ["node_modules/.bin/odradek", "start", "--demo", ...onAnyPorts];
  await using demo = Bun.spawn(command, { cwd: consumer, stderr: "pipe" });
  const url = new URL("/api/v1/connectors", /console +(http\S+)/.exec(await untilReady(demo))?.[1]);
  await until(async () => /"payments-archive".*"RUNNING"/.test(await (await fetch(url)).text()), 200);
});

describe.each([
  ["Node's import", "node", "mjs", (name: string) => `await import("${name}")`],
  ["Node's require", "node", "cjs", (name: string) => `require("${name}")`],
  ["Bun", process.execPath, "mjs", (name: string) => `await import("${name}")`],
])("with %s", (_, runtime, extension, load) => {
  function evaluate(expression: string) {
    const script = `script.${extension}`;
    writeFileSync(join(consumer, script), `(async () => console.log(JSON.stringify(await ${expression})))();`);
    // As on Node before 20.19, which cannot require an ES module.
    const flags = runtime === "node" ? ["--no-experimental-require-module"] : [];
    return JSON.parse(run(consumer, runtime, ...flags, script));
  }

  test("every entry point has the exports of its source", async () => {
    const exported = evaluate(`[${entries.map((entry) => `Object.keys(${load(entry)})`)}]`);
    for (const [index, entry] of entries.entries()) {
      expect(exported[index]).toEqual(expect.arrayContaining(Object.keys(await import(entry))));
    }
  });

  test("Streams loads the registry's serde, and takes zstd", () => {
    const use = `({ Serdes, Streams, StreamsBuilder }) => {
      const builder = new StreamsBuilder();
      builder.stream("in", { valueSerde: Serdes.SchemaRegistry({ url: "http://localhost" }) });
      const config = { "application.id": "a", "bootstrap.servers": "localhost:1", "compression.type": "zstd" };
      try {
        return new Streams(builder.build(), config).state;
      } catch ({ message }) {
        return message;
      }
    }`;
    expect(evaluate(`(${use})(${load("odradek/streams")})`)).toContain("CREATED");
  });

  test("the libraries read Kafka's batches, encode requests, and write and read logs", () => {
    const input = { kafkaBatches: fixtures.map(({ bytes }) => bytes), brokerDirectory: join(consumer, "data") };
    const libraries = `{ protocol: ${load("odradek/protocol")}, storage: ${load("odradek/storage")} }`;
    expect(evaluate(`(await import("./use-libraries.cjs")).default(${libraries}, ${JSON.stringify(input)})`)).toEqual({
      kafkaBatches: fixtures.map(({ bytes }) =>
        [...readBatches(Buffer.from(bytes, "base64"))].flatMap(({ records }) =>
          records.map(({ offset, value }) => [offset, value && Buffer.from(value).toString("base64")]),
        ),
      ),
      request: ["me", [{ name: "ünï", topicId: "AQIDBAUGBwgJCgsMDQ4PEA" }]],
      records: ["none", "gzip", "snappy", "lz4"].map((codec, offset) => ["orders", offset, codec]),
      brokerPartitions: [{ topic: "__cluster_metadata", partition: 0 }],
      locksBrokerDirectory: false,
    });
  });
});

test("the test broker applies files, although the broker's bundle leaves out the commands", () => {
  writeFileSync(
    join(consumer, "topic.yaml"),
    "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: { name: a }",
  );
  const script = `import { startBroker } from "odradek/testing";
    const broker = await startBroker({ apply: "topic.yaml" });
    console.log(await broker.read("a"));
    await broker.stop();`;
  expect(run(consumer, "node", "--input-type=module", "-e", script)).toBe("[]\n");
});

test("the example of docs/packages.md runs", () => {
  const create = ["topics", "--bootstrap-server", `localhost:${portOf(summary)}`, "--create", "--topic", "orders"];
  run(consumer, "node_modules/.bin/odradek", ...create);
  const [, example] = /```js\n(.*?)```/s.exec(readFileSync(join(root, "docs/packages.md"), "utf8"));
  writeFileSync(join(consumer, "example.mjs"), example);
  expect(run(consumer, "node", "example.mjs")).toBe("lz4 1\n");
});

eachCase(test, {
  always: [
    ["Node", ["node"]],
    ["odradek streams run", ["node_modules/.bin/odradek", "streams", "run"]],
  ],
  long: [["Bun", [process.execPath]]],
})("the word count example runs with %s", (_, command) => checkWordCount(command, consumer, portOf(summary)));

test("the tutorial on writing a connector runs", () =>
  checkConnectorTutorial(join(consumer, "node_modules/.bin/odradek"), consumer, portOf(summary)));

test("the declarations check a user's ES and CommonJS modules", () => {
  const source = `
    ${entries.map((entry, index) => `export * as entry${index} from "${entry}";`).join("\n")}
    import { buildBatch } from "odradek/protocol";
    import { openDataDirectory } from "odradek/storage";
    export const offsets: number[] = [...openDataDirectory("data").records()].map(({ offset }) => offset);
    // @ts-expect-error: not a codec
    buildBatch([{ timestamp: 0, value: "v" }], { codec: "brotli" });
    import { Serdes, StreamsBuilder } from "odradek/streams";
    const orders = new StreamsBuilder().stream("orders", { valueSerde: Serdes.Json<{ total: number }>() });
    orders.groupBy((_key, { total }) => total > 9).count().toStream()
      .peek((isLarge, count) => isLarge && count.toFixed());
    // @ts-expect-error: no such field
    orders.groupByKey().reduce((sum) => sum).toStream().mapValues((order) => order.totl);
    // @ts-expect-error: not the serde of an order
    orders.to("copies", { valueSerde: Serdes.Long() });
    import { type ProcessorSupplier, Topology } from "odradek/streams";
    declare const lengths: ProcessorSupplier<string, string, string, number>;
    new Topology().addProcessor("apart", lengths, "unknown parent")
      .addProcessor("next", () => ({ process: ({ value }) => void value.toFixed() }), "apart")
      // @ts-expect-error: its parent forwards numbers
      .addProcessor("again", lengths, "apart");
    new Topology().addSource("in", "orders", { valueSerde: Serdes.Json<{ total: number }>() })
      .addProcessor("right", () => ({ process: ({ value }) => void value.total.toFixed() }), "in")
      // @ts-expect-error: no such field
      .addProcessor("wrong", () => ({ process: ({ value }) => void value.totl }), "in")
      .addProcessor<string, number, string, string>("explicit", () => ({ process() {} }), "right");
    orders.toTable().join(orders.groupByKey().count(), ({ total }) => String(total), ({ total }, n) => total * n);
    // @ts-expect-error: null when the key expires
    orders.groupByKey().count({ store: "s", ttlMs: 1 }).toStream().mapValues((count) => count.toFixed());`;
  const files = ["user.mts", "user.cts", "paid-orders.mts"];
  for (const file of files) writeFileSync(join(consumer, file), source);
  copyFileSync(join(root, "examples/streams/paid-orders.ts"), join(consumer, "paid-orders.mts"));
  files.push(...writeTutorialFiles(consumer).filter((name) => name.endsWith(".ts")));
  const types = ["--typeRoots", join(root, "node_modules", "@types"), "--types", "node"];
  expect(run(consumer, tsc, "--strict", "--noEmit", "--module", "node16", ...types, ...files)).toBe("");
});

describe("the examples", () => examplesPass(() => consumer));

test("the examples of testing-your-code.md run", async () => {
  const project = join(consumer, "manual");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), "{}");
  await checkManualExamples(project, { PATH: `${join(consumer, "node_modules/.bin")}:${process.env.PATH}` });
}, 600_000);

describe("odradek/client in a bundle", () => {
  const tools = join(folder, "bundlers");
  beforeAll(() => {
    mkdirSync(tools);
    writeFileSync(join(tools, "package.json"), "{}");
    run(tools, ...NPM_INSTALL, ...(isLong ? BUNDLERS : [ESBUILD]));
  }, 300_000);

  // In every run, libraries.test.ts bundles the same client in each way.
  const [first, ...others] = Object.keys(bundlings);
  eachCase(test, { always: [first], long: others })(
    "%s bundles it, and the bundle has all codecs",
    async (name) => {
      const where = { project: consumer, tools, library: "odradek/client", bootstrap: `localhost:${portOf(summary)}` };
      expect(await runBundled(name, where)).toBe("0 None\n1 GZIP\n2 Snappy\n3 LZ4\n4 ZSTD");
    },
    300_000,
  );
});
