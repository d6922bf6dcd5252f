/**
 * `npm run bench -- [ROW…] [--full] [--rounds N] [--minutes N] [--write]`: side-by-side measurements, both systems in
 * one run, in turn. Without a row the published ones, in 20 minutes; a name is also the beginning of one. `--write`
 * keeps what was found in bench/results/ and puts its tables into README.md and docs/performance.md; `--tables` does
 * only that, from what was kept. `--gate` instead holds the hot paths to their budget of allocations, `--profile` says
 * where their time goes. `scale` has its own scenarios, in bench/scale/.
 */

import { cpus, loadavg } from "node:os";
import { parseArgs } from "node:util";
import { RELEASE } from "../tests/harness/java.ts";
import { jars, temporary } from "../tests/harness/place.ts";
import { run } from "../tests/harness/process.ts";
import { runBalance } from "./balance.ts";
import type { OtherCommit } from "./deployment.ts";
import { gate } from "./gate.ts";
import { writeProductionTables } from "./production/table.ts";
import { profileRows } from "./profile.ts";
import { withPublishedRounds } from "./report/doc-tables.ts";
import { rowTable, summary } from "./report/report.ts";
import { checkCanAdd, keep, keptBeside, type Run, writeTables } from "./results.ts";
import type { Measured, Row } from "./row.ts";
import { backlogRows } from "./rows/backlog.ts";
import { commandRows } from "./rows/command.ts";
import { consoleRows } from "./rows/console.ts";
import { coresRows } from "./rows/cores.ts";
import { defaultRows, sustainedRows } from "./rows/default.ts";
import { httpRows } from "./rows/http.ts";
import { latencyRows } from "./rows/latency.ts";
import { loadRows } from "./rows/load.ts";
import { perfTestRows } from "./rows/perf-test.ts";
import { scaleRows } from "./rows/scale.ts";
import { steadyRows } from "./rows/steady.ts";
import { stockRows } from "./rows/stock.ts";
import { storageRows } from "./rows/storage.ts";
import { testKitRows } from "./rows/test-kit.ts";
import { tieredRows } from "./rows/tiered.ts";
import { tieredMetadataRows } from "./rows/tiered-metadata.ts";
import { zooKeeperRows } from "./rows/zookeeper.ts";
import { BenchRun } from "./run.ts";
import { compareScale, runScale } from "./scale/main.ts";
import { writeScaleTables } from "./scale/table.ts";
import { writeServicesTables } from "./services/table.ts";
import { programAt } from "./subject.ts";

const rows: readonly Row[] = [
  ...perfTestRows,
  ...defaultRows,
  ...sustainedRows,
  ...steadyRows,
  ...backlogRows,
  ...coresRows,
  ...loadRows,
  ...latencyRows,
  ...stockRows,
  ...commandRows,
  ...scaleRows,
  ...storageRows,
  ...testKitRows,
  ...consoleRows,
  ...httpRows,
  ...tieredRows,
  ...tieredMetadataRows,
  ...zooKeeperRows,
];
const ROUNDS = 3;
/** The rest of 20 minutes is for the last rows, which get one round however late it is. */
const HEADLINE_MINUTES = 18;
/** `--produce`: the published rows of the commit path in 8 minutes: two rounds on one node, and one on three. */
const PRODUCE_ROWS = [
  ...["wide", "steady", "record", "serial", "16k", "wide-16k", "900k", "lz4", "zstd"].map((name) => `default-${name}`),
  ...["wide", "steady", "serial"].map((name) => `replicated-${name}`),
];

const flag = { type: "boolean", default: false } as const;
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    full: flag,
    produce: flag,
    write: flag,
    tables: flag,
    gate: flag,
    update: flag,
    profile: flag,
    trace: flag,
    help: flag,
    "odradek-only": flag,
    rounds: { type: "string", default: String(ROUNDS) },
    beside: { type: "string" },
    minutes: { type: "string" },
    "warm-up": { type: "string" },
    rate: { type: "string", default: "300" },
  },
});

/** Release 0.5 has that row under the first name. */
const names = positionals.map((name) => (name === "default-perf-test" ? "perf-test-1p" : name));

function chosen(): { rows: readonly Row[]; isHeadline: boolean } {
  for (const name of names) {
    if (!rows.some((row) => row.name.startsWith(name))) throw new Error(`there is no row ${name}`);
  }
  if (names.length > 0) {
    return { rows: rows.filter((row) => names.some((name) => row.name.startsWith(name))), isHeadline: false };
  }
  if (options.produce) {
    const limited = (row: Row): Row => ({ roundsMax: "nodes" in row && row.nodes > 1 ? 1 : 2, ...row });
    return { rows: rows.filter(({ name }) => PRODUCE_ROWS.includes(name)).map(limited), isHeadline: false };
  }
  if (options.full) return { rows, isHeadline: false };
  return { rows: rows.filter(({ headline }) => headline), isHeadline: true };
}

const round2 = (value: number) => Math.round(value * 100) / 100;
const loadNow = () => round2(loadavg()[0] as number);

