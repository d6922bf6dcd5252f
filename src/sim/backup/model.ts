/**
 * The model of backup and restore. A history runs on a simulated cluster; then every backup that is left, and some
 * times between them, are restored into a second one and compared with what the producers know.
 */
import { StoreError } from "../../../base/object-store.ts";
import type { Model, RunContext } from "../../../base/testing/model.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { Archive, manifestKey } from "../../services/backup/archive/archive.ts";
import { encode, type Manifest, timeText } from "../../services/backup/archive/format.ts";
import { inspectArchive } from "../../services/backup/archive/inspect.ts";
import { applyKeep } from "../../services/backup/archive/prune.ts";
import "../../services/backup/broker/handler.ts"; // a first dynamic import takes real time
import { backUp } from "../../services/backup/copy/backup.ts";
import { repairSegment } from "../../services/backup/copy/repair.ts";
import { BackupError, DamagedObject } from "../../services/backup/errors.ts";
import { topicsAt } from "../../services/backup/restore/plan.ts";
import { restore } from "../../services/backup/restore/restore.ts";
import { MemoryStore } from "../../services/backup/testing/memory-archive.ts";
import { trueTimeMs } from "../clock.ts";
import { committedIn, type Entry } from "../mirror/logs.ts";
import type { Site } from "../mirror/site.ts";
import { Sites } from "../mirror/sites.ts";
import { World } from "../world.ts";
import { Comparison, placeOf, type Restored, type Taken } from "./checks.ts";
import { CommandProcess, type ProcessOptions } from "./command.ts";
import { generate, type Setup, type Step } from "./history.ts";
import { INPUT } from "./producer.ts";
import { Source } from "./source.ts";

const RETENTION_CHECK_MS = 100;
const COMMON_SETTINGS = {
  "log.retention.check.interval.ms": String(RETENTION_CHECK_MS),
  "log.initial.task.delay.ms": "0",
  "log.index.size.max.bytes": "4096",
};
const SETTINGS = {
  a: {
    ...COMMON_SETTINGS,
    "log.retention.hours": "8760",
    "log.cleaner.backoff.ms": "150",
    "broker.session.timeout.ms": "1000",
    "broker.heartbeat.interval.ms": "200",
  },
  // With this default the target would delete every restored record. Its cleaner does not run.
  b: { ...COMMON_SETTINGS, "log.retention.ms": "1", "log.cleaner.backoff.ms": "600000" },
};

export const backupModel: Model<Setup, Step> = {
  generate,
  run({ setup, steps }, context) {
    const world = new World(context.seed);
    // Most sources hold no transactions, like Apache Kafka, so that a busy one gets a cut for each producer.
    const a = { ...SETTINGS.a, ...(context.seed % 3 !== 0 && { "odradek.recovery.point.hold.ms": "0" }) };
    const sites = new Sites(world, { sizes: [setup.nodes, 1], settings: { ...SETTINGS, a } });
    for (const [n, node] of sites.a.nodes.entries()) node.wall.jump(n * setup.skewMs);
    let failure: unknown;
    sites.run(() =>
      new Run(sites, setup, context).run(steps).catch((cause) => {
        failure = cause;
      }),
    );
    if (failure !== undefined || world.violation !== null) throw failure ?? world.violation;
  },
};

class Run {
  readonly #sites: Sites;
  readonly #world: World;
  readonly #setup: Setup;
  readonly #context: RunContext;
  readonly #source: Source;
  readonly #store = new MemoryStore();
  readonly #taken: Taken[] = [];
  readonly #notices: string[] = [];
  /** Backups whose objects may be damaged: those up to this sequence number. */
  #damagedUpTo = 0;
  #processCount = 0;

  constructor(sites: Sites, setup: Setup, context: RunContext) {
    this.#sites = sites;
    this.#world = sites.world;
    this.#setup = setup;
    this.#context = context;
    this.#source = new Source(sites.a, setup, () => this.#start(sites.a).client);
  }

