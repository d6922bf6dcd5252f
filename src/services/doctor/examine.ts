/** Runs the checks of `odradek doctor` in order, and skips those that an earlier failure makes pointless. */

import type { Address } from "../../../base/ports.ts";
import type { MetadataResponse, MetadataResponseBroker } from "../../../protocol/generated/metadata.ts";
import { formatAddress } from "../../client/errors.ts";
import type { CheckDirectoryRequest } from "../../client/network/check-directory.ts";
import type { ClusterVerdict } from "../../client/network/verdict.ts";
import { checkDirectory } from "./directory.ts";
import { checkEventLoops } from "./event-loop.ts";
import { askForFaults, auditFindings, overriddenFindings, turnedOffFindings } from "./faults.ts";
import { type Finding, isRequestFailure, isUnavailableToUser, problem } from "./finding.ts";
import { checkIdentity } from "./ingress.ts";
import { checkListener, type Probes } from "./listener.ts";
import { checkMasking } from "./masking.ts";
import { checkOneQuorum, clockFindings } from "./quorum.ts";
import { expiryFinding, peerCertificate } from "./tls.ts";
import { checkTopicPolicies } from "./topic-policies.ts";
import { checkTransactions } from "./transactions.ts";
import { verdictFindings } from "./verdict-findings.ts";

/** The caller adds each finding to `earlier`. */
export async function* examine(
  probes: Probes,
  transactionAgeMinMs: number,
  ldap: CheckDirectoryRequest,
  earlier: readonly Finding[],
  verdictAt: (reachable: Address | undefined) => Promise<ClusterVerdict>,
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
  yield* overriddenFindings(faults);
  yield* clockFindings(faults);
  const listener = faults.find((each) => each.listener !== undefined)?.listener;
  yield* await orSkipped("partitions", earlier, async () =>
    verdictFindings(await verdictAt(own[0]), listener, earlier),
  );
  yield* await ofAllBrokers("transactions", async () =>
    checkTransactions(client, await client.metadata(null), transactionAgeMinMs),
  );
  yield* turnedOffFindings(faults);
  yield* await orSkipped("policies", earlier, () => checkTopicPolicies(client));
  yield* await orSkipped("masking", earlier, () => checkMasking(client, silent.size === 0));
  yield* await ofAllBrokers("event-loop", () => checkEventLoops(client, ids));
  yield* await ofAllBrokers("audit", async () => auditFindings(faults, earlier));
  yield* await orSkipped("ldap", earlier, () => checkDirectory(client, ids, ldap));
}

const subjects: Readonly<Record<string, string>> = {
  audit: "the audit log",
  ldap: "the LDAP directory",
  masking: "the masking rules",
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
