// The shop's processes, and what must be installed for them.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { appFile, apps, data, home, nodeIds, ports } from "../settings.mjs";

const path = process.env.PATH.split(delimiter);
const find = (file, folders) => folders.map((folder) => join(folder, file)).find((each) => existsSync(each));
const debian = "/usr/lib/postgresql";
const debianBins = existsSync(debian) ? readdirSync(debian).map((version) => join(debian, version, "bin")) : [];

export const odradek = join(home, "node_modules/.bin/odradek");
export const initdb = find("initdb", [process.env.POSTGRES_BIN ?? [], debianBins.reverse(), path].flat());
const nginx = find("nginx", [...path, "/usr/sbin"]);
/** Undefined where nginx has the module built in, as Homebrew's does. */
export const streamModule = find("ngx_stream_module.so", ["/usr/lib/nginx/modules", "/usr/lib64/nginx/modules"]);
/** PostgreSQL refuses to run as root. */
export const postgresUser = process.getuid() === 0 ? { uid: 65534, gid: 65534 } : {};

const hasStreamModule = () => streamModule || /--with-stream(\s|$)/.test(spawnSync(nginx, ["-V"]).stderr);

export function checkInstalled() {
  const missing = [
    !existsSync(odradek) && "Odradek: npm install PATH/TO/odradek-VERSION.tgz",
    !initdb && "PostgreSQL: apt install postgresql, or brew install postgresql",
    !(nginx && hasStreamModule()) &&
      "nginx with its stream module: apt install nginx libnginx-mod-stream, or brew install nginx",
    !find("openssl", path) && "OpenSSL: apt install openssl, or brew install openssl",
  ].filter(Boolean);
  if (missing.length > 0) throw new Error(`Install these first:\n  ${missing.join("\n  ")}`);
}

export const configFile = (name) => join(data, "config", name);
const app = (name) => ({ command: [process.execPath, appFile(name)] });

/** By name, in the order in which they start. */
export const programs = () => ({
  postgres: {
    command: [
      ...[join(dirname(realpathSync(initdb)), "postgres"), "-D", join(data, "postgres"), "-p", `${ports.postgresPort}`],
      ...["--listen_addresses=127.0.0.1", "--unix_socket_directories=", "--wal_level=logical"],
    ],
    user: postgresUser,
    stopSignal: "SIGINT",
  },
  nginx: { command: [nginx, "-p", join(data, "run"), "-c", configFile("nginx.conf"), "-e", "stderr"] },
  ...Object.fromEntries(
    nodeIds.map((id) => [`node-${id}`, { command: [odradek, "start", configFile(`node-${id}.properties`)] }]),
  ),
  connect: { command: [odradek, "connect-distributed", configFile("connect.properties")] },
  backup: {
    command: [
      ...[
        odradek,
        "backup",
        "--command-config",
        configFile("backup.properties"),
        "--to",
        join(data, "backups/current"),
      ],
      // The state of Streams is left out, because it is computed again after a restore.
      ...["--follow", "--interval", "10s", "--keep", "1h", "--exclude", "sales-.*|shop[.]revenue"],
    ],
  },
  ...Object.fromEntries(apps().map((name) => [name, app(name)])),
  traffic: app("traffic"),
});
