/**
 * One seed of two sites whose operator changes every kind of state on whichever is primary, through switches, cancelled
 * switches, failovers, failbacks and a restore, with kills. `two-sites.ts` does the same for records under load.
 */
import type { Dice } from "../../../base/testing/dice.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import "../../services/backup/broker/handler.ts"; // a first dynamic import takes real time
import { backUp } from "../../services/backup/copy/backup.ts";
import { restore } from "../../services/backup/restore/restore.ts";
import { MemoryStore } from "../../services/backup/testing/memory-archive.ts";
import { type KindName, type MirrorFlag, stateKinds } from "../../services/cluster-state/kinds.ts";
import type { MirrorCommand, MirrorResults, StateDifference } from "../../services/mirror/types.ts";
import { consumed } from "../mirror/logs.ts";
import { takeJobs } from "../mirror/share-worker.ts";
import { Site } from "../mirror/site.ts";
import { knobs, stateOf, WITH_ACLS_AND_QUEUES } from "../mirror/site-state.ts";
import { Sites } from "../mirror/sites.ts";
import { Writer } from "../mirror/writer.ts";
import { World } from "../world.ts";
import { CommandProcess } from "./command.ts";

const name = "dr";
/** Some rounds of the mirror. */
const SETTLE_MS = 8_000;
/** Between two rounds. */
const LONGEST_PAUSE_MS = 30_000;

const AS_DECIDED = "S1 what travels is as on the site that decided, so no revoked right returns";
const NAMED = "S2 a command names each difference that it leaves";
const ONLY_ASKED = "S3 nothing travels without being asked for";
const NO_SKIP = "S4 no group skips a job";
const ONE_WRITABLE = "S5 a cancelled switch leaves exactly the primary writable";

/** The manual's table, written out again: the option that carries an entry or its kind; null for none. */
const options: Readonly<Record<string, MirrorFlag | null>> = {
  "topicSetting odradek.owner": "acls",
  "topicSetting unclean.leader.election.enable": null,
  acl: "acls",
  membership: "users",
  user: "users",
  quota: "quotas",
  topicPolicy: "policies",
  maskingRule: "policies",
  brokerSetting: null,
  subscription: null,
};

type State = Readonly<Record<string, string>>;

const partsOf = (key: string) => key.split(" ") as [kind: KindName, entry: string];
const differing = (a: State, b: State): string[] => Object.keys({ ...a, ...b }).filter((key) => a[key] !== b[key]);

export function runStateModel(seed: number, print: ((line: string) => void) | null = null) {
  const world = new World(seed, print);
  const model = new StateModel(world, seed);
  model.sites.run(() => model.run());
  return { violation: world.violation?.message ?? null, counts: model.counts };
}

class StateModel {
  readonly sites: Sites;
  readonly counts = { changes: 0, named: 0, jobs: 0 };
  readonly #world: World;
  readonly #dice: Dice;
  readonly #flags: Readonly<Record<MirrorFlag, boolean>>;
  #primary: Site;
  #standby: Site;
  /** The values that the share group and the consumer group have processed. */
  #done = { workers: new Set<string>(), readers: new Set<string>() };
  /** A job is put back only once, so that none reaches the delivery limit. */
  readonly #putBack = new Set<string>();

  constructor(world: World, seed: number) {
    const dice = world.dice("state");
    const flag = (): boolean => seed % 2 === 1 || dice.chance(0.5);
    // The first seeds are part of every test run, and three nodes take long.
    const size = (): number => (seed <= 2 ? 1 : dice.pick([1, 1, 3]));
    this.#world = world;
    this.#dice = dice;
    this.#flags = { acls: flag(), users: flag(), quotas: flag(), policies: flag() };
    const settings = { a: WITH_ACLS_AND_QUEUES, b: WITH_ACLS_AND_QUEUES };
    this.sites = new Sites(world, { sizes: [size(), size()], settings });
    this.sites.setDistance({ roundTripMs: dice.pick([2, 40]), bytesPerSecond: 1e7 });
    this.#primary = this.sites.a;
    this.#standby = this.sites.b;
  }