async function about(): Promise<Omit<Run, "load">> {
  const { stdout: commit } = await run(["git", "rev-parse", "--short", "HEAD"], { cwd: import.meta.dir });
  const java = /version "([^"]+)"/.exec((await run(["java", "-version"])).stderr)?.[1] ?? "unknown";
  const args = process.argv.slice(2);
  return {
    command: ["npm run bench", ...(args.length === 0 ? [] : ["--", ...args])].join(" "),
    commit: commit.trim(),
    machine: `${cpus().length} × ${cpus()[0]?.model ?? "unknown processor"}`,
    versions: `Apache Kafka ${RELEASE} on Java ${java}, Odradek on Bun ${Bun.version}`,
    date: new Date().toISOString().slice(0, 10),
  };
}

async function buildCommit(commit: string): Promise<OtherCommit> {
  const { path, remove } = temporary("beside");
  process.once("exit", remove);
  return { commit, program: await programAt(commit, path) };
}

/** The published results are of one commit. */
function withoutOtherCommit(measured: Measured): Measured {
  return { ...measured, bySubject: new Map([...measured.bySubject].filter(([label]) => label !== options.beside)) };
}

async function main(): Promise<void> {
  if (jars(RELEASE) === null) throw new Error(`Apache Kafka ${RELEASE} is not here: npm run compat:setup`);
  const { rows: named, isHeadline } = chosen();
  if (options["odradek-only"] && options.write && !named.every(({ name }) => name.startsWith("replicated-")))
    throw new Error("The published tables need Apache: drop --odradek-only");
  const wanted = options["odradek-only"]
    ? named.map((row): Row => ("nodes" in row ? { ...row, withoutApache: true } : row))
    : named.map((row) => (options.write ? withPublishedRounds(row) : row));
  const minutes = Number(options.minutes ?? (isHeadline ? HEADLINE_MINUTES : Number.POSITIVE_INFINITY));
  const facts = await about();
  if (options.write && !isHeadline && !options.full) {
    checkCanAdd(facts.commit, keptBeside(wanted.map(({ name }) => name)));
  }
  const loadBefore = loadNow();
  console.log(Object.values(facts).join("; "));
  if (loadBefore > cpus().length / 2)
    console.log(`This machine is busy (load average ${loadBefore}): not for quoting.`);
  const found: Measured[] = [];
  const order = rows.map(({ name }) => name);
  const bench = new BenchRun(
    {
      rounds: Number(options.rounds),
      seconds: minutes * 60,
      warmUpSeconds: Number(options["warm-up"] ?? 20),
      beside: options.beside === undefined ? null : await buildCommit(options.beside),
      done: (measured) => {
        found.push(measured);
        for (const line of rowTable(measured)) console.log(line);
        console.log(`\n${Math.round(performance.now() / 1_000)} s since the start`);
        if (options.write) keep({ ...facts, load: [loadBefore, loadNow()] }, found.map(withoutOtherCommit), order);
      },
    },
    wanted,
  );
  const interrupted = async () => {
    await bench.dispose();
    process.exit(1);
  };
  process.once("SIGINT", interrupted);
  process.once("SIGTERM", interrupted);
  await bench.all(wanted);
  console.log("");
  for (const line of summary(found)) console.log(line);
  if (options.write) console.log(`\n${writeTables().join("\n")}`);
  const failures = found.filter(({ failure }) => failure !== null);
  for (const { row, failure } of failures) console.error(`${row.name} ended early: ${failure}`);
  process.exit(failures.length > 0 ? 1 : 0);
}

