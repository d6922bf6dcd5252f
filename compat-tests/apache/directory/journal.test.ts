/**
 * Apache Kafka opens a directory whose journal is in use: after kill -9, and after a power loss with and without
 * `odradek recover`. Odradek then replays nothing over what Apache has loaded. One topic stands for each case.
 */
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, existsSync, renameSync, rmSync, truncateSync } from "node:fs";
import { Kafka, logLevel } from "kafkajs";
import { openDataDirectory } from "../../../src/lib/data-directory.ts";
import { createTopics, offsetsOf, withAdmin } from "../../../tests/harness/admin.ts";
import { type Broker, startOdradek } from "../../../tests/harness/brokers.ts";
import { odradekProgram } from "../../../tests/harness/launch.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { appendAndLosePower, JOURNALED, segmentOf } from "./power-loss.ts";

setDefaultTimeout(240_000);

const topics = ["killed", "recovered", "loaded", "appended"];
let broker: Broker;
afterEach(() => broker?.dispose());

const client = () => new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
const valuesOf = (topic: string) =>
  [...openDataDirectory(broker.directory).records({ topic })].map(({ value }) => Buffer.from(value).toString());
const endOffsets = () =>
  withAdmin(client(), async (admin) => {
    const ends = {};
    for (const topic of topics) ends[topic] = Number((await offsetsOf(admin, topic))[0].high);
    return ends;
  });

/** Recovers a copy, and takes one log back from it. */
async function recoverOnly(topic: string): Promise<string> {
  const copy = `${broker.directory}-copy`;
  cpSync(broker.directory, copy, { recursive: true });
  const { stdout, exitCode } = await run([process.execPath, odradekProgram, "recover", copy]);
  expect(exitCode).toBe(0);
  rmSync(`${broker.directory}/${topic}-0`, { recursive: true });
  renameSync(`${copy}/${topic}-0`, `${broker.directory}/${topic}-0`);
  return stdout;
}

test.skipIf(!apacheAvailable())(
  "Apache Kafka opens a directory with a journal, which is stale from then on",
  async () => {
    broker = await startOdradek();
    broker.expectErrors(/records of the journal of .* are missing/);
    await withAdmin(client(), (admin) =>
      createTopics(
        admin,
        topics.map((topic) => ({ topic })),
      ),
    );
    await endOffsets();
    await broker.stop();
    const { offset: fsynced, bytes } = await appendAndLosePower(broker.directory, topics);
    for (const topic of topics.slice(1)) truncateSync(segmentOf(broker.directory, topic), bytes);
    const all = fsynced + JOURNALED;
    expect(valuesOf("loaded")).toEqual(valuesOf("killed"));
    expect(await recoverOnly("recovered")).toMatch(/restored \d+ bytes in 3 logs/);

    broker = await broker.succeededBy("apache");
    expect(await endOffsets()).toEqual({ killed: all, recovered: all, loaded: fsynced, appended: fsynced });
    const producer = client().producer();
    await producer.connect();
    await producer.send({ topic: "appended", messages: [{ value: "from Apache" }] });
    await producer.disconnect();
    await broker.kill();
    expect(existsSync(`${broker.directory}/odradek.journal.0`)).toBe(true);

    broker = await broker.succeededBy("odradek");
    expect(await endOffsets()).toEqual({ killed: all, recovered: all, loaded: fsynced, appended: fsynced + 1 });
    expect(valuesOf("appended").at(-1)).toBe("from Apache");
    expect(broker.output()).toContain("restored nothing; skipped entries of 4 logs");
    expect(broker.output()).toContain(`${2 * JOURNALED} records of the journal`);
    expect(existsSync(`${broker.directory}/odradek.skipped-journal.1`)).toBe(true);
  },
);
