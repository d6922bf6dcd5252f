/**
 * Handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853), with Apache Kafka's checks, order and messages.
 * A change gets its response when it is committed, and no other change starts until then.
 */
import type { Cancel } from "../../../../base/ports.ts";
import { ThrottledWarnings } from "../../../../base/throttled-warnings.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  Listener,
} from "../../../../protocol/generated/add-raft-voter.ts";
import { ApiVersions } from "../../../../protocol/generated/api-versions.ts";
import type { RemoveRaftVoterRequest } from "../../../../protocol/generated/remove-raft-voter.ts";
import type {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from "../../../../protocol/generated/update-raft-voter.ts";
import { ownVersionsRequest } from "../../../../protocol/versions-request.ts";
import type { Endpoint, ReplicaKey, Voter } from "../state.ts";
import {
  keyText,
  validateAddition,
  validateNewVoter,
  validateUpdate,
  withAdded,
  withRemoved,
} from "../voter-changes.ts";
import { votersOf } from "../voters.ts";
import type { RaftClient } from "./client.ts";
import { type HostAndPort, isOurCluster, isSameAddress, leaderOnly, type RaftHost, whenIdle } from "./host.ts";

/** AddRaftVoter and RemoveRaftVoter have the same response fields. */
type VoterResponse = AddRaftVoterResponse;

interface Pending {
  readonly respond: (error: ErrorName, message?: string) => void;
  /** The offset of the voters record; null while the ApiVersions request to the new voter is in flight. */
  lastOffset: number | null;
}

const KRAFT_VERSION = "kraft.version";

export class VoterRequests {
  private readonly host: RaftHost;
  private readonly leaderAddress: () => HostAndPort | null;
  private readonly client: RaftClient;
  private readonly warnings: ThrottledWarnings;
  private pending: Pending | null = null;

  constructor(host: RaftHost, leaderAddress: () => HostAndPort | null, client: RaftClient) {
    this.client = client;
    this.warnings = new ThrottledWarnings(host);
    this.host = host;
    this.leaderAddress = leaderAddress;
  }

  add(request: AddRaftVoterRequest): Promise<VoterResponse> {
    return whenIdle(this.host, () => {
      const rejection = this.validateLeader(request.clusterId);
      if (rejection !== null) return rejection;
      const key = { id: request.voterId, directoryId: request.voterDirectoryId };
      if (!isValidKey(key)) return respond("INVALID_REQUEST", "Add voter request didn't include a valid voter");
      const address = this.ownListener(request.listeners);
      if (address === null) {
        const given = endpointsText(request.listeners);
        const why = `Add voter request didn't include the endpoint (${given}) for the default listener`;
        return respond("INVALID_REQUEST", `${why} ListenerName(${this.host.listenerName})`);
      }
      if (this.pending !== null) return respond("REQUEST_TIMED_OUT", busy);
      const problem = validateAddition(this.host.state, key);
      if (problem !== null) return respond(problem.error, problem.message);
      return this.begin((pending) => void this.checkVersionsAndAdd(pending, key, request, address));
    });
  }

  /** Gets the new voter's supported versions, then appends the voter set, which applies at once. */
  private async checkVersionsAndAdd(
    pending: Pending,
    key: ReplicaKey,
    { listeners, ackWhenCommitted }: AddRaftVoterRequest,
    address: HostAndPort,
  ): Promise<void> {
    const { host } = this;
    const { epoch } = host.state;
    const versions = await host.network.send(address, ApiVersions, ownVersionsRequest).catch(() => null);
    host.whenIdle(() => {
      const { state } = host;
      if (this.pending !== pending || state.role.name !== "leader" || state.epoch !== epoch) return;
      if (versions === null || versions.errorCode !== 0) {
        const error: ErrorName = versions === null ? "BROKER_NOT_AVAILABLE" : "UNSUPPORTED_VERSION";
        const why = `Aborted add voter operation for since API_VERSIONS returned an error ${error}`;
        return pending.respond("REQUEST_TIMED_OUT", why);
      }
      const range = versions.supportedFeatures.find(({ name }) => name === KRAFT_VERSION);
      const kraftVersions = [range?.minVersion ?? 0, range?.maxVersion ?? 0] as const;
      const voter: Voter = { ...key, endpoints: plainEndpoints(listeners), kraftVersions };
      // The voter set may have changed during the request, so the checks are repeated.
      const problem = validateAddition(state, key) ?? validateNewVoter(state, voter, host.clock.nowMs());
      if (problem !== null) return pending.respond(problem.error, problem.message);
      pending.lastOffset = state.log.offset;
      host.handle({ type: "changeVoters", epoch, voters: withAdded(votersOf(state), voter) });
      host.logger.info(`Added voter ${keyText(key)} to the quorum`);
      if (!ackWhenCommitted) pending.respond("NONE");
    });
  }

  remove(request: RemoveRaftVoterRequest): Promise<VoterResponse> {
    return whenIdle(this.host, () => {
      const { host } = this;
      const rejection = this.validateLeader(request.clusterId);
      if (rejection !== null) return rejection;
      const key = { id: request.voterId, directoryId: request.voterDirectoryId };
      if (!isValidKey(key)) return respond("INVALID_REQUEST", "Remove voter request didn't include a valid voter");
      if (this.pending !== null) return respond("REQUEST_TIMED_OUT", busy);
      const voters = withRemoved(host.state, key);
      if ("error" in voters) return respond(voters.error, voters.message);
      return this.begin((pending) => {
        const { epoch, log } = host.state;
        pending.lastOffset = log.offset;
        host.handle({ type: "changeVoters", epoch, voters });
        host.logger.info(`Removed voter ${keyText(key)} from the quorum`);
      });
    });
  }

  /** Responds without waiting for a commit, because an update changes no majority. */
  async update(request: UpdateRaftVoterRequest): Promise<UpdateRaftVoterResponse> {
    const isReachable = await whenIdle(this.host, () => this.isReachable(request));
    return whenIdle(this.host, () => {
      const voter = this.validUpdate(request);
      const { epoch } = this.host.state;
      if (typeof voter !== "string" && isReachable) this.host.handle({ type: "updateVoter", epoch, voter });
      const error = typeof voter === "string" ? voter : isReachable ? "NONE" : "REQUEST_TIMED_OUT";
      const { leaderId, epoch: leaderEpoch } = this.host.state;
      const { host, port } = this.leaderAddress() ?? { host: "", port: 0 };
      const currentLeader = { leaderId: leaderId ?? -1, leaderEpoch, host, port };
      return { throttleTimeMs: 0, errorCode: code(error), currentLeader };
    });
  }

  /** A new address is tried before it is stored. With a wrong one, no election could reach the voter. */
  private async isReachable(request: UpdateRaftVoterRequest): Promise<boolean> {
    const voter = this.validUpdate(request);
    const address = this.ownListener(request.listeners);
    if (typeof voter === "string" || address === null) return false;
    const stored = this.ownListener(votersOf(this.host.state).find(({ id }) => id === voter.id)?.endpoints ?? []);
    if (stored !== null && isSameAddress(stored, address)) return true;
    const subject = `Voter ${voter.id} cannot be reached at its advertised address ${address.host}:${address.port}`;
    const isReachable = await this.client.reaches(voter, address);
    if (isReachable) this.warnings.resolved(subject);
    else this.warnings.failed(subject, "the voter set keeps its former address. Correct its advertised.listeners");
    return isReachable;
  }

  private validUpdate(request: UpdateRaftVoterRequest): Voter | ErrorName {
    const { host } = this;
    const { state } = host;
    if (!isOurCluster(host, request.clusterId)) return "INCONSISTENT_CLUSTER_ID";
    const error = leaderOnly(host, request.currentLeaderEpoch);
    if (error !== null) return error;
    const key = { id: request.voterId, directoryId: request.voterDirectoryId };
    if (!isValidKey(key) || this.ownListener(request.listeners) === null) return "INVALID_REQUEST";
    const { minSupportedVersion: min, maxSupportedVersion: max } = request.kRaftVersionFeature;
    if (min < 0 || max < min) return "INVALID_REQUEST";
    if (this.pending !== null) return "REQUEST_TIMED_OUT";
    const voter: Voter = { ...key, endpoints: plainEndpoints(request.listeners), kraftVersions: [min, max] };
    return validateUpdate(state, voter) ?? voter;
  }

  /** The high watermark has advanced to `offset`. */
  committed(offset: number): void {
    const { pending } = this;
    if (pending !== null && pending.lastOffset !== null && offset > pending.lastOffset) pending.respond("NONE");
  }

  /** The pending change may or may not be committed by the next leader. */
  leaderChanged(): void {
    this.pending?.respond("NOT_LEADER_OR_FOLLOWER");
  }

  private begin(work: (pending: Pending) => void): Promise<VoterResponse> {
    const { promise, resolve } = Promise.withResolvers<VoterResponse>();
    const { clock, settings } = this.host;
    let cancel: Cancel = () => {};
    const pending: Pending = {
      lastOffset: null,
      respond: (error, message) => {
        cancel();
        if (this.pending === pending) this.pending = null;
        resolve(respond(error, message));
      },
    };
    cancel = clock.after(settings.requestTimeoutMs, () => pending.respond("REQUEST_TIMED_OUT"));
    this.pending = pending;
    work(pending);
    return promise;
  }

  private validateLeader(clusterId: string | null): VoterResponse | null {
    const { host } = this;
    if (!isOurCluster(host, clusterId)) {
      const why = `The given id "${clusterId}" doesn't match the cluster id "${host.clusterId}"`;
      return respond("INCONSISTENT_CLUSTER_ID", why);
    }
    const error = leaderOnly(host, host.state.epoch);
    return error === null ? null : respond(error);
  }

  /** The voter's endpoint on the listener that this quorum uses. */
  private ownListener(listeners: readonly Listener[]): HostAndPort | null {
    return listeners.find(({ name }) => name === this.host.listenerName) ?? null;
  }
}

const busy = "Request timed out waiting for leader to handle previous voter change request";

function respond(error: ErrorName, message: string | null = null): VoterResponse {
  return { throttleTimeMs: 0, errorCode: code(error), errorMessage: message };
}

const isValidKey = ({ id, directoryId }: ReplicaKey): boolean => id >= 0 && directoryId !== ZERO_UUID;

const plainEndpoints = (listeners: readonly Listener[]): Endpoint[] =>
  listeners.map(({ name, host, port }) => ({ name, host, port }));

/** As Java's `Endpoints.toString`. */
function endpointsText(listeners: readonly Listener[]): string {
  const entries = listeners.map(({ name, host, port }) => `ListenerName(${name})=${host}/<unresolved>:${port}`);
  return `Endpoints(endpoints={${entries.join(", ")}})`;
}
