/** Whether every voter of the metadata quorum works, and whether the nodes' clocks agree with this machine's. */
import type { Address } from "../../../base/ports.ts";
import { sleep } from "../../../base/sleep.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type ClockReading, clockReading, explainClocksFromHere } from "../../broker/lifecycle/health/clocks.ts";
import { explainVoters, leaderTimeMs } from "../../broker/lifecycle/health/voters.ts";
import type { Client } from "../../client/client.ts";
import { formatAddress } from "../../client/errors.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import { readQuorum } from "../balancer/cluster/quorum.ts";
import { type BrokerReport, findingOf } from "./faults.ts";
import { type Finding, problem } from "./finding.ts";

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

/** Two nodes that were each recovered as the only controller keep one cluster id, but share nothing from then on. */
export async function checkOneQuorum(client: Client, addresses: readonly Address[]): Promise<Finding[]> {
  const quorumAt = (address: Address) =>
    readQuorum({ send: (message, request) => client.send(address, message, request) }).then(
      ({ leaderId, currentVoters }) => [{ address, leaderId, voters: currentVoters.map(({ replicaId }) => replicaId) }],
      (failure: unknown) => {
        if (failure instanceof ChannelError || failure instanceof KafkaError) return []; // `checkQuorum` reports it
        throw failure;
      },
    );
  const look = async (): Promise<Finding[]> => {
    const views = (await Promise.all(addresses.map(quorumAt))).flat();
    if (new Set(views.map(({ leaderId }) => leaderId)).size < 2) return [];
    const said = views.map(
      ({ address, leaderId, voters }) =>
        `${formatAddress(address)} follows controller ${leaderId} (voters ${voters.join(", ")})`,
    );
    return [
      problem(
        "split-quorum",
        `The cluster has more than one metadata quorum, so a partition can have two leaders: ${said.join("; ")}.`,
        "Keep one quorum, and stop the nodes of the others now. Records that were written only to those can be lost, so " +
          "copy their directories first. Then run `odradek controllers replace --discard-metadata` on each of them.",
      ),
    ];
  };
  if (addresses.length < 2 || (await look()).length === 0) return [];
  await sleep(client.ports.clock, SECOND_LOOK_MS); // the first look may have met an election
  return look();
}

export function clockFindings(controller: readonly ClockReading[], brokers: readonly BrokerReport[]): Finding[] {
  return explainClocksFromHere([...controller, ...brokers.flatMap(({ clock }) => clock ?? [])]).map(findingOf);
}
