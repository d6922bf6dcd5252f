/** Sends Vote, BeginQuorumEpoch and EndQuorumEpoch requests. Any response may reveal a leader or a higher epoch. */
import { code, errorName } from "../../../../protocol/errors.ts";
import { BeginQuorumEpoch, type BeginQuorumEpochResponse } from "../../../../protocol/generated/begin-quorum-epoch.ts";
import { EndQuorumEpoch } from "../../../../protocol/generated/end-quorum-epoch.ts";
import { Vote, type VoteResponse } from "../../../../protocol/generated/vote.ts";
import type { ReplicaKey, VoteRequest } from "../state.ts";
import { votersOf } from "../voters.ts";
import { ElectionWatch } from "./election-watch.ts";
import type { Addresses, HostAndPort, RaftHost } from "./host.ts";
import { ReplacedVoters } from "./replaced-voters.ts";
import { METADATA_TOPIC } from "./server.ts";

const partitionIndex = 0;

const PRE_VOTE_RETRY_MS = 100;

interface CurrentLeader {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

export class RaftClient {
  private readonly host: RaftHost;
  private readonly addresses: Addresses;
  readonly election: ElectionWatch;
  /** The epoch for which BeginQuorumEpoch is being sent. */
  private announcedEpoch = -1;
  /** Outdated directory ids of voters, each of which is logged once. */
  private readonly replaced = new Set<string>();
  readonly replacedVoters: ReplacedVoters;

  constructor(host: RaftHost, addresses: Addresses) {
    this.host = host;
    this.addresses = addresses;
    this.election = new ElectionWatch(host, addresses);
    this.replacedVoters = new ReplacedVoters(host, addresses, (address, to, request) =>
      host.network.send(address, Vote, this.voteRequest(to, request)),
    );
  }

  /** Retries until the voter responds or the election ends. */
  requestVote(to: ReplicaKey, request: VoteRequest): void {
    const { host } = this;
    const wanted = request.preVote ? "prospective" : "candidate";
    const isWanted = (): boolean =>
      !host.isClosed && host.state.role.name === wanted && host.state.epoch === request.epoch;
    const address = this.addresses.ofVoter(host, to.id);
    if (address === null || !isWanted()) return;
    const retry = (): void => {
      this.election.record(to.id, "silent");
      this.replacedVoters.search();
      host.clock.after(host.settings.retryBackoffMs, () => this.requestVote(to, request));
    };
    host.network
      .send(address, Vote, this.voteRequest(to, request))
      .then((response) => host.whenIdle(() => this.onVoteResponse(address, to, request, response)), retry);
  }

