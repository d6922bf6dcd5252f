/** The small packages of `npm run pack:libraries`, installed in new projects. Needs the registry or npm's cache. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { copyFileSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { version } from "../../../package.json";
import { Kafka } from "../../../src/lib/client.ts";
import { startBroker, type TestBroker } from "../../../src/test-broker/kit/index.ts";
import { lockedPackages } from "../../../tools/locked-packages.ts";
import { packLibraries } from "../../../tools/pack-libraries.ts";
import { startApache, startOdradek } from "../../harness/brokers.ts";
import { run } from "../../harness/launched.ts";
import { NPM_INSTALL } from "../../harness/npm.ts";
import { temporary } from "../../harness/place.ts";
import { blocks } from "../../harness/shell.ts";
import { until } from "../../harness/wait.ts";
import { BUNDLERS, bundlings, ESBUILD, runBundled } from "./support/bundlers.ts";
import { growStore } from "./support/streams.ts";

const root = join(import.meta.dir, "../../..");
const folder = temporary("libraries").path;
const ALL_CODECS = "0 None\n1 GZIP\n2 Snappy\n3 LZ4\n4 ZSTD";
const NEST = ["common", "core", "microservices"].map((name) => `@nestjs/${name}@11.1.6`);
let broker: TestBroker;
let tarballs: string[];
let project: string;

function newProject(name: string, ...packages: string[]): string {
  const path = join(folder, name);
  mkdirSync(path);
  writeFileSync(join(path, "package.json"), "{}");
  run(path, ...NPM_INSTALL, ...packages);
  return path;
}

/** Not `run`, which would keep this process from reading the broker's output. */
async function output(cwd: string, ...command: string[]): Promise<string> {
  const child = Bun.spawn(command, { cwd, stderr: "pipe", timeout: 100_000, env: { ...process.env, NO_COLOR: "1" } });
  const [stdout, stderr, exitCode] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  expect({ exitCode, stderr, stdout }).toMatchObject({ exitCode: 0, stderr: "" });
  return stdout.trim();
}

beforeAll(async () => {
  tarballs = await packLibraries(join(folder, "packages"));
  project = newProject("client", "--engine-strict", tarballs[0]);
  broker = await startBroker();
}, 300_000);

