/** Whether every voter of the metadata quorum works, and whether the nodes' clocks agree with this machine's. */
import { sleep } from "../../../../base/sleep.ts";
import { type ClockReading, clockReading, explainClocksFromHere } from "../../../broker/lifecycle/health/clocks.ts";
import { explainVoters, leaderTimeMs } from "../../../broker/lifecycle/health/voters.ts";
import type { Client } from "../../../client/client.ts";
import { ChannelError } from "../../../client/network/channel-error.ts";
import { readQuorum } from "../../../services/balancer/cluster/quorum.ts";
import { type BrokerReport, findingOf } from "./faults.ts";
import type { Finding } from "./finding.ts";

/** A leader that has just been elected has not received a fetch from every voter yet. */
const SECOND_LOOK_MS = 1_500;

/** Adds the active controller's clock to `clocks`, because that node may be no broker. */
export async function checkQuorum(client: Client, clocks: ClockReading[]): Promise<Finding[]> {
  const { clock } = client.ports;
  const look = async (): Promise<Finding[]> => {
    const sentMs = clock.nowMs();
    const quorum = await readQuorum({ send: (message, request) => client.sendToAny(message, request) });
    const timeMs = leaderTimeMs(quorum);
    if (timeMs !== null) clocks.push(clockReading(quorum.leaderId, timeMs, sentMs, clock.nowMs()));
    return explainVoters(quorum).map(findingOf);
  };
  try {
    if ((await client.retry(look)).length === 0) return [];
    await sleep(clock, SECOND_LOOK_MS);
    return await client.retry(look);
  } catch (failure) {
    // A cluster with ZooKeeper has no quorum to describe.
    if (failure instanceof ChannelError && failure.failure === "unsupportedVersion") return [];
    throw failure;
  }
}

export function clockFindings(controller: readonly ClockReading[], brokers: readonly BrokerReport[]): Finding[] {
  return explainClocksFromHere([...controller, ...brokers.flatMap(({ clock }) => clock ?? [])]).map(findingOf);
}
