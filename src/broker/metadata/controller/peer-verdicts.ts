/** Decides from the brokers' reports whether one of them is silent or slow (ADR 46). No machine decides that alone. */

import { healthOf, healthRecordsIn, isNodeFault, type NodeState } from "../broker-health.ts";
import type { BrokerRegistration } from "../image.ts";
import { countIndependent } from "../machines.ts";
import { type ControllerState, isActive } from "./state.ts";

/** A report is repeated every half second. The sender of an older one may have failed itself. */
const FRESH_MS = 2_000;

export interface PeerVerdict {
  readonly broker: BrokerRegistration;
  /** What to record; undefined if the broker is healthy. */
  readonly node: NodeState | undefined;
  /** The brokers that report the fault. Only they are known to be in a better state. Empty without a fault. */
  readonly witnesses: readonly number[];
}

/** The verdicts on the brokers that the heartbeat of `reporterId` names, and on those with a recorded state. */
export function peerVerdicts(state: ControllerState, reporterId: number): PeerVerdict[] {
  const { image, heartbeats } = state;
  const named = Object.keys(heartbeats.reports.of(reporterId)?.health.peers ?? {}).map(Number);
  const recorded = [...healthRecordsIn(image).keys()].filter((id) => healthOf(image, id).node !== undefined);
  return [...new Set([...named, ...recorded])].flatMap((id) => {
    const broker = image.brokers.get(id);
    // A fenced broker keeps its record, so that the heartbeat that unfences it does not end its hold-off.
    return broker === undefined || broker.fenced || id === reporterId ? [] : verdictOn(state, broker, reporterId);
  });
}

function verdictOn(state: ControllerState, broker: BrokerRegistration, reporterId: number): PeerVerdict {
  const { image, heartbeats, settings, nodeId } = state;
  if (settings.hasLongTimeouts === true) return { broker, node: undefined, witnesses: [] };
  const { reports } = heartbeats;
  const nowMs = reports.of(reporterId)?.receivedMs ?? 0;
  const opinion = (by: number, about: number): NodeState | undefined => reports.of(by)?.health.peers?.[about];
  const others = [...image.brokers.keys()].filter((id) => id !== broker.id && isActive(image, id));
  const machines = (ids: readonly number[]): number => countIndependent(image, ids);
  const isMajority = (ids: readonly number[]): boolean => 2 * machines(ids) > machines(others);
  const accusers = others.filter((id) => {
    const found = opinion(id, broker.id);
    // This controller runs, so a report of its own silence has waited in a socket during a pause.
    const isOutdated = found === "silent" && broker.id === nodeId;
    return isNodeFault(found) && !isOutdated && nowMs - (reports.of(id)?.receivedMs ?? 0) <= FRESH_MS;
  });
  // Under overload, or in a broken network, the accusers also accuse each other.
  const witnesses = accusers.filter(
    (id) => !isNodeFault(healthOf(image, id).node) && !accusers.some((by) => isNodeFault(opinion(by, id))),
  );
  if (machines(witnesses) >= 2 && isMajority(witnesses)) {
    const isSilent = witnesses.every((id) => opinion(id, broker.id) === "silent");
    return { broker, node: isSilent ? "silent" : "slow", witnesses };
  }
  // A new controller keeps the hold-off until it has the reports.
  const holding = others.filter((id) => reports.of(id) === undefined || opinion(id, broker.id) !== undefined);
  const isHeld = healthOf(image, broker.id).node !== undefined && isMajority(holding);
  return { broker, node: isHeld ? "recovering" : undefined, witnesses: [] };
}