afterAll(async () => {
  await broker?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("the installed client has under 10 MB and no install script", () => {
  const modules = join(project, "node_modules");
  const files = readdirSync(modules, { recursive: true }).map((file) => lstatSync(join(modules, String(file))));
  expect(files.reduce((bytes, file) => bytes + (file.isFile() ? file.size : 0), 0)).toBeLessThan(10e6);
  expect(readFileSync(join(project, "package-lock.json"), "utf8")).not.toContain("hasInstallScript");
});

test.each(["client", "streams"])("the README of @odradek/%s has no link to a file that the package lacks", (name) => {
  const readme = readFileSync(join(folder, "packages", name, "README.md"), "utf8");
  const prose = readme.replace(/^```.*?^```/gms, "");
  expect(prose.match(/\]\((?!#|https:)[^)]*\)/g)).toBeNull();
  expect(prose).toContain(`(\`docs/generated/odradek-${name}.md\`)`);
  expect(prose).toMatch(/\]\(#[\w-]+\)/);
});

test("import and require give the same classes, and the default import has them too", async () => {
  const program = `import all, { Kafka } from "@odradek/client"; import { createRequire } from "node:module";
    console.log(typeof Kafka, all.Kafka === Kafka, createRequire(process.cwd() + "/")("@odradek/client").Kafka === Kafka);`;
  expect(await output(project, "node", "--input-type=module", "-e", program)).toBe("function true true");
});

test("the program of getting-started works as written, and ends by itself", async () => {
  const page = readFileSync(join(root, "docs/getting-started.md"), "utf8");
  const program = /cat > hello\.mjs <<'JS'\n(.*?)\nJS\n/s.exec(page)?.[1] ?? "";
  expect(page).toContain(`dist/packages/${tarballs[0].split("/").at(-1)}`);
  writeFileSync(join(project, "hello.mjs"), program.replace("localhost:9092", broker.brokers[0]));
  expect(await output(project, "node", "hello.mjs")).toBe("partition 0, offset 0: hello, world");
});

test("a program compiles under strict tsc, and runs under Node and Bun, and without the native addons", async () => {
  copyFileSync(join(import.meta.dir, "support/use-client.mts"), join(project, "use.mts"));
  writeFileSync(
    join(project, "use-require.cts"),
    'import lib = require("@odradek/client");\nnew lib.Kafka({ brokers: [] });\n',
  );
  const flags = [
    "--strict",
    "--exactOptionalPropertyTypes",
    "--module",
    "nodenext",
    "--target",
    "esnext",
    "--types",
    "node",
  ];
  const types = ["--typeRoots", join(root, "node_modules/@types")];
  run(project, join(root, "node_modules/.bin/tsc"), ...flags, ...types, "use.mts", "use-require.cts");
  const use = (runtime: string, topic: string) =>
    output(project, runtime, "use.mjs", broker.brokers[0], broker.schemaRegistryUrl, topic);
  expect(await use("node", "node")).toBe(ALL_CODECS);
  expect(await use(process.execPath, "bun")).toBe(ALL_CODECS);
  for (const addon of ["@node-rs", "lz4-napi", "snappy"])
    rmSync(join(project, "node_modules", addon), { recursive: true });
  expect(await use("node", "portable")).toBe(ALL_CODECS);
});

describe("installed as kafkajs", () => {
  let alias: string;
  beforeAll(() => {
    alias = newProject("bundled", `kafkajs@file:${tarballs[0]}`, ...BUNDLERS);
  }, 300_000);

  test.each(Object.keys(bundlings))(
    "%s bundles it without options for it, and the bundle has all codecs",
    async (name) => {
      const where = { project: alias, tools: alias, library: "kafkajs", bootstrap: broker.brokers[0] };
      expect(await runBundled(name, where)).toBe(ALL_CODECS);
    },
    300_000,
  );

  test("TypeScript for kafkajs compiles, and so does an import of each name that kafkajs declares", () => {
    const original = newProject("original", "kafkajs@2.2.4");
    const declarations = readFileSync(join(original, "node_modules/kafkajs/types/index.d.ts"), "utf8");
    const names = Array.from(declarations.matchAll(/^export \w+ (\w+)/gm), ([, name]) => name);
    expect(names.length).toBeGreaterThan(160);
    for (const path of [original, alias]) {
      copyFileSync(join(import.meta.dir, "support/for-kafkajs.cts"), join(path, "program.cts"));
      writeFileSync(join(path, "names.cts"), `export type { ${[...new Set(names)]} } from "kafkajs";\n`);
      const flags = ["--strict", "--noEmit", "--module", "nodenext", "--target", "esnext", "--types", "node"];
      const types = ["--typeRoots", join(root, "node_modules/@types")];
      run(path, join(root, "node_modules/.bin/tsc"), ...flags, ...types, "program.cts", "names.cts");
    }
  }, 300_000);
});

test("the Streams package runs a topology with a store, without Bun or the AWS SDK", async () => {
  const streams = newProject("streams", tarballs[1]);
  const installed = Object.keys(lockedPackages(streams));
  expect(installed).toContain("node_modules/@odradek/streams");
  expect(installed.filter((path) => /\/(bun-|@aws-sdk|fastify)/.test(path))).toEqual([]);
  const program = `const { StreamsBuilder, Streams } = require("@odradek/streams");
    const builder = new StreamsBuilder();
    builder.stream("words").groupByKey().count().toStream().foreach((key, count) => {
      console.log(key, count);
      streams.close();
    });
    const config = { "application.id": "count", "bootstrap.servers": process.argv[1], "state.dir": "state", "commit.interval.ms": 100 };
    const logger = { debug() {}, info() {}, warn() {}, error: console.error };
    const streams = new Streams(builder.build(), config, { logger });
    streams.start();`;
  await broker.createTopic({ name: "words" });
  await broker.seed("words", [{ key: "a", value: "b" }]);
  expect(await output(streams, "node", "-e", program, broker.brokers[0])).toBe("a 1");
  const grow = (runtime) => growStore([runtime], streams, broker.brokers[0], "@odradek/streams", "words");
  for (const runtime of ["node", process.execPath]) expect((await grow(runtime)).files).toEqual(["rows.rdb"]);
});

describe.skipIf(!isLong)(`under other libraries ${LONG_ONLY}`, () => {
  test(`NestJS, GraphQL subscriptions and the tracing example run ${LONG_ONLY}`, async () => {
    const path = newProject("alias", `kafkajs@file:${tarballs[0]}`);
    run(path, "npm", "pkg", "set", "overrides.kafkajs=$kafkajs");
    const others = [
      "graphql-kafkajs-subscriptions@4.0.13",
      "@opentelemetry/api@1.9.0",
      "@opentelemetry/instrumentation-kafkajs@0.14.0",
      "@opentelemetry/sdk-trace-node@2.1.0",
    ];
    run(path, ...NPM_INSTALL, "--ignore-scripts", ...NEST, ...others);
    const copies = [...new Bun.Glob("**/node_modules/kafkajs/package.json").scanSync(path)];
    expect(copies).toEqual(["node_modules/kafkajs/package.json"]);
    const typed = `import type { KafkaOptions } from "@nestjs/microservices";
      import type { ConsumerRunConfig } from "kafkajs";
      const run: ConsumerRunConfig = { retryTopics: { deadLetterTopic: "dead" } };
      export const service: KafkaOptions = { options: { run } };`;
    writeFileSync(join(path, "typed.cts"), typed);
    run(
      path,
      join(root, "node_modules/.bin/tsc"),
      "--strict",
      "--noEmit",
      "--skipLibCheck",
      "--module",
      "nodenext",
      "typed.cts",
    );
    copyFileSync(join(import.meta.dir, "support/through-alias.cjs"), join(path, "main.cjs"));
    copyFileSync(join(root, "examples/client/tracing.mjs"), join(path, "tracing.mjs"));
    expect(JSON.parse(await output(path, "node", "main.cjs", broker.brokers[0]))).toEqual({
      name: "@odradek/client",
      nest: { reply: { total: 6 }, event: { note: "hello" } },
      subscriptions: "extra",
      spans: ["send patched", "process patched", "process patched"],
      parents: {
        "send first": null,
        "process first": "send first",
        "send second": "process first",
        own: "process first",
      },
    });

    // The instrumentation at its defaults, as a program that does not create it has it.
    const isPatched = `new (require("@opentelemetry/instrumentation-kafkajs").KafkaJsInstrumentation)();
      require("kafkajs").Kafka.prototype.producer.__wrapped === true`;
    expect(await output(path, "node", "-p", isPatched)).toBe(String(!version.includes("-")));
    const [, repack] = blocks("docs/from-kafkajs.md", "OpenTelemetry");
    const env = ["env", `TMPDIR=${folder}`, "npm_config_prefer_offline=true", "npm_config_audit=false"];
    run(path, ...env, "sh", "-ec", repack.replace(/PATH\S+/, tarballs[0]));
    expect(await output(path, "node", "-p", isPatched)).toBe("true");
  }, 400_000);

  test(`zstd works under Jest, which has no import() ${LONG_ONLY}`, () => {
    const path = newProject("jest", "--ignore-scripts", tarballs[0], "jest@30.5.2");
    const program = `test("zstd", async () => {
      const codec = require("@odradek/client").CompressionCodecs[4]();
      expect(String(await codec.decompress(await codec.compress({ buffer: Buffer.from("text") })))).toBe("text");
    }, 60_000);`;
    writeFileSync(join(path, "zstd.test.js"), program);
    run(path, "node", "node_modules/jest/bin/jest.js");
  }, 400_000);

  test(`a bundled NestJS service with a failing message outlasts an outage of two minutes ${LONG_ONLY}`, async () => {
    const path = newProject("nest", `kafkajs@file:${tarballs[0]}`, ESBUILD, ...NEST);
    copyFileSync(join(import.meta.dir, "support/nest-service.cjs"), join(path, "main.cjs"));
    // NestJS names the packages of all its transports, which are not installed.
    const absent = "@nestjs/websockets @nestjs/platform-express @grpc/* class-* mqtt nats ioredis amqp*".split(" ");
    const bundle = join(folder, "nest.cjs");
    const flags = ["--bundle", "--platform=node", `--outfile=${bundle}`, ...absent.map((name) => `--external:${name}`)];
    run(path, join(path, "node_modules/.bin/esbuild"), "main.cjs", ...flags);
    await Promise.all([startOdradek, startApache].map((start) => serveThroughOutage(bundle, start)));
  }, 800_000);
});

async function serveThroughOutage(bundle: string, start: typeof startOdradek): Promise<void> {
  let own = await start({ settings: { "offsets.topic.num.partitions": "1" } });
  const kafka = new Kafka({ brokers: [own.bootstrap], logLevel: 0, retry: { retries: 30 } });
  await using admin = kafka.admin();
  await using producer = kafka.producer();
  await using consumer = kafka.consumer({ groupId: "checker" });
  await Promise.all([producer.connect(), admin.createTopics({ topics: [{ topic: "orders" }, { topic: "invoices" }] })]);
  const child = Bun.spawn(["node", bundle, own.bootstrap], { stdin: "pipe" });
  try {
    let printed = "";
    const write = (bytes: Uint8Array): void => {
      printed += Buffer.from(bytes);
    };
    void child.stdout.pipeTo(new WritableStream({ write }));
    await until(() => printed.includes("listening"));
    const orders = Array.from({ length: 200 }, (_, n) => `order${n}`);
    await producer.send({ topic: "orders", messages: ["poison", ...orders].map((value) => ({ value })) });
    await until(() => printed.includes("order5"));
    await own.kill();
    expect(printed).not.toContain("order199");
    await Bun.sleep(120_000);
    own = await own.restart();
    await until(() => printed.includes("order199"));
    await producer.send({ topic: "orders", messages: [{ value: "poison" }] });
    const [invoices, causes] = [new Set<string>(), new Map<string, string>()];
    await consumer.subscribe({ topics: ["invoices", "dead-orders"], fromBeginning: true });
    await consumer.run({
      eachMessage: ({ topic, message: { value, headers } }) => {
        const offset = (headers["kafka_dlt-original-offset"] as Buffer | undefined)?.readBigInt64BE();
        if (topic === "invoices") invoices.add(`${value}`);
        else causes.set(`${value} at ${offset}`, `${headers["kafka_dlt-exception-message"]}`);
      },
    });
    await until(() => invoices.size === orders.length && causes.size >= 2);
    expect([...invoices]).toEqual(orders);
    expect(Object.fromEntries(causes)).toEqual({
      "poison at 0": "no such product",
      "poison at 201": "no such product",
    });
    await consumer.disconnect();
    await child.stdin.end();
    expect(await child.exited).toBe(0);
  } finally {
    child.kill();
    await own.dispose();
  }
}
