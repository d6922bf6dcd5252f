/** The process: arguments, streams and signals of the machine, handed to the command line. */
import { version } from "../package.json";
import { type Arguments, parseArguments, usage, withHelpFlag } from "./cli/arguments.ts";
import { findTool, tools } from "./cli/command-list.ts";
import { sentenceOf } from "./cli/frame/failure.ts";
import { thisInstallation } from "./cli/frame/installation.ts";
import { programName } from "./cli/frame/program-name.ts";
import type { StartNode, StartParts } from "./cli/frame/running-node.ts";
import type { Terminal } from "./cli/frame/terminal.ts";
import {
  hasServerWords,
  isScriptStart,
  isZkServerStart,
  SERVER_WORDS,
  serverArguments,
} from "./cli/kafka-scripts/script-aliases.ts";
import { BunConsole } from "./common/runtime/bun-console.ts";
import type { Broker, BrokerOptions } from "./node/broker.ts";

/** The launcher starts Bun in our own folder, so that no settings of another project apply to it. */
const workingDirectory = process.env.ODRADEK_WORKING_DIRECTORY ?? process.cwd();
const stopSignals = ["SIGTERM", "SIGINT"] as const;

const console = new BunConsole();
/** Both are set only under kafka-server-start.sh. */
let serverLog: { write(text: string): void } | undefined;
let script: StartParts["script"];

const terminal: Terminal = {
  version,
  workingDirectory,
  print: (text) => {
    console.print(text);
    serverLog?.write(text);
  },
  printError: (text) => {
    console.printError(text);
    serverLog?.write(text);
  },
  onQuitSignal: (report) => {
    process.on("SIGQUIT", () => {
      const { user, system } = process.cpuUsage();
      const [up, cpu, memory] = [process.uptime(), (user + system) / 1e6, process.memoryUsage.rss() / 2 ** 20].map(
        Math.round,
      );
      report(`Process ${process.pid} has run for ${up} s, with ${cpu} s of CPU time, and has ${memory} MiB resident.`);
    });
  },
  onStopSignal: (stop) => {
    for (const signal of stopSignals) process.on(signal, () => stop(signal));
    process.on("SIGHUP", () => {
      if (process.env.ODRADEK_HANGUP !== "ignore") stop("SIGHUP");
    });
  },
  notifyReady: (node = {}) => {
    process.send?.(node);
    const socket = process.env.NOTIFY_SOCKET;
    if (!socket) return;
    import("./common/runtime/systemd-notify.ts")
      .then(({ notifySystemd }) => notifySystemd(socket, "READY=1"))
      .catch((failure) => console.printError(`Failed to notify systemd that the node is ready: ${failure}\n`));
  },
  sinceBeginMs: () => performance.now(),
};

async function run(): Promise<number> {
  const typed = withHelpFlag(process.argv.slice(2));
  const given = typed[0] === "container" ? await containerProgram(typed.slice(1)) : typed;
  if (typeof given === "number") return given;
  const zooKeeper = isZkServerStart(given) ? await import("./cli/frame/zookeeper-config-path.ts") : null;
  const argv = zooKeeper?.zkServerArguments(given, { env: process.env, workingDirectory }) ?? serverArguments(given);
  const [word = "", ...rest] = argv;
  if (findTool(word) !== undefined) return toolWith(word, rest);
  if (isScriptStart(given)) await prepareScriptStart(given, rest);
  let args: Arguments;
  try {
    args = parseArguments(argv, process.env, tools);
  } catch (failure) {
    terminal.printError(`${sentenceOf(failure) ?? failure}\n`);
    return word === "verify" ? 2 : 1;
  }
  if (args.command === "help") terminal.print(await helpFor(argv));
  else if (args.command === "version") terminal.print(`${terminal.version}\n`);
  else if (args.command === "verify") return verifyWith(args);
  else if (args.command === "recover") return recoverWith(args);
  else if (args.command === "storage") return storageWith(args);
  else if (args.command === "test") return (await import("./test-broker/server/main.ts")).runTestServer(args, terminal);
  else if (args.mode === "demo") return (await import("./cli/node/demo/main.ts")).runDemo(args, terminal, startWith);
  else if (args.mode === "zookeeper")
    return (await import("./cli/node/start-zookeeper.ts")).runZooKeeper(args, await startParts(args));
  else return startWith(args);
  return 0;
}

