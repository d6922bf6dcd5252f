// Starts, operates and stops the shop. README.md describes the commands.
import { spawnSync } from "node:child_process";
import * as cluster from "./ops/cluster.mjs";
import { issueCertificate, writeFiles } from "./ops/files.mjs";
import { checkInstalled, odradek, programs } from "./ops/programs.mjs";
import { down, downForGood, pidOf, supervise, up, waitFor } from "./ops/supervisor.mjs";
import { httpUrl, nodeIds, passwordOf } from "./settings.mjs";

// Loaded late, so that a missing package is reported with the other things to install.
const database = () => import("./ops/database.mjs");

async function shutDown(exitCode) {
  await downForGood(["traffic", ...cluster.clients()], cluster.SERVERS);
  process.exit(exitCode);
}

async function start(flag) {
  if (pidOf("supervisor")) throw new Error("The shop is already running");
  writeFiles();
  supervise();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => shutDown(0));
  try {
    await Promise.all([cluster.startCluster(), (await database()).startDatabase()]);
    if (flag !== "--no-traffic") await up("traffic");
    await cluster.apply();
    await cluster.startSales();
    console.log(`The shop is running. Its console is ${httpUrl}; sign in as admin with ${passwordOf("admin")}`);
  } catch (error) {
    console.error(error.message);
    await shutDown(1);
  }
}

async function stop() {
  if (pidOf("supervisor")) process.kill(pidOf("supervisor"));
  await waitFor("the shop to stop", () => !pidOf("supervisor"));
}

function oneOf(choices, text) {
  const choice = choices.find((each) => `${each}` === text);
  if (choice === undefined) throw new Error(`Name one of these: ${choices.join(", ")}`);
  return choice;
}

const program = (name) => oneOf(Object.keys(programs()), name);

const commands = {
  start,
  stop,
  up: (name) => up(program(name)),
  down: (name) => down(program(name)),
  restart: (name) => down(program(name)).then(() => up(name)),
  migrate: async () => (await database()).migrate(),
  apply: cluster.apply,
  "rolling-restart": cluster.rollingRestart,
  "rotate-certificate": issueCertificate,
  "replace-disk": (id) => cluster.replaceDisk(oneOf(nodeIds, id)),
  restore: cluster.restore,
  odradek: (...args) =>
    process.exit(spawnSync(odradek, args, { env: cluster.adminEnvironment, stdio: "inherit" }).status ?? 1),
};

try {
  const [name, ...args] = process.argv.slice(2);
  checkInstalled();
  oneOf(Object.keys(commands), name);
  if (name !== "start" && name !== "stop" && !pidOf("supervisor")) throw new Error("Run npm start first");
  await commands[name](...args);
} catch (error) {
  console.error(error.message);
  process.exit(1);
}
