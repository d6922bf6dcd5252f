/** A server that is one of the commands, such as connect-distributed.sh, when a script of the image starts it. */
import type { Cancel } from "../../../base/ports.ts";
import { lineLogger } from "../../common/runtime/logger.ts";
import type { ToolIo } from "../frame/io.ts";
import { reportHealth } from "./health.ts";
import { dropPrivileges } from "./privileges.ts";
import { namedFiles } from "./readable.ts";

/** Runs it as the image's user, and reports to the image's health check. @throws ConfigError */
export async function serveInImage(io: ToolIo, serve: (onReady: () => void) => Promise<void>): Promise<void> {
  const { ODRADEK_USER: user, ODRADEK_HEALTH_FILE: path } = io.env;
  const { clock, disk } = io.ports;
  const logger = lineLogger("warn", clock, (line) => io.writeError(line));
  dropPrivileges(user, [], { disk, logger }, namedFiles(Object.entries(io.env)));
  let stopReports: Cancel = () => {};
  const onReady = (): void => {
    // In a broker's container, the file is the broker's.
    if (path && disk.info(path) === null) stopReports = reportHealth(path, clock, logger);
  };
  await serve(onReady).finally(() => stopReports());
}