async function prepareScriptStart(given: readonly string[], args: readonly string[]): Promise<void> {
  const { logDirectoryOf, restartWith, variableWarnings } = await import(
    "./cli/kafka-scripts/common/server-process.ts"
  );
  if (!hasServerWords(given)) restartWith([...SERVER_WORDS, ...args]);
  script = { warnings: variableWarnings(process.env) };
  const directory = logDirectoryOf(process.env, workingDirectory);
  if (directory === null) return;
  const { isStandardOutput, LogFile } = await import("./common/runtime/log-file.ts");
  if (isStandardOutput(`${directory}/server.log`)) return; // two writers would tear its lines
  serverLog = new LogFile(`${directory}/server.log`, (message) => console.printError(`${message}\n`));
}

async function helpFor(argv: readonly string[]): Promise<string> {
  if (argv.some((word) => ["start", "verify", "recover"].includes(word))) return usage;
  const { allCommands, everydayCommands } = await import("./cli/command-groups.ts");
  return argv.includes("--all") ? allCommands(tools) : everydayCommands(tools);
}

async function containerProgram(args: readonly string[]): Promise<number | readonly string[]> {
  return (await import("./cli/container/programs.ts")).runProgram(args, terminal);
}

async function toolWith(word: string, args: readonly string[]): Promise<number> {
  const [{ runTool }, { processIo }] = await Promise.all([
    import("./cli/run-command.ts"),
    import("./cli/frame/process-io.ts"),
  ]);
  const io = processIo(terminal.version, workingDirectory);
  io.loadClientLibrary = () => import("./lib/client.ts");
  if (io.env.ODRADEK_IMAGE_SCRIPT) {
    io.serveInImage = async (serve) => (await import("./cli/container/script-server.ts")).serveInImage(io, serve);
  }
  return runTool(word, args, io);
}

async function startWith(
  args: Extract<Arguments, { command: "start" }>,
  wrap = (startNode: StartNode): StartNode => startNode,
): Promise<number> {
  if (args.nodes !== null) return superviseWith(args, args.nodes);
  const [{ start }, parts] = await Promise.all([import("./cli/node/start.ts"), startParts(args)]);
  if (args.container !== null && args.file === null) {
    const { runIfStandIn } = await import("./cli/container/stand-ins/choose.ts");
    const exitCode = await runIfStandIn(args, parts, async (fromVariables) =>
      (await import("./cli/node/start-zookeeper.ts")).runZooKeeper(args, parts, fromVariables),
    );
    if (exitCode !== null) return exitCode;
  }
  return start(args, { ...parts, startNode: wrap(parts.startNode) });
}

/** What only a start needs is loaded only for a start. */
async function startParts(args: Extract<Arguments, { command: "start" }>): Promise<StartParts> {
  const [
    { startBroker },
    { httpSettings, registrySettings },
    { machinePorts, watchEventLoop, weakFsyncWarning, withWorkers },
    { lineLogger },
  ] = await Promise.all([
    import("./node/broker.ts"),
    import("./services/http/settings.ts"),
    import("./common/runtime/ports.ts"),
    import("./common/runtime/logger.ts"),
  ]);
  const machine = machinePorts((clock) => lineLogger(args.logLevel ?? "info", clock, terminal.print));
  watchEventLoop(machine);
  const ports = withWorkers(machine, Bun.main);
  dieOfBugs((detail) => ports.logger.error(detail));
  const startWithGateway = async (options: BrokerOptions): Promise<Broker> => {
    const gateway = httpSettings(options.config, args.file === null && args.container === null);
    const { metricsListener } = options.config;
    if (metricsListener === null) {
      return gateway === null
        ? startBroker(options)
        : (await import("./node/http-gateway.ts")).startMonitored(options, gateway);
    }
    return (await import("./node/metrics-listener.ts")).startWithMetrics(options, metricsListener, gateway);
  };
  const startWithListeners = async (given: BrokerOptions): Promise<Broker> => {
    const weakFsync = weakFsyncWarning(process.platform, ports.disk.mapped);
    if (weakFsync !== null) ports.logger.warn(weakFsync);
    const own = { ...given, keepsSpareSpace: true, explainsStartup: true };
    const gateway = httpSettings(given.config, args.file === null && args.container === null);
    // Where the gateway needs no login, commands reach its schema registry without knowing its address.
    const relays =
      args.container === null ? gateway?.authenticates === false : (process.env.ODRADEK_RELAY || "true") === "true";
    const options = relays && given.config.isBroker ? (await import("./node/http-relay.ts")).withHttpRelay(own) : own;
    const registry = registrySettings(options.config);
    if (registry === null) return startWithGateway(options);
    return (await import("./node/registry-listener.ts")).startWithRegistry(options, registry, startWithGateway);
  };
  const startNode: StartNode = async (options) =>
    options.config.values.get("odradek.certificates.dir")?.value
      ? (await import("./node/trust.ts")).startWithTrust(options, version, startWithListeners)
      : startWithListeners(options);
  const program = programName(thisInstallation(), workingDirectory, process.env.PATH ?? "");
  const startMachine: NonNullable<StartParts["startMachine"]> = async (config) => {
    const [machine, { spawnSelf }] = await Promise.all([
      import("./cli/node/start-machine.ts"),
      import("./common/runtime/bun-child.ts"),
    ]);
    // Detached, so that Ctrl-C reaches only this process, which stops the nodes in their order.
    return machine.startMachine(config, args, {
      ports,
      terminal,
      spawn: (argv, said, onMessage) => spawnSelf(argv, Bun.main, said, { onMessage, detached: true }),
    });
  };
  return { ports, mapped: ports.disk.mapped, program, terminal, startNode, startMachine, script };
}

