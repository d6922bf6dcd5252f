/**
 * Fetches the metadata log from the leader (KIP-595), one request at a time, from the local log end offset. A
 * controller fsyncs the fetched records before its next request, because the leader counts a voter's fetch offset as
 * durable. If the leader is unknown or does not respond, the fetch goes to another node, which may name the leader. A
 * log that is too far behind is replaced by the leader's snapshot (KIP-630), fetched in chunks.
 */

import { AssertionError } from "../../../../base/assert.ts";
import { type Cancel, DiskError } from "../../../../base/ports.ts";
import { ResponseSize } from "../../../../base/response-size.ts";
import { code, errorName, KafkaError } from "../../../../protocol/errors.ts";
import { Fetch, type FetchResponse, type PartitionData } from "../../../../protocol/generated/fetch.ts";
import { FetchSnapshot, type FetchSnapshotResponse } from "../../../../protocol/generated/fetch-snapshot.ts";
import type { Message } from "../../../../protocol/message.ts";
import { isDiskFull } from "../../../../storage/files/disk-full.ts";
import type { Since, VoterSet } from "../state.ts";
import { decodeBatches, decodeControl, wholeBatches } from "./batches.ts";
import type { RaftClient } from "./client.ts";
import { fetchRequest } from "./fetch-request.ts";
import {
  type Addresses,
  ConnectionRefusedError,
  type HostAndPort,
  isSameAddress,
  type RaftHost,
  RequestTimeoutError,
} from "./host.ts";
import { type CommittedRecord, judge, judgeSuccessor, LeaderCheck } from "./leader-check.ts";
import { truncationPoint } from "./lineage.ts";
import { readHistories } from "./load.ts";
import { METADATA_TOPIC } from "./server.ts";
import { SnapshotDownload } from "./snapshot-download.ts";

/** How long the leader may park a fetch without new records, as in Apache Kafka. */
const MAX_WAIT_MS = 500;
/** The backoff while the disk is full. The leader resends the same records for every attempt. */
const FULL_DISK_MS = 500;

export class Fetcher {
  private readonly host: RaftHost;
  private readonly addresses: Addresses;
  private readonly client: RaftClient;
  private readonly staticVoters: VoterSet;
  /** A request is in flight, or its records are being written. */
  private busy = false;
  private cancelBackoff: Cancel = () => {};
  /** Consecutive failed requests. */
  private failures = 0;
  /** How many other nodes may fail before the leader is tried again. */
  private othersLeft = 0;
  /** Null while this replica is not a follower. */
  private followedEpoch: number | null = null;
  /** The last request. Abandoning it has no effect once it has a response. */
  private sent: { readonly target: HostAndPort; abandon(): void } | null = null;
  /** The round-robin position among the nodes that may know the leader. */
  private turn = 0;
  private download: SnapshotDownload | null = null;
  private readonly leaderCheck: LeaderCheck | null;
  /** A follower gives up its leader if a response takes longer than the fetch timeout, as a large one can. */
  private readonly responseSize: ResponseSize;

  constructor(
    host: RaftHost,
    addresses: Addresses,
    client: RaftClient,
    staticVoters: VoterSet,
    committedOffset?: number,
  ) {
    this.leaderCheck = committedOffset === undefined ? null : new LeaderCheck(host, committedOffset);
    this.responseSize = new ResponseSize(host.settings.fetchTimeoutMs / 2);
    this.host = host;
    this.addresses = addresses;
    this.client = client;
    this.staticVoters = staticVoters;
  }

  close(): void {
    this.cancelBackoff();
    this.download?.abandon();
  }

