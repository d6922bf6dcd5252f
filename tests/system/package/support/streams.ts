/** Runs examples/streams/word-count.mjs as a user would, against a node. */
import { expect } from "bun:test";
import { copyFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Producer } from "../../../../src/client/producer/producer.ts";
import { ClientProperties } from "../../../../src/client/properties.ts";
import { sendFetch } from "../../../../src/client/requests/fetch.ts";
import { connect } from "../../../../src/streams/runtime/connection.ts";
import { until } from "../../../harness/wait.ts";

export async function checkWordCount(command: readonly string[], folder: string, port: number): Promise<void> {
  const bootstrap = `localhost:${port}`;
  const client = await connect(new ClientProperties([["bootstrap.servers", bootstrap]]), () => {});
  const word = `w${Math.floor(Math.random() * 1e9)}`;
  const producer = await Producer.create(client);
  for (const topic of ["lines", "counts"]) await producer.prepare(topic);
  producer.send(
    "lines",
    { timestamp: Date.now(), key: null, value: Buffer.from(`${word}, ${word.toUpperCase()}!`) },
    () => {},
  );
  await producer.flush();
  copyFileSync(join(import.meta.dir, "../../../../examples/streams/word-count.mjs"), join(folder, "word-count.mjs"));
  const env = { ...process.env, BOOTSTRAP_SERVERS: bootstrap };
  const child = Bun.spawn([...command, "word-count.mjs"], { cwd: folder, env, stderr: "pipe" });
  const lastCount = async () => {
    const from = [{ topic: "counts", partition: 0, offset: 0 }];
    const [[, { records }]] = await sendFetch(client, 1, from, { maxBytes: 1 << 20, isolationLevel: 1 });
    const all = [];
    while (!records.isExhausted) all.push(...records.read(100));
    return all.findLast(({ key }) => Buffer.from(key).toString() === word)?.value[7];
  };
  try {
    await until(async () => child.exitCode !== null || (await lastCount()) === 2, 100);
  } finally {
    child.kill("SIGTERM");
    client.close();
  }
  expect([await child.exited, await child.stderr.text()]).toEqual([
    0,
    expect.stringContaining("Running with the tasks [0_0, 1_0]"),
  ]);
}

/** Fills a store beyond `odradek.lmdb.max.bytes`, and resolves with the store's files and the warnings. */
export async function growStore(
  command: readonly string[],
  folder: string,
  bootstrap: string,
  library: string,
  topic: string,
) {
  const id = crypto.randomUUID();
  const program = `import { Stores, Streams, StreamsBuilder } from "${library}";
    const [builder, rows] = [new StreamsBuilder(), Stores.keyValueStore("rows")];
    builder.stream("${topic}").processValues((context) => ({
      process() {
        const store = context.getStateStore(rows);
        for (let n = 0; n < 1000; n++) store.put("k" + n, "v");
        app.close();
      },
    }), { stores: [rows] });
    const config = { "application.id": "${id}", "bootstrap.servers": "${bootstrap}", "state.dir": "state" };
    const logger = { info() {}, warn: console.log };
    const app = new Streams(builder.build(), { ...config, "odradek.lmdb.max.bytes": 0 }, { logger });
    await app.start();`;
  writeFileSync(join(folder, "grow.mjs"), program);
  const child = Bun.spawn([...command, "grow.mjs"], { cwd: folder, timeout: 60_000 });
  const warnings = await child.stdout.text();
  expect(await child.exited).toBe(0);
  return { files: readdirSync(join(folder, "state", id, "instance-0", "0_0")).sort(), warnings };
}
