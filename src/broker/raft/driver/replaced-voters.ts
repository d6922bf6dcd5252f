/**
 * Finds the voters whose nodes run with a new directory id. A restarted replica waits for every voter's request for
 * votes (see restart.ts), and such a voter never sends one.
 */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code } from "../../../../protocol/errors.ts";
import type { VoteResponse } from "../../../../protocol/generated/vote.ts";
import { awaitedVoters, RESTART_TIMEOUTS } from "../restart.ts";
import type { ReplicaKey, VoteRequest } from "../state.ts";
import { votersOf } from "../voters.ts";
import type { Addresses, HostAndPort, RaftHost } from "./host.ts";

type SendVote = (address: HostAndPort, to: ReplicaKey, request: VoteRequest) => Promise<VoteResponse>;

export class ReplacedVoters {
  private readonly host: RaftHost;
  private readonly addresses: Addresses;
  private readonly send: SendVote;
  /** By outdated directory id: when its node first responded with another one, on the monotonic clock. */
  private readonly sinceMs = new Map<string, number>();
  private searchedMs = -Infinity;

  constructor(host: RaftHost, addresses: Addresses, send: SendVote) {
    this.addresses = addresses;
    this.host = host;
    this.send = send;
  }

  /**
   * INVALID_VOTER_KEY also comes from another node at that address, which says nothing about the voter's log. The
   * response has no node id, so the pre-vote is sent again without a directory id. Only the right node accepts that.
   */
  async onInvalidKey(address: HostAndPort, request: VoteRequest): Promise<void> {
    if (!this.isOfInterest(request)) return;
    const errorCode = await this.errorFrom(address, { id: request.to.id, directoryId: ZERO_UUID }, request);
    if (errorCode === 0) this.host.whenIdle(() => this.onReplaced(request.to));
  }

  onValidKey({ directoryId }: ReplicaKey): void {
    this.sinceMs.delete(directoryId);
  }

  /**
   * Looks for the awaited voters at all known addresses. It is for a silent voter, whose node may have a new address
   * too, and for a replica that sends no pre-votes because it has not read yet that it is a voter.
   */
  search(): void {
    const { host } = this;
    const { state, clock, settings } = host;
    const awaited = awaitedVoters(state);
    if (awaited.length === 0 || clock.ticksMs() - this.searchedMs < settings.electionTimeoutMs) return;
    this.searchedMs = clock.ticksMs();
    const { self: from, epoch, log: logEnd } = state;
    for (const to of votersOf(state)) {
      const request: VoteRequest = { type: "voteRequest", from, epoch, to, logEnd, preVote: true };
      if (!awaited.includes(to.id) || !this.isOfInterest(request)) continue;
      for (const address of this.addresses.ofOthers(host, null)) {
        void this.errorFrom(address, to, request).then((errorCode) =>
          errorCode === code("INVALID_VOTER_KEY") ? this.onInvalidKey(address, request) : undefined,
        );
      }
    }
  }

  /** Only a pre-vote is sent again, because it binds no voter. The votes in the responses are not counted. */
  private isOfInterest({ preVote, to }: VoteRequest): boolean {
    const { state, isClosed } = this.host;
    return preVote && to.directoryId !== ZERO_UUID && state.restart !== undefined && !isClosed;
  }

  /** Null if the request has failed. The next pre-vote tries again. */
  private errorFrom(address: HostAndPort, to: ReplicaKey, request: VoteRequest): Promise<number | null> {
    return this.send(address, to, request).then(
      ({ errorCode, topics }) => (errorCode === 0 ? (topics[0]?.partitions[0]?.errorCode ?? null) : errorCode),
      () => null,
    );
  }

  /**
   * This replica's voter set may be outdated, and the node a voter again, with a better log than any other. So the
   * node first gets the time in which every running voter asks for votes.
   */
  private onReplaced(voter: ReplicaKey): void {
    const { host } = this;
    const nowMs = host.clock.ticksMs();
    const sinceMs = this.sinceMs.getOrInsert(voter.directoryId, nowMs);
    const waitMs = RESTART_TIMEOUTS * host.settings.electionTimeoutMs;
    if (nowMs - sinceMs >= waitMs) host.handle({ type: "voterReplaced", voter });
  }
}
