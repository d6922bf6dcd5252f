/**
 * Registration of brokers and controllers with the active controller (BrokerRegistration 62, ControllerRegistration
 * 70), in the order of checks of Kafka's ClusterControlManager.
 */

import type { Steps } from "../../../../base/slices.ts";
import { uuidToBytes } from "../../../../base/uuid.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from "../../../../protocol/generated/broker-registration.ts";
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from "../../../../protocol/generated/controller-registration.ts";
import { GROUPS_FEATURE, hasGroupDenial } from "../acl-groups.ts";
import { addressConflict } from "../address-conflict.ts";
import { REPORTS_LOG_ENDS } from "../candidates.ts";
import { KRAFT_VERSION, METADATA_VERSION, supports } from "../features.ts";
import type { BrokerRegistration, MetadataImage } from "../image.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import type { BrokerHeartbeats } from "./heartbeats.ts";
import { hasInIsr, hasInIsrOrElr, leaderUpdates } from "./leader-updates.ts";
import type { ControllerCall } from "./quorum-controller.ts";
import { atomicResult, type ControllerResult, result } from "./result.ts";
import { type ControllerState, versionsOf } from "./state.ts";

/** From this version on, a broker reports the epoch of its last clean shutdown (KIP-966). */
const PREVIOUS_EPOCH_FROM = 3;
/** SASL_SSL */
const SECURITY_PROTOCOL_MAX = 3;

/** Errors: INCONSISTENT_CLUSTER_ID, DUPLICATE_BROKER_REGISTRATION, INVALID_REGISTRATION, UNSUPPORTED_VERSION. */
export function* registerBroker(
  state: ControllerState,
  request: BrokerRegistrationRequest,
  { context, ticksMs, access }: ControllerCall,
): Steps<ControllerResult<BrokerRegistrationResponse>> {
  const { image, clusterId, heartbeats, nextOffset } = state;
  if (request.clusterId !== clusterId) {
    reject("INCONSISTENT_CLUSTER_ID", `Expected cluster ID ${clusterId}, but got cluster ID ${request.clusterId}`);
  }
  const { brokerId: id, incarnationId } = request;
  const existing = image.brokers.get(id);
  const sameIncarnation = existing?.incarnationId === incarnationId;
  const hasSession = existing !== undefined && heartbeats.hasValidSession(id, existing.epoch, ticksMs);
  if (hasSession && !sameIncarnation && !replacesDeadProcess(heartbeats, request, existing)) {
    reject("DUPLICATE_BROKER_REGISTRATION", `Another broker with the id ${id} is registered and has a live session.`);
  }
  // If it left its ISRs to brokers that are down too, it would no longer be a candidate when their logs are compared.
  const isReplacing = hasSession && !sameIncarnation && !existing.fenced;
  if (isReplacing && heartbeats.mayHaveFailedWithOthers(id, state.nodeId)) {
    reject("DUPLICATE_BROKER_REGISTRATION", `The session of broker ${id} lasts until another broker is heard from.`);
  }
  if (request.isMigratingZkBroker) {
    reject("BROKER_ID_NOT_REGISTERED", "Controller does not support registering ZK brokers.");
  }
  const level = image.features.metadataVersion ?? 0;
  if (supports.directoryAssignment(level)) checkDirectories(image, request);
  checkFeatures(state, request);
  if (!access.isOpen && !request.features.some(({ name }) => name === GROUPS_FEATURE) && hasGroupDenial(image)) {
    const why = "it would not enforce the DENY ACLs for groups. It must run Odradek with an authorizer";
    reject("UNSUPPORTED_VERSION", `Unable to register broker ${id} because ${why}.`);
  }
  checkListeners(request.listeners);
  // The response has no message, and Apache Kafka's brokers could not work out the cause. They keep Apache's rules.
  const isOdradek = request.features.some(({ name }) => name === REPORTS_LOG_ENDS);
  const conflict = isOdradek ? addressConflict(image, id, request.listeners) : null;
  if (conflict !== null) reject("INVALID_REGISTRATION", conflict);

  const removals = sameIncarnation ? [] : yield* removePreviousIncarnation(state, request, context.apiVersion);
  const epoch = sameIncarnation ? existing.epoch : nextOffset;
  const registered = record(
    "RegisterBrokerRecord",
    {
      brokerId: id,
      isMigratingZkBroker: false,
      incarnationId,
      brokerEpoch: epoch,
      endPoints: request.listeners.map(({ name, host, port, securityProtocol }) => {
        return { name, host, port, securityProtocol };
      }),
      features: request.features.map(({ name, minSupportedVersion, maxSupportedVersion }) => {
        return { name, minSupportedVersion, maxSupportedVersion };
      }),
      rack: request.rack,
      fenced: sameIncarnation ? existing.fenced : true,
      inControlledShutdown: sameIncarnation ? existing.inControlledShutdown : false,
      logDirs: supports.directoryAssignment(level) ? request.logDirs : [],
      cordonedLogDirs: null,
    },
    versionsOf(image).registerBroker,
  );
  if (!sameIncarnation) heartbeats.remove(id);
  heartbeats.register(id, epoch, nextOffset + removals.length);
  // The records may span batches. The registration comes last, so the broker retries if the controller fails midway.
  return result([...removals, registered], { throttleTimeMs: 0, errorCode: 0, brokerEpoch: epoch });
}

/**
 * Whether the previous incarnation is known to be dead, so that its session need not expire first. That holds if its
 * connection has closed. If it never connected to this controller, it holds if the new incarnation has one of its log
 * directories, which a running process keeps locked.
 */