  async run(): Promise<void> {
    await this.#primary.createTopic("t", 1);
    await takeJobs(this.#primary);
    await this.#operate(this.#primary);
    await this.#standby.mirror({
      action: "create",
      name,
      source: this.#primary.asSource,
      topics: ".*",
      ...this.#flags,
    });
    const any = () => this.#dice.pick(["switch", "cancel", "disaster"]);
    for (const step of [any(), "disaster", "switch", any()]) {
      await this.#operate(this.#primary);
      await this.#world.sleep(SETTLE_MS);
      // A running mirror keeps the copy of a deleted topic, and reports it.
      for (const { topic, error } of (await this.#repeat(this.#standby, { action: "describe", name })).topics)
        if (error !== null && topic !== "t" && !stateOf(this.#primary)[`topic ${topic}`])
          await knobs.topic.set(this.#standby, topic, null);
      await (step === "disaster" ? this.#disaster() : this.#switch(step === "cancel"));
    }
    await this.#operate(this.#primary);
    await this.#restore();
    await this.#checkJobs(this.#primary);
  }

  /** `isLost`: the site is cut off, so none of this is copied. Its worker dies with it. */
  async #operate(site: Site, isLost = false): Promise<void> {
    for (const [kind, knob] of Object.entries(knobs)) {
      for (const entry of knob.names.filter(() => !(isLost && kind === "topic") && this.#dice.chance(0.6)))
        await knob.set(site, entry, this.#dice.chance(0.4) ? null : ++this.counts.changes);
    }
    const writer = await new Writer(site.client).init();
    const produce = async (): Promise<void> => {
      for (let left = 1 + this.#dice.below(5); left > 0; left--)
        await writer.send("t", 0, [["key", `job ${this.counts.jobs++}`]]);
    };
    await produce();
    if (isLost || this.#dice.chance(0.5)) await this.#work(site, 0.3, isLost);
    await produce();
    await this.#world.sleep(500);
  }

  async #work(site: Site, putBackChance: number, dies = false): Promise<void> {
    const jobs = await consumed(site, "t");
    const accepts = (offset: number): boolean => {
      const job = jobs.get(offset) as string;
      if (this.#putBack.has(job) || !this.#dice.chance(putBackChance)) return true;
      this.#putBack.add(job);
      return false;
    };
    for (const offset of await takeJobs(site, { accepts, dies })) this.#done.workers.add(jobs.get(offset) as string);
    const from = (await committedOffsets(site.client, "readers"))[0]?.offset ?? 0;
    for (const [offset, job] of jobs) if (offset >= from) this.#done.readers.add(job as string);
    await alterOffsets(site.client, "readers", [{ topic: "t", partition: 0, offset: Math.max(...jobs.keys()) + 1 }]);
  }

  async #switch(cancels: boolean): Promise<void> {
    const [previous, next] = [this.#primary, this.#standby];
    const [decided, before] = [stateOf(previous), stateOf(next)];
    const command = { action: "switch", name, reverse: next.asSource } as const;
    if (cancels) {
      const [, cancel] = await Promise.allSettled([
        next.mirror(command),
        this.#world.sleep(this.#dice.exponential(800)).then(() => next.mirror({ action: "cancel", name })),
      ]);
      if (cancel.status === "fulfilled") {
        await this.#world.sleep(SETTLE_MS);
        const owners = [previous, next].map((site) => site.leader("t", 0)?.rules.mirror);
        if (owners[0] !== null || owners[1] !== name) this.#world.fail(ONE_WRITABLE, String(owners));
        return;
      }
    }
    const [{ differences }] = await Promise.all([this.#repeat(next, command), this.#kill()]);
    [this.#primary, this.#standby] = [next, previous];
    await this.#check(decided, before, next, differences);
    await this.#check(decided, decided, previous, []);
  }

  async #disaster(): Promise<void> {
    const [lost, survivor] = [this.#primary, this.#standby];
    // A second disaster before the dead worker's session has expired would end with a warning about its group.
    await this.sites.until(
      "the groups are rewound",
      async () => !/truncated log/.test(String((await survivor.mirror({ action: "describe", name })).warnings)),
    );
    const [copied, own] = [stateOf(lost), stateOf(survivor)];
    this.sites.separate(true);
    await this.#operate(lost, true);
    const failover = await this.#repeat(survivor, { action: "failover", name });
    await this.#check(copied, own, survivor, failover.differences);
    if (this.#dice.chance(0.3)) await survivor.mirror({ action: "delete", name });
    await this.#operate(survivor);
    this.sites.separate(false);
    const [decided, before] = [stateOf(survivor), stateOf(lost)];
    const failback = await lost.mirror({
      action: "create",
      name,
      source: survivor.asSource,
      topics: ".*",
      failback: true,
    });
    await Promise.all([this.#repeat(lost, { action: "resume", name, truncate: true }), this.#kill()]);
    await this.#repeat(lost, { action: "resume", name, truncate: true });
    [this.#primary, this.#standby] = [survivor, lost];
    await this.#check(decided, before, lost, failback.differences);
  }

  async #check(decided: State, before: State, site: Site, differences: readonly StateDifference[] = []): Promise<void> {
    await this.#world.sleep(SETTLE_MS);
    const travels = (key: string): boolean => {
      const option = key in options ? options[key] : options[partsOf(key)[0]];
      return option === undefined || (option !== null && this.#flags[option]);
    };
    // After a round that a kill has slowed, the mirror pauses for longer.
    if (differing(decided, stateOf(site)).some(travels)) await this.#world.sleep(LONGEST_PAUSE_MS);
    const now = stateOf(site);
    for (const key of differing(before, now)) if (!travels(key)) this.#world.fail(ONLY_ASKED, key);
    for (const key of differing(decided, now)) {
      const [kind, entry] = partsOf(key);
      if (travels(key)) this.#world.fail(AS_DECIDED, `${key} at ${site.name}`);
      const left = differences.filter((each) => each.kind === stateKinds[kind].plural && !each.follows);
      if (!left.some((each) => each.state === "unknown" || each.name.includes(entry))) this.#world.fail(NAMED, key);
      this.counts.named++;
    }
  }

  async #restore(): Promise<void> {
    const fresh = new Site(this.sites.network, "C", 1, WITH_ACLS_AND_QUEUES);
    fresh.start();
    await this.sites.until("a new cluster starts", () => fresh.isUp);
    const store = new MemoryStore();
    const [hasUsers, hasDynamicSettings] = [this.#flags.users, this.#dice.chance(0.5)];
    const users = hasUsers || this.#dice.chance(0.5) ? "credentials" : null;
    await backUp({ ...new CommandProcess(this.#primary, 1, store), topics: null, users, hasDynamicSettings });
    const wanted = { topics: null, untilMs: undefined, renames: new Map(), hasUsers, hasDynamicSettings };
    const { leftBehind } = await restore({
      ...new CommandProcess(fresh, 2, store),
      ...wanted,
      settings: {},
      isDryRun: false,
    });
    await this.#world.sleep(500);
    const isOptional: Partial<Record<KindName, boolean>> = {
      user: !hasUsers,
      brokerSetting: !hasDynamicSettings,
      subscription: !hasDynamicSettings,
    };
    for (const key of Object.keys(stateOf(fresh))) if (isOptional[partsOf(key)[0]]) this.#world.fail(ONLY_ASKED, key);
    for (const key of differing(stateOf(this.#primary), stateOf(fresh))) {
      const [kind, entry] = partsOf(key);
      if (!isOptional[kind]) this.#world.fail(AS_DECIDED, `${key} after a restore`);
      if (
        !leftBehind.some(
          (each) =>
            each.startsWith(stateKinds[kind].plural) && (each.includes(entry) || each.endsWith("the backup lacks")),
        )
      )
        this.#world.fail(NAMED, `${key} after a restore`);
    }
    const done = structuredClone(this.#done);
    await this.#checkJobs(fresh);
    this.#done = done;
  }

  async #checkJobs(site: Site): Promise<void> {
    for (let left = 2; left > 0; left--) await this.#work(site, 0);
    for (const job of (await consumed(site, "t")).values()) {
      for (const [group, done] of Object.entries(this.#done))
        if (!done.has(job as string)) this.#world.fail(NO_SKIP, `${group} skips ${job} at ${site.name}`);
    }
  }

  async #repeat<Command extends MirrorCommand>(
    site: Site,
    command: Command,
  ): Promise<MirrorResults[Command["action"]]> {
    let result: MirrorResults[Command["action"]] | undefined;
    await this.sites.until(`${command.action} succeeds`, async () => {
      result = await site.mirror(command);
      return true;
    });
    return result as MirrorResults[Command["action"]];
  }

  async #kill(): Promise<void> {
    const site = this.#dice.pick([this.#primary, this.#standby, null]);
    if (site === null) return;
    await this.#world.sleep(this.#dice.exponential(800));
    this.#dice.pick(site.nodes).end("process");
    site.start();
    await this.sites.until("all nodes run", () => site.isUp);
  }
}