  /** Sends the next request if none is in flight. Called after every event, once its effects are performed. */
  pump(): void {
    const { host } = this;
    if (host.isClosed) return;
    if (host.state.role.name !== "follower") this.followedEpoch = null;
    else if (host.state.epoch !== this.followedEpoch) this.onNewLeader();
    if (this.busy) return;
    const target = this.target();
    if (target === null) return;
    this.busy = true;
    const { epoch } = host.state;
    const isLoading = this.download !== null && this.download.epoch === epoch && this.isLeader(target);
    if (!isLoading) this.dropDownload();
    const request = isLoading ? this.fetchSnapshot(target) : this.fetchRecords(target);
    request.then(
      () => this.done(true),
      (error) => {
        if (host.isClosed) return;
        if (isDiskFull(error)) {
          this.dropDownload();
          host.diskSpace.update(false);
        } else if (error instanceof AssertionError || error instanceof DiskError) return host.onFatal(error);
        host.logger.debug(`The metadata fetch from ${target.host}:${target.port} failed: ${error}`);
        // `leaderFailed` may change the leader's address, so the target is compared with it first.
        const wasLeader = this.isLeader(target);
        const hasOtherAddress = wasLeader && this.addresses.leaderFailed(host, target);
        if (error instanceof ConnectionRefusedError && wasLeader && !hasOtherAddress)
          host.handle({ type: "leaderGone", epoch });
        this.othersLeft = this.othersToTry(wasLeader && this.leader !== null, error);
        this.done(false);
      },
    );
  }

  /**
   * The next fetch goes to the new leader at once, as in Apache Kafka. A request to a silent node lasts as long as the
   * fetch timeout, so a follower that waited for one could give up every new leader without having fetched from it.
   */
  private onNewLeader(): void {
    this.followedEpoch = this.host.state.epoch;
    this.failures = 0;
    if (this.sent !== null && !this.isLeader(this.sent.target)) this.sent.abandon();
  }

  /** Resolves with null if the request is abandoned. Its response or failure is then ignored. */
  private send<Request, Response>(
    target: HostAndPort,
    message: Message<Request, Response>,
    request: Request,
  ): Promise<Response | null> {
    return new Promise((resolve, reject) => {
      this.sent = { target, abandon: () => resolve(null) };
      this.host.network.send(target, message, request).then(resolve, reject);
    });
  }

  private done(succeeded: boolean): void {
    this.busy = false;
    this.failures = succeeded ? 0 : this.failures + 1;
    const { host } = this;
    // A follower fetches again at once, because the leader parks the request until it has new records.
    if (succeeded && host.state.role.name === "follower") host.whenIdle(() => this.pump());
    else this.backOff();
  }

  private backOff(): void {
    const { host } = this;
    this.busy = true;
    const pauseMs = host.diskSpace.isFull ? FULL_DISK_MS : host.settings.retryBackoffMs;
    this.cancelBackoff = host.clock.after(pauseMs, () => {
      this.busy = false;
      host.whenIdle(() => this.pump());
    });
  }

  /**
   * A leader that timed out would take as long again, so the other nodes come first, until one responds. After another
   * failure the first retry goes to the leader, because a refused connection shows that its process is dead. Then
   * attempts alternate.
   */
  private othersToTry(wasLeader: boolean, error: unknown): number {
    if (!wasLeader) return this.failures === 0 ? 0 : Math.max(0, this.othersLeft - 1);
    return error instanceof RequestTimeoutError ? this.otherNodes().length : Math.min(1, this.failures);
  }

  /** Without a leader, attempts go to the other nodes in turn. */
  private target(): HostAndPort | null {
    const { role } = this.host.state;
    const { leader } = this;
    if (leader !== null && (this.failures === 0 || this.othersLeft === 0)) return leader;
    const others = role.name === "follower" || role.name === "unattached" ? this.otherNodes() : [];
    return others.length === 0 ? leader : (others[this.turn++ % others.length] as HostAndPort);
  }

  private get leader(): HostAndPort | null {
    const { role, leaderId } = this.host.state;
    return role.name === "follower" && leaderId !== null ? this.addresses.ofLeader(this.host, leaderId) : null;
  }

  private isLeader(target: HostAndPort): boolean {
    const { leader } = this;
    return leader !== null && isSameAddress(leader, target);
  }

