/** connect-standalone and connect-distributed: run a Kafka Connect worker until a signal stops it. */

import { ListenError } from "../../../base/ports.ts";
import { parseOverride } from "../../common/files/properties.ts";
import { lineLogger, logLevels } from "../../common/runtime/logger.ts";
import { ConfigError } from "../../connect/api/errors.ts";
import { HerderError } from "../../connect/herder/herder.ts";
import { parseConnectorFiles } from "../../connect/launch/connector-files.ts";
import { type RunOptions, runWorker } from "../../connect/launch/run.ts";
import { failOwningTask } from "../../connect/worker/task-run.ts";
import type { ToolContext } from "../frame/context.ts";
import { CommandFailed, type Tool, tool } from "../frame/tool.ts";
import { startDaemon } from "./common/daemon.ts";

type Launch = Pick<
  RunOptions,
  "mode" | "properties" | "connectors" | "logLevel" | "containerNetwork" | "onReady" | "onTaskFailed"
>;

/** Until a signal of the process, or `until`. */
export async function runInForeground(launch: Launch, { io }: ToolContext, until?: AbortSignal): Promise<void> {
  const { ports, workingDirectory } = io;
  const root = lineLogger(launch.logLevel, ports.clock, (line) => {
    io.write(line);
    // A worker outlives the reader of its log.
    io.flush().catch(() => {});
  });
  const logger = root.child?.("connect") ?? root;
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const) {
    process.on(signal, () => {
      if (stop.signal.aborted || (signal === "SIGHUP" && io.env.ODRADEK_HANGUP === "ignore")) return;
      logger.info(`Received ${signal}; stopping all tasks`);
      stop.abort();
    });
  }
  // One plugin's stray promise or timer must not end the tasks of all others. Its message may quote a secret.
  const logFrames = (summary: string, failure: unknown): void => {
    const frames = failure instanceof Error ? failure.stack?.split("\n").filter((line) => /^\s+at /.test(line)) : [];
    logger.error([summary, ...(frames ?? [])].join("\n"));
  };
  process.on("unhandledRejection", (failure) => logFrames("A promise was rejected, and nothing handled it", failure));
  process.on("uncaughtException", (failure) => {
    if (failOwningTask(failure)) return;
    logFrames("An error was thrown outside any task, and nothing caught it; the worker exits", failure);
    const exit = (): never => process.exit(1);
    io.flush().then(exit, exit);
  });
  process.chdir(workingDirectory);
  const signal = until === undefined ? stop.signal : AbortSignal.any([stop.signal, until]);
  await runWorker({ ...launch, ports, workingDirectory, logger, signal });
  logger.info("Kafka Connect stopped");
}

/** For a `catch`: what the user can correct is printed as one sentence. */
export function asWorkerFailure(cause: unknown): never {
  const isExpected = cause instanceof ConfigError || cause instanceof HerderError || cause instanceof ListenError;
  throw isExpected ? new CommandFailed(cause.message, { cause }) : cause;
}

export function connectCommand(mode: Launch["mode"]): Tool {
  const isStandalone = mode === "standalone";
  const operands = isStandalone ? "worker.properties [connector.properties | connector.json]..." : "worker.properties";
  const logName = isStandalone ? "connectStandalone.out" : "connectDistributed.out";
  return tool({
    operands,
    options: {
      daemon: { help: `Run in the background. The output is appended to ${logName} in $LOG_DIR, by default logs/.` },
      override: { value: "name=value", repeatable: true, extra: true, help: "Replace a setting of the worker's file." },
      "log-level": { value: "level", choices: logLevels, extra: true, help: "What to log. Default: info." },
    },
    async run(options, context) {
      const [file, ...others] = context.operands;
      if (file === undefined || (!isStandalone && others.length > 0)) {
        context.print(`USAGE: connect-${mode}.sh [-daemon] ${operands}`);
        return 1;
      }
      try {
        const properties = Object.fromEntries([
          ...context.readProperties(file),
          ...options.override.map(parseOverride),
        ]);
        const connectors = parseConnectorFiles(others.map((path) => [path, context.readFile(path)]));
        const logLevel = options["log-level"] ?? "info";
        if (!options.daemon) {
          const serve = (onReady = (): void => {}): Promise<void> =>
            runInForeground({ mode, properties, connectors, logLevel, onReady }, context);
          return await (context.io.serveInImage?.(serve) ?? serve());
        }
        const flags = ["--log-level", logLevel, ...options.override.flatMap((text) => ["--override", text])];
        const args = [...context.operands.map((path) => context.path(path)), ...flags];
        const { child, log } = await startDaemon(args, logName, context, `connect-${mode}`);
        if (!context.isScript) context.print(`Started process ${child.pid}; its log is ${log}.`);
        return 0;
      } catch (cause) {
        return asWorkerFailure(cause);
      }
    },
  });
}