  async run(steps: readonly Step[]): Promise<void> {
    const source = this.#source;
    await source.start();
    for (const step of steps) {
      if (step.kind === "produce") await source.busyDuring(this.#world.sleep(step.ms));
      else if (step.kind === "idle") await this.#world.sleep(step.ms);
      else if (step.kind === "backup") await source.busyDuring(this.#backUp(step));
      else if (step.kind === "damage") await this.#damage(step);
      else source.schedule(step);
    }
    await source.settled();
    for (const node of this.#sites.a.nodes) node.end("process");
    await this.#restoreAll();
  }

  #start(site: Site, options?: ProcessOptions, store: MemoryStore = this.#store): CommandProcess {
    return new CommandProcess(site, ++this.#processCount, store, options);
  }

  async #backUp({ killAfterMs, storeFailures, storeMs }: Extract<Step, { kind: "backup" }>): Promise<void> {
    const { distanceMs, keepMs, checkpointMs } = this.#setup;
    const { count } = this.#context;
    const world = this.#world;
    const command = this.#start(this.#sites.a, { distanceMs, storeMs, storeFailures });
    const { client, archive, transfer } = command;
    const beganMs = world.nowMs;
    const work = async (): Promise<void> => {
      await world.sleep(10); // until the producers are busy
      await backUp({ client, archive, transfer, topics: null, keepMs, checkpointMs });
      if (keepMs !== null && (await applyKeep(archive, keepMs, transfer)) > 0) count("removed old backups");
    };
    const killed = killAfterMs === null ? [] : [world.sleep(killAfterMs).then(() => count("killed a backup"))];
    await Promise.race([work(), ...killed]).catch((failure) => {
      if (!(failure instanceof StoreError)) throw failure;
      count("a backup failed");
    });
    command.kill();
    this.#notices.push(...command.notices);
    await world.sleep(20 * storeMs * Number(killAfterMs !== null || storeFailures > 0)); // for requests in flight
    const inspector = new Archive(this.#store);
    const manifest = await inspector.firstBackup((await inspector.sequences()).reverse());
    if (manifest === null || manifest.sequence === this.#taken.at(-1)?.manifest.sequence) return;
    const facts = { beganMs, endedMs: world.nowMs, logStarts: this.#source.logStarts() };
    // A run that copies a compacted topic afresh makes two backups.
    const lastSeen = this.#taken.at(-1)?.manifest.sequence ?? 0;
    const first = await inspector.firstBackup((await inspector.sequences()).filter((each) => each > lastSeen));
    if (first !== null && first.sequence < manifest.sequence) {
      this.#taken.push({ manifest: first, ...facts });
      count("copied a compacted topic afresh");
    }
    this.#taken.push({ manifest, ...facts });
    if (manifest.laterCuts.length > 0) count("a producer got a later cut");
    if (manifest.transactionStarts.length > 0) count("a producer was too fast for every reading");
    if (command.notices.some((each) => each.includes("copied again"))) count("a backup repaired an object");
    if (!(await this.#isIntact(manifest))) throw new Error(`V6 a new backup can be restored: ${manifest.sequence}`);
    this.#checkKept(manifest);
  }

  #checkKept(latest: Manifest): void {
    const sinceMs = latest.timeMs - (this.#setup.keepMs ?? Infinity);
    for (const [n, { manifest }] of this.#taken.entries()) {
      if (this.#store.objects.has(manifestKey(manifest.sequence))) continue;
      const next = this.#taken[n + 1]?.manifest as Manifest;
      if (next.timeMs > sinceMs) throw new Error(`V7 --keep leaves every time restorable: ${manifest.sequence}`);
      // Only the topic `short` loses records to retention.
      const isLastCopy = manifest.topics.some(({ name, topicId, partitions }) => {
        const later = next.topics.find((each) => each.topicId === topicId)?.partitions;
        const hasLostRecords = partitions.some(
          ({ startOffset, endOffset }, at) => Math.min(later?.[at]?.startOffset ?? 0, endOffset) > startOffset,
        );
        return later === undefined || (name !== "short" && hasLostRecords);
      });
      const warning = `--keep will remove the backup of ${timeText(manifest.timeMs)}`;
      if (isLastCopy && !this.#notices.some((each) => each.startsWith(warning))) {
        throw new Error(`V7 --keep warns before it removes the last copy of deleted records: ${manifest.sequence}`);
      }
    }
  }

  async #isIntact(manifest: Manifest): Promise<boolean> {
    const archive = new Archive(this.#store);
    try {
      for (const segment of [...(await archive.segments(manifest)).values()].flat()) await archive.read(segment);
      return true;
    } catch (failure) {
      if (failure instanceof DamagedObject) return false;
      throw failure;
    }
  }

  async #damage({ which, how }: Extract<Step, { kind: "damage" }>): Promise<void> {
    const { objects } = this.#store;
    const keys = [...objects.keys()].filter((key) => key.startsWith("data/"));
    const key = keys[which % keys.length];
    if (key === undefined) return;
    const bytes = objects.get(key) as Uint8Array;
    if (how === "lose") objects.delete(key);
    else if (how === "truncate") objects.set(key, bytes.slice(0, -1));
    else objects.set(key, bytes.with(7, ((bytes[7] as number) + 1) & 0xff));
    this.#damagedUpTo = this.#taken.at(-1)?.manifest.sequence ?? 0;
    if (how !== "corrupt") return;
    const command = this.#start(this.#sites.a);
    const { archive, transfer, client } = command;
    await inspectArchive(archive, {
      transfer,
      clock: client.ports.clock,
      repair: (place, segment) => repairSegment(command, place, segment),
    });
    if (command.notices.length > 0) this.#context.count("--repair repaired an object");
    command.kill();
  }

  async #restoreAll(): Promise<void> {
    const { count, dice } = this.#context;
    const transactions = this.#source.transactions;
    const kept = this.#taken.filter(({ manifest }) => this.#store.objects.has(manifestKey(manifest.sequence)));
    const intact: Taken[] = [];
    for (const taken of kept) {
      if (await this.#isIntact(taken.manifest)) intact.push(taken);
      else if (taken.manifest.sequence > this.#damagedUpTo) throw new Error("V7 --keep removes no needed object");
      else await this.#restoreDamaged(taken);
    }
    for (const taken of intact) {
      const comparison = new Comparison(transactions, await this.#restore(taken.manifest, null), taken, false);
      comparison.onlyCommitted(taken.endedMs);
      comparison.noneHalfVisible();
      comparison.hasAll(({ committedMs }) => committedMs < taken.beganMs, false);
      comparison.groupsMatchOutput(taken.beganMs);
      count("restored a backup");
    }
    // Without the coordinators' cuts, a restore depends on the brokers' clocks.
    if (this.#setup.skewMs > 0 || intact.length === 0) return;
    await this.#restoreWithoutCuts(dice.pick(intact));
    const pairs = intact.slice(1).flatMap((after, n) => {
      const before = intact[n] as Taken;
      return kept.indexOf(after) === kept.indexOf(before) + 1 ? [[before, after] as const] : [];
    });
    for (const [before, after] of dice.shuffled(pairs).slice(0, 2)) await this.#restoreBetween(before, after);
  }

  /** As if the coordinators had settled nothing, which is the worst case of a backup of 0.4. */
  async #restoreWithoutCuts(taken: Taken): Promise<void> {
    const store = new MemoryStore();
    for (const [key, bytes] of this.#store.objects) store.objects.set(key, bytes);
    const { laterCuts: _, transactionStarts: __, ...old } = { ...taken.manifest, settledProducers: [] };
    store.objects.set(manifestKey(old.sequence), encode(old));
    const restored = await this.#restore(taken.manifest, null, { store });
    // Compaction may have removed a record in favour of one that is undone.
    const comparison = new Comparison(this.#source.transactions, restored, taken, true);
    comparison.onlyCommitted(taken.endedMs);
    comparison.noneHalfVisible();
    const undone = comparison.hasAll(({ committedMs }) => committedMs < taken.beganMs, true);
    if (undone > 0) this.#context.count("undid a transaction in doubt");
  }

  async #restoreBetween(before: Taken, after: Taken): Promise<void> {
    const { dice, count } = this.#context;
    const transactions = this.#source.transactions;
    const epochMs = trueTimeMs(new World(0));
    // A backup's cuts are somewhat older than its time.
    const times = transactions
      .map(({ committedMs }) => Math.floor(epochMs + committedMs))
      .filter((ms) => ms > before.manifest.timeMs && ms < epochMs + after.beganMs - 3);
    if (times.length === 0) return;
    const untilMs = dice.pick(times) + dice.below(3);
    const restored = await this.#restore(before.manifest, { manifest: after.manifest, untilMs });
    const comparison = new Comparison(transactions, restored, after, true);
    comparison.onlyCommitted(untilMs - epochMs + 1);
    comparison.groupsMatchOutput(before.beganMs);
    comparison.hasAll(({ committedMs }) => committedMs < before.beganMs, true);
    if (restored.problems.some((each) => each.includes("does not continue"))) return;
    comparison.noneHalfVisible();
    if (comparison.hasAll(({ completedMs }) => completedMs < untilMs - epochMs, true) > 0) {
      count("undid a transaction in doubt");
    }
    count("restored a time between backups");
  }

  /** It must fail, and with `--skip` for each named segment it must show nothing that was aborted. */
  async #restoreDamaged(taken: Taken): Promise<void> {
    const skipped: string[] = [];
    for (;;) {
      const result = await this.#restore(taken.manifest, null, { skipped }).catch((failure) => {
        if (failure instanceof BackupError) return failure;
        throw failure;
      });
      if (!(result instanceof BackupError)) {
        new Comparison(this.#source.transactions, result, taken, false).onlyCommitted(taken.endedMs);
        if (skipped.length > 0) this.#context.count("skipped a gap");
        return;
      }
      const key = /--skip (\S+)$/.exec(result.message)?.[1];
      if (key === undefined && /index\.json is/.test(result.message)) return;
      if (key === undefined || skipped.includes(key)) throw result;
      skipped.push(key);
    }
  }

  /** Under new names, so that one cluster takes all restores of a history. */
  async #restore(
    before: Manifest,
    later: { readonly manifest: Manifest; readonly untilMs: number } | null,
    { store = this.#store, skipped = [] as readonly string[] } = {},
  ): Promise<Restored> {
    const site = this.#sites.b;
    const command = this.#start(site, {}, store);
    const { client, archive, transfer } = command;
    const timeMs = later?.untilMs ?? before.timeMs;
    const topics = topicsAt({ timeMs, before, after: later?.manifest ?? null });
    const renames = new Map(topics.map(({ name }) => [name, `${name}-${this.#processCount}`]));
    const options = { topics: null, untilMs: timeMs, renames, settings: {}, skipped, isDryRun: false };
    const report = await restore({ client, archive, transfer, ...options });
    await this.#world.sleep(1.5 * RETENTION_CHECK_MS);
    const entries = new Map<string, Entry[]>();
    for (const topic of topics) {
      const name = renames.get(topic.name) as string;
      for (let n = 0, log = site.leader(name, 0); log !== undefined; log = site.leader(name, ++n)) {
        entries.set(placeOf(topic, n), committedIn(log));
      }
    }
    const groups = new Map<string, string>();
    for (const group of report.groups) {
      const offset = (await committedOffsets(client, group)).find(({ topic }) => topic === renames.get(INPUT));
      if (offset !== undefined) groups.set(group, offset.metadata);
    }
    command.kill();
    return { entries, groups, problems: report.problems };
  }
}