function replacesDeadProcess(
  heartbeats: BrokerHeartbeats,
  { brokerId, logDirs }: BrokerRegistrationRequest,
  existing: BrokerRegistration,
): boolean {
  const connection = heartbeats.connectionOf(brokerId);
  if (connection !== null) return connection === "ended";
  return logDirs.some((id) => existing.directories.includes(id));
}

/**
 * Removes the previous incarnation from every ISR. After an unclean shutdown its logs may have lost records, so it is
 * also kept out of every ELR (KIP-966), and leads again only once its log has been compared with the others.
 */
function* removePreviousIncarnation(
  state: ControllerState,
  request: BrokerRegistrationRequest,
  version: number,
): Steps<MetadataRecord[]> {
  const { image } = state;
  const id = request.brokerId;
  const storedEpoch = image.brokers.get(id)?.epoch ?? -2; // not -1, which a broker without a previous epoch sends
  const clean = version >= PREVIOUS_EPOCH_FROM && storedEpoch === request.previousBrokerEpoch;
  if (clean) return yield* leaderUpdates(state, { remove: id }, hasInIsr(id));
  return yield* leaderUpdates(state, { uncleanShutdown: id }, hasInIsrOrElr(id));
}

/** Apache Kafka fails on each of these, and cannot load a record with an unnamed listener or an unknown protocol. */
function checkListeners(listeners: BrokerRegistrationRequest["listeners"]): void {
  for (const { name, host, port, securityProtocol } of listeners) {
    if (name === "") reject("INVALID_REGISTRATION", "A listener has no name");
    if (host.trim() === "" || port === 0) reject("INVALID_REGISTRATION", `Listener ${name} needs a host and a port`);
    if (securityProtocol < 0 || securityProtocol > SECURITY_PROTOCOL_MAX) {
      reject("INVALID_REGISTRATION", `Listener ${name} has the unknown security protocol ${securityProtocol}`);
    }
  }
}

function checkDirectories(image: MetadataImage, { brokerId, logDirs }: BrokerRegistrationRequest): void {
  if (logDirs.length === 0) reject("INVALID_REGISTRATION", "No directories specified in request");
  if (logDirs.some(isReserved)) reject("INVALID_REGISTRATION", "Reserved directory ID in request");
  if (new Set(logDirs).size !== logDirs.length) reject("INVALID_REGISTRATION", "Duplicate directory ID in request");
  for (const broker of image.brokers.values()) {
    const shared = broker.id === brokerId ? undefined : logDirs.find((id) => broker.directories.includes(id));
    if (shared !== undefined) {
      reject("INVALID_REGISTRATION", `Broker ${broker.id} is already registered with directory ${shared}`);
    }
  }
}

/** The first 100 ids are reserved, as in Kafka's DirectoryId. */
export function isReserved(directoryId: string): boolean {
  const bytes = new Uint8Array(16);
  if (!uuidToBytes(directoryId, bytes)) return false;
  const negative = (bytes[8] as number) >= 0x80; // as Java's long
  return bytes.subarray(0, 8).every((byte) => byte === 0) && (negative || isBelowHundred(bytes.subarray(8)));
}

function isBelowHundred(bytes: Uint8Array): boolean {
  return bytes.subarray(0, 7).every((byte) => byte === 0) && (bytes[7] as number) < 100;
}

/** The broker must support every finalized level. For a feature that it does not list, it supports only level 0. */
function checkFeatures(state: ControllerState, request: BrokerRegistrationRequest): void {
  const finalized = finalizedFeatures(state);
  for (const { name, minSupportedVersion, maxSupportedVersion } of request.features) {
    checkFeature(name, finalized.get(name) ?? 0, minSupportedVersion, maxSupportedVersion);
  }
  if (!request.features.some(({ name }) => name === METADATA_VERSION)) {
    reject("INVALID_REGISTRATION", `Request features do not contain '${METADATA_VERSION}'`);
  }
  for (const [name, level] of finalized) {
    if (level !== 0 && !request.features.some((feature) => feature.name === name)) checkFeature(name, level, 0, 0);
  }
}

function finalizedFeatures({ image, kraftVersion }: ControllerState): ReadonlyMap<string, number> {
  const { metadataVersion, finalized } = image.features;
  return new Map([...finalized, [METADATA_VERSION, metadataVersion ?? 0], [KRAFT_VERSION, kraftVersion]]);
}

function checkFeature(name: string, level: number, min: number, max: number): void {
  if (level >= min && level <= max) return;
  reject(
    "UNSUPPORTED_VERSION",
    `Unable to register because the broker does not support finalized version ${level} of ${name}. The broker wants ` +
      `a version between ${min} and ${max}, inclusive.`,
  );
}

/** Errors: UNSUPPORTED_VERSION, INVALID_REGISTRATION. */
export function registerController(
  { image }: ControllerState,
  request: ControllerRegistrationRequest,
): ControllerResult<ControllerRegistrationResponse> {
  if (!supports.controllerRegistration(image.features.metadataVersion ?? 0)) {
    reject("UNSUPPORTED_VERSION", "The current MetadataVersion is too old to support controller registrations.");
  }
  checkListeners(request.listeners);
  const registered = record("RegisterControllerRecord", {
    controllerId: request.controllerId,
    incarnationId: request.incarnationId,
    zkMigrationReady: false,
    endPoints: request.listeners.map(({ name, host, port, securityProtocol }) => {
      return { name, host, port, securityProtocol };
    }),
    features: request.features.map(({ name, minSupportedVersion, maxSupportedVersion }) => {
      return { name, minSupportedVersion, maxSupportedVersion };
    }),
  });
  return atomicResult([registered], { throttleTimeMs: 0, errorCode: 0, errorMessage: "" });
}

function reject(error: ConstructorParameters<typeof KafkaError>[0], message: string): never {
  throw new KafkaError(error, message);
}
