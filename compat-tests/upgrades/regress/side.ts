/** The script that `runInOwnNetwork` starts: it builds the used cluster, or runs the day on a copy of it. */
import { writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { join } from "node:path";
import { BRIDGE_HOST } from "../../../tests/harness/network.ts";
import { corruptionIn } from "../../../tests/harness/node-checks.ts";
import { folder } from "../../../tests/harness/place.ts";
import { startReceiver } from "../../../tests/harness/webhook-receiver.ts";
import { type DayReleases, runDay } from "./day.ts";
import { UsedDeployment } from "./deployment.ts";
import type { RegressionPlan } from "./plan.ts";
import { buildUsedState } from "./used-state.ts";

export interface SideJob extends DayReleases {
  readonly task: "build" | "day";
  readonly plan: RegressionPlan;
  /** The folder of the used cluster. */
  readonly home: string;
  readonly logs: string;
  /** Turns notifications on for the day, and adds what was sent to its result. */
  readonly notificationDelay?: string;
}

/** Puts a copy in the folder's place, for this mount namespace only. In memory, no other program delays an fsync. */
async function replaceByCopy(home: string): Promise<void> {
  const copy = folder(`${home}-copy`);
  await Bun.$`mount -t tmpfs none ${copy} && env cp -a --sparse=always ${home}/. ${copy} && mount --bind ${copy} ${home}`;
}

const stepsFileOf = ({ logs }: SideJob): string => join(folder(logs), "steps.log");

async function runNotifiedDay(deployment: UsedDeployment, job: SideJob, delay: string): Promise<unknown> {
  using receiver = startReceiver(BRIDGE_HOST);
  await deployment.command([
    "notifications",
    "set",
    "--webhook",
    receiver.url,
    "--ping",
    receiver.url,
    "--delay",
    delay,
  ]);
  return { ...(await runDay(deployment, job, stepsFileOf(job))), messages: receiver.messages, pings: receiver.pings };
}

async function runJob(job: SideJob): Promise<unknown> {
  const { task, plan, home, baseline, tested } = job;
  if (task === "day") await replaceByCopy(home);
  await using deployment = new UsedDeployment(plan, home, plan.steps.includes("upgrade") ? baseline : tested);
  try {
    await deployment.open(task === "build");
    if (task === "build") return await buildUsedState(deployment);
    if (job.notificationDelay !== undefined) return await runNotifiedDay(deployment, job, job.notificationDelay);
    const result = await runDay(deployment, { baseline, tested }, stepsFileOf(job));
    await Promise.all(deployment.allNodes.map((node) => node.kill()));
    const corrupt = (
      await Promise.all(deployment.startedNodes.flatMap((node) => node.configuredDirectories).map(corruptionIn))
    ).flat();
    result.counts.day = { ...result.counts.day, corrupt: corrupt.length };
    result.notes.push(...corrupt);
    return result;
  } finally {
    const { startedNodes, standby, restored } = deployment;
    for (const node of startedNodes) {
      const name = node === standby ? "standby" : node === restored ? "restored" : `node-${node.id}`;
      writeFileSync(join(folder(job.logs), `${name}.log`), node.output);
    }
  }
}

// A node that is short of CPU time puts off its background work, which is much of what the day compares.
setPriority(constants.priority.PRIORITY_ABOVE_NORMAL);
await Bun.write(Bun.stdout, `${JSON.stringify((await runJob(JSON.parse(process.argv[2] as string))) ?? null)}\n`);
process.exit(0); // after a failed step, its clients may still be retrying
