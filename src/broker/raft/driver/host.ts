/** The driver's interface for the components that exchange requests with other replicas. */
import type { Clock, Disk, Logger, Random } from "../../../../base/ports.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import type { Message, RequestOf } from "../../../../protocol/message.ts";
import type { Log } from "../../../../storage/log/log.ts";
import type { Endpoint, RaftEvent, RaftState } from "../state.ts";
import { votersOf } from "../voters.ts";
import type { LogDiskSpace } from "./disk-space.ts";
import type { Snapshots } from "./snapshots.ts";

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** Nothing listens at the address, so the peer's process is dead. */
export class ConnectionRefusedError extends Error {
  override readonly name = "ConnectionRefusedError";
}

/** The peer did not respond in time. Its host may be down or partitioned. */
export class RequestTimeoutError extends Error {
  override readonly name = "RequestTimeoutError";
}

/** Sends requests to the controller listeners of other nodes. */
export interface RaftNetwork {
  /**
   * Rejects if no response arrives, with RequestTimeoutError after a timeout. The request may still have been
   * processed, unless the error is ConnectionRefusedError.
   */
  send<Request, Response>(
    to: HostAndPort,
    message: Message<Request, Response>,
    request: RequestOf<Request>,
  ): Promise<Response>;
}

export interface QuorumTimes {
  /** `controller.quorum.election.timeout.ms` */
  readonly electionTimeoutMs: number;
  /** `controller.quorum.fetch.timeout.ms` */
  readonly fetchTimeoutMs: number;
  /** `controller.quorum.election.backoff.max.ms` */
  readonly electionBackoffMaxMs: number;
  /** `controller.quorum.retry.backoff.ms` */
  readonly retryBackoffMs: number;
  /** `controller.quorum.request.timeout.ms` */
  readonly requestTimeoutMs: number;
  /** `controller.quorum.auto.join.enable`: a controller adds itself to the voter set. */
  readonly autoJoin: boolean;
  /** `controller.quorum.fetch.max.bytes`, `controller.quorum.fetch.snapshot.max.bytes` */
  readonly fetchMaxBytes: number;
  readonly fetchSnapshotMaxBytes: number;
}

export interface RaftHost {
  readonly clusterId: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly path: string;
  readonly settings: QuorumTimes;
  readonly network: RaftNetwork;
  readonly bootstrapServers: readonly HostAndPort[];
  /** The name of the listener for requests between controllers. */
  readonly listenerName: string;
  readonly canBecomeVoter: boolean;
  readonly log: Log;
  readonly snapshots: Snapshots;
  readonly diskSpace: LogDiskSpace;
  readonly state: RaftState;
  readonly isClosed: boolean;
  handle(event: RaftEvent): void;
  /** Runs once all pending effects are performed, so that the log matches the state. Runs at once if there are none. */
  whenIdle(run: () => void): void;
  onFatal(error: unknown): void;
}

export function isOurCluster({ clusterId }: RaftHost, requested: string | null): boolean {
  return requested === null || requested === clusterId;
}

/** The error for a request to the leader of `epoch`; null if this replica is that leader. */
export function leaderOnly({ state, isClosed }: RaftHost, epoch: number): ErrorName | null {
  if (epoch < state.epoch) return "FENCED_LEADER_EPOCH";
  if (epoch > state.epoch) return "UNKNOWN_LEADER_EPOCH";
  if (state.role.name !== "leader") return "NOT_LEADER_OR_FOLLOWER";
  return isClosed ? "BROKER_NOT_AVAILABLE" : null;
}

/** Resolves to the result of `run`, which is called once all pending effects are performed. */
export function whenIdle<Result>(host: RaftHost, run: () => Result | Promise<Result>): Promise<Result> {
  if (host.diskSpace.isAwaited) {
    return Promise.reject(new KafkaError("KAFKA_STORAGE_ERROR", "The disk of the metadata log is full."));
  }
  return new Promise((resolve, reject) => {
    host.whenIdle(() => {
      try {
        resolve(run());
      } catch (error) {
        reject(error);
      }
    });
  });
}

/** The addresses of the quorum's nodes, from the voter set or from requests and responses. */
export class Addresses {
  private readonly learned = new Map<number, HostAndPort>();
  /** An address that a leader announced, and that has failed since. */
  private failed: HostAndPort | null = null;

  learn(nodeId: number, { host, port }: HostAndPort): void {
    this.learned.set(nodeId, { host, port });
  }

  /** Prefers the address that the leader announced to the one in the voter set. Null if neither is known. */
  ofLeader(host: RaftHost, nodeId: number): HostAndPort | null {
    const learned = nodeId === host.state.self.id ? null : this.learned.get(nodeId);
    const hasFailed = learned != null && this.failed !== null && isSameAddress(learned, this.failed);
    return hasFailed ? (listed(host, nodeId) ?? learned) : (learned ?? listed(host, nodeId));
  }

  /**
   * A leader may announce a wrong address, so after a failure its two addresses are tried in turn. Returns true if the
   * one in the voter set is still to be tried.
   */
  leaderFailed(host: RaftHost, address: HostAndPort): boolean {
    const { leaderId } = host.state;
    const inVoterSet = leaderId === null ? null : listed(host, leaderId);
    this.failed = inVoterSet === null || isSameAddress(inVoterSet, address) ? null : address;
    return this.failed !== null;
  }

  /** Prefers the voter set, as Apache Kafka does: an address from the node's time as leader may be outdated. */
  ofVoter(host: RaftHost, nodeId: number): HostAndPort | null {
    return listed(host, nodeId) ?? this.learned.get(nodeId) ?? null;
  }

  /** The other nodes that may know the leader. The leader itself is among them only if there is no other. */
  ofOthers(host: RaftHost, leader: HostAndPort | null): readonly HostAndPort[] {
    const { self } = host.state;
    const own = this.ofVoter(host, self.id);
    const voters = votersOf(host.state).flatMap(({ id }) => (id === self.id ? null : this.ofVoter(host, id)) ?? []);
    const others = host.bootstrapServers.filter((each) => own === null || !isSameAddress(each, own));
    const all = [...voters, ...others].filter(
      (each, at, list) => list.findIndex((one) => isSameAddress(one, each)) === at,
    );
    const better = all.filter((each) => leader === null || !isSameAddress(each, leader));
    return better.length > 0 ? better : all;
  }
}

export const isSameAddress = (one: HostAndPort, other: HostAndPort): boolean =>
  one.host === other.host && one.port === other.port;

function listed({ state, listenerName }: RaftHost, nodeId: number): HostAndPort | null {
  if (nodeId === state.self.id) return listenerOf(state.endpoints, listenerName);
  const voter = votersOf(state).find(({ id }) => id === nodeId);
  return listenerOf(voter?.endpoints ?? [], listenerName);
}

function listenerOf(endpoints: readonly Endpoint[], name: string): HostAndPort | null {
  return endpoints.find((endpoint) => endpoint.name === name) ?? endpoints[0] ?? null;
}