async function superviseWith(args: Extract<Arguments, { command: "start" }>, nodes: number): Promise<number> {
  const [{ supervise }, { machinePorts }, { lineLogger }, { spawnSelf }] = await Promise.all([
    import("./cli/node/local-cluster/supervise.ts"),
    import("./common/runtime/ports.ts"),
    import("./common/runtime/logger.ts"),
    import("./common/runtime/bun-child.ts"),
  ]);
  const ports = machinePorts((clock) => lineLogger(args.logLevel ?? "info", clock, terminal.print));
  return supervise(nodes, args, {
    ports,
    terminal,
    spawn: (argv, said, onMessage) => spawnSelf(argv, Bun.main, said, { onMessage }),
  });
}

async function verifyWith(args: Extract<Arguments, { command: "verify" }>): Promise<number> {
  const [{ verify }, { machinePorts }, { lineLogger }] = await Promise.all([
    import("./cli/offline/verify/command.ts"),
    import("./common/runtime/ports.ts"),
    import("./common/runtime/logger.ts"),
  ]);
  const { disk, clock } = machinePorts((each) => lineLogger("silent", each, terminal.print));
  const columns = process.stderr.isTTY ? process.stderr.columns : null;
  return verify(args, { disk, clock, terminal, columns });
}

async function recoverWith(args: Extract<Arguments, { command: "recover" }>): Promise<number> {
  const [{ recover }, { machinePorts }, { lineLogger }] = await Promise.all([
    import("./cli/offline/recover.ts"),
    import("./common/runtime/ports.ts"),
    import("./common/runtime/logger.ts"),
  ]);
  const { disk, clock } = machinePorts((each) => lineLogger("silent", each, terminal.print));
  return recover(args, { disk, clock, terminal });
}

async function storageWith(args: Extract<Arguments, { command: "storage" }>): Promise<number> {
  const [{ storage }, { machinePorts }, { lineLogger }] = await Promise.all([
    import("./cli/offline/storage/command.ts"),
    import("./common/runtime/ports.ts"),
    import("./common/runtime/logger.ts"),
  ]);
  const { disk, clock, random } = machinePorts((each) => lineLogger("silent", each, terminal.print));
  return storage(args, { disk, clock, random, terminal });
}

/** A broken invariant must stop the node before it does damage; the next start recovers. */
function dieOfBugs(log: (detail: string) => void): void {
  const die = (failure: unknown) => {
    log(`This is a bug of Odradek; the node ends. ${failure instanceof Error ? failure.stack : String(failure)}`);
    void console.flush().then(() => process.exit(70));
  };
  process.on("uncaughtException", die);
  process.on("unhandledRejection", die);
}

// No `await`, and no `import.meta` above: a package is started from a script that is made of this (tools/bundle.ts).
if (Bun.isMainThread) {
  void run().then(async (exitCode) => {
    await console.flush();
    process.exit(exitCode);
  });
} else void import("./cli/node/worker-thread.ts").then(({ runWorker }) => runWorker());
