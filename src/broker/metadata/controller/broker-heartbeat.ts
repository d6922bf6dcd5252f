/**
 * BrokerHeartbeat (63): renews a broker's session, and decides whether the broker is fenced, unfenced or shut down. As
 * Kafka's BrokerHeartbeatManager and the related parts of ReplicationControlManager.
 */

import type { Steps } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { applyRecordSteps } from "../apply.ts";
import { allWell } from "../broker-health.ts";
import { supports } from "../features.ts";
import type { BrokerRegistration, MetadataImage } from "../image.ts";
import { noPins, pinRecords } from "../leader-pins.ts";
import { machinesIn } from "../machines.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "./heartbeat-message.ts";
import { hasInIsr, leaderlessWithReplicaOn, leaderUpdates, leadsAny, type PartitionFilter } from "./leader-updates.ts";
import { electFromLogs } from "./log-elections.ts";
import type { ControllerCall } from "./quorum-controller.ts";
import { type ControllerResult, result } from "./result.ts";
import type { ControllerState } from "./state.ts";
import { stepAside } from "./step-aside.ts";

type BrokerControlState = "fenced" | "unfenced" | "controlledShutdown" | "shutdownNow";

/** Errors: STALE_BROKER_EPOCH. */
export function* heartbeat(
  state: ControllerState,
  request: HeartbeatRequest,
  call: ControllerCall,
): Steps<ControllerResult<HeartbeatResponse>> {
  const { nowMs, ticksMs, context } = call;
  const { image, heartbeats } = state;
  const { brokerId: id, currentMetadataOffset } = request;
  const broker = checkEpoch(image, id, request.brokerEpoch);
  heartbeats.contact(id, ticksMs, request.wantShutDown ? "stopping" : broker.fenced ? "starting" : "running");
  heartbeats.reports.received(id, request.health ?? allWell, ticksMs);
  // A broker in this process is connected for as long as the controller runs.
  if (context.listenerKind === undefined) heartbeats.connection(id, broker.epoch, "open");
  const level = image.features.metadataVersion ?? 0;
  // Offline directories come first, so that unfencing does not elect the broker for replicas that it has lost.
  const lost = supports.directoryAssignment(level)
    ? yield* directoriesOffline(state, broker, request.offlineLogDirs)
    : [];
  const without = lost.length === 0 ? state : { ...state, image: yield* applyRecordSteps(image, lost) };
  const before = controlStateOf(state, broker);
  const after = yield* nextControlState(without, broker, before, request);
  const records = before === after ? lost : [...lost, ...(yield* recordsFor(without, broker, after))];
  // These changes start from the image, so a heartbeat that has changed partitions leaves them to the next one.
  const mayChange = records.length === 0 && !request.wantShutDown;
  const elections = mayChange ? yield* electFromLogs(state, id, request.logs ?? [], call) : null;
  const pins = pinRecords(image, broker, request.wantShutDown ? noPins : request.pins);
  records.push(...(elections?.records ?? []), ...pins);
  if (mayChange && pins.length === 0) records.push(...(yield* stepAside(state, broker)));
  heartbeats.touch(id, after === "fenced" || after === "shutdownNow", currentMetadataOffset);
  if (supports.cordonedDirectories(level)) records.push(...directoriesCordoned(broker, request.cordonedLogDirs));
  if (after === "controlledShutdown") heartbeats.beginControlledShutdown(id, state.nextOffset + records.length - 1);
  const decided = result(records, {
    throttleTimeMs: 0,
    errorCode: 0,
    isCaughtUp: currentMetadataOffset >= heartbeats.registrationOffset(id),
    isFenced: after === "fenced" || after === "shutdownNow",
    shouldShutDown: after === "shutdownNow",
    ...compareClocks(state, request, nowMs, ticksMs),
    ...(request.pins === undefined ? {} : { knowsPins: true }),
  });
  return { ...decided, heartbeatOf: id, warnings: elections?.warnings ?? [] };
}

function compareClocks(
  { heartbeats: { clocks }, nodeId, image }: ControllerState,
  request: HeartbeatRequest,
  nowMs: number,
  ticksMs: number,
): Pick<HeartbeatResponse, "clusterTime"> {
  if (request.nowMs === undefined) return {};
  const machineOf = machinesIn(image);
  clocks.read(request.brokerId, request.nowMs, ticksMs, machineOf);
  clocks.read(nodeId, nowMs, ticksMs, machineOf);
  const clusterTime = clocks.clusterTime(ticksMs, machineOf);
  return clusterTime === null ? {} : { clusterTime };
}

/** Returns the broker's registration, or throws STALE_BROKER_EPOCH if `epoch` is not the current one. */
export function checkEpoch(image: MetadataImage, id: number, epoch: number): BrokerRegistration {
  const broker = image.brokers.get(id);
  if (broker === undefined)
    throw new KafkaError("STALE_BROKER_EPOCH", `No broker registration found for broker id ${id}`);
  if (broker.epoch === epoch) return broker;
  throw new KafkaError("STALE_BROKER_EPOCH", `Expected broker epoch ${broker.epoch}, but got broker epoch ${epoch}`);
}