  private voteRequest(to: ReplicaKey, { from, epoch, logEnd, preVote }: VoteRequest) {
    const partition = {
      partitionIndex,
      replicaEpoch: epoch,
      replicaId: from.id,
      replicaDirectoryId: from.directoryId,
      voterDirectoryId: to.directoryId,
      lastOffsetEpoch: logEnd.epoch,
      lastOffset: logEnd.offset,
      preVote,
    };
    const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }];
    return { clusterId: this.host.clusterId, voterId: to.id, topics };
  }

  private onVoteResponse(address: HostAndPort, to: ReplicaKey, request: VoteRequest, response: VoteResponse): void {
    const { host } = this;
    const { preVote } = request;
    const result = response.topics[0]?.partitions[0];
    if (response.errorCode !== 0 || result === undefined) {
      // the network layer logs the cause
      host.logger.debug(`Vote request to voter ${to.id} failed: ${errorName(response.errorCode)}`);
      return;
    }
    this.onCurrentLeader(result, response.nodeEndpoints);
    if (result.errorCode === code("INVALID_VOTER_KEY")) {
      this.election.record(to.id, "replaced");
      void this.replacedVoters.onInvalidKey(address, request);
    }
    if (result.errorCode !== 0) return;
    this.replacedVoters.onValidKey(to);
    const { leaderEpoch: epoch, voteGranted: granted } = result;
    this.election.record(to.id, granted ? "granted" : "refused");
    const leaderId = result.leaderId < 0 ? null : result.leaderId;
    host.handle({ type: "voteReply", from: to.id, epoch, leaderId, granted, preVote });
    // A voter that still follows the leader rejects a pre-vote. If the leader is dead, it will notice soon.
    if (preVote && !granted) host.clock.after(PRE_VOTE_RETRY_MS, () => this.requestVote(to, request));
  }

  /** Processes the leader and epoch that a response reports. */
  onCurrentLeader({ leaderId, leaderEpoch: epoch }: CurrentLeader, endpoints: readonly NodeAddress[]): void {
    const { host } = this;
    if (leaderId >= 0 && epoch >= host.state.epoch) {
      const endpoint = endpoints.find(({ nodeId }) => nodeId === leaderId);
      if (endpoint !== undefined) this.addresses.learn(leaderId, endpoint);
    }
    host.handle({ type: "leaderFound", epoch, leaderId: leaderId < 0 ? null : leaderId });
  }

  /** Announces this leader to the voters, and again every half fetch timeout to those that have not fetched. */
  beginQuorumEpoch(epoch: number): void {
    if (this.announcedEpoch === epoch) return;
    this.announcedEpoch = epoch;
    this.announceEpoch(epoch);
  }

  private announceEpoch(epoch: number): void {
    const { host } = this;
    const { state, clock, settings } = host;
    const { role } = state;
    if (role.name !== "leader" || state.epoch !== epoch || host.isClosed) return;
    const intervalMs = settings.fetchTimeoutMs / 2;
    for (const { id, directoryId } of votersOf(state)) {
      if (id === state.self.id) continue;
      const progress = role.progress.find((each) => each.id === id && each.directoryId === directoryId);
      const isFetching = progress !== undefined && clock.nowMs() - progress.lastFetchMs < intervalMs;
      if (!isFetching) this.sendBeginQuorumEpoch({ id, directoryId }, epoch);
    }
    clock.after(intervalMs, () => this.announceEpoch(epoch));
  }

  private sendBeginQuorumEpoch(to: ReplicaKey, leaderEpoch: number): void {
    const { host } = this;
    const address = this.addresses.ofVoter(host, to.id);
    if (address === null) return;
    this.announceAt(address, to, leaderEpoch).then(
      (response) => host.whenIdle(() => this.onBeginQuorumEpochResponse(to, response)),
      () => {}, // repeated after half the fetch timeout
    );
  }

  private announceAt(address: HostAndPort, to: ReplicaKey, leaderEpoch: number): Promise<BeginQuorumEpochResponse> {
    const { host } = this;
    const partition = { partitionIndex, voterDirectoryId: to.directoryId, leaderId: host.state.self.id, leaderEpoch };
    const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }];
    const request = { clusterId: host.clusterId, voterId: to.id, topics, leaderEndpoints: this.ownEndpoints() };
    return host.network.send(address, BeginQuorumEpoch, request);
  }

  /**
   * For the leader: whether that voter responds at the address. It uses BeginQuorumEpoch, which names the voter, so
   * that the port of a broker or of another controller does not pass.
   */
  async reaches(voter: ReplicaKey, address: HostAndPort): Promise<boolean> {
    const response = await this.announceAt(address, voter, this.host.state.epoch).catch(() => null);
    return response?.errorCode === 0 && response.topics[0]?.partitions[0]?.errorCode === 0;
  }

  private onBeginQuorumEpochResponse(to: ReplicaKey, response: BeginQuorumEpochResponse): void {
    const result = response.topics[0]?.partitions[0];
    if (result !== undefined) this.onCurrentLeader(result, response.nodeEndpoints);
    if (result?.errorCode !== code("INVALID_VOTER_KEY") || this.replaced.has(to.directoryId)) return;
    this.replaced.add(to.directoryId);
    const remedy = "remove that voter, then add the controller again";
    this.host.logger.warn(`Voter ${to.id} no longer has directory id ${to.directoryId}: ${remedy}`);
  }

  /** Resolves when the request to every other voter has completed or failed. */
  async endQuorumEpoch(leaderEpoch: number, successors: readonly ReplicaKey[]): Promise<void> {
    const { host } = this;
    const leaderId = host.state.self.id;
    const partition = {
      partitionIndex,
      leaderId,
      leaderEpoch,
      preferredSuccessors: successors.map(({ id }) => id),
      preferredCandidates: successors.map(({ id, directoryId }) => {
        return { candidateId: id, candidateDirectoryId: directoryId };
      }),
    };
    const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }];
    const request = { clusterId: host.clusterId, topics, leaderEndpoints: this.ownEndpoints() };
    const sent = successors.map(async ({ id }) => {
      const address = this.addresses.ofVoter(host, id);
      if (address === null) return;
      const response = await host.network.send(address, EndQuorumEpoch, request);
      const result = response.topics[0]?.partitions[0];
      if (result !== undefined) host.whenIdle(() => this.onCurrentLeader(result, response.nodeEndpoints));
    });
    await Promise.allSettled(sent);
  }

  private ownEndpoints() {
    return this.host.state.endpoints.map(({ name, host, port }) => ({ name, host, port }));
  }
}

export interface NodeAddress extends HostAndPort {
  readonly nodeId: number;
}