  private otherNodes(): readonly HostAndPort[] {
    return this.addresses.ofOthers(this.host, this.leader);
  }

  private async fetchRecords(target: HostAndPort): Promise<void> {
    const { host } = this;
    const { log, epoch, self, highWatermark, role } = host.state;
    const check = this.leaderCheck;
    if (check !== null && role.name === "follower" && check.passedEpoch !== epoch)
      return this.checkLeader(check, target);
    const fetch = { from: self, epoch, position: log, highWatermark: highWatermark ?? -1, maxWaitMs: MAX_WAIT_MS };
    const maxBytes = Math.min(host.settings.fetchMaxBytes, this.responseSize.bytes);
    const sentMs = host.clock.ticksMs();
    const response = await this.send(target, Fetch, { ...fetchRequest(host, fetch), maxBytes });
    this.measure(response?.responses[0]?.partitions[0]?.records, sentMs);
    if (response !== null) await this.idle(() => this.fetched(response, epoch, log.offset));
  }

  private measure(records: Uint8Array | null | undefined, sentMs: number): void {
    this.responseSize.received(records?.length ?? 0, this.host.clock.ticksMs() - sentMs);
  }

  /** Takes the place of the first fetch from a new leader. If the leader fails, this never resolves. */
  private async checkLeader(check: LeaderCheck, target: HostAndPort): Promise<void> {
    const { host } = this;
    const { epoch } = host.state;
    const own = check.lastCommitted();
    if (own === null) {
      check.passedEpoch = epoch;
      return this.fetchRecords(target);
    }
    const successor = check.successorOf(own);
    const compare = async (
      record: CommittedRecord,
      judgeResponse: typeof judge,
      onPassed: () => void | Promise<void>,
    ) => {
      const response = await this.send(target, Fetch, check.request(record, epoch));
      if (response === null) return;
      await this.idle(() => {
        const data = this.fromLeader(response, epoch);
        if (data === null) return undefined;
        const verdict = judgeResponse(record, data);
        if (verdict === "unclear") throw new Error("the leader's log cannot be compared yet");
        return verdict === "lacks" ? this.stopNode(check) : onPassed();
      });
    };
    const pass = (): void => {
      check.passedEpoch = epoch;
    };
    await compare(own, judge, successor === null ? pass : () => compare(successor, judgeSuccessor, pass));
  }

  private stopNode(check: LeaderCheck): Promise<never> {
    this.host.onFatal(check.failure(this.leader));
    return new Promise(() => {});
  }

