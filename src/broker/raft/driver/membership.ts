/**
 * Keeps this node's entry in the voter set current (KIP-853). A voter reports its endpoints and supported versions.
 * With auto-join, a controller that is not a voter adds itself. If its disk was replaced, it first removes the voter
 * with its old directory id.
 */
import type { Cancel } from "../../../../base/ports.ts";
import { AddRaftVoter } from "../../../../protocol/generated/add-raft-voter.ts";
import { RemoveRaftVoter } from "../../../../protocol/generated/remove-raft-voter.ts";
import { UpdateRaftVoter } from "../../../../protocol/generated/update-raft-voter.ts";
import { isVoter, kraftVersionOf, needsUpdate, ownVoter, votersOf } from "../voters.ts";
import type { RaftClient } from "./client.ts";
import type { HostAndPort, RaftHost } from "./host.ts";
import type { VoterRequests } from "./voter-requests.ts";

/** The first AddRaftVoter version with `ackWhenCommitted` (KIP-1186). */
const ACK_WHEN_WRITTEN_FROM = 1;

export class Membership {
  private readonly host: RaftHost;
  private readonly client: RaftClient;
  private readonly leaderAddress: () => HostAndPort | null;
  private readonly voterRequests: VoterRequests;
  private cancel: Cancel = () => {};
  private busy = false;
  /** The last epoch whose leader has received this static voter's update. */
  private updatedEpoch = -1;

  constructor(
    host: RaftHost,
    client: RaftClient,
    leaderAddress: () => HostAndPort | null,
    voterRequests: VoterRequests,
  ) {
    this.voterRequests = voterRequests;
    this.host = host;
    this.client = client;
    this.leaderAddress = leaderAddress;
  }

  /** Checks once every fetch timeout, as Apache Kafka does. */
  start(): void {
    this.cancel = this.host.clock.after(this.host.settings.fetchTimeoutMs, () => {
      if (this.host.isClosed) return;
      this.check();
      this.start();
    });
  }

  close(): void {
    this.cancel();
  }

  private check(): void {
    const { host } = this;
    const { role } = host.state;
    const leader = this.leaderAddress();
    const hasLeader = role.name === "follower" ? role.hasFetched : role.name === "leader";
    if (this.busy || leader === null || !hasLeader) return;
    const sent = this.send(leader);
    if (sent === null) return;
    this.busy = true;
    const done = () => {
      this.busy = false;
    };
    sent.then(done, (error) => {
      done();
      if (!host.isClosed) host.logger.debug(`Failed to send this voter's details to the leader: ${error}`);
    });
  }

  private send(leader: HostAndPort): Promise<void> | null {
    const { state, settings, canBecomeVoter } = this.host;
    const voters = votersOf(state);
    const level = kraftVersionOf(state);
    if (state.role.name === "leader" && (level < 1 || !isVoter(voters, state.self))) return null;
    if (isVoter(voters, state.self)) {
      const isOutdated = level >= 1 ? needsUpdate(voters, ownVoter(state)) : this.updatedEpoch !== state.epoch;
      return isOutdated ? this.update(leader) : null;
    }
    if (level < 1 || !canBecomeVoter || !settings.autoJoin) return null;
    const former = voters.find(({ id }) => id === state.self.id);
    return former === undefined ? this.add(leader) : this.remove(leader, former.directoryId);
  }

  private async update(leader: HostAndPort): Promise<void> {
    const { host, client } = this;
    const { epoch, self } = host.state;
    const { endpoints, kraftVersions } = ownVoter(host.state);
    const request = {
      clusterId: host.clusterId,
      currentLeaderEpoch: epoch,
      voterId: self.id,
      voterDirectoryId: self.directoryId,
      listeners: endpoints.map((endpoint) => ({ ...endpoint })),
      kRaftVersionFeature: { minSupportedVersion: kraftVersions[0], maxSupportedVersion: kraftVersions[1] },
    };
    if (host.state.role.name === "leader") return void (await this.voterRequests.update(request));
    const response = await host.network.send(leader, UpdateRaftVoter, request);
    if (response.errorCode === 0) this.updatedEpoch = epoch;
    const { leaderId, leaderEpoch, host: name, port } = response.currentLeader;
    const endpoint = leaderId < 0 || name === "" ? [] : [{ nodeId: leaderId, host: name, port }];
    if (leaderEpoch >= 0) host.whenIdle(() => client.onCurrentLeader({ leaderId, leaderEpoch }, endpoint));
  }

  private async add(leader: HostAndPort): Promise<void> {
    const { host } = this;
    const { self, endpoints } = host.state;
    host.logger.info("Sending AddRaftVoter to join the quorum");
    const response = await host.network.send(leader, AddRaftVoter, (version) => ({
      clusterId: host.clusterId,
      timeoutMs: host.settings.requestTimeoutMs,
      voterId: self.id,
      voterDirectoryId: self.directoryId,
      listeners: endpoints.map((endpoint) => ({ ...endpoint })),
      // Older versions respond only after the commit. That cannot deadlock, because fetches continue independently.
      ackWhenCommitted: version < ACK_WHEN_WRITTEN_FROM,
    }));
    if (response.errorCode !== 0) throw new Error(response.errorMessage ?? `error ${response.errorCode}`);
  }

  private async remove(leader: HostAndPort, voterDirectoryId: string): Promise<void> {
    const { host } = this;
    const voterId = host.state.self.id;
    host.logger.info(`Sending RemoveRaftVoter for this node's previous directory id ${voterDirectoryId}`);
    const request = { clusterId: host.clusterId, voterId, voterDirectoryId };
    const response = await host.network.send(leader, RemoveRaftVoter, request);
    if (response.errorCode !== 0) throw new Error(response.errorMessage ?? `error ${response.errorCode}`);
  }
}
