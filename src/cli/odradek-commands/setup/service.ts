/** `--service`: creates the service's user, gives it the node's files, and installs and starts the systemd unit. */
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, realpathSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import { allDirectories } from "../../../broker/identity/data-location.ts";
import { httpSettings } from "../../../services/http/settings.ts";
import { PUBLIC_MODE, readIfPresent, writeWithMode } from "../../../services/trust/files.ts";
import type { ToolContext } from "../../frame/context.ts";
import { thisInstallation } from "../../frame/installation.ts";
import { CommandFailed } from "../../frame/tool.ts";
import type { NodeLayout } from "./layout.ts";
import { SERVICE_USER, UNIT_HEADING, unitText } from "./unit.ts";

const UNIT_FILE = "/etc/systemd/system/odradek.service";
const FIRST_UNPRIVILEGED_PORT = 1024;

/** @throws CommandFailed */
export function checkService({ isService, propertiesFile }: NodeLayout): void {
  if (!isService) return;
  if (!existsSync("/run/systemd/system")) {
    throw new CommandFailed("--service needs systemd, which does not run on this machine. Leave the flag out.");
  }
  if (process.getuid?.() !== 0) throw new CommandFailed("--service needs root. Run this command with sudo.");
  const { path } = thisInstallation();
  if (/^\/(var\/)?tmp\/|\/_npx\//.test(path)) {
    throw new CommandFailed(
      `The service cannot run from ${path}, which is temporary. Move the binary to /usr/local/bin, or use npm install -g.`,
    );
  }
  const unit = readIfPresent(UNIT_FILE);
  if (unit !== null && !(unit.startsWith(UNIT_HEADING) && unit.includes(propertiesFile.replaceAll("%", "%%")))) {
    throw new CommandFailed(`${UNIT_FILE} exists, and is for another node. Stop that service, and remove the file.`);
  }
  // The service's user must be able to enter the directories that root creates for it.
  process.umask(0o022);
}

/** Resolves when the node serves. Each step can be repeated. @throws CommandFailed */
export async function installService(context: ToolContext, layout: NodeLayout, config: StaticConfig): Promise<void> {
  const { propertiesFile, certificatesDir } = layout;
  const logDirs = allDirectories(config);
  if (!attempt("id", SERVICE_USER).isOk) {
    run(
      "useradd",
      "--system",
      "--user-group",
      "--home-dir=/var/lib/odradek",
      "--shell=/usr/sbin/nologin",
      SERVICE_USER,
    );
  }
  const isActive = attempt("systemctl", "is-active", "odradek").isOk;
  // A running node owns its files already, and deletes some at any time.
  if (!isActive)
    run("chown", "-R", "--no-dereference", `${SERVICE_USER}:`, ...[certificatesDir, ...logDirs].map(throughRootsLinks));
  run("chown", `root:${run("id", "-g", SERVICE_USER)}`, propertiesFile);
  const ports = [...config.listeners, httpSettings(config, false)?.address ?? []].flat().map(({ port }) => port);
  const stores = [...config.originals].flatMap(([name, path]) => (name.endsWith("store.location") ? path : []));
  const remote = config.originals.get("odradek.remote.storage.url") ?? "";
  const unit = unitText({
    installation: thisInstallation(),
    propertiesFile,
    logDirs: remote.startsWith("file:///") ? [...logDirs, fileURLToPath(remote)] : logDirs,
    certificatesDir,
    readFiles: stores.filter((path) => !path.startsWith(`${certificatesDir}/`)),
    hasLowPort: ports.some((port) => port < FIRST_UNPRIVILEGED_PORT),
  });
  await writeWithMode(UNIT_FILE, UNIT_HEADING + unit, PUBLIC_MODE);
  run("systemctl", "daemon-reload");
  run("systemctl", "enable", "odradek");
  context.progress("Starting the service...");
  if (attempt("systemctl", "start", "odradek").isOk) return;
  const log = attempt("journalctl", "--unit=odradek", "--lines=12", "--output=cat", "--no-pager").output;
  throw new CommandFailed(`The node did not start. Fix the cause, and run this command again. Its log ends:\n${log}`);
}

/** Another user's link could lead anywhere, and would make root give that place away. @throws CommandFailed */
function throughRootsLinks(path: string): string {
  if (!existsSync(path)) throw new CommandFailed(`${path} does not exist. If its disk is not mounted, mount it.`);
  let hasLink = false;
  for (let part = path; part !== "/"; part = dirname(part)) {
    const info = lstatSync(part);
    if (!info.isSymbolicLink()) continue;
    if (info.uid !== 0)
      throw new CommandFailed(`${part} is a link that root does not own. Use the path of its target.`);
    hasLink = true;
  }
  return hasLink ? realpathSync(path) : path;
}

function attempt(program: string, ...args: string[]): { readonly isOk: boolean; readonly output: string } {
  const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8", env });
  return { isOk: status === 0, output: error?.message ?? `${stdout}${stderr}`.trim() };
}

function run(program: string, ...args: string[]): string {
  const { isOk, output } = attempt(program, ...args);
  if (!isOk) throw new CommandFailed(`${program} ${args.join(" ")} failed: ${output}`);
  return output;
}
