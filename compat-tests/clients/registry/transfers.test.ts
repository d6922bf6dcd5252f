/**
 * A value that passes through a restore, a mirror, or an export and import is equal when Python's deserializer reads it
 * from the target, or the step has refused. The target's registry has other schemas under some of the source's ids.
 */
import { expect, test } from "bun:test";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { seedCount } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { sendCommand } from "../../../src/services/mirror/send-command.ts";
import { startHttpCluster } from "../../../tests/harness/http.ts";
import { available, cache } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { until } from "../../../tests/harness/wait.ts";
import { avro, create, registryAt } from "../../../tests/integration/registry/support.ts";

const hasPython = available("Python's registry client", existsSync(join(cache, "python-registry/.complete")));
/** Each of the three paths has each of the three formats three times. */
const TOPICS = 27;

async function startSite(clusterId) {
  const cluster = await startHttpCluster(1, {}, [], clusterId);
  const [client, url] = [await cluster.client(), cluster.nodes[0].httpUrl];
  const { host, port } = (await client.metadata([])).brokers[0];
  const bootstrap = `${host}:${port}`;
  return {
    client,
    bootstrap,
    url,
    registry: registryAt(url),
    odradek: (word, args, stdin) => runCommand(word, [...args, "--bootstrap-server", bootstrap], { stdin }),
    async python(action, seeds) {
      const script = join(import.meta.dir, "transfers.py");
      const done = await run([
        join(cache, "python-registry/bin/python"),
        script,
        action,
        bootstrap,
        url,
        ...seeds.map(String),
      ]);
      expect(done.exitCode === 0 ? "" : done.stderr).toBe("");
      return JSON.parse(done.stdout);
    },
    [Symbol.asyncDispose]: cluster.stop,
  };
}

/** Returns the seeds with an id that is now another schema. A referenced schema's id is in no record. */
async function takeIds(source, target, random) {
  const conflicts = new Set();
  await target.registry("PUT /mode", { mode: "IMPORT" });
  for (const { id, subject } of (await source.registry("GET /schemas")).body) {
    if (random.below(6) > 0) continue;
    await target.registry(`POST /subjects/other${id}-value/versions`, { ...avro(`Other${id}`, "b", "a", "c"), id });
    if (!/money/i.test(subject)) conflicts.add(Number(/\d+/.exec(subject)[0]));
  }
  await target.registry("PUT /mode", { mode: "READWRITE" });
  return conflicts;
}

const topicOf = (seed) => `t${seed}`;

/** Each resolves with the seeds that it has refused. */
const paths = [
  async function restore(source, target, seeds) {
    const directory = mkdtempSync(join(tmpdir(), "odradek-transfers-"));
    try {
      expect((await source.odradek("backup", ["--to", directory])).exitCode).toBe(0);
      const { stderr } = await target.odradek("restore", [
        "--from",
        directory,
        "--topics",
        seeds.map(topicOf).join("|"),
      ]);
      return seeds.filter((seed) => stderr.includes(`Topic ${topicOf(seed)} is not restored`));
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
  async function mirror(source, target, seeds) {
    const send = (command) => sendCommand(target.client, { name: "m", ...command });
    const properties = { "bootstrap.servers": source.bootstrap };
    await send({ action: "create", source: { properties }, topics: seeds.map(topicOf).join("|") });
    await target.odradek("mirror", ["copy-schemas", "m"]);
    const isSettled = ({ pause, partitions }) => pause !== null || partitions[0].endOffset > 0;
    await until(async () => (await send({ action: "describe" })).topics.every(isSettled));
    const waiting = (await send({ action: "describe" })).topics.filter(({ pause }) => pause?.reason === "schemas");
    expect(waiting.filter(({ partitions }) => partitions[0].endOffset > 0)).toEqual([]);
    return seeds.filter((seed) => waiting.some(({ topic }) => topic === topicOf(seed)));
  },
  async function exportAndImport(source, target, seeds) {
    for (const topic of seeds.map(topicOf)) {
      const { stdout } = await source.odradek("consume", [
        topic,
        "--json",
        "--exit",
        "--schema-registry-url",
        source.url,
      ]);
      await create(target.client, topic);
      const done = await target.odradek(
        "replay",
        ["--file", "-", "--to", topic, "--schema-registry-url", target.url],
        stdout,
      );
      expect(done).toMatchObject({ exitCode: 0, stderr: "" });
    }
    return [];
  },
];

const rounds = Array.from({ length: seedCount(1, 12) }, (_, round) => round);

test.skipIf(!hasPython).each(rounds)("values keep their meaning in another cluster, round %d", async (round) => {
  await using source = await startSite("AAAAAAAAAAAAAAAAAAAABA");
  await using target = await startSite("AAAAAAAAAAAAAAAAAAAABQ");
  const seeds = Array.from({ length: TOPICS }, (_, n) => round * TOPICS + n);
  await Promise.all(seeds.map((seed) => create(source.client, topicOf(seed))));
  const written = await source.python("write", seeds);
  const conflicts = await takeIds(source, target, new Prng(round + 1));
  const refused = [];
  for (const [index, path] of paths.entries()) {
    const own = seeds.filter((seed) => seed % paths.length === index);
    const expected = path.name === "exportAndImport" ? [] : own.filter((seed) => conflicts.has(seed));
    expect({ [path.name]: await path(source, target, own) }).toEqual({ [path.name]: expected });
    refused.push(...expected);
  }
  const arrived = seeds.filter((seed) => !refused.includes(seed));
  expect([refused.length > 0, arrived.length > TOPICS / 3]).toEqual([true, true]);
  const expected = Object.fromEntries(arrived.map(topicOf).map((topic) => [topic, written[topic]]));
  expect(await target.python("read", arrived)).toEqual(expected);
});
