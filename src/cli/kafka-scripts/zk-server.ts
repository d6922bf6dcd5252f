/** zkServer.sh, with the messages of ZooKeeper's script. `zkServerArguments` turns `start-foreground` into a start. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Address } from "../../../base/ports.ts";
import { isWildcard } from "../../services/zookeeper/launch/controller-settings.ts";
import { checkDataDirectory } from "../../services/zookeeper/launch/data-directory.ts";
import { readZooKeeperFile, type ZooKeeperFile } from "../../services/zookeeper/launch/settings.ts";
import type { ToolContext } from "../frame/context.ts";
import { ToolError, tool } from "../frame/tool.ts";
import { runningConfigPath, zooConfigPath } from "../frame/zookeeper-config-path.ts";
import { startDaemon } from "./common/daemon.ts";
import { runningServers, stopServers } from "./server-stop/signals.ts";

const OPERANDS = "start|start-foreground|stop|restart|status [zoo.cfg]";
const POLL_MS = 50;
const RESPONSE_TIMEOUT_MS = 5_000;
const RESPONSE_BYTES_MAX = 4096;
/** A server that is still loading its logs after this long is left to finish. */
const STARTUP_MS = 30_000;

interface Target {
  readonly file: string;
  readonly settings: ZooKeeperFile;
  readonly pidFile: string;
  readonly address: Address;
}

type Action = (target: Target, context: ToolContext) => Promise<number>;

const actions: ReadonlyMap<string, Action> = new Map([
  ["start", start],
  ["stop", stop],
  ["status", status],
  ["restart", (target, context) => stop(target, context).then(() => start(target, context))],
]);

export const command = tool({
  operands: OPERANDS,
  options: {},
  run(_, context) {
    const [word = "", given, extra] = context.operands;
    const action = actions.get(word);
    if (action === undefined || extra !== undefined) throw new ToolError(`Usage: zkServer.sh ${OPERANDS}`);
    const { io } = context;
    const running = word === "status" && given === undefined ? runningConfigPath(io.env) : null;
    const file = running !== null && existsSync(running) ? running : zooConfigPath(given, io);
    context.printError(`Using config: ${file}`);
    const readFile = (path: string): Uint8Array => context.readFile(path);
    // The JVM options concern only the server that is started, which checks them itself.
    const settings = readZooKeeperFile(file, [], { workingDirectory: io.workingDirectory, readFile, environment: {} });
    const { client, dataDir } = settings;
    const pidFile = context.path(io.env.ZOOPIDFILE || `${dataDir}/zookeeper_server.pid`);
    const address = isWildcard(client.host) ? { ...client, host: "localhost" } : client;
    return action({ file, settings, pidFile, address }, context);
  },
});

async function start({ file, settings, pidFile, address }: Target, context: ToolContext): Promise<number> {
  const report = (outcome: string): void => context.print(`Starting zookeeper ... ${outcome}`);
  checkDataDirectory(context.io.ports.disk, settings);
  const running = runningPid(pidFile);
  if (running !== null) {
    report(`already running as process ${running}.`);
    return 1;
  }
  if ((await serverStatus(address, context)) !== null) {
    report("FAILED TO START");
    context.printError(`Another server listens on port ${address.port}.`);
    return 1;
  }
  mkdirSync(settings.dataDir, { recursive: true });
  const { child, log } = await startDaemon(["--zookeeper", file], "zookeeper.out", context);
  writeFileSync(pidFile, String(child.pid));
  const { clock } = context.io.ports;
  const deadlineMs = clock.ticksMs() + STARTUP_MS;
  while (child.exitCode === null && child.signalCode === null) {
    const text = await serverStatus(address, context);
    // A member of an ensemble serves only once the others have been started.
    const isUp = text !== null && (settings.members.length > 1 || !text.includes("not currently serving"));
    if (isUp || clock.ticksMs() > deadlineMs) {
      report("STARTED");
      return 0;
    }
    await sleep(POLL_MS);
  }
  rmSync(pidFile, { force: true });
  report("FAILED TO START");
  context.printError(`See the end of ${log}.`);
  return 1;
}

async function stop({ pidFile }: Target, context: ToolContext): Promise<number> {
  const pid = runningPid(pidFile);
  if (pid === null) {
    const reason = existsSync(pidFile)
      ? `${pidFile} names no server of this installation`
      : `could not find file ${pidFile}`;
    context.print(`Stopping zookeeper ... no zookeeper to stop (${reason})`);
    return 0;
  }
  await stopServers("zookeeper", [pid], context);
  rmSync(pidFile, { force: true });
  context.print("Stopping zookeeper ... STOPPED");
  return 0;
}

async function status({ address }: Target, context: ToolContext): Promise<number> {
  context.print(`Client port found: ${address.port}. Client address: ${address.host}. Client SSL: false.`);
  const mode = /^Mode: .*/m.exec((await serverStatus(address, context)) ?? "")?.[0];
  context.print(mode ?? "Error contacting service. It is probably not running.");
  return mode === undefined ? 1 : 0;
}

/** The id in a stale file may belong to another process by now. */
function runningPid(pidFile: string): number | null {
  const pid = existsSync(pidFile) ? Number(readFileSync(pidFile, "utf8")) : null;
  return runningServers("zookeeper").find((server) => server.pid === pid)?.pid ?? null;
}

/** The response to `srvr`; null if no connection can be made. */
function serverStatus(address: Address, { io }: ToolContext): Promise<string | null> {
  const { clock, net } = io.ports;
  return new Promise((resolve) => {
    let text: string | null = null;
    const cancel = clock.after(RESPONSE_TIMEOUT_MS, () => link.destroy());
    const link = net.connect(address, (opened) => ({
      opened: () => {
        text = "";
        opened.write(Buffer.from("srvr"));
      },
      data: (bytes) => {
        text = `${text}${Buffer.from(bytes)}`;
        if (text.length > RESPONSE_BYTES_MAX) opened.destroy();
      },
      drain: () => {},
      closed: () => {
        cancel();
        resolve(text);
      },
    }));
  });
}
