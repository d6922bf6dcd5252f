/** The steps of a day on a used cluster. Each does a fixed amount of work, however long that takes. */
import { appendFileSync } from "node:fs";
import { messageOf } from "../../../base/message-of.ts";
import { allOffsets, deleteRecords, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { errorsIn } from "../../../tests/harness/node-checks.ts";
import { run } from "../../../tests/harness/process.ts";
import { TIMEOUT_MS } from "../../../tests/harness/wait.ts";
import { Applications } from "./applications.ts";
import { Audit } from "./audit.ts";
import { fillBudget } from "./budget.ts";
import { Capture } from "./capture.ts";
import type { UsedDeployment } from "./deployment.ts";
import { measureLeaks } from "./leaks.ts";
import { CostMeter } from "./meter.ts";
import type { StepName } from "./plan.ts";
import { backUp, countKept, inEachPartition, PARTITIONS, updateProducts, writeBytes } from "./used-state.ts";
import type { Counts, DayResult } from "./verdict.ts";

const TRAFFIC_MS = 60_000;
/** After a purge. The nodes' periodic work runs several times in it. */
const PAUSE_MS = 12_000;
const DOWNTIME_MS = 4_000;

/** Built checkouts. They are the same on the baseline's side. */
export interface DayReleases {
  readonly baseline: string;
  readonly tested: string;
}

interface Day extends DayReleases {
  readonly deployment: UsedDeployment;
  readonly meter: CostMeter;
  readonly applications: Applications;
  /** By partition of the archive: the offset below which the purge has deleted it. */
  readonly purgedBelow: Map<number, number>;
}

/** Returns how many records are missing. No segment of the topic has expired as a whole. */
async function replay(deployment: UsedDeployment): Promise<number> {
  const offsetAt = async (time: number): Promise<number> =>
    allOffsets(await listOffsets(deployment.client, [{ topic: "visits", partition: 0 }], time)).get("visits-0") ?? NaN;
  const retained = (await offsetAt(offsetTimes.latest)) - (await offsetAt(offsetTimes.earliest));
  if (retained === 0) throw new Error("The topic of the replay is empty");
  const reset = ["--reset-offsets", "--to-earliest", "--execute", "--group", "report", "--topic", "visits"];
  await deployment.command(["consumer-groups", ...reset]);
  await Bun.sleep(TRAFFIC_MS * 0.75);
  const consume = [
    "kcat",
    "-b",
    deployment.bootstrap,
    ...deployment.shopAccess.kcatFlags,
    "-e",
    "-G",
    "report",
    "visits",
  ];
  const { exitCode, stdout, stderr } = await run(consume, { timeoutMs: TIMEOUT_MS });
  if (exitCode !== 0) throw new Error(`The replay's consumer exited with ${exitCode}: ${stderr}`);
  return Math.abs(retained - (stdout.split("\n").length - 1));
}

async function traffic({ deployment }: Day): Promise<Counts> {
  const { client, plan } = deployment;
  // A snapshot keeps what retention deletes, so there the day's records must fit into the free space.
  const bytes = plan.diskBytes * (plan.fileSystem === "btrfs" ? (100 - plan.fullPercent) / 1_000 : 0.08);
  const [unreplayed] = await Promise.all([
    replay(deployment),
    inEachPartition((partition) => writeBytes(client, "clicks", partition, bytes / PARTITIONS, TRAFFIC_MS)),
  ]);
  return { unreplayed };
}

async function purge({ deployment: { client, plan }, purgedBelow }: Day): Promise<void> {
  await inEachPartition(async (partition) => {
    const place = { topic: "archive", partition };
    const [end = 0] = allOffsets(await listOffsets(client, [place], offsetTimes.latest)).values();
    const offset = Math.floor((end * plan.purgePercent) / 100);
    allOffsets(await deleteRecords(client, [{ ...place, offset }]));
    purgedBelow.set(partition, offset);
  });
  await Bun.sleep(PAUSE_MS);
}

/** By how many records the archive's partitions start earlier or later than the purge has asked. */
async function countUnlikePurge({ deployment: { client }, purgedBelow }: Day): Promise<number> {
  let count = 0;
  for (const [partition, offset] of purgedBelow) {
    const read = async () =>
      allOffsets(await listOffsets(client, [{ topic: "archive", partition }], offsetTimes.earliest));
    const [start = 0] = (await client.retry(read)).values();
    count += Math.abs(start - offset);
  }
  return count;
}

/** Each node in turn loses the others, while clients still reach it. A single node loses its clients. */
async function cuts(day: Day): Promise<void> {
  const { network, nodes, plan } = day.deployment;
  for (const index of nodes.keys()) {
    const others = [...nodes.keys()].filter((other) => other !== index);
    await Promise.all(others.flatMap((other) => [network.cut(index, other), network.cut(other, index)]));
    const heal = others.length === 0 ? await network.unplug(index) : () => network.heal();
    await Bun.sleep(plan.cutMs / 2);
    await heal();
    await Bun.sleep(plan.cutMs);
    await recovered(day);
  }
}

async function rollingRestart(day: Day, checkout: string): Promise<void> {
  const { deployment, meter } = day;
  deployment.checkout = checkout;
  for (const node of deployment.allNodes) {
    await meter.read(node);
    await deployment.stop(node);
    if (deployment.nodes.some(({ isRunning }) => isRunning)) await updateProducts(deployment.client);
    if (node !== deployment.standby) await Bun.sleep(DOWNTIME_MS);
    await deployment.start(node);
    await recovered(day);
  }
}

async function recovered({ deployment, applications }: Day): Promise<void> {
  await deployment.inSync();
  await applications.areWriting();
}

const STEPS: Readonly<Record<StepName, (day: Day) => Promise<Counts> | Promise<void>>> = {
  traffic,
  purge,
  cuts,
  backup: async ({ deployment }) => void (await backUp(deployment)),
  restart: (day) => rollingRestart(day, day.tested),
  upgrade: (day) => rollingRestart(day, day.tested),
  downgrade: (day) => rollingRestart(day, day.baseline),
  return: (day) => rollingRestart(day, day.tested),
};

/** After these steps a group may have rebalanced, and so get records again. */
const FAULTS: readonly string[] = ["cuts", "restart", "upgrade", "downgrade", "return"] satisfies StepName[];

/** One message for each kind of problem. */
async function findings(deployment: UsedDeployment): Promise<string[]> {
  const all = JSON.parse(await deployment.command(["doctor", "--json"], { exitCodes: [0, 1] }));
  const problems = all.filter(({ status }) => status === "problem");
  return [...new Map<string, string>(problems.map(({ code, message }) => [code, `${code}: ${message}`])).values()];
}

const kindOfError = (line: string): string => line.replace(/\S*\d\S*/g, "");

/** One line for each kind of error. */
function loggedErrors({ startedNodes }: UsedDeployment): string[] {
  const lines = startedNodes.flatMap(({ output }) => errorsIn(output));
  return [...new Map(lines.map((line) => [kindOfError(line), line])).values()];
}

/** The day ends at the first step that fails. `stepsFile` gets the time at which each step begins. */
export async function runDay(deployment: UsedDeployment, releases: DayReleases, stepsFile: string): Promise<DayResult> {
  // Which node leads what after a start is chance, and both sides must begin alike.
  await deployment.command(["leader-election", "--election-type", "preferred", "--all-topic-partitions"], {
    exitCodes: [0, 1],
  });
  using meter = new CostMeter(deployment);
  using applications = new Applications(deployment);
  await using cleanup = new AsyncDisposableStack();
  const result: DayResult = { counts: {}, notes: [], failure: null };
  const day: Day = { ...releases, deployment, meter, applications, purgedBelow: new Map() };
  const spans: { name: string; startMs: number; endMs: number }[] = [];
  let [step, hadFault] = ["start", false];
  const begin = (name: string): void => {
    step = name;
    appendFileSync(stepsFile, `${new Date().toISOString()} ${name}\n`);
  };
  try {
    begin("start");
    await recovered(day);
    const capture = deployment.plan.hasCapture ? await Capture.start(deployment, releases.tested, cleanup) : null;
    const audit = new Audit(deployment, capture, result.notes);
    result.counts.start = await audit.ofCluster();
    for (const name of deployment.plan.steps) {
      begin(name);
      await audit.addRound();
      result.counts[step] = await meter.measure(step === "traffic", async () => {
        const counts = await STEPS[name](day);
        await recovered(day);
        return counts ?? {};
      });
      hadFault ||= FAULTS.includes(step);
      Object.assign(result.counts[step], await audit.ofCluster(), step === "backup" && (await audit.ofBackup()));
      result.counts[step].unlikePurge = await countUnlikePurge(day);
      if (!hadFault) result.counts[step].redelivered = applications.redeliveries;
      spans.push({ name: step, startMs: spans.at(-1)?.endMs ?? 0, endMs: Date.now() });
    }
    begin("end");
    const noticed = {
      ...(await applications.finish(result.notes)),
      ...(await audit.ofSink()),
      ...(await audit.ofAcls()),
    };
    if (deployment.plan.hasTiering) Object.assign(noticed, await audit.ofRemoteTier());
    const problems = await findings(deployment);
    result.notes.push(...problems);
    const lossTimes = await applications.lossTimesWithAcks1();
    for (const { name, startMs, endMs } of spans) {
      result.counts[name].lostWithAcks1 = lossTimes.filter((atMs) => atMs >= startMs && atMs < endMs).length;
    }
    result.counts.day = { ...noticed, ...(await countKept(deployment.client)) };
    result.kinds = problems.map((text) => text.split(":")[0] as string);
    begin("failover");
    if (deployment.standby !== undefined) Object.assign(result.counts.day, await audit.ofMirror(deployment.standby));
    begin("repeated requests");
    Object.assign(result.counts, await measureLeaks(deployment));
    begin("budget");
    if (deployment.plan.hasBudget)
      result.counts.budget = { ...(await fillBudget(deployment, result.notes)), ...(await audit.ofCluster()) };
  } catch (error) {
    result.failure = `${step}: ${messageOf(error)}`;
  }
  result.counts.day = { ...result.counts.day, freeSpace: meter.leastFreeMib };
  result.notes.push(...loggedErrors(deployment), ...applications.errors.slice(0, 5));
  result.kinds = [...(result.kinds ?? []), ...loggedErrors(deployment).map(kindOfError)];
  return result;
}
