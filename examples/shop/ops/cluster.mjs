// What an operator does with the cluster. Each step is a command of `odradek`, run as the user "admin".
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { promisify } from "node:util";
import { apps, caFile, connectUrl, data, home, httpUrl, nodeIds, passwordOf, portsOfNode } from "../settings.mjs";
import { render, write, writePasswords } from "./files.mjs";
import { configFile, odradek } from "./programs.mjs";
import { down, up, waitFor, wanted } from "./supervisor.mjs";

export const NODES = nodeIds.map((id) => `node-${id}`);
export const SERVERS = [...NODES, "nginx", "postgres"];
/** The running programs that use the cluster. */
export const clients = () => wanted().filter((name) => !SERVERS.includes(name) && name !== "traffic");

export const adminEnvironment = {
  ...process.env,
  ODRADEK_COMMAND_CONFIG: configFile("admin.properties"),
  NODE_EXTRA_CA_CERTS: caFile,
};

async function run(...args) {
  try {
    return (await promisify(execFile)(odradek, args, { env: adminEnvironment })).stdout;
  } catch ({ code, stdout, stderr }) {
    throw Object.assign(new Error(`odradek ${args[0]} failed: ${stdout}${stderr}`), { exitCode: code });
  }
}

/** True if the request succeeds. */
function http(method, url, body) {
  const options = { method, ca: readFileSync(caFile), auth: `admin:${passwordOf("admin")}` };
  return new Promise((resolve, reject) => {
    const sent = request(url, options, (response) => resolve(response.resume().statusCode === 200));
    if (body) sent.setHeader("content-type", "application/json");
    sent.on("error", reject).end(body && JSON.stringify(body));
  });
}

const clusterFile = join(data, "cluster.json");
const cluster = () => JSON.parse(readFileSync(clusterFile, "utf8"));
const newUuid = () => Buffer.concat([Buffer.of(1), randomBytes(15)]).toString("base64url");
const isReady = (id) => http("GET", `https://127.0.0.1:${portsOfNode(id).nodeHttpPort}/readyz`);

const format = (id, ...flags) =>
  run("storage", "format", "--config", configFile(`node-${id}.properties`), "--cluster-id", cluster().id, ...flags);

async function formatCluster(generation) {
  write(clusterFile, JSON.stringify({ id: newUuid(), generation }));
  const voters = nodeIds.map((id) => `${id}@127.0.0.1:${portsOfNode(id).controllerPort}:${newUuid()}`).join(",");
  const admin = `SCRAM-SHA-512=[name=admin,password=${passwordOf("admin")}]`;
  await Promise.all(nodeIds.map((id) => format(id, "--initial-controllers", voters, "--add-scram", admin)));
}

async function startNodes(...ids) {
  await up(...ids.map((id) => `node-${id}`));
  for (const id of ids) await waitFor(`node ${id}`, () => isReady(id));
}

export async function startCluster() {
  if (!existsSync(clusterFile)) await formatCluster(1);
  await up("nginx");
  await startNodes(...nodeIds);
}

/** Makes the cluster match config/, and starts its clients. */
export async function apply() {
  writePasswords();
  const [files, secrets] = [join(home, "config/cluster"), join(data, "secrets")];
  console.log(await run("apply", "-f", files, "--secrets", secrets, "--prune"));
  // `apply` has no documents for these two settings. The database decides what the captured schemas are, and a
  // renamed column would break any compatibility level. shop.sales has a level of its own.
  await waitFor("the registry", () => http("PUT", `${httpUrl}/config`, { compatibility: "NONE" }));
  await run("configs", "--alter", "--group", "shipping", "--add-config", "share.auto.offset.reset=earliest");

  await up("connect", "backup", ...apps().filter((name) => name !== "sales")); // see startSales
  await waitFor("Connect", async () => (await fetch(`${connectUrl}/health`)).ok);
  write(configFile("connectors.yaml"), render("connectors.yaml"));
  console.log(await run("apply", "-f", configFile("connectors.yaml"), "--connect-url", connectUrl));
}

/** Streams takes the schemas of its stores from its inputs, which have none until their first rows are captured. */
export async function startSales() {
  if (!apps().includes("sales")) return;
  for (const table of ["customers", "orders"]) {
    await waitFor(`a row of ${table}`, () => http("GET", `${httpUrl}/subjects/shop.public.${table}-value/versions`));
  }
  await up("sales");
}

export async function rollingRestart() {
  for (const id of nodeIds) {
    await run("brokers", "safe-to-stop", `${id}`, "--wait");
    await down(`node-${id}`);
    await startNodes(id);
  }
}

/** Gives a node an empty disk. It copies its partitions from the others, and takes the old disk's place as a voter. */
export async function replaceDisk(id) {
  await down(`node-${id}`);
  rmSync(join(data, `node-${id}`), { recursive: true, force: true });
  const replace = ["controllers", "replace", "--config", configFile(`node-${id}.properties`), "--execute"];
  // Once the others have a leader, the command formats the disk, and exits with 2 because the node has yet to start.
  await waitFor("the new disk", () => run(...replace).catch((error) => error.exitCode === 2 || Promise.reject(error)));
  await startNodes(id);
  console.log(await run(...replace, "--wait"));
}

/** Replaces the whole cluster with a new one, and fills that from the last backup. */
export async function restore() {
  await run("backup", "--from", join(data, "backups/current"), "--verify");
  await down(...clients());
  await down(...NODES);
  for (const name of NODES) rmSync(join(data, name), { recursive: true, force: true });
  const { generation } = cluster();
  // A backup location belongs to one cluster, so the new cluster begins a new one.
  const backup = join(data, `backups/cluster-${generation}`);
  renameSync(join(data, "backups/current"), backup);
  await formatCluster(generation + 1);
  await startCluster();
  // `apply` declares the connectors again, so only their offsets are needed.
  console.log(await run("restore", "--from", backup, "--exclude", "connect-(configs|status)"));
  // The backup has the offsets of Streams but not its state, so it must read its inputs from the start.
  const inputs = "shop.public.customers,shop.public.orders";
  await run("streams-application-reset", "--application-id", "sales", "--input-topics", inputs);
  // The Iceberg tables have the offsets of the old topics, so the sink fills new ones from the start.
  renameSync(join(data, "lake"), join(data, `lake-of-cluster-${generation}`));
  mkdirSync(join(data, "lake"));
  await run("consumer-groups", "--delete", "--group", "connect-lake");
  await apply();
  await startSales();
}
