/**
 * One Fetch request in progress: its session, its passes over the partitions, and its wait for records. `ConsumerFetch`
 * and `FollowerFetch` add what differs between the two kinds of reader.
 */
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type { FetchRequest } from "../../../../protocol/generated/fetch.ts";
import type { FetchedPartition, FetchPass } from "../../partition/fetch/pass.ts";
import { type FetchLimits, idleState, readTargets, rejectedPartition } from "../../partition/fetch/read.ts";
import type { Idle } from "../../partition/fetch/session-partitions.ts";
import {
  type FetchContext,
  type FetchTarget,
  type PartitionRead,
  UNKNOWN_PARTITIONS_MAX,
} from "../../partition/fetch/sessions.ts";
import type { Replica } from "../../partition/replica.ts";
import { ParkedFetch } from "../../partition/waiters.ts";
import type { RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";
import { currentLeader, needsCurrentLeader } from "../responses/leaders.ts";
import {
  errorResponseFor,
  forgottenOf,
  responseOf,
  type SentFetch,
  targetsOf,
  withSupportedError,
} from "./messages.ts";

export type FetchResult = SentFetch | Promise<SentFetch>;
export type PartitionReads = readonly PartitionRead<FetchedPartition>[];

export abstract class FetchRun {
  protected readonly services: Services;
  protected readonly request: FetchRequest;
  protected readonly context: RequestContext;
  protected readonly session: FetchContext;
  protected readonly limits: FetchLimits;
  /** The readable partitions. The others have their result in `erroneous`. */
  protected readonly targets: FetchTarget[] = [];
  protected readonly erroneous: PartitionRead<FetchedPartition>[] = [];
  protected parked: ParkedFetch | null = null;
  /** Partitions of the session that were idle when the request arrived, and have changed since; null if none has. */
  private woken: Set<FetchTarget> | null = null;
  /** The woken partitions that the next read adds to `targets`. */
  private unread: { readonly target: FetchTarget; readonly replica: Replica }[] = [];

  constructor(services: Services, request: FetchRequest, context: RequestContext, limits: FetchLimits) {
    this.services = services;
    this.request = request;
    this.context = context;
    this.limits = limits;
    const image = services.image();
    const version = context.apiVersion;
    const { replicaId, brokerEpoch, isolation, selector } = limits;
    const { principal, tokenGroups, clientHost, listener } = context;
    const head = {
      sessionId: request.sessionId,
      sessionEpoch: request.sessionEpoch,
      usesTopicIds: version >= 13,
      fromFollower: replicaId >= 0,
      view: [
        version,
        replicaId,
        brokerEpoch,
        isolation,
        selector?.rack,
        listener,
        principal,
        tokenGroups,
        clientHost,
        image.acls,
      ],
    };
    const nameOf = (topicId: string): string | null => image.topicsById.get(topicId)?.name ?? null;
    this.session = services.fetchSessions.open(head, targetsOf(request, version, nameOf), forgottenOf(request), nameOf);
    this.session.onWake((target, replica) => this.wake(target, replica));
  }

  /** Passes each partition of the session to `accept` or `reject`. */
  protected abstract authorize(): void;
  /** Makes the first pass, and goes on to `finishOrPark`. */
  protected abstract begin(): FetchResult;
  protected abstract watch(parked: ParkedFetch, target: FetchTarget, replica: Replica, readBytes: number): void;
  /** The fetch watches all its partitions. This ends its wait at once if they have enough records. */
  protected abstract onParked(parked: ParkedFetch): void;
  /** One append or one timer tick may wake ten thousand fetches, so each waits for the scheduler. */
  protected abstract whenScheduled(respond: () => void): void;
  /** `read` are the partitions of the last pass, and `all` also has the rejected ones. */
  protected abstract respond(read: PartitionReads, all: PartitionReads): SentFetch;

  run(): FetchResult {
    this.authorize();
    if (this.hasTooManyUnknown) this.session.end();
    const hasNothing = this.targets.length === 0 && !this.session.hasIdle && this.woken === null;
    return hasNothing ? this.respond([], this.erroneous) : this.begin();
  }

  /**
   * Adds an idle partition of the session that has changed. It needs no new ACL check: it was authorized before it
   * became idle, under the same principal and ACLs (see `view` in the constructor).
   */
  private wake(target: FetchTarget, replica: Replica): void {
    this.woken ??= new Set();
    this.woken.add(target);
    this.unread.push({ target, replica });
    if (this.parked !== null) this.watch(this.parked, target, replica, 0);
  }

  /** Such a fetch gets no session and does not wait, because it would keep a result for each unknown partition. */
  protected get hasTooManyUnknown(): boolean {
    return this.erroneous.length > UNKNOWN_PARTITIONS_MAX;
  }

  protected accept(target: FetchTarget): void {
    if (target.topic === null) this.reject(target, "UNKNOWN_TOPIC_ID");
    else if (this.services.image().topicsByName.get(target.topic)?.partitions.has(target.partition)) {
      this.targets.push(target);
    } else this.reject(target, "UNKNOWN_TOPIC_OR_PARTITION");
  }

  protected reject(target: FetchTarget, error: ErrorName): void {
    this.erroneous.push({ target, data: rejectedPartition(target.partition, code(error)) });
  }

  protected finishOrPark(pass: FetchPass, waitMs: number): FetchResult {
    const isEnough = pass.bytes >= this.limits.minBytes && !awaitsRemote(pass);
    if (waitMs <= 0 || isEnough || pass.urgent || this.hasTooManyUnknown) return this.finish(pass);
    const readBytes = pass.partitions.map(recordBytesOf);
    pass.release();
    return this.park(pass, readBytes, waitMs);
  }

  protected read(mayBeCold: boolean, isFirst = false, skipsRecords = false): FetchPass {
    const { replicas } = this.services;
    if (this.unread.length > 0) {
      for (const { target } of this.unread) this.targets.push(target);
      this.unread = [];
      this.session.sort(this.targets);
    }
    const replicaOf = ({ topic, partition }: FetchTarget) => replicas.online(topic as string, partition);
    return readTargets(this.services.clock, this.targets, this.limits, replicaOf, mayBeCold, isFirst, skipsRecords);
  }

  protected finish(pass: FetchPass): FetchResult {
    return pass.rest === null ? this.prepareAndSend(pass) : pass.rest.then(() => this.prepareAndSend(pass));
  }

  /** Cold pages are loaded and verified off the event loop first, so a lagging consumer does not block others. */
  private prepareAndSend(pass: FetchPass): FetchResult {
    const preparing = pass.prepared();
    if (preparing === null) return this.send(pass);
    return preparing.then(() => {
      pass.release();
      return this.finish(this.read(false)); // the second read reports any disk error or corruption
    });
  }

  /** The views, ranges and leased memory stay valid until the response is sent. */
  protected send(pass: FetchPass): FetchResult {
    pass.heldBy(this.context);
    const encoded = pass.leaseForEncoding();
    if (encoded !== null) this.context.encodeInto?.(encoded);
    this.context.holdsLeased?.(pass.leasedBytes);
    const { apiVersion } = this.context;
    const read = pass.partitions.map((data, i) => {
      return { target: this.targets[i] as FetchTarget, data: withSupportedError(data, apiVersion) };
    });
    try {
      return this.respond(read, this.erroneous.length === 0 ? read : [...read, ...this.erroneous]);
    } finally {
      this.context.afterSent(() => pass.release()); // at once if the connection has closed
    }
  }

  private park({ remoteWaits }: FetchPass, readBytes: readonly number[], waitMs: number): Promise<SentFetch> {
    return new Promise((resolve, reject) => {
      const { clock, replicas } = this.services;
      const deadlineMs = remoteWaits === null ? 0 : clock.ticksMs() + waitMs;
      const respond = (): void => {
        try {
          const pass = this.read(true);
          // A remote read may take several loads: an index, then batches.
          resolve(remoteWaits === null ? this.finish(pass) : this.finishOrPark(pass, deadlineMs - clock.ticksMs()));
        } catch (failure) {
          // Reject instead of throwing, so that the other fetches that were woken in this slice still complete.
          reject(failure);
        }
      };
      const minBytes = remoteWaits === null ? this.limits.minBytes : Math.max(1, this.limits.minBytes);
      const parked = new ParkedFetch(minBytes, () => this.whenScheduled(respond));
      this.parked = parked;
      parked.until(() => {
        this.parked = null;
      });
      for (let i = 0; i < this.targets.length; i++) {
        const target = this.targets[i] as FetchTarget;
        const loaded = remoteWaits?.get(target);
        const replica = replicas.get(target.topic as string, target.partition);
        if (loaded !== undefined) void loaded.then(() => parked.complete());
        else if (replica !== undefined) this.watch(parked, target, replica, readBytes[i] ?? 0);
      }
      for (const { target, replica } of this.unread) this.watch(parked, target, replica, 0);
      parked.until(clock.after(waitMs, () => parked.complete()));
      const gone = (): void => {
        parked.abandon();
        resolve(this.unsentResponse());
      };
      parked.until(this.context.onClose(gone));
      this.onParked(parked);
    });
  }

  /** The result of a fetch whose connection has closed. */
  protected unsentResponse(): SentFetch {
    return errorResponseFor(this.request, 0, this.context.apiVersion);
  }

  /** Records the partitions as sent in the session. `onLeader` gets each current leader that the response names. */
  protected reply(all: PartitionReads, onLeader?: (response: SentFetch, leaderId: number) => void): SentFetch {
    const response = responseOf(this.session.reply(all, (each) => this.idleState(each)));
    if (this.context.apiVersion < 16) return response;
    for (const { topic, partitions } of response.responses) {
      for (const data of partitions) {
        if (!needsCurrentLeader(data.errorCode)) continue;
        data.currentLeader = currentLeader(this.services.replicas, this.services.image(), topic, data.partitionIndex);
        onLeader?.(response, data.currentLeader.leaderId);
      }
    }
    return response;
  }

  /**
   * Returns the state in which the session may skip this partition until it changes, or null if the next request must
   * read it. A woken partition is read once more, because that read records the follower's progress.
   */
  private idleState(reads: PartitionRead<FetchedPartition>): Idle | null {
    const { target, data } = reads;
    if (data.errorCode !== 0 || this.woken?.has(target)) return null;
    const replica = this.services.replicas.get(target.topic as string, target.partition);
    return replica === undefined ? null : idleState(replica, reads, this.limits);
  }
}

const recordBytesOf = ({ records }: FetchedPartition): number => records?.length ?? 0;

export const awaitsRemote = ({ remoteWaits, bytes }: FetchPass): boolean => remoteWaits !== null && bytes === 0;
