/** `odradek doctor`: connects as a client would, and explains what is wrong and which setting fixes it. */

import type { MetadataResponse, MetadataResponseBroker } from "../../../protocol/generated/metadata.ts";
import type { ClockReading } from "../../broker/lifecycle/health/clocks.ts";
import { formatAddress } from "../../client/errors.ts";
import type { CheckDirectoryRequest } from "../../client/network/check-directory.ts";
import { checkAudit } from "../../services/doctor/audit.ts";
import { checkDirectory } from "../../services/doctor/directory.ts";
import { checkEventLoops } from "../../services/doctor/event-loop.ts";
import { askForFaults, faultFindings, restoreFindings, turnedOffFindings } from "../../services/doctor/faults.ts";
import {
  counted,
  type Finding,
  isRequestFailure,
  isUnavailableToUser,
  problem,
} from "../../services/doctor/finding.ts";
import { checkIdentity } from "../../services/doctor/ingress.ts";
import { checkListener, type Probes } from "../../services/doctor/listener.ts";
import { checkPartitions } from "../../services/doctor/partitions.ts";
import { checkOneQuorum, checkQuorum, clockFindings } from "../../services/doctor/quorum.ts";
import { expiryFinding, peerCertificate } from "../../services/doctor/tls.ts";
import { checkTopicPolicies } from "../../services/doctor/topic-policies.ts";
import { checkTransactions } from "../../services/doctor/transactions.ts";
import { checkUsability } from "../../services/doctor/usability.ts";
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
    for await (const finding of examine(probes, options["max-transaction-timeout"] * 60_000, ldap, findings)) {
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

/** The caller adds each finding to `earlier`. */
async function* examine(
  probes: Probes,
  transactionAgeMinMs: number,
  ldap: CheckDirectoryRequest,
  earlier: readonly Finding[],
): AsyncGenerator<Finding> {
  const { client } = probes;
  let cluster: MetadataResponse | null = null;
  const results = await Promise.all(
    client.transport.bootstrap.map(async (address) => [address, await checkListener(probes, address)] as const),
  );
  for (const [address, result] of results) {
    if ("status" in result) yield result;
    else if (cluster !== null && result.clusterId !== cluster.clusterId) {
      const message = `${formatAddress(address)} belongs to cluster ${result.clusterId}, not to ${cluster.clusterId}.`;
      yield problem("other-cluster", message, "List only the brokers of one cluster in --bootstrap-server.");
    } else {
      cluster ??= result;
      const message = `${formatAddress(address)} is a broker of cluster ${result.clusterId} (${client.transport.security.protocol}).`;
      yield { status: "ok", code: "bootstrap", message };
    }
  }
  if (cluster === null) return;
  const { clusterId } = cluster;
  const own = results.flatMap(([address, result]) =>
    !("status" in result) && result.clusterId === clusterId ? [address] : [],
  );
  yield* await checkOneQuorum(client, own);
  const { brokers } = cluster;
  /** Each later request to one of these would wait for its timeout. */
  const silent = new Set<number>();
  const ofBrokers = brokers
    .toSorted((a, b) => a.nodeId - b.nodeId)
    .map(async (broker) => {
      const advertised = await checkAdvertised(probes, broker, cluster as MetadataResponse);
      if (advertised.status !== "ok" && advertised.code !== "advertised-other-broker") silent.add(broker.nodeId);
      return [advertised, ...(advertised.status === "ok" ? await checkCertificate(probes, broker) : [])];
    });
  yield* (await Promise.all(ofBrokers)).flat();
  const ids = brokers.flatMap(({ nodeId }) => (silent.has(nodeId) ? [] : nodeId)).sort((a, b) => a - b);
  const ofAllBrokers = (code: string, check: () => Promise<Finding[]>): Promise<Finding[]> | Finding[] =>
    silent.size === 0
      ? orSkipped(code, earlier, check)
      : [skipped(code, `broker ${Math.min(...silent)} cannot be reached.`)];
  const faults = await askForFaults(client, ids);
  yield* faultFindings(faults).filter(({ code }) => code !== "disk-full"); // the check of clients reports those
  const controllerClock: ClockReading[] = [];
  yield* await orSkipped("quorum", earlier, () => checkQuorum(client, controllerClock));
  yield* clockFindings(controllerClock, faults);
  yield* await orSkipped("partitions", earlier, async () =>
    checkPartitions(client, await client.metadata(null), faults),
  );
  yield* await ofAllBrokers("clients", async () => checkUsability(client, await client.metadata([]), faults, earlier));
  yield* await ofAllBrokers("transactions", async () =>
    checkTransactions(client, await client.metadata(null), transactionAgeMinMs),
  );
  yield* restoreFindings(faults);
  yield* turnedOffFindings(faults);
  yield* await orSkipped("policies", earlier, () => checkTopicPolicies(client));
  yield* await ofAllBrokers("event-loop", () => checkEventLoops(client, ids));
  yield* await ofAllBrokers("audit", () => checkAudit(client, ids));
  yield* await orSkipped("ldap", earlier, () => checkDirectory(client, ids, ldap));
}

const subjects: Readonly<Record<string, string>> = {
  clients: "whether clients can produce, join groups and start transactions",
  audit: "the audit log",
  ldap: "the LDAP directory",
  quorum: "the metadata quorum",
  "event-loop": "the event loop delay",
};

function skipped(code: string, reason: string): Finding {
  return { status: "skipped", code, message: `Cannot check ${subjects[code] ?? code}: ${reason}` };
}

async function orSkipped(
  code: string,
  earlier: readonly Finding[],
  check: () => Promise<Finding[]>,
): Promise<Finding[]> {
  try {
    return await check();
  } catch (failure) {
    if (!isRequestFailure(failure)) throw failure;
    const finding = skipped(code, failure.message);
    // An earlier problem, such as an unreachable broker, explains the failure.
    const isExplained = earlier.some(({ status }) => status === "problem");
    if (isExplained || isUnavailableToUser(failure)) return [finding];
    return [
      problem("check-failed", finding.message, "Check the brokers' logs. If they are only slow, raise --timeout-ms."),
    ];
  }
}

async function checkAdvertised(
  probes: Probes,
  broker: MetadataResponseBroker,
  { clusterId, brokers }: MetadataResponse,
): Promise<Finding> {
  const advertises = `Broker ${broker.nodeId} advertises ${formatAddress(broker)}`;
  const fix = `Clients use the advertised address for every request after the first. Set advertised.listeners of broker ${broker.nodeId} (in a container: KAFKA_ADVERTISED_LISTENERS) to a host and port that reach it from here; clients on another network need a listener of their own.`;
  const result = await checkListener(probes, broker);
  if (!("status" in result)) {
    if (result.clusterId === clusterId) {
      const responds: Finding = { status: "ok", code: "advertised", message: `${advertises}, which responds.` };
      return (await checkIdentity(probes.client, broker, brokers)) ?? responds;
    }
    return problem(
      "advertised-other-cluster",
      `${advertises}, but from here that is cluster ${result.clusterId}.`,
      fix,
    );
  }
  if (result.code === "unreachable")
    return problem("advertised-unreachable", `${advertises}, but ${result.message}`, fix);
  return { ...result, message: `${advertises}. ${result.message}` };
}

async function checkCertificate({ client }: Probes, broker: MetadataResponseBroker): Promise<Finding[]> {
  const { security, ports } = client.transport;
  if (security.tls === undefined) return [];
  const certificate = await peerCertificate(broker, security.tls, client.requestTimeoutMs);
  if (certificate !== null) return [expiryFinding(broker.nodeId, certificate, ports.clock.nowMs())];
  const message = `Cannot check when the certificate of broker ${broker.nodeId} expires: the handshake failed.`;
  return [{ status: "skipped", code: "certificate", message }];
}

/** Host names, certificate subjects and error messages come from the peer. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, "?");
}
