/** Runs the commands and the periodic rounds of all mirrors, on the broker that leads `__odradek_mirrors`. */

import { messageOf } from "../../../../base/message-of.ts";
import { firstNames } from "../../../../base/text.ts";
import { ThrottledWarnings } from "../../../../base/throttled-warnings.ts";
import type { MirrorHealth } from "../../../broker/apis/handler/mirrors.ts";
import { type KindName, stateKinds } from "../../cluster-state/kinds.ts";
import { type MirrorContext, policyViolation } from "../context.ts";
import { hasTopicsOf, isStopped } from "../controller.ts";
import type { MirrorLeaders } from "../leader/leaders.ts";
import { storeSource } from "../source.ts";
import { row } from "../state.ts";
import { usablePoint } from "../stored-point.ts";
import type { MirrorCommand, MirrorDescription, MirrorResults, Promotion } from "../types.ts";
import { needsMirror } from "../validate.ts";
import { checkMasks } from "./comparison.ts";
import { define } from "./definition.ts";
import { demote, reverse, undemote } from "./demotion.ts";
import { describe } from "./describe.ts";
import { dryRun } from "./dry-run.ts";
import { failOver } from "./failover.ts";
import { finish } from "./finish.ts";
import { followKind } from "./follow-state.ts";
import { followedKinds } from "./followed-kinds.ts";
import { followGroups } from "./groups.ts";
import { handoverOf } from "./handover.ts";
import { Interrupted, isVerified, Mirror, type Step } from "./mirror.ts";
import { pause, recordProgress, resume } from "./pauses.ts";
import { promote } from "./promotion.ts";
import { checkCertificates, checkFeatures } from "./readiness.ts";
import { applyRewinds } from "./rewinds.ts";
import { followSettings } from "./settings.ts";
import { checkHistory } from "./source-history.ts";
import { lateStarts } from "./starts.ts";
import { cancelSwitch, checkCancellable, switchOver } from "./switch.ts";
import { followTopics, readEnds } from "./topics.ts";

/** Between rounds: four times as long as the last one took, within these bounds. */
const PAUSE_MS = { min: 2_000, max: 30_000 };

export class MirrorCoordinator {
  readonly #context: MirrorContext;
  readonly #leaders: MirrorLeaders;
  readonly #warnings: ThrottledWarnings;
  readonly #mirrors = new Map<string, Mirror>();
  readonly #running = new Set<Mirror>();
  #isClosed = false;

  constructor(context: MirrorContext, leaders: MirrorLeaders) {
    this.#context = context;
    this.#leaders = leaders;
    this.#warnings = new ThrottledWarnings(context.ports);
  }

