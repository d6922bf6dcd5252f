/** The steps that take a node out of the cluster. Each call does those that are possible, and may be repeated. */

import { counted } from "../../../base/text.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { RemoveRaftVoter } from "../../../protocol/generated/remove-raft-voter.ts";
import { UnregisterBroker } from "../../../protocol/generated/unregister-broker.ts";
import { UnregisterController } from "../../../protocol/generated/unregister-controller.ts";
import { check, failureOf, nullIfUnsupported } from "../../client/errors.ts";
import { type ClusterAccess, Rejected } from "./cluster/access.ts";
import { healthyVoters, majorityOf, type Quorum, readQuorum } from "./cluster/quorum.ts";
import { type Prepared, prepareDrain, submit } from "./operations.ts";
import type { Removal } from "./results.ts";

/** A node that has fetched the metadata log this recently is running, even if it is fenced or only a controller. */
const RUNNING_MS = 3_000;

/** Cordons those of the nodes that are brokers; null if none is. @throws Rejected before it changes anything */
export async function prepareRemoval(
  access: ClusterAccess,
  ids: readonly number[],
  warn: (message: string) => void,
): Promise<Prepared | null> {
  const { currentVoters } = await readQuorum(access);
  const leaving = currentVoters.filter(({ replicaId }) => ids.includes(replicaId));
  if (leaving.length === currentVoters.length) throw new Rejected("The quorum would have no voter left.");
  const fixed = leaving.find(({ replicaDirectoryId }) => replicaDirectoryId === ZERO_UUID);
  if (fixed !== undefined) {
    throw new Rejected(`Node ${fixed.replicaId} votes in a static quorum (kraft.version 0), which cannot change.`);
  }
  // A broker that has stopped and has no replica is about to be unregistered, so it needs neither a cordon nor a drain.
  const live = new Set((await access.brokers()).filter(({ isLive }) => isLive).map(({ id }) => id));
  const held = await replicaCounts(access);
  const brokers = ids.filter((id) => live.has(id) || held.has(id));
  const prepared = brokers.length === 0 ? null : await prepareDrain(access, brokers);
  const warning = quorumWarning(currentVoters.length, currentVoters.length - leaving.length);
  if (warning !== null) warn(warning);
  return prepared;
}

/** Null unless voters leave, and the rest survive fewer failures, or none. */
export function quorumWarning(before: number, after: number): string | null {
  const failures = after - majorityOf(after);
  if (after === before || (failures > 0 && failures === before - majorityOf(before))) return null;
  const survives = failures === 0 ? "no failure" : `only ${counted(failures, "failure")}`;
  return `The quorum will have ${counted(after, "voter")}, and then survives ${survives}. Unless a spare controller becomes a voter by itself, add one with odradek metadata-quorum add-controller.`;
}

/** Takes drained nodes out of the quorum, and unregisters those that have stopped. @throws Rejected */
export async function advanceRemoval(
  access: ClusterAccess,
  ids: readonly number[],
  warn: (message: string) => void,
): Promise<Removal[]> {
  const held = await replicaCounts(access);
  const removals: Removal[] = [];
  for (const id of ids) {
    const replicas = held.get(id) ?? 0;
    removals.push({ id, replicas, next: replicas > 0 ? "drain" : await advance(access, id, warn) });
  }
  return removals;
}

async function replicaCounts(access: ClusterAccess): Promise<Map<number, number>> {
  const counts = new Map<number, number>();
  for (const { replicas } of await access.partitions(null)) {
    for (const id of replicas) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  return counts;
}

async function advance(access: ClusterAccess, id: number, warn: (message: string) => void): Promise<"stop" | null> {
  const quorum = await readQuorum(access);
  await leaveQuorum(access, quorum, id);
  const broker = (await access.brokers()).find((each) => each.id === id);
  const members = [...quorum.currentVoters, ...quorum.observers];
  const nowMs = Math.max(...members.map(({ lastFetchTimestamp }) => lastFetchTimestamp));
  const isFetching = members.some((each) => each.replicaId === id && nowMs - each.lastFetchTimestamp < RUNNING_MS);
  if (broker?.isLive || isFetching) return "stop";
  if (broker !== undefined && (await submit(access, { action: "uncordon", brokers: [id] })) === null) {
    warn(`The cordon of broker ${id} stays: if a new broker gets that id, run odradek brokers undrain ${id}.`);
  }
  const responses = [
    await access.send(UnregisterBroker, { brokerId: id }),
    await access.send(UnregisterController, { controllerId: id }).catch(nullIfUnsupported),
  ];
  const harmless = ["BROKER_ID_NOT_REGISTERED", "CONTROLLER_ID_NOT_REGISTERED", "UNSUPPORTED_VERSION"];
  for (const failure of responses.map((response) => response && failureOf(response))) {
    if (failure !== null && !harmless.includes(failure.error)) throw failure;
  }
  return null;
}

async function leaveQuorum(access: ClusterAccess, quorum: Quorum, id: number): Promise<void> {
  const voter = quorum.currentVoters.find(({ replicaId }) => replicaId === id);
  if (voter === undefined) return;
  const remaining = quorum.currentVoters.length - 1;
  const needed = majorityOf(remaining);
  const { length } = await healthyVoters(access, quorum, [id], needed);
  if (length < needed) {
    throw new Rejected(
      `Without node ${id} the quorum would have ${length} of ${remaining} voters, and needs ${needed}.`,
    );
  }
  const response = await access.send(RemoveRaftVoter, {
    clusterId: null,
    voterId: id,
    voterDirectoryId: voter.replicaDirectoryId,
  });
  if (failureOf(response)?.error !== "VOTER_NOT_FOUND") check(response);
}
