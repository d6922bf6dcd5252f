/**
 * The part of a consistent failover between stopping the copy and sealing the logs (ADR 88). Its stage is in a row, so
 * that a later round or coordinator continues it. In the stage `keeping` no log or group has changed yet.
 */
import { assert } from "../../../../base/assert.ts";
import { inParallelUntilFailure } from "../../../../base/parallel.ts";
import { firstNames } from "../../../../base/text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { isoTime } from "../../../common/json/iso-time.ts";
import { writeOffsets } from "../../cluster-state/offsets.ts";
import { LOCAL_REQUESTS, policyViolation, waitFor } from "../context.ts";
import { isStopped } from "../controller.ts";
import type { UndoneTail } from "../leader/requests.ts";
import { row } from "../state.ts";
import { type MirrorPoint, usablePoint } from "../stored-point.ts";
import type { Recovery } from "../types.ts";
import type { Mirror, Survey } from "./mirror.ts";
import { planRollback, type RollbackPlan, recoveryOf } from "./rollback-plan.ts";

const refusal = (reasons: readonly string[]): KafkaError =>
  policyViolation(
    `A consistent failover is not possible. ${reasons.join(" ")} Nothing was undone. Remove the cause and try again, or accept half a transaction with --plain.`,
  );

export const noPointText = (problem: string | null): string =>
  `This cluster has no whole recovery point.${problem === null ? "" : ` ${problem}`}`;

/** By topic id and partition. */
const undoneTails = ({ context, name }: Mirror): Map<string, UndoneTail> => context.state.all("tail", name);

async function checkedPlan(mirror: Mirror, isFinal: boolean, timeoutMs: number): Promise<RollbackPlan> {
  const point = usablePoint(mirror.context.state, mirror.name);
  if (point === null) throw refusal([noPointText(mirror.points.status(await mirror.survey()).problem)]);
  const plan = await planRollback(mirror, point, { isFinal, timeoutMs });
  const stopped = isFinal ? "The copy has stopped, and the failover goes on when that is resolved." : [];
  if (plan.obstacles.length > 0) throw refusal(plan.obstacles.slice(0, 5).concat(stopped));
  return plan;
}

/** Without a flag, a failover undoes only the last seconds. @throws POLICY_VIOLATION */
function checkIsRecent(mirror: Mirror, point: MirrorPoint, plan: RollbackPlan, survey: Survey): void {
  const reason = plan.tails.length === 0 ? null : mirror.points.staleReason(point, survey);
  if (reason === null) return;
  const ranges = recoveryOf(mirror, point.timeMs, plan).undone.map(
    (each) => `${each.topic}-${each.partition} (offsets ${each.from} to ${each.to - 1})`,
  );
  throw policyViolation(
    `The recovery point of ${isoTime(point.timeMs)} is out of date: ${reason}. A consistent failover would undo the later commits in ${firstNames(ranges)}. Nothing was changed. Undo them with --consistent, or accept half a transaction with --plain.`,
  );
}

/**
 * Fixes the recovery point. `isChosen`: the operator has asked for a consistent failover.
 * @throws POLICY_VIOLATION while the mirror still copies
 */
export async function beginRollback(mirror: Mirror, timeoutMs: number, isChosen: boolean): Promise<void> {
  const { context, name } = mirror;
  if (mirror.rollback !== undefined) return;
  if (mirror.topics().some((topic) => isStopped(context.image(), topic.name)))
    throw refusal(["A promotion or a plain failover has begun."]);
  const survey = await mirror.survey();
  await mirror.points.advance(survey);
  const plan = await checkedPlan(mirror, false, timeoutMs);
  const point = usablePoint(context.state, name) as MirrorPoint;
  if (!isChosen) checkIsRecent(mirror, point, plan, survey);
  const { timeMs } = point;
  await context.state.write([row("rollback", name, "", { stage: "keeping", timeMs, problems: [] })]);
}

