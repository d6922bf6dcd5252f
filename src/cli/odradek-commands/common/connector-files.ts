/** The connectors in a user's file: properties, JSON, or the KafkaConnector documents of `odradek apply`. */
import { ConfigError } from "../../../connect/api/errors.ts";
import type { ConnectorFile } from "../../../connect/herder/connect-herder.ts";
import { parseConnectorFiles } from "../../../connect/launch/connector-files.ts";
import { configOf } from "../../../services/apply/connectors.ts";
import { Refusal } from "../../../services/apply/plan.ts";
import { readDeclarations } from "../../../services/apply/read.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";

const STATES = { running: "RUNNING", paused: "PAUSED", stopped: "STOPPED" } as const;
const API_VERSION = /(^|[{,])\s*"?apiVersion"?\s*:/m;

/** At least one. @throws ToolError */
export function connectorsIn(path: string, context: ToolContext): ConnectorFile[] {
  const bytes = context.readFile(path);
  try {
    if (!API_VERSION.test(Buffer.from(bytes).toString())) return parseConnectorFiles([[path, bytes]]);
    const source = { workingDirectory: context.io.workingDirectory, readFile: () => bytes, warn: () => {} };
    const declared = readDeclarations([path], source).declarations.KafkaConnector;
    if (declared.length === 0) throw new ToolError(`${path} has no KafkaConnector.`);
    return declared.map((each) => {
      const { state = each.spec.pause ? "paused" : "running" } = each.spec;
      return { path, name: each.name, config: configOf(each), initialState: STATES[state] };
    });
  } catch (cause) {
    if (cause instanceof Refusal) throw new ToolError(cause.reasons, { cause });
    throw cause instanceof ConfigError ? new ToolError(cause.message, { cause }) : cause;
  }
}