  private idle(run: () => void | Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.host.whenIdle(() => {
        Promise.resolve().then(run).then(resolve, reject);
      });
    });
  }

  /** Processes the response only if the epoch and the log end offset are still those of the request. */
  private fetched(response: FetchResponse, epoch: number, offset: number): void | Promise<void> {
    const data = this.fromLeader(response, epoch);
    // A fetch that was sent to find the leader may have reached it before it was checked.
    const isChecked = this.leaderCheck === null || this.leaderCheck.passedEpoch === epoch;
    if (data !== null && isChecked && this.host.state.log.offset === offset) return this.applyResponse(data, epoch);
  }

  /** Null unless this replica follows the leader of `epoch`, and the response is that leader's. */
  private fromLeader(response: FetchResponse, epoch: number): PartitionData | null {
    const { host } = this;
    const data = response.responses[0]?.partitions[0];
    if (response.errorCode !== 0 || data === undefined) {
      throw new Error(`rejected with ${errorName(response.errorCode)}`);
    }
    this.client.onCurrentLeader(data.currentLeader, response.nodeEndpoints);
    const { state } = host;
    const isOurs = state.role.name === "follower" && state.epoch === epoch;
    if (data.errorCode !== 0) {
      const isKnown = leadershipErrors.has(data.errorCode) && state.role.name === "follower";
      if (isKnown && (state.epoch !== epoch || this.failures > 0)) return null;
      throw new Error(`rejected with ${errorName(data.errorCode)}`);
    }
    return isOurs && data.currentLeader.leaderEpoch === epoch ? data : null;
  }

  private applyResponse(data: PartitionData, epoch: number): void | Promise<void> {
    const { host } = this;
    const { divergingEpoch, snapshotId, records, highWatermark } = data;
    // The local log ends in uncommitted records of an epoch after the snapshot's. They must be truncated before it can
    // load.
    const isOlder = snapshotId.epoch >= 0 && snapshotId.epoch < host.state.log.epoch;
    if (divergingEpoch.epoch >= 0 || isOlder) {
      const { epoch: endEpoch, endOffset } = isOlder ? snapshotId : divergingEpoch;
      const end = { epoch: endEpoch, offset: endOffset };
      const at = truncationPoint(host.log, host.snapshots, end);
      const check = this.leaderCheck;
      if (check !== null && at.offset < check.committedOffset) return this.stopNode(check);
      if (at.offset < (host.state.highWatermark ?? 0)) {
        throw new Error(`the leader requested truncation to offset ${at.offset}, below the high watermark`);
      }
      host.handle({ type: "diverged", endOffset: at.offset, lastEpoch: at.epoch });
      host.handle({ type: "fetchResponse", epoch });
      return;
    }
    if (snapshotId.epoch >= 0 && snapshotId.endOffset >= 0) {
      const id = { offset: snapshotId.endOffset, epoch: snapshotId.epoch };
      this.download = new SnapshotDownload(host.disk, host.path, id, epoch);
      host.handle({ type: "fetchResponse", epoch });
      return;
    }
    const waits = records !== null && records.length > 0 ? this.append(records, epoch) : undefined;
    host.handle({ type: "fetchResponse", epoch });
    if (highWatermark >= 0) host.handle({ type: "leaderCommitted", epoch, offset: highWatermark });
    return waits;
  }

  /**
   * Resolves when the records are fsynced. As in Apache Kafka, a broker-only node does not wait: the voters have all
   * committed records, and it fetches again what a power loss drops. Every controller waits, because it may have been
   * added as a voter before it reads that record.
   */
  private append(bytes: Uint8Array, epoch: number): Promise<void> | undefined {
    const { host } = this;
    const whole = wholeBatches(bytes, host.log.logEndOffset, epoch);
    if (whole.length === 0) throw new Error("the fetched records are corrupt or do not start at the log end offset");
    this.write(whole);
    const voters: Since<VoterSet>[] = [];
    const kraftVersion: Since<number>[] = [];
    let lastEpoch = host.state.log.epoch;
    for (const decoded of decodeBatches(whole)) {
      lastEpoch = decoded.epoch;
      for (const entry of decoded.control) {
        const record = decodeControl(entry);
        if (record?.type === "voters") voters.push({ offset: entry.offset, value: record.voters });
        if (record?.type === "kraftVersion") kraftVersion.push({ offset: entry.offset, value: record.level });
      }
    }
    const endOffset = host.log.logEndOffset;
    host.handle({ type: "replicated", epoch, endOffset, lastEpoch, voters, kraftVersion });
    if (!host.canBecomeVoter) return undefined;
    return host.log.sync().then(() => {
      if (host.isClosed) return;
      const { log } = host.state;
      // No truncation happens during a fetch, unless a new leader was elected meanwhile.
      if (endOffset <= log.offset && endOffset > log.durableOffset) host.handle({ type: "durable", offset: endOffset });
    });
  }

  private write(batches: Uint8Array): void {
    const { log, diskSpace } = this.host;
    try {
      log.append(batches, "replication");
      diskSpace.update(true);
    } catch (error) {
      if (error instanceof KafkaError) diskSpace.update(false);
      throw error;
    }
  }

  private async fetchSnapshot(target: HostAndPort): Promise<void> {
    const { host } = this;
    const download = this.download as SnapshotDownload;
    const { self } = host.state;
    const partition = {
      partition: 0,
      currentLeaderEpoch: download.epoch,
      snapshotId: { endOffset: download.id.offset, epoch: download.id.epoch },
      position: download.sizeBytes,
      replicaDirectoryId: self.directoryId,
    };
    const sentMs = host.clock.ticksMs();
    const response = await this.send(target, FetchSnapshot, {
      clusterId: host.clusterId,
      replicaId: self.id,
      maxBytes: Math.min(host.settings.fetchSnapshotMaxBytes, this.responseSize.bytes),
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
    });
    this.measure(response?.topics[0]?.partitions[0]?.unalignedRecords, sentMs);
    if (response !== null) await this.idle(() => this.snapshotFetched(response, download));
  }

  private snapshotFetched(response: FetchSnapshotResponse, download: SnapshotDownload): void | Promise<void> {
    const { host } = this;
    const data = response.topics[0]?.partitions[0];
    if (response.errorCode !== 0 || data === undefined) {
      throw new Error(`rejected with ${errorName(response.errorCode)}`);
    }
    this.client.onCurrentLeader(data.currentLeader, response.nodeEndpoints);
    const { role, epoch } = host.state;
    if (role.name !== "follower" || epoch !== download.epoch) return;
    if (data.errorCode !== 0 || data.position !== download.sizeBytes || data.unalignedRecords.length === 0) {
      // The snapshot was probably deleted. The next fetch names another one.
      this.dropDownload();
      if (data.errorCode === code("SNAPSHOT_NOT_FOUND")) host.handle({ type: "fetchResponse", epoch });
      else throw new Error(`rejected with ${errorName(data.errorCode)}`);
      return;
    }
    host.handle({ type: "fetchResponse", epoch });
    if (!host.diskSpace.hasSpaceFor(data.size - download.sizeBytes)) {
      this.dropDownload();
      throw new Error("not enough disk space for the snapshot"); // retried until there is
    }
    if (download.sizeBytes === 0)
      host.logger.info(`Fetching the metadata snapshot at offset ${download.id.offset} from the leader`);
    download.append(data.unalignedRecords);
    if (download.sizeBytes < data.size) return;
    this.download = null;
    return this.install(download);
  }

  private async install(download: SnapshotDownload): Promise<void> {
    const { host } = this;
    const { id, epoch } = download;
    try {
      await download.finish();
    } catch (error) {
      download.abandon(); // it is corrupt, and is fetched again
      throw error;
    }
    await this.idle(() => {
      if (host.isClosed) return;
      const { role, log, highWatermark } = host.state;
      const isNewer = id.epoch > log.epoch || (id.epoch === log.epoch && id.offset > log.offset);
      if (role.name !== "follower" || host.state.epoch !== epoch || !isNewer || id.offset < (highWatermark ?? 0)) {
        download.abandon();
        return;
      }
      host.snapshots.add(id, download.sizeBytes);
      const emptyLog = snapshotOnly(host.path, id.offset);
      const { voters, kraftVersion } = readHistories(emptyLog, host.snapshots, this.staticVoters);
      host.handle({ type: "snapshotLoaded", id, voters, kraftVersion });
      host.logger.info(`Loaded the metadata snapshot at offset ${id.offset}`);
    });
  }

  private dropDownload(): void {
    this.download?.abandon();
    this.download = null;
  }
}

/** Errors that mean that the leader or the epoch has changed. */
const leadershipErrors: ReadonlySet<number> = new Set([
  code("NOT_LEADER_OR_FOLLOWER"),
  code("FENCED_LEADER_EPOCH"),
  code("UNKNOWN_LEADER_EPOCH"),
]);

/** An empty log that starts at the snapshot. */
function snapshotOnly(directory: string, offset: number) {
  return { directory, logStartOffset: offset, logEndOffset: offset, readCopy: () => new Uint8Array(0) };
}
