// Stands in for systemd or Kubernetes. A program runs while the file data/run/NAME.up exists, and is started again
// if it exits. Its process group is in data/run/NAME.pid, and its output in data/logs/NAME.log.
import { spawn } from "node:child_process";
import { existsSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { data } from "../settings.mjs";
import { programs } from "./programs.mjs";

const runFile = (name, ending) => join(data, "run", `${name}.${ending}`);

/** Waits until `holds` returns something true without throwing. */
export async function waitFor(what, holds) {
  const deadline = Date.now() + 300_000;
  for (let cause; ; await sleep(200)) {
    try {
      if (await holds()) return;
    } catch (error) {
      cause = error;
    }
    if (Date.now() > deadline) throw new Error(`Gave up waiting for ${what}; see data/logs. ${cause?.message ?? ""}`);
  }
}

/** Null if the program is not running. */
export function pidOf(name) {
  try {
    const pid = Number(readFileSync(runFile(name, "pid"), "utf8"));
    return pid > 0 && process.kill(pid, 0) ? pid : null;
  } catch {
    return null;
  }
}

/** The programs that are to run now. */
export const wanted = () => readdirSync(join(data, "run")).flatMap((file) => /^(.+)\.up$/.exec(file)?.[1] ?? []);

let isShuttingDown = false;

/** Stops one list of programs after the other. A start that is still under way then starts no more of them. */
export async function downForGood(...lists) {
  isShuttingDown = true;
  for (const names of lists) await down(...names);
}

export async function up(...names) {
  if (isShuttingDown) throw new Error("The shop is stopping");
  for (const name of names) writeFileSync(runFile(name, "up"), "");
  await waitFor(`${names} to start`, () => names.every(pidOf));
}

export async function down(...names) {
  for (const name of names) rmSync(runFile(name, "up"), { force: true });
  await waitFor(`${names} to stop`, () => !names.some(pidOf));
}

async function keepRunning(name) {
  const { command, user, stopSignal = "SIGTERM" } = programs()[name];
  const [program, ...args] = command;
  const log = openSync(join(data, "logs", `${name}.log`), "a");
  const isWanted = () => existsSync(runFile(name, "up"));
  for (; ; await sleep(100)) {
    if (!isWanted()) continue;
    // In a process group of its own, so that Ctrl-C stops the programs in order and not all at once.
    const child = spawn(program, args, { cwd: data, stdio: ["ignore", log, log], detached: true, ...user });
    writeFileSync(runFile(name, "pid"), `${child.pid}`);
    const isRunning = () => child.exitCode === null && child.signalCode === null;
    while (isRunning() && isWanted()) await sleep(100);
    const hasCrashed = !isRunning();
    child.kill(stopSignal);
    for (const deadline = Date.now() + 60_000; isRunning(); await sleep(100)) {
      if (Date.now() > deadline) child.kill("SIGKILL");
    }
    rmSync(runFile(name, "pid"));
    console.log(`${name} ${hasCrashed ? "exited" : "stopped"} with ${child.signalCode ?? child.exitCode}`);
    if (hasCrashed) await sleep(1_000);
  }
}

export function supervise() {
  // The programs must still be stopped after the terminal has closed.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  writeFileSync(runFile("supervisor", "pid"), `${process.pid}`);
  // A program is looked up when it is first wanted, so one can be added while the shop runs.
  const known = new Set();
  setInterval(() => {
    for (const name of wanted().filter((each) => !known.has(each))) {
      known.add(name);
      keepRunning(name).catch((error) => {
        console.error(`Cannot run ${name}: ${error.message}`);
        rmSync(runFile(name, "up"), { force: true });
        known.delete(name);
      });
    }
  }, 100);
}
