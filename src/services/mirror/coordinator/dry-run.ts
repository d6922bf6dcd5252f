/** `--dry-run` of a switch, a failover and a failback. It changes nothing, and does not wait for the mirror's lock. */
import { messageOf } from "../../../../base/message-of.ts";
import { listGroups } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { type GroupEntry, offsetsKind, offsetsWithin, readOffsets } from "../../cluster-state/offsets.ts";
import { policyViolation } from "../context.ts";
import { SourceConnection, sourceMetadata } from "../source.ts";
import type { DryRun, MirrorCommand } from "../types.ts";
import { patternOf } from "../validate.ts";
import { compareSites, uncopiedKinds } from "./comparison.ts";
import { planFailback } from "./definition.ts";
import { describe } from "./describe.ts";
import { failoverWarnings, haltedCopies, inexactWarnings } from "./failover.ts";
import { hasMembers, membersProblem } from "./groups.ts";
import type { Mirror, Survey } from "./mirror.ts";
import { skipProblem, transactionProblem } from "./obstacles.ts";
import { selected } from "./pauses.ts";
import { rewindProblem } from "./rewinds.ts";
import { noPointText } from "./rollback.ts";
import { planRollback, recoveryOf } from "./rollback-plan.ts";
import { checkCanSwitch } from "./switch.ts";
import { sourceOffsets } from "./topics.ts";

const LEADERS_MS = 3_000;

type Check = Extract<MirrorCommand, { action: "check" }>;

/** Those of the source's groups that have members in this cluster, and are behind here. */
async function activeAmong(client: Client, groups: readonly GroupEntry[]): Promise<string[]> {
  const running = new Set((await listGroups(client)).filter(hasMembers).map(({ groupId }) => groupId));
  const both = groups.filter(({ groupId }) => running.has(groupId));
  const own = new Map((await readOffsets(client, both)).map(({ groupId, offsets }) => [groupId, offsets]));
  return both.flatMap(({ groupId, offsets }) => {
    const here = new Map(own.get(groupId)?.map((each) => [partitionName(each), each.offset]));
    return offsets.some((each) => (here.get(partitionName(each)) ?? -1) < each.offset) ? groupId : [];
  });
}

async function examineSource(mirror: Mirror, command: Check): Promise<Omit<DryRun, "name" | "warnings">> {
  const { context, name } = mirror;
  const { settings, sourceClusterId } = mirror.row;
  const connection = new SourceConnection(context, name);
  const source = await connection.client();
  try {
    await source.retry(() => sourceMetadata(source, sourceClusterId, []));
    if (command.before === "switch") await checkCanSwitch(mirror, source, command);
    const topics = selected(mirror, command.topics).filter((topic) => !mirror.deletedAtSource.has(topic.name));
    const copied = patternOf(settings.groups, "groups");
    const all = offsetsWithin(await offsetsKind.read(source), new Set(topics.map((topic) => topic.name)));
    const groups = all.filter(({ groupId }) => copied.matches(groupId));
    const obstacles = [
      await transactionProblem(source, topics, await sourceOffsets(source, topics, "latest")),
      await skipProblem(context, source, groups),
      membersProblem(await activeAmong(context.client, groups)),
    ].filter((problem) => problem !== null);
    return { obstacles, differences: await compareSites(mirror, source, settings) };
  } catch (cause) {
    throw source.explain(cause);
  } finally {
    connection.close();
  }
}

async function previewRollback(mirror: Mirror, survey: Survey): Promise<NonNullable<DryRun["consistent"]>> {
  const point = mirror.points.latest(survey);
  if (point === null) return { obstacles: [noPointText(mirror.points.status(survey).problem)] };
  try {
    const { obstacles, ...plan } = await planRollback(mirror, point, { isFinal: false, timeoutMs: LEADERS_MS });
    return obstacles.length > 0 ? { obstacles } : recoveryOf(mirror, point.timeMs, plan);
  } catch (cause) {
    return { obstacles: [messageOf(cause)] };
  }
}

/** What `odradek status` finds in this cluster, which is about to get the applications or their copy. */
async function verdictWarnings({ context }: Mirror): Promise<string[]> {
  try {
    const findings = (await context.verdict())?.findings ?? [];
    return findings
      .filter(({ severity }) => severity !== "note")
      .map(({ message, effect, fix, commands = [] }) =>
        ["In this cluster:", message, effect, fix, ...commands.map((each) => `Run: ${each}`)].filter(Boolean).join(" "),
      );
  } catch (cause) {
    return [`This cluster's status could not be checked: ${messageOf(cause)}`];
  }
}

export async function dryRun(mirror: Mirror, command: Check): Promise<DryRun> {
  const [found, own] = await Promise.all([examineMirror(mirror, command), verdictWarnings(mirror)]);
  return { ...found, warnings: [...found.warnings, ...own] };
}

async function examineMirror(mirror: Mirror, command: Check): Promise<DryRun> {
  const { name } = mirror;
  if (command.before === "failback") {
    const { differences, warnings } = await planFailback(mirror, command);
    return { name, differences, obstacles: [], warnings };
  }
  if (mirror.row.state === "promoted") throw policyViolation(`Mirror ${name} has been promoted already.`);
  const survey = await mirror.survey();
  const { state, topics, errors, warnings } = describe(mirror, survey);
  if (command.before === "failover") {
    const isWhole = command.topics === undefined;
    const copies = selected(mirror, command.topics);
    const chosen = new Set(copies.map((topic) => topic.name));
    const missing = new Map(
      topics.filter(({ topic }) => chosen.has(topic)).map((each) => [each.topic, each.lagRecords]),
    );
    const found = await examineSource(mirror, command).catch((cause) => ({
      obstacles: [`The source cannot be compared: ${messageOf(cause)}`],
      differences: uncopiedKinds(mirror),
    }));
    // Nothing stops a failover, and it copies nothing more.
    return {
      name,
      differences: found.differences.map((each) => ({ ...each, follows: false })),
      obstacles: [],
      warnings: [
        ...new Set([
          ...found.obstacles,
          ...failoverWarnings(mirror, missing, isWhole),
          ...haltedCopies(mirror, copies, survey).warnings,
          ...(await inexactWarnings(mirror, copies, survey)),
        ]),
      ],
      ...(isWhole && { consistent: await previewRollback(mirror, survey) }),
    };
  }
  const found = await examineSource(mirror, command);
  const obstacles = [
    state === "paused" ? `Mirror ${name} is paused.` : null,
    ...topics.map(
      ({ topic, pause, error }) => (pause ?? error) && `Topic ${topic} is not being copied: ${pause?.message ?? error}`,
    ),
    rewindProblem(mirror),
    ...errors,
    ...found.obstacles,
  ].filter((problem) => problem !== null);
  return {
    name,
    differences: found.differences,
    obstacles,
    warnings: warnings.filter((each) => !obstacles.includes(each)),
  };
}