if (options.help) {
  console.log("npm run bench -- [ROW…] [--full | --produce] [--rounds N] [--minutes N] [--warm-up SECONDS]");
  console.log(
    "                 [--beside COMMIT] [--odradek-only] [--write | --tables | --gate | --profile | --trace]",
  );
  console.log("npm run bench -- scale [SCENARIO…] [--odradek-only] [--write]");
  console.log("npm run bench -- scale SCENARIO… --beside COMMIT [--rounds N]");
  console.log("npm run bench -- production [--rounds N] [--odradek-only] [--write]");
  console.log("npm run bench -- production COMMIT [WORDS] [--rounds N]");
  console.log("npm run bench -- machines [COUNT…] [--rounds N]");
  console.log("npm run bench -- append [COMMIT [WORDS]] [--rounds N]");
  console.log("npm run bench -- services [COMMIT] [--rounds N] [--rate RECORDS] [--warm-up SECONDS] [--write]");
  console.log("npm run bench -- idle [COMMIT] [--rounds N]");
  console.log("npm run bench -- instructions");
  console.log("npm run bench -- interfaces [WORD…] [records=N] [package=FOLDER] [--rounds N]");
  console.log("npm run bench -- mirror");
  console.log("npm run bench -- distance [ROW]");
  console.log("npm run bench -- backup");
  console.log("npm run bench -- forwarding");
  console.log("npm run bench -- client [bun | COMMIT | quiet [NAME=MODULE ...]]");
  console.log("npm run bench -- serdes [bun | search]");
  console.log("npm run bench -- test-broker [confluent=PATH] [--rounds N] [--odradek-only]");
  console.log("npm run bench -- iceberg [keys] [--odradek-only]");
  console.log("npm run bench -- streams [windows | keys | guarantees | state [MB]]");
  console.log("npm run bench -- connect [schemas | mysql] [--odradek-only]");
  console.log("npm run bench -- balance");
  console.log(`Rows: ${rows.map(({ name }) => name).join(" ")}`);
  process.exit(0);
}
if (names[0] === "machines") {
  const { runMachinesBench } = await import("./production/machines.ts");
  await runMachinesBench(names.length > 1 ? names.slice(1).map(Number) : [1, 2, 4], Number(options.rounds));
  process.exit(0);
}
if (names[0] === "production") {
  const { compareProductionWith, runProductionBench } = await import("./production/main.ts");
  const rounds = Number(options.rounds);
  if (names[1] !== undefined) await compareProductionWith(names[1], rounds, names[2]);
  else {
    const run: Run = { ...(await about()), load: [loadNow(), loadNow()] };
    await runProductionBench({ withApache: !options["odradek-only"], rounds, write: options.write, run });
  }
  process.exit(0);
}
if (names[0] === "instructions") {
  await (await import("./counts/instructions.ts")).runInstructionCount();
  process.exit(0);
}
if (names[0] === "append") {
  await (await import("./append.ts")).runAppendBench(names[1], Number(options.rounds), names[2]);
  process.exit(0);
}
if (names[0] === "idle") {
  await (await import("./idle.ts")).runIdleBench(names[1], Number(options.rounds));
  process.exit(0);
}
if (names[0] === "services") {
  await (await import("./services/main.ts")).runServicesBench({
    commit: names[1],
    withApache: !options["odradek-only"],
    rounds: Number(options.rounds),
    recordsPerSecond: Number(options.rate),
    warmUpSeconds: Number(options["warm-up"] ?? 120),
    write: options.write,
    run: { ...(await about()), load: [loadNow(), loadNow()] },
  });
  process.exit(0);
}
if (names[0] === "distance") {
  await (await import("./distance.ts")).runDistanceBench(names[1]);
  process.exit(0);
}
if (names[0] === "interfaces") {
  await (await import("./interfaces/main.ts")).runInterfacesBench(names.slice(1), Number(options.rounds));
  process.exit(0);
}
if (names[0] === "mirror") {
  await (await import("./mirror.ts")).runMirrorBench();
  process.exit(0);
}
if (names[0] === "client" && /^[\da-f]{7,40}$/.test(names[1] ?? "")) {
  await (await import("./clients/earlier.ts")).compareClientWith(names[1] as string);
  process.exit(0);
}
if (names[0] === "client" && names[1] === "quiet") {
  await (await import("./clients/quiet.ts")).runQuietBench(names.slice(2));
  process.exit(0);
}
if (names[0] === "client") {
  await (await import("./clients/main.ts")).runClientBench(names[1]);
  process.exit(0);
}
if (names[0] === "test-broker") {
  const { runTestBrokerBench } = await import("./test-broker/main.ts");
  await runTestBrokerBench(names.slice(1), Number(options.rounds), !options["odradek-only"]);
  process.exit(0);
}
if (names[0] === "serdes") {
  await (await import("./serdes/main.ts")).runSerdesBench(names[1]);
  process.exit(0);
}
if (names[0] === "backup") {
  await (await import("./backup.ts")).runBackupBench();
  process.exit(0);
}
if (names[0] === "forwarding") {
  await (await import("./forwarding.ts")).runForwardingBench();
  process.exit(0);
}
if (names[0] === "iceberg") {
  await (await import("./iceberg.ts")).runIcebergBench(process.argv.slice(2));
  process.exit(0);
}
if (names[0] === "streams") {
  await (await import("./streams/main.ts")).runStreamsBench(names[1], names[2]);
  process.exit(0);
}
if (names[0] === "connect") {
  await (await import("./connect.ts")).runConnectBench(names[1], !options["odradek-only"]);
  process.exit(0);
}
if (names[0] === "scale" && options.beside !== undefined) {
  if (names.length === 1) throw new Error("scale --beside needs the names of scenarios");
  await compareScale(names.slice(1), await buildCommit(options.beside), Number(options.rounds));
  process.exit(0);
}
if (names[0] === "scale") {
  const run: Run = { ...(await about()), load: [loadNow(), loadNow()] };
  const scale = { names: names.slice(1), withApache: !options["odradek-only"], write: options.write, run };
  process.exit((await runScale(scale)) ? 0 : 1);
}
if (names[0] === "balance") {
  await runBalance();
  process.exit(0);
}
if (options.gate) process.exit((await gate(options.update)) ? 0 : 1);
if (options.profile) {
  await profileRows(rows, names);
  process.exit(0);
}
if (options.trace) {
  await (await import("./trace/main.ts")).traceRows(rows, names);
  process.exit(0);
}
if (options.tables) {
  const writers = [writeTables, writeScaleTables, writeServicesTables, writeProductionTables];
  console.log(writers.flatMap((write) => write()).join("\n"));
} else await main();