/**
 * Fences one broker whose session has expired. The reply is true if there may be another.
 * Each broker gets an operation of its own, so that the others' heartbeats are handled in between.
 */
export function* fenceStaleBroker(state: ControllerState, ticksMs: number): Steps<ControllerResult<boolean>> {
  const id = state.heartbeats.takeExpired(ticksMs);
  if (id === null) return result([], false);
  const broker = state.image.brokers.get(id);
  if (broker === undefined) state.heartbeats.remove(id);
  return result(broker === undefined || broker.fenced ? [] : yield* recordsFor(state, broker, "fenced"), true);
}

/** Fences a broker whose process is known to be dead, without waiting for its session to expire. */
export function* fenceDeadBroker(state: ControllerState, id: number, epoch: number): Steps<ControllerResult<null>> {
  const broker = state.image.brokers.get(id);
  if (broker === undefined || broker.epoch !== epoch) return result([], null);
  state.heartbeats.markDead(id);
  return result(broker.fenced ? [] : yield* recordsFor(state, broker, "fenced"), null);
}

function controlStateOf({ heartbeats }: ControllerState, { id, fenced }: BrokerRegistration): BrokerControlState {
  if (heartbeats.controlledShutdownOffset(id) >= 0) return "controlledShutdown";
  return fenced ? "fenced" : "unfenced";
}

function* nextControlState(
  { image, heartbeats }: ControllerState,
  { id }: BrokerRegistration,
  current: BrokerControlState,
  { wantFence, wantShutDown, currentMetadataOffset }: HeartbeatRequest,
): Steps<BrokerControlState> {
  switch (current) {
    case "fenced":
      if (wantShutDown) return "shutdownNow";
      return !wantFence && currentMetadataOffset >= heartbeats.registrationOffset(id) ? "unfenced" : "fenced";
    case "unfenced":
      if (wantFence) return wantShutDown ? "shutdownNow" : "fenced";
      if (!wantShutDown) return "unfenced";
      return (yield* leadsAny(image, id)) ? "controlledShutdown" : "shutdownNow";
    case "controlledShutdown": {
      // Every other broker must know the new leaders before this one stops. It sends a heartbeat every few
      // milliseconds, so the scan of all partitions runs only after that holds.
      const known = heartbeats.controlledShutdownOffset(id) <= heartbeats.lowestActiveOffset(image);
      return known && !(yield* leadsAny(image, id)) ? "shutdownNow" : "controlledShutdown";
    }
    case "shutdownNow":
      return "shutdownNow";
  }
}

const unchanged = { fenced: 0, inControlledShutdown: 0, logDirs: [] as string[], cordonedLogDirs: null };

function* recordsFor(
  state: ControllerState,
  broker: BrokerRegistration,
  to: BrokerControlState,
): Steps<MetadataRecord[]> {
  const { id, epoch } = broker;
  const base = { ...unchanged, brokerId: id, brokerEpoch: epoch };
  switch (to) {
    case "fenced":
    case "shutdownNow":
      return [
        ...(yield* leaderUpdates(state, { remove: id }, hasInIsr(id))),
        record("BrokerRegistrationChangeRecord", { ...base, fenced: 1 }),
      ];
    case "unfenced":
      return [
        record("BrokerRegistrationChangeRecord", { ...base, fenced: -1 }),
        ...(yield* leaderUpdates(state, { add: id }, leaderlessWithReplicaOn(id))),
      ];
    case "controlledShutdown": {
      const change = record("BrokerRegistrationChangeRecord", { ...base, inControlledShutdown: 1 }, 1);
      const moved = yield* leaderUpdates(state, { remove: id }, hasInIsr(id));
      return broker.inControlledShutdown ? moved : [change, ...moved];
    }
  }
}

function* directoriesOffline(
  state: ControllerState,
  { id, epoch, directories }: BrokerRegistration,
  offline: readonly string[],
): Steps<MetadataRecord[]> {
  const failed = directories.filter((directory) => offline.includes(directory));
  if (failed.length === 0) return [];
  let left: MetadataRecord[] = [];
  for (const directory of failed) {
    const isThere: PartitionFilter = ({ replicas, directories }) => directories[replicas.indexOf(id)] === directory;
    left = left.concat(yield* leaderUpdates(state, { remove: id }, isThere));
  }
  const logDirs = directories.filter((directory) => !offline.includes(directory));
  return [
    ...left,
    record("BrokerRegistrationChangeRecord", { ...unchanged, brokerId: id, brokerEpoch: epoch, logDirs }, 2),
  ];
}

/** `cordonedLogDirs` is null until the broker has caught up. */
function directoriesCordoned(
  { id, epoch, cordonedDirectories: known }: BrokerRegistration,
  cordonedLogDirs: string[] | null,
): MetadataRecord[] {
  if (cordonedLogDirs === null) return [];
  const same =
    known !== null && known.length === cordonedLogDirs.length && known.every((d) => cordonedLogDirs.includes(d));
  if (same) return [];
  const value = { ...unchanged, brokerId: id, brokerEpoch: epoch, cordonedLogDirs };
  return [record("BrokerRegistrationChangeRecord", value, 3)];
}
