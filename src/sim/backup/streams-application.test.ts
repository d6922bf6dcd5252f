/** Backs up while the threads of an exactly-once application commit, and compares its restored state and offsets. */
import { expect, test } from "bun:test";
import { committedOffsets } from "../../client/admin/groups.ts";
import { manifestKey } from "../../services/backup/archive/archive.ts";
import { encode } from "../../services/backup/archive/format.ts";
import "../../services/backup/broker/handler.ts"; // a first dynamic import takes real time
import { backUp } from "../../services/backup/copy/backup.ts";
import { restore } from "../../services/backup/restore/restore.ts";
import { MemoryStore } from "../../services/backup/testing/memory-archive.ts";
import { committedIn } from "../mirror/logs.ts";
import type { Site } from "../mirror/site.ts";
import { Sites } from "../mirror/sites.ts";
import { World } from "../world.ts";
import { CommandProcess } from "./command.ts";
import { INPUT, ModelProducer } from "./producer.ts";

const CHANGELOG = "sales-totals-changelog";
const THREADS = [0, 1];
const ADVICE = expect.stringMatching(/odradek streams-application-reset --application-id sales --input-topics input$/);
const TIMEOUT_MS = 120_000;

/** For each thread: the last transaction in the restored changelog, and the one that the restored offset is of. */
function backUpAndRestore(
  seed: number,
  { distanceMs = 0, pauseMs = 8, isOld = false, isBetween = false, helps = false } = {},
) {
  const world = new World(seed);
  const sites = new Sites(world, {
    sizes: [1, 1],
    settings: { a: {}, b: {} },
  });
  const store = new MemoryStore();
  let count = 0;
  const start = (site: Site, options = {}) => new CommandProcess(site, ++count, store, options);
  const result = { state: [] as unknown[], offsets: [] as unknown[], problems: [] as readonly string[] };
  const run = async () => {
    const { mirrors } = sites.a.nodes[0].current.broker.services;
    if (!helps) mirrors.recoveryPoint = mirrors.command; // as 0.8, it rejects the command as unknown
    for (const name of [INPUT, CHANGELOG]) await sites.a.createTopic(name, THREADS.length, {});
    const topics = [{ name: CHANGELOG, topicId: "", partitions: THREADS.length, deletedMs: Infinity }];
    const threads = THREADS.map((partition) => {
      const transactionVersion = seed % 2 === 0 ? 1 : 2;
      const setup = { transactionVersion, timestamps: "now", pauseMs, commitsOffsets: true } as const;
      const input = { groupId: "sales", partition };
      return new ModelProducer(`sales-${partition}`, setup, sites.a, start(sites.a).client, input);
    });
    for (let n = 0; n < 4; n++) await Promise.all(threads.map((thread) => thread.transact(topics)));
    let isBusy = true;
    const loops = threads.map(async (thread) => {
      while (isBusy) await thread.transact(topics);
    });
    const source = start(sites.a, { distanceMs });
    const manifest = await backUp({ ...source, topics: null });
    if (isBetween) await world.sleep(30).then(() => backUp({ ...source, topics: null }));
    isBusy = false;
    await Promise.all(loops);
    if (isOld) {
      const groups = manifest.groups.map(({ groupId, offsets }) => ({ groupId, offsets }));
      store.objects.set(manifestKey(manifest.sequence), encode({ ...manifest, groups }));
    }

    const target = start(sites.b);
    const untilMs = manifest.timeMs + (isBetween ? 20 : 0);
    const options = { topics: null, untilMs, renames: new Map(), settings: {}, isDryRun: false };
    result.problems = (await restore({ ...target, ...options })).problems;
    const values = new Set(
      THREADS.flatMap((n) => committedIn(sites.b.leader(CHANGELOG, n)!).map(({ value }) => value)),
    );
    const offsets = await committedOffsets(target.client, "sales");
    result.state = threads.map(({ transactions }) => transactions.findLast(({ id }) => values.has(id))?.id);
    result.offsets = THREADS.map((n) => offsets.find(({ partition }) => partition === n)?.metadata);
  };
  let failure: unknown;
  sites.run(() =>
    run().catch((cause) => {
      failure = cause;
    }),
  );
  if (failure !== undefined || world.violation !== null) throw failure ?? world.violation;
  return result;
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "an application that ran during the backup gets the offsets of its restored state (seed %d)",
  (seed) => {
    const { state, offsets, problems } = backUpAndRestore(seed, { distanceMs: seed > 4 ? 2 : 0 });
    expect(state).not.toContain(undefined);
    expect({ offsets, problems }).toEqual({ offsets: state, problems: [] });
  },
  TIMEOUT_MS,
);

test.each([
  ["an application that commits during every reading", { distanceMs: 40, pauseMs: 0 }],
  ["a backup of 0.5", { isOld: true }],
  ["a time between two backups", { isBetween: true }],
])(
  "a restore asks for a reset after %s",
  (_, options) => expect(backUpAndRestore(1, options).problems).toContainEqual(ADVICE),
  TIMEOUT_MS,
);

test(
  "a source that holds its transactions gives an exact backup of an application that never pauses",
  () => {
    const { state, offsets, problems } = backUpAndRestore(1, { distanceMs: 40, pauseMs: 0, helps: true });
    expect(state).not.toContain(undefined);
    expect({ offsets, problems }).toEqual({ offsets: state, problems: [] });
  },
  TIMEOUT_MS,
);
