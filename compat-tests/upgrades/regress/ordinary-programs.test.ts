/**
 * Streams programs that come close to a refusal without any fault. Each gives the same results with the library of the
 * last release, and with this tree's.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { deleteRecords } from "../../../src/client/admin/leaders.ts";
import { createPartitions, listTopics } from "../../../src/client/admin/topics.ts";
import * as current from "../../../src/streams/index.ts";
import { checkOut, hasCommit, RELEASED_COMMITS } from "../../../tests/harness/releases.ts";
import { until } from "../../../tests/harness/wait.ts";
import { application, broker, place, useBroker, withAdmin } from "../../../tests/integration/streams/support.ts";

const LAST_RELEASE = RELEASED_COMMITS.at(-1);
const HOUR_MS = 3_600_000;
const TODAY_MS = (Math.floor(Date.now() / HOUR_MS) - 1) * HOUR_MS;
const FRIDAY_MS = TODAY_MS - 72 * HOUR_MS;

const records = (keys, timestamp) => [...keys].map((key) => ({ key, value: "x", timestamp }));
const counts = (grouped) => grouped.count().toStream();
const windowedCounts = (stream, windows) => counts(stream.groupByKey().windowedBy(windows)).selectKey(({ key }) => key);

const programs = {
  count: (_, input) => counts(input.groupByKey()),
  tumbling: ({ TimeWindows }, input) => windowedCounts(input, TimeWindows.ofSizeAndGrace(60_000, 10_000)),
  sliding: ({ SlidingWindows }, input) => windowedCounts(input, SlidingWindows.ofTimeDifferenceAndGrace(60_000, 0)),
  session: ({ SessionWindows }, input) => windowedCounts(input, SessionWindows.ofInactivityGapAndGrace(300_000, 0)),
};

longOnly(describe.skipIf(isLong && !hasCommit(LAST_RELEASE)))("an ordinary program", () => {
  const libraries = { "the last release": null, "this tree": current };
  useBroker();
  beforeAll(async () => {
    const directory = join(place.path, LAST_RELEASE);
    mkdirSync(directory);
    await checkOut(LAST_RELEASE, directory, false);
    libraries["the last release"] = await import(join(directory, "src/streams/index.ts"));
  }, 240_000);

  /** Runs it as a pod without a volume does, and returns its first results, or its error. */
  async function resultsOf(app, library, program, count) {
    const [results, errors] = [[], []];
    const builder = new library.StreamsBuilder();
    programs[program](library, builder.stream(app.name("in"))).foreach((key, value) => results.push(`${key}=${value}`));
    const stateDirectory = mkdtempSync(join(place.path, "state-"));
    const config = {
      "application.id": app.id,
      "bootstrap.servers": broker.brokers.join(),
      "state.dir": stateDirectory,
    };
    const options = { logger: { info() {}, warn() {} }, onError: (error) => errors.push(error.message) };
    const instance = new library.Streams(builder.build(), config, options);
    await instance.start();
    await until(() => results.length >= count || errors.length > 0).finally(() => instance.close());
    return [...errors, ...results.sort()];
  }

  const ones = (keys) => [...keys].map((key) => `${key}=1`).sort();

  describe.each(Object.keys(libraries))("of %s", (release) => {
    test.each(["tumbling", "sliding", "session"])("goes on after its %s windows have expired", async (program) => {
      const app = await application(() => {}, { in: 1 });
      await app.seed("in", records("ab", FRIDAY_MS));
      expect(await resultsOf(app, libraries[release], program, 2)).toEqual(ones("ab"));
      await withAdmin(async (client) => {
        const changelog = (await listTopics(client)).find(({ name }) => name.startsWith(`${app.id}-`));
        const starts = await deleteRecords(client, [{ topic: changelog.name, partition: 0, offset: -1 }]);
        expect([...starts.values()][0]).toBeGreaterThan(0);
      });
      await app.seed("in", records("ac", TODAY_MS));
      expect(await resultsOf(app, libraries[release], program, 2)).toEqual(ones("ac"));
    });

    test.each([
      ["count", "ABCDEFGHIJKLMNOPQRST"],
      ["tumbling", "abcdefghijklmnopqrst"],
    ])("reads an input that has got more partitions: %s of the later keys %s", async (program, laterKeys) => {
      const earlierKeys = "abcdefghijklmnopqrst";
      const app = await application(() => {}, { in: 2 });
      await app.seed("in", records(earlierKeys, FRIDAY_MS));
      await withAdmin((client) => createPartitions(client, [{ name: app.name("in"), count: 4, assignments: null }]));
      await app.seed("in", records(laterKeys, TODAY_MS));
      expect(await resultsOf(app, libraries[release], program, 40)).toEqual(ones(earlierKeys + laterKeys));
      expect((await broker.read(app.name("in"))).some(({ partition }) => partition === 3)).toBe(true);
    });
  });
});
