/** `cluster grow`, which Apache's script does not have: three replicas for topics, and as the default. */

import { counted, someOf } from "../../../base/text.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { ownerOf } from "../../broker/config/own-topics.ts";
import { FACTOR_FLOOR_SETTING, GROWTH_SETTING } from "../../broker/config/replication-defaults.ts";
import { isInternalTopic } from "../../broker/metadata/topic-names.ts";
import type { Client } from "../../client/client.ts";
import { byMachine } from "../../common/config/machines.ts";
import { OWNER_SETTING } from "../../common/config/topic-owner.ts";
import { type ClusterAccess, Rejected } from "../../services/balancer/cluster/access.ts";
import { describeOnBrokers } from "../../services/balancer/cluster/client-access.ts";
import { configChange, MIN_ISR, writeConfigs } from "../../services/balancer/cluster/configs.ts";
import { readQuorum } from "../../services/balancer/cluster/quorum.ts";
import {
  GROWN_FACTOR,
  GROWN_MIN_ISR,
  growDefaults,
  hasGrownDefaults,
  needsMinIsr,
  needsReplicas,
  raiseMinIsr,
  readReplication,
  type TopicReplication,
} from "../../services/balancer/growth/steps.ts";
import { withFixedMinimum } from "../../services/balancer/lowered-minimums.ts";
import { prepare, runningJob } from "../../services/balancer/operations.ts";
import type { Goal } from "../../services/balancer/results.ts";
import type { ToolContext } from "../frame/context.ts";
import { Execution } from "../frame/partition-moves/execution.ts";

export interface GrowOptions {
  readonly topic: readonly string[];
  readonly "internal-only": boolean;
  readonly "dry-run": boolean;
  readonly throttle: bigint | undefined;
}

/** A job's request holds 16,000 characters. */
const JOB_NAMES_LENGTH_MAX = 12_000;
const POLL_MS = 250;
const SETTLE_MS = 15_000;

export function grow(client: Client, options: GrowOptions, context: ToolContext): Promise<number> {
  return Execution.run(client, { throttle: options.throttle, wait: true }, context, async (execution) => {
    const { access } = execution;
    const running = (await access.brokers()).filter(({ isLive }) => isLive);
    const [live, machines] = [running.map(({ id }) => id), byMachine(running).length];
    if (machines < Math.min(GROWN_FACTOR, live.length)) {
      throw new Rejected(
        `Three replicas need three machines, and the running nodes are on ${machines}. ` +
          "If several machines advertise one host, give each its own odradek.machine.",
      );
    }
    if (live.length < GROWN_FACTOR) {
      throw new Rejected(`Three replicas need three running brokers, and the cluster has ${live.length}.`);
    }
    // An interrupted run has left its job running, which may have lowered the minimums for now.
    if (!options["dry-run"] && (await runningJob(access))?.goal.kind === "replication-factor") await execution.watch();
    const chosen = await chosenTopics(access, options);
    const due = chosen.filter((each) => needsReplicas(each) || needsMinIsr(each));
    for (const each of due) context.print(planLine(each));
    const isWholeCluster = options.topic.length === 0;
    const changesDefaults = isWholeCluster && !(await hasGrownDefaults(access));
    if (options["dry-run"]) {
      if (changesDefaults) context.print("New topics will get three replicas, of which two must be in sync.");
      context.print("Nothing was changed. To carry out this plan, leave out --dry-run.");
      return 0;
    }
    const goals = inJobs(due.filter(needsReplicas)).map(
      (some) => ({ kind: "replication-factor", topics: some.map(({ topic }) => topic), factor: GROWN_FACTOR }) as const,
    );
    for (const goal of goals) await prepare(access, goal); // no setting changes for a plan that is rejected
    // The settings come first: after an interruption only replicas are missing, which odradek status reports.
    const copiesFirst = await mustCopyFirst(access, due, context);
    if (copiesFirst) for (const goal of goals) await addReplicas(execution, goal);
    // The defaults come before the topics' own minimums, so that most topics only inherit the new one.
    if (changesDefaults) await changeDefaults(client, execution, { live, chosen }, context);
    await raiseMinimums(execution, due);
    if (!copiesFirst) for (const goal of goals) await addReplicas(execution, goal);
    context.print(`${counted(chosen.length, "topic")} with at least three replicas, of which two must be in sync.`);
    if (isWholeCluster) await growVoters(execution, context);
    return 0;
  });
}

async function chosenTopics(access: ClusterAccess, options: GrowOptions): Promise<TopicReplication[]> {
  const found = await readReplication(access, options.topic.length === 0 ? null : options.topic);
  const missing = options.topic.find((name) => !found.some(({ topic }) => topic === name));
  if (missing !== undefined) throw new Rejected(`There is no topic ${missing}.`);
  if (!options["internal-only"]) return found;
  const settings = await access.topicConfigs(null, [OWNER_SETTING]);
  return found.filter(({ topic }) => isInternalTopic(topic) || ownerOf(topic, settings.get(topic) ?? new Map()));
}

function planLine(each: TopicReplication): string {
  const changes = [
    needsReplicas(each) && `from ${counted(each.factor, "replica")} to ${GROWN_FACTOR}`,
    needsMinIsr(each) && `${MIN_ISR} from ${each.minIsr} to ${GROWN_MIN_ISR}`,
  ];
  return `${each.topic}: ${changes.filter(Boolean).join(", and ")}`;
}

