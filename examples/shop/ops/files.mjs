// Writes what the programs read from data/: passwords, certificates, and the files of config/ with their {{values}}.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  apps,
  bootstrap,
  connectUrl,
  data,
  home,
  httpUrl,
  nodeIds,
  passwordOf,
  ports,
  portsOfNode,
} from "../settings.mjs";
import { configFile, streamModule } from "./programs.mjs";

const KAFKA_USERS = ["admin", "connect", "backup"];
const POSTGRES_ROLES = ["postgres", "shop", "capture", "warehouse"];

/** Replaces the file in one step, so that a running program never reads half of it. */
export function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, text, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

function openssl(subject, ...more) {
  const key = ["-newkey", "rsa:2048", "-nodes"];
  const args = ["req", "-x509", ...key, "-days", "365", "-subj", subject, ...more];
  execFileSync("openssl", args, { cwd: join(data, "tls"), stdio: "pipe" });
}

/** The nodes notice a new file within five seconds. */
export function issueCertificate() {
  const names = "subjectAltName=DNS:*.kafka.localhost,DNS:localhost,IP:127.0.0.1";
  const extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", names];
  openssl("/CN=kafka", "-CA", "ca.pem", "-CAkey", "ca.key", ...extensions, "-keyout", "node.key", "-out", "node.crt");
  const parts = ["node.key", "node.crt"].map((name) => readFileSync(join(data, "tls", name), "utf8"));
  write(join(data, "tls/node.pem"), parts.join(""));
}

export function render(name, more = {}) {
  const controllers = nodeIds.map((id) => `127.0.0.1:${portsOfNode(id).controllerPort}`);
  const loadStreamModule = streamModule ? `load_module ${streamModule};` : "";
  const values = { ...ports, data, bootstrap, httpUrl, connectUrl, controllers, loadStreamModule, ...more };
  for (const id of nodeIds) for (const [key, port] of Object.entries(portsOfNode(id))) values[key + id] = port;
  return readFileSync(join(home, "config", name), "utf8").replace(/\{\{(\w+)\}\}/g, (_, key) => values[key]);
}

/** Only for the users that have none yet. */
export function writePasswords() {
  for (const user of [...KAFKA_USERS, ...apps(), ...POSTGRES_ROLES]) {
    const file = join(data, "secrets", user, "password");
    if (!existsSync(file)) write(file, randomBytes(16).toString("hex"));
  }
}

export function writeFiles() {
  rmSync(join(data, "run"), { recursive: true, force: true });
  for (const folder of ["run", "logs", "tls", "lake"]) mkdirSync(join(data, folder), { recursive: true });
  writePasswords();
  if (!existsSync(join(data, "tls/node.pem"))) {
    openssl("/CN=shop-ca", "-keyout", "ca.key", "-out", "ca.pem");
    issueCertificate();
  }

  write(configFile("nginx.conf"), render("nginx.conf"));
  for (const id of nodeIds) {
    write(configFile(`node-${id}.properties`), render("node.properties", { id, ...portsOfNode(id) }));
  }
  const client = (user) => render("client.properties", { user, password: passwordOf(user) });
  for (const user of ["admin", "backup"]) write(configFile(`${user}.properties`), client(user));
  const clients = ["", "producer.", "consumer.", "admin."].map((prefix) => client("connect").replace(/^\b/gm, prefix));
  const worker = render("connect.properties", { password: passwordOf("connect") });
  write(configFile("connect.properties"), [worker, ...clients].join("\n"));
}