  /** Starts the rounds of the mirrors that have none. */
  update(): void {
    for (const name of this.#context.state.mirrorNames()) {
      const mirror = this.#mirror(name);
      if (!this.#running.has(mirror) && mirror.row.state !== "promoted") void this.#run(mirror);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { source } of this.#mirrors.values()) source.close();
  }

  health(): MirrorHealth[] {
    const nowMs = this.#context.ports.clock.ticksMs();
    return [...this.#running].map(
      ({ name, followedGroupsMs, unfollowedGroups, errors, topicErrors, points, certificateEndMs }) => ({
        mirror: name,
        offsetsLagSeconds: Math.floor((nowMs - followedGroupsMs) / 1_000),
        unfollowedGroups: unfollowedGroups.size,
        errors: errors.size + topicErrors.size,
        recoveryPointAgeSeconds: points.ageSeconds(usablePoint(this.#context.state, name)),
        certificateEndMs,
      }),
    );
  }

  async command(command: MirrorCommand): Promise<unknown> {
    const { state } = this.#context;
    await state.catchUp();
    if (command.action === "list") {
      return { mirrors: await Promise.all(state.mirrorNames().map((name) => this.#describe(this.#mirror(name)))) };
    }
    if (command.action === "starts") return lateStarts(this.#context);
    if (command.action === "handover") return handoverOf(this.#context, command);
    // A failover needs no row, so that topics do not stay read-only after `__odradek_mirrors` was lost.
    const hasTopics = command.action === "failover" && hasTopicsOf(this.#context.image(), command.name);
    if (needsMirror(command) && !hasTopics) state.mirror(command.name);
    const mirror = this.#mirror(command.name);
    if (command.action === "describe") return this.#describe(mirror);
    if (command.action === "check") return dryRun(mirror, command);
    if (command.action === "cancel") checkCancellable(mirror);
    // These must not wait for a source that does not respond, or for a promotion.
    const interrupts =
      ["failover", "pause", "alter", "cancel", "undemote"].includes(command.action) ||
      (command.action === "delete" && command.force);
    if (command.action === "switch") mirror.switchCount++;
    const result = await mirror
      .exclusively(() => this.#change(mirror, command), interrupts)
      .finally(() => {
        if (command.action === "switch") mirror.switchCount--;
      });
    this.#context.ports.logger.info(`Mirror ${mirror.name}: ${command.action} completed`);
    return result ?? this.#describe(mirror);
  }

  #mirror(name: string): Mirror {
    return this.#mirrors.getOrInsertComputed(name, () => new Mirror(this.#context, this.#leaders, name));
  }

  async #describe(mirror: Mirror): Promise<MirrorDescription> {
    return describe(mirror, await mirror.survey());
  }

  async #change(
    mirror: Mirror,
    command: Exclude<MirrorCommand, { action: "list" | "describe" | "starts" | "handover" | "check" }>,
  ): Promise<MirrorResults[keyof MirrorResults]> {
    const { name } = mirror;
    const { state, switchStep, demotedMs } = this.#context.state.get("mirror", name) ?? {};
    const isRepeated =
      (command.action === "switch" && switchStep === "done") ||
      (command.action === "failover" && command.consistent !== false && mirror.rollback !== undefined);
    if (state === "promoted" && !isRepeated && command.action !== "delete" && needsMirror(command)) {
      throw policyViolation(`Mirror ${name} has been promoted already; it can only be deleted.`);
    }
    const endsMirror = command.action === "delete" || (command.action === "failover" && command.topics === undefined);
    if (state !== "promoted" && mirror.rollback !== undefined && !endsMirror)
      throw policyViolation(`A consistent failover of mirror ${name} has begun. Run it again to complete it.`);
    switch (command.action) {
      case "switch":
        return this.#ended(mirror, await switchOver(mirror, command), true);
      case "demote":
        return demote(mirror, command);
      case "undemote":
        return undemote(mirror, command);
      case "cancel":
        await cancelSwitch(mirror, command);
        return null;
      case "reverse":
        await reverse(mirror, command.topicNames);
        return null;
      case "promote": {
        const { isWhole, ...promotion } = await promote(mirror, command);
        return this.#ended(mirror, promotion, isWhole);
      }
      case "failover":
        return this.#ended(mirror, await failOver(mirror, command), command.topics === undefined);
      case "delete":
        return this.#delete(mirror, command.force === true);
      case "copySchemas":
        await mirror.schemas.copy();
        return null;
      case "pause":
        await pause(mirror, command.topics);
        return null;
      case "resume":
        if (demotedMs !== undefined) await reverse(mirror, []);
        await resume(mirror, command);
        return null;
      default: {
        // A failback after a failover in the middle of a switch continues the mirror back that the switch has stored.
        const continues = command.action === "create" && command.failback === true && demotedMs !== undefined;
        const report = await define(mirror, command, command.action === "create" && !continues);
        if (continues) await reverse(mirror, []);
        const description = await this.#describe(mirror);
        return { ...description, ...report, warnings: [...report.warnings, ...description.warnings] };
      }
    }
  }

  async #ended(mirror: Mirror, promotion: Promotion, isWhole: boolean): Promise<Promotion> {
    const { state } = this.#context;
    if (!isWhole) return promotion;
    const before = state.get("mirror", mirror.name);
    if (before !== undefined)
      await state.write([row("mirror", mirror.name, "", { ...before, state: "promoted", demotedMs: undefined })]);
    await storeSource(this.#context, mirror.name, null);
    await mirror.points.discard();
    mirror.forget();
    return promotion;
  }

  async #delete(mirror: Mirror, force: boolean): Promise<Promotion> {
    const { name } = mirror;
    const readOnly = mirror.topics();
    const names = firstNames([...readOnly, ...mirror.demotedTopics()].map((topic) => topic.name));
    if (names !== "" && !force) {
      throw policyViolation(
        `Mirror ${name} still has read-only topics: ${names}. Promote them, or delete with --force, which fails them over.`,
      );
    }
    const { state } = this.#context;
    const promotion =
      names === "" ? { name, topics: [], warnings: [] } : await failOver(mirror, { name, consistent: false }, true);
    await mirror.points.discard();
    await storeSource(this.#context, name, null);
    const hasPromoted = state
      .all("topic", name)
      .values()
      .some(({ isPromoted }) => isPromoted);
    await (hasPromoted ? state.retire(name) : state.remove(name));
    mirror.forget();
    return promotion;
  }

  async #run(mirror: Mirror): Promise<void> {
    const { client, state, ports } = this.#context;
    const isOn = (): boolean =>
      !this.#isClosed && (state.get("mirror", mirror.name)?.state ?? "promoted") !== "promoted";
    this.#running.add(mirror);
    mirror.followedGroupsMs = ports.clock.ticksMs();
    while (isOn() && !client.isClosed) {
      const startMs = ports.clock.ticksMs();
      await this.#step(mirror, "state", () =>
        mirror.exclusively(async () => (isOn() ? this.#round(mirror) : undefined)),
      );
      const tookMs = mirror.errors.size > 0 ? 0 : ports.clock.ticksMs() - startMs;
      await client.sleep(Math.min(Math.max(4 * tookMs, PAUSE_MS.min), PAUSE_MS.max));
    }
    this.#running.delete(mirror);
    if (this.#isClosed) mirror.source.close();
  }

  /** Resolves with whether the step succeeded. */
  async #step(mirror: Mirror, step: Step, work: () => Promise<unknown>): Promise<boolean> {
    const subject = `Mirror ${mirror.name} has been failing to follow the ${step in stateKinds ? stateKinds[step as KindName].plural : step}`;
    try {
      await work();
      mirror.errors.delete(step);
      this.#warnings.resolved(subject);
      return true;
    } catch (cause) {
      if (this.#isClosed || cause instanceof Interrupted) return false;
      mirror.errors.set(step, messageOf(cause));
      this.#warnings.failed(subject, messageOf(cause));
      return false;
    }
  }

  async #round(mirror: Mirror): Promise<void> {
    // The source may be following this cluster already.
    if (mirror.row.switchStep !== undefined) return;
    if (mirror.rollback !== undefined) {
      await this.#ended(mirror, await failOver(mirror, { name: mirror.name, consistent: true }), true);
      return;
    }
    const isRunning = mirror.row.state === "running";
    const atSource = (step: Step, work: Parameters<Mirror["withSource"]>[0]): Promise<boolean> =>
      this.#step(mirror, step, () => mirror.withSource(work));
    const isReached = await atSource("source", async (client) => {
      await checkCertificates(mirror, client);
      if (mirror.row.demotedMs === undefined)
        await Promise.all([checkHistory(mirror, client), checkFeatures(mirror, client)]);
      if (isRunning) await followTopics(mirror, client);
      await readEnds(mirror, client, mirror.topics());
    });
    const survey = await mirror.survey();
    await recordProgress(mirror, survey);
    await mirror.points.advance(survey);
    await this.#step(mirror, "rewinds", () => applyRewinds(mirror));
    if (isReached && isRunning) {
      // Only a verified copy gets the source's retention and offsets.
      const verified = new Map([...survey].filter(([, statuses]) => isVerified(statuses)));
      await atSource("settings", (client) => followSettings(mirror, client, [...verified.keys()]));
      const startMs = this.#context.ports.clock.ticksMs();
      const isFollowed = await atSource("groups", (client) => followGroups(mirror, client, verified));
      if (isFollowed && (verified.size > 0 || survey.size === 0)) mirror.followedGroupsMs = startMs;
      for (const kind of Object.values(followedKinds))
        if (mirror.isDue(kind.name)) await atSource(kind.name, (client) => followKind(mirror, client, kind));
      if (mirror.isDue("masks")) await atSource("masks", (client) => checkMasks(mirror, client));
      await mirror.withSource(async (client) => void mirror.points.take(client, survey));
    }
    const stopped = mirror.topics().filter(({ name }) => isStopped(this.#context.image(), name));
    if (stopped.length > 0) await finish(mirror, stopped, 1_000);
  }
}