export function inJobs<Topic extends { readonly topic: string }>(topics: readonly Topic[]): Topic[][] {
  let length = 0;
  const jobs = Map.groupBy(topics, ({ topic }) => {
    length += `"${topic}",`.length;
    return Math.floor(length / JOB_NAMES_LENGTH_MAX);
  });
  return [...jobs.values()];
}

/** Whether a minimum of two would stop the writes of a topic with one replica before it has been copied. */
async function mustCopyFirst(
  access: ClusterAccess,
  topics: readonly TopicReplication[],
  context: ToolContext,
): Promise<boolean> {
  const single = topics.filter(({ factor }) => factor === 1);
  const names = single.map(({ topic }) => topic);
  const fixed = await withFixedMinimum(access, names);
  const stopped = single.flatMap((each) => (fixed.has(each.topic) && !needsMinIsr(each) ? each.topic : []));
  if (stopped.length > 0) {
    context.warn(
      `A topic policy, or throttled replicas of "*", keep the job from lowering ${MIN_ISR}. So these topics reject ` +
        `acks=all while they are copied: ${someOf(stopped)}.`,
    );
  }
  // Apache Kafka before 3.7 does not cap the minimum at the number of replicas.
  return fixed.size > stopped.length || !(await access.hasBalancer());
}

async function addReplicas(execution: Execution, goal: Goal): Promise<void> {
  const { access } = execution;
  // The controller may have begun to grow the internal topics meanwhile.
  if ((await runningJob(access))?.goal.kind === goal.kind) await execution.watch();
  await execution.start({ ...(await prepare(access, goal)), warnings: [] });
}

/** @throws Rejected */
async function changeDefaults(
  client: Client,
  { access }: Execution,
  { live, chosen }: { readonly live: readonly number[]; readonly chosen: readonly TopicReplication[] },
  context: ToolContext,
): Promise<void> {
  const valuesOf = async (name: string): Promise<number[]> => {
    const described = await describeOnBrokers(client, live, name);
    return described.map((value) => Number(value ?? Number.NaN));
  };
  if ((await valuesOf(FACTOR_FLOOR_SETTING)).some(Number.isNaN)) {
    return context.warn(
      "The defaults of new topics stay, because a broker runs Apache Kafka or an earlier release. Set " +
        `default.replication.factor=3 and ${MIN_ISR}=2 in the nodes' files.`,
    );
  }
  const growing = new Set(chosen.map(({ topic }) => topic));
  const awaited = await growDefaults(access, Math.max(...(await valuesOf(MIN_ISR))), growing);
  if (awaited !== null) throw notInSync(awaited);
  context.print("New topics get three replicas, of which two must be in sync.");
}

const notInSync = (topic: string): Rejected =>
  new Rejected(
    `Topic ${topic} has a partition with fewer than two replicas in sync, so ${MIN_ISR}=2 would stop its writes. ` +
      "See odradek status, and run this command again.",
  );

/** Returns when a broker reports the new minimums, so that the mover knows of them. @throws Rejected */
async function raiseMinimums(execution: Execution, topics: readonly TopicReplication[]): Promise<void> {
  const { access } = execution;
  const endMs = access.clock.ticksMs() + SETTLE_MS;
  for (let names = topics.map(({ topic }) => topic); names.length > 0; await execution.pause(POLL_MS)) {
    if (access.clock.ticksMs() > endMs) throw notInSync(names[0] as string);
    const left = (await readReplication(access, names)).filter(needsMinIsr);
    await raiseMinIsr(access, left);
    names = left.map(({ topic }) => topic);
  }
}

/** Only the controller knows the addresses of the controllers that do not vote, so it adds them. */
async function growVoters(execution: Execution, context: ToolContext): Promise<void> {
  const { access } = execution;
  // `cluster shrink` has turned it off. Without it, the replacement of a dead machine would get no vote.
  if ((await access.clusterConfigs()).get(GROWTH_SETTING) === "false")
    await writeConfigs(access, [configChange("broker", "", [[GROWTH_SETTING, null]])]);
  let voters = (await readQuorum(access)).currentVoters;
  if (voters.length >= GROWN_FACTOR) return;
  const isStatic = voters.some(({ replicaDirectoryId }) => replicaDirectoryId === ZERO_UUID);
  const canGrow = !isStatic && (await hasGrownDefaults(access));
  if (canGrow) await writeConfigs(access, [configChange("broker", "", [[GROWTH_SETTING, "true"]])]);
  const endMs = access.clock.ticksMs() + (canGrow ? SETTLE_MS / 3 : 0);
  while (voters.length < GROWN_FACTOR && access.clock.ticksMs() < endMs) {
    await execution.pause(POLL_MS);
    voters = (await readQuorum(access)).currentVoters;
  }
  if (voters.length >= GROWN_FACTOR) return context.print("The quorum has three voters.");
  const remedy = isStatic
    ? "It is static: run odradek features upgrade --feature kraft.version=1, which cannot be undone, and then this command again."
    : canGrow
      ? "It grows by itself once three nodes run with controller in their process.roles."
      : "Add voters with odradek metadata-quorum add-controller.";
  context.warn(`The quorum has only ${counted(voters.length, "voter")}, so it survives no failure. ${remedy}`);
}
