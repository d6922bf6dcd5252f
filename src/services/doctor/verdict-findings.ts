/** The verdict as the lines of `odradek doctor`, which lists each symptom under its own code. */
import type { ClusterVerdict, Severity, StatusFinding } from "../../client/network/verdict.ts";
import { counted } from "../status/verdict/wording.ts";
import type { Finding } from "./finding.ts";

const statuses: Readonly<Record<Severity, Finding["status"]>> = {
  outage: "problem",
  problem: "problem",
  risk: "note",
  unchecked: "skipped",
  note: "note",
};

/** The problems with which a stock client still works. Any other problem rules that out, whatever it is. */
const harmless = new Set([
  "node-down",
  "under-replicated",
  "voter-down",
  "voter-replaced",
  "controller-address",
  "controller-without-vote",
  "client-without-server-name",
  "mirror-failed",
]);

/** These only introduce their symptoms, which count as the problems. */
const headings = new Set(["node-down", "node-fenced"]);

/** `listener` is the one through which the command has connected. `earlier` are the findings of its other checks. */
export function verdictFindings(
  verdict: ClusterVerdict,
  listener: string | undefined,
  earlier: readonly Finding[],
): Finding[] {
  const hasProblem = earlier.some(isProblem) || statuses[verdict.findings[0]?.severity ?? "note"] === "problem";
  const statusOf = ({ severity, code, symptoms = [], listener: affected }: StatusFinding): Finding["status"] => {
    // This command stands for the clients of the listener that it uses.
    if (affected !== undefined && severity !== "risk") return affected === listener ? "problem" : "note";
    if (code === "check-failed" && !hasProblem) return "problem";
    return headings.has(code) && symptoms.length > 0 ? "note" : statuses[severity];
  };
  const isKnown = ({ code, listener: affected }: StatusFinding): boolean =>
    code === "out-of-sync" ||
    (code === "clock" && earlier.some((each) => each.code === code)) ||
    (code === "listener-certificate-expiring" && affected === listener && earlier.some(({ isRisk }) => isRisk));
  const findings = verdict.findings
    .flatMap((cause) => [cause, ...(cause.symptoms ?? [])])
    .filter((each) => !isKnown(each))
    .map((each): Finding => {
      const { code, message, effect, sinceMs, commands = [], severity } = each;
      const fix = [each.fix ?? [], commands.map((command) => `\`${command}\``)].flat().join(" ");
      const status = statusOf(each);
      return {
        status,
        code,
        message,
        effect,
        sinceMs,
        ...(fix && { fix }),
        ...(severity === "risk" && { isRisk: true }),
      };
    });
  return [...passed(verdict, [...earlier, ...findings]), ...findings];
}

const isProblem = ({ status }: Finding): boolean => status === "problem";

function passed({ partitions }: ClusterVerdict, findings: readonly Finding[]): Finding[] {
  const has = (...codes: string[]): boolean => findings.some(({ code }) => codes.includes(code));
  const lines: Finding[] = [];
  if (!has("offline-partitions", "under-replicated")) {
    const message = `${counted(partitions, "partition")}, none offline or under-replicated.`;
    lines.push({ status: "ok", code: "partitions", message });
  }
  if (!has("clients", "check-failed") && findings.filter(isProblem).every(({ code }) => harmless.has(code))) {
    lines.push({ status: "ok", code: "clients", message: "Clients can produce, join groups and start transactions." });
  }
  return lines;
}
