/** A follower's fetch: it reads up to the log end, may linger for more records, and learns the high watermark. */
import { CLUSTER, schedulerOf, type WorkKind } from "../../../../base/scheduler.ts";
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import type { FetchRequest } from "../../../../protocol/generated/fetch.ts";
import { supports } from "../../metadata/features.ts";
import { LINGER_BYTES_MAX } from "../../partition/fetch/linger.ts";
import type { Delivery, FetchedPartition, FetchPass } from "../../partition/fetch/pass.ts";
import { RACK_AWARE } from "../../partition/fetch/read-replica.ts";
import type { FetchTarget } from "../../partition/fetch/sessions.ts";
import { watchLogEnd } from "../../partition/fetch/watches.ts";
import type { Replica } from "../../partition/replica.ts";
import { countReplicated, countRequested } from "../../partition/traffic.ts";
import type { ParkedFetch } from "../../partition/waiters.ts";
import type { RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";
import { allows } from "../security/access.ts";
import { replicaOf, responseOf, type SentFetch } from "./messages.ts";
import { type FetchResult, FetchRun, type PartitionReads } from "./run.ts";

/** A response with nothing but a new high watermark waits this long, so that the next records can share it. */
const HIGH_WATERMARK_DELAY_MS = 1;
/** The same where no consumer is sent to followers. They then need the high watermark only after a failover. */
const UNREAD_HIGH_WATERMARK_DELAY_MS = 50;

const wokenFollower: WorkKind = { name: "responding to woken fetches", priority: CLUSTER, steps: 64 };

/**
 * A socket refers to the pages that `sendfile` gave it until the peer has them, so a truncation can still change them.
 * A follower reads beyond the high watermark, where truncations are routine, and therefore gets a copy.
 */
const deliveryOf = ({ delivery = "copy" }: RequestContext): Delivery => (delivery === "sendFile" ? "view" : delivery);

/** Returns whether the client may fetch as a follower. If so, its connection gets the priority of replication. */
function admitFollower(services: Services, context: RequestContext): boolean {
  const isAllowed = allows(services, context, "CLUSTER_ACTION", "CLUSTER", CLUSTER_NAME);
  if (isAllowed) context.servesFollower?.();
  return isAllowed;
}

/**
 * A probe is a fetch without partitions or a session. Each broker sends one to each peer four times a second, to check
 * that the peer runs (follower/probe.ts).
 */
export const isProbe = ({ topics, sessionId, sessionEpoch }: FetchRequest): boolean =>
  sessionEpoch === -1 && sessionId === 0 && topics.length === 0;

export function respondToProbe(services: Services, context: RequestContext): SentFetch {
  admitFollower(services, context);
  return responseOf({ error: "NONE", sessionId: 0, reads: [] });
}

export class FollowerFetch extends FetchRun {
  /** Whether a timer will end this follower's fetch shortly, to report a new high watermark. */
  private endsSoon = false;
  /** How long this follower's fetch waits for more records if it finds some (see linger.ts). */
  private lingerMs = 0;

  constructor(services: Services, request: FetchRequest, context: RequestContext) {
    const maxBytes = Math.min(request.maxBytes, services.config.get("fetch.max.bytes"));
    super(services, request, context, {
      replicaId: replicaOf(request, context.apiVersion),
      brokerEpoch: context.apiVersion >= 15 ? request.replicaState.replicaEpoch : -1,
      brokerEpochRequired: supports.followerEpochs(services.image().features.metadataVersion ?? 0),
      isolation: "logEnd",
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      leaderOnly: true,
      quota: services.replicas.leaderQuota,
      selector: null,
      delivery: deliveryOf(context),
      output: undefined,
      allocate: undefined,
      pool: context.pool,
    });
  }

  protected authorize(): void {
    const isAllowed = admitFollower(this.services, this.context);
    for (const target of this.session.targets) {
      if (isAllowed) this.accept(target);
      else this.reject(target, "TOPIC_AUTHORIZATION_FAILED");
    }
  }

  protected begin(): FetchResult {
    countRequested(this.targets, this.services.replicas.trafficOf);
    const { pace } = this.session;
    if (pace !== null && this.request.maxWaitMs > 0 && this.limits.minBytes > 0) {
      const { clock, config } = this.services;
      this.lingerMs = pace.lingerMs(clock.ticksMs(), config.get("odradek.replica.fetch.linger.max.ms"));
    }
    const pass = this.read(true, true, this.lingerMs > 0);
    // A follower may learn of a new topic before this leader does. Send it the error at once, so that it retries after
    // its short backoff instead of after the whole wait.
    return this.finishOrPark(pass, this.erroneous.length > 0 ? 0 : this.request.maxWaitMs);
  }

  protected watch(parked: ParkedFetch, target: FetchTarget, replica: Replica): void {
    watchLogEnd(parked, target, replica, this.limits, this.reportHighWatermarkSoon);
    replica.wantCommit();
  }

  private readonly reportHighWatermarkSoon = (): void => {
    const { parked, services } = this;
    if (this.endsSoon || parked === null) return;
    this.endsSoon = true;
    const servesConsumers = services.config.get("replica.selector.class") === RACK_AWARE;
    const delayMs = servesConsumers ? HIGH_WATERMARK_DELAY_MS : UNREAD_HIGH_WATERMARK_DELAY_MS;
    parked.until(services.clock.after(delayMs, () => parked.complete()));
  };

  protected onParked(parked: ParkedFetch): void {
    const { parkedFollowers } = this.services.replicas;
    parkedFollowers.add(parked);
    parked.until(() => parkedFollowers.delete(parked));
    // A follower that has new partitions to fetch ends the wait by sending another request.
    const cancel = this.context.onNextRequest?.(() => parked.complete());
    if (cancel !== undefined) parked.until(cancel);
    if (this.lingerMs > 0 && parked.bytes > 0 && parked.bytes < LINGER_BYTES_MAX) this.linger(parked);
    else parked.check();
  }

  private linger(parked: ParkedFetch): void {
    const foundBytes = parked.bytes;
    const { lingering } = this.services.replicas;
    // A fetch that joins an open window waits for less than its time, so its gain says little.
    if (!lingering.isOpen) parked.until(() => this.session.pace?.lingered(foundBytes, parked.bytes));
    lingering.join(this.lingerMs, () => parked.check(this.limits.minBytes));
    parked.check(Math.max(this.limits.minBytes, LINGER_BYTES_MAX));
  }

  protected whenScheduled(respond: () => void): void {
    schedulerOf(this.services.clock).run(wokenFollower, respond);
  }

  protected override send(pass: FetchPass): FetchResult {
    const { partitions, bytes } = pass;
    const { replicas, clock } = this.services;
    this.session.pace?.responded(bytes, clock.ticksMs());
    for (let i = 0; i < partitions.length; i++) {
      const { records } = partitions[i] as FetchedPartition;
      if (records === null || records.length === 0) continue;
      const { topic, partition } = this.targets[i] as FetchTarget;
      const replica = replicas.get(topic as string, partition);
      replica?.sentToFollower();
      if (replica?.rules.isThrottled("leader", partition)) replicas.leaderQuota.record(records.length);
    }
    return super.send(pass);
  }

  /** The response has no endpoints of leaders: a follower has them in its metadata. */
  protected respond(read: PartitionReads, all: PartitionReads): SentFetch {
    countReplicated(read, this.services.replicas.traffic, (target) => this.isAddedReplica(target));
    return this.reply(all);
  }

  private isAddedReplica({ topic, partition }: FetchTarget): boolean {
    const replica = this.services.replicas.get(topic as string, partition);
    return replica?.role.addingReplicas?.includes(this.limits.replicaId) === true;
  }
}
