/** connect-standalone and connect-distributed: run a Kafka Connect worker until a signal stops it. */

import { parseOverride } from "../../common/files/properties.ts";
import { logLevels } from "../../common/runtime/logger.ts";
import { parseConnectorFiles } from "../../connect/launch/connector-files.ts";
import { asWorkerFailure, type Launch, runInForeground } from "../frame/connect-worker.ts";
import { type Tool, tool } from "../frame/tool.ts";
import { startDaemon } from "./common/daemon.ts";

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
