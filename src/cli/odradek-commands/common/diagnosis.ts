/** What `odradek status` and `odradek doctor` share: clients that give up soon, and the flags of printed commands. */
import type { Probes } from "../../../services/doctor/listener.ts";
import type { ConnectionValues, ToolContext } from "../../frame/context.ts";
import { shellWord } from "../../frame/program-name.ts";
import { ToolError } from "../../frame/tool.ts";

export const timeoutOption = {
  "timeout-ms": { value: "ms", type: "int", default: 5000, help: "How long to wait for each connection and response." },
} as const;

export async function connectProbes(
  options: ConnectionValues & { readonly "timeout-ms": number },
  context: ToolContext,
  clientId: string,
): Promise<Probes> {
  const timeoutMs = options["timeout-ms"];
  if (timeoutMs <= 0) throw new ToolError("--timeout-ms should be greater than zero.");
  // The setup times out first, so that the failure names the step at which it was.
  const timeouts = Object.entries({
    "client.id": clientId,
    "socket.connection.setup.timeout.ms": `${timeoutMs}`,
    "request.timeout.ms": `${timeoutMs + 1000}`,
    "default.api.timeout.ms": `${timeoutMs + 1000}`,
  });
  return {
    client: await context.connect(options, { overrides: timeouts }),
    withProtocol: (protocol) => context.connect(options, { overrides: [...timeouts, ["security.protocol", protocol]] }),
  };
}

/** The connection flags as the user gave them. Whatever came from the environment applies to the next command too. */
export function connectionFlags(
  options: ConnectionValues & { readonly profile?: string | undefined },
  { given }: ToolContext,
): string {
  const flags = (["bootstrap-server", "command-config", "profile"] as const).filter((flag) => given.includes(flag));
  return flags.map((flag) => `--${flag} ${shellWord(options[flag] ?? "")}`).join(" ");
}
