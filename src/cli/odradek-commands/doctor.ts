/** `odradek doctor`: connects as a client would, and explains what is wrong and which setting fixes it. */

import { examine } from "../../services/doctor/examine.ts";
import { counted, type Finding } from "../../services/doctor/finding.ts";
import type { Probes } from "../../services/doctor/listener.ts";
import { connectionOptions, jsonOption, ToolError, tool } from "../frame/tool.ts";

const labels = { ok: "OK", problem: "PROBLEM", note: "NOTE", skipped: "SKIPPED" } as const;
const LABEL_WIDTH = 9;

export const command = tool({
  options: {
    ...connectionOptions,
    "timeout-ms": {
      value: "ms",
      type: "int",
      default: 5000,
      help: "How long to wait for each connection and response.",
    },
    "max-transaction-timeout": {
      value: "minutes",
      type: "int",
      default: 15,
      help: "An open transaction counts as hanging only when its last write is older than this.",
    },
    "ldap-user": {
      value: "name",
      help: "Also look this user up in the LDAP directory, and show its principal and groups.",
    },
    ...jsonOption(),
  },
  async run(options, context) {
    const timeoutMs = options["timeout-ms"];
    if (timeoutMs <= 0) throw new ToolError("--timeout-ms should be greater than zero.");
    // The setup times out first, so that the failure names the step at which it was.
    const timeouts = Object.entries({
      "client.id": "odradek-doctor",
      "socket.connection.setup.timeout.ms": `${timeoutMs}`,
      "request.timeout.ms": `${timeoutMs + 1000}`,
      "default.api.timeout.ms": `${timeoutMs + 1000}`,
    });
    const probes: Probes = {
      client: await context.connect(options, { overrides: timeouts }),
      withProtocol: (protocol) =>
        context.connect(options, { overrides: [...timeouts, ["security.protocol", protocol]] }),
    };
    const findings: Finding[] = [];
    context.progress("Checking...");
    const ldap = { user: options["ldap-user"] ?? null, timeoutMs };
    const flags = (["command-config", "profile"] as const).flatMap((flag) =>
      options[flag] === undefined ? [] : `--${flag} ${options[flag]}`,
    );
    for await (const finding of examine(probes, options["max-transaction-timeout"] * 60_000, ldap, findings, flags)) {
      findings.push(finding);
      if (options.json) continue;
      context.print(`${labels[finding.status].padEnd(LABEL_WIDTH)}${printable(finding.message)}`);
      if (finding.fix !== undefined) context.print(`${"".padEnd(LABEL_WIDTH)}Fix: ${printable(finding.fix)}`);
      await context.io.flush();
      context.progress("Checking...");
    }
    if (options.json) context.printJson(findings);
    else context.print(`\n${verdictOf(findings)}`);
    return findings.some(({ status }) => status === "problem") ? 1 : 0;
  },
});

function verdictOf(findings: readonly Finding[]): string {
  const { problem: problems = [], skipped = [] } = Object.groupBy(findings, ({ status }) => status);
  const found = problems.length === 0 ? "No problem found" : `${counted(problems.length, "problem")} found`;
  return skipped.length === 0 ? `${found}.` : `${found}, but ${counted(skipped.length, "check")} could not be made.`;
}

/** Host names, certificate subjects and error messages come from the peer. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, "?");
}