async function removePlan({ context: { state }, name }: Mirror): Promise<void> {
  for (const kind of ["tail", "groupAtPoint"] as const)
    await state.write(Array.from(state.all(kind, name).keys(), (id) => row(kind, name, id, null)));
}

export async function abandonRollback(mirror: Mirror): Promise<void> {
  await removePlan(mirror);
  await mirror.context.state.write([row("rollback", mirror.name, "", null)]);
}

/** Runs a step of leader/undo.ts: `keepTail` at every in-sync replica, and `undoTail` at the leader. */
function runAtReplicas(
  mirror: Mirror,
  request: "keepTail" | "undoTail",
  tails: readonly UndoneTail[],
  timeoutMs: number,
): Promise<void> {
  const falseIfUnreachable = (cause: unknown): boolean => {
    if (cause instanceof KafkaError && cause.error === "POLICY_VIOLATION") throw cause;
    return false;
  };
  return inParallelUntilFailure(tails, LOCAL_REQUESTS, (tail) => {
    const done = new Set<number>();
    return waitFor(mirror.context, timeoutMs, async () => {
      const topic = mirror.context.image().topicsById.get(tail.topicId);
      const partition = topic?.partitions.get(tail.partition);
      if (partition === undefined) return null; // an operator has deleted the topic
      const brokers = new Set([partition.leader, ...(request === "keepTail" ? partition.isr : [])]);
      for (const id of brokers.difference(done))
        if (await mirror.ask<boolean>(id, { request, tail }).catch(falseIfUnreachable)) done.add(id);
      return brokers.isSubsetOf(done)
        ? null
        : `The transactions of ${topic?.name}-${tail.partition} are not undone yet. The failover goes on.`;
    });
  });
}

/** Call it when the copy of every topic has stopped. It does nothing without `beginRollback`. */
export async function continueRollback(mirror: Mirror, timeoutMs: number): Promise<void> {
  const { context, name } = mirror;
  const { state } = context;
  let { rollback } = mirror;
  if (rollback === undefined || rollback.stage === "done") return;
  assert(
    mirror.topics().every((topic) => isStopped(context.image(), topic.name)),
    "nothing is copied while transactions are undone",
  );
  if (rollback.stage === "keeping") {
    const { tails, groups, problems } = await checkedPlan(mirror, true, timeoutMs);
    await runAtReplicas(mirror, "keepTail", tails, timeoutMs);
    await removePlan(mirror);
    rollback = { ...rollback, stage: "undoing", problems };
    await state.write([
      ...tails.map((tail) => row("tail", name, `${tail.topicId} ${tail.partition}`, tail)),
      ...groups.map((group) => row("groupAtPoint", name, group.groupId, group)),
      row("rollback", name, "", rollback),
    ]);
  }
  await runAtReplicas(mirror, "undoTail", [...undoneTails(mirror).values()], timeoutMs);
  await inParallelUntilFailure([...state.all("groupAtPoint", name).values()], LOCAL_REQUESTS, async (group) => {
    const offsets = group.offsets.filter(({ topic }) => context.image().topicsByName.has(topic));
    if (await writeOffsets(context.client, { ...group, offsets })) return;
    throw policyViolation(`Group ${group.groupId} has members in this cluster. The failover goes on when they stop.`);
  });
  await state.write([row("rollback", name, "", { ...rollback, stage: "done" })]);
  const time = isoTime(rollback.timeMs);
  context.ports.logger.warn(`Mirror ${name} has undone the transactions after its recovery point of ${time}`);
}

/** Null unless the failover was consistent. */
export function rollbackReport(mirror: Mirror): Recovery | null {
  const { context, name, rollback } = mirror;
  if (rollback?.stage !== "done") return null;
  const groups = [...context.state.all("groupAtPoint", name).values()];
  return recoveryOf(mirror, rollback.timeMs, { ...rollback, tails: [...undoneTails(mirror).values()], groups });
}
