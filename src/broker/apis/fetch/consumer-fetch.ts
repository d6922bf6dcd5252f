/** A consumer's fetch: topic ACLs, client quotas, the remote tier, and the limit on the memory of responses. */
import type { Names } from "../../../../base/name-map.ts";
import { DATA, schedulerOf, type WorkKind } from "../../../../base/scheduler.ts";
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import { Fetch, type FetchRequest } from "../../../../protocol/generated/fetch.ts";
import type { Message } from "../../../../protocol/message.ts";
import type { FetchPass } from "../../partition/fetch/pass.ts";
import { RACK_AWARE, type RackSelector } from "../../partition/fetch/read-replica.ts";
import type { FetchTarget } from "../../partition/fetch/sessions.ts";
import { watchVisible } from "../../partition/fetch/watches.ts";
import { whenAcknowledgedVisible } from "../../partition/leader/acknowledged.ts";
import type { Replica } from "../../partition/replica.ts";
import { countFetched, countRequested, LAG_MONITOR_CLIENT_ID } from "../../partition/traffic.ts";
import type { ParkedFetch } from "../../partition/waiters.ts";
import type { RequestContext } from "../handler/api.ts";
import { type OutputBudget, SMALL_FETCH_LIMITS, SMALL_RESPONSE_BYTES } from "../handler/output-budget.ts";
import type { Services } from "../handler/services.ts";
import { addEndpoint } from "../responses/leaders.ts";
import { allows, forbidden } from "../security/access.ts";
import { responseOf, type SentFetch } from "./messages.ts";
import { awaitsRemote, type FetchResult, FetchRun, type PartitionReads } from "./run.ts";

const READ_COMMITTED = 1;

const wokenFetch: WorkKind = { name: "responding to woken fetches", priority: DATA, steps: 64 };
const sentFetch: Message<FetchRequest, SentFetch> = Fetch;

const topicOf = ({ topic }: Pick<FetchTarget, "topic">): string | null => topic;

const recordBytesOf = (reads: PartitionReads): number =>
  reads.reduce((sum, { data }) => sum + (data.records?.length ?? 0), 0);

export function deniedTopics(
  services: Services,
  context: RequestContext,
  targets: Iterable<Pick<FetchTarget, "topic">>,
): Names {
  return forbidden(services, context, "READ", "TOPIC", targets, topicOf);
}

function selectorOf({ config, image }: Services, rack: string, listener: string): RackSelector | null {
  if (rack === "" || config.get("replica.selector.class") !== RACK_AWARE) return null;
  return { rack, listener, broker: (nodeId) => image().brokers.get(nodeId) };
}

export class ConsumerFetch extends FetchRun {
  constructor(services: Services, request: FetchRequest, context: RequestContext) {
    const quotaBytesMax = context.usage?.fetchBytesMax ?? Infinity;
    const maxBytes = Math.min(request.maxBytes, services.config.get("fetch.max.bytes"), quotaBytesMax);
    super(services, request, context, {
      replicaId: -1,
      brokerEpoch: -1,
      brokerEpochRequired: false,
      isolation: request.isolationLevel === READ_COMMITTED ? "committed" : "highWatermark",
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      leaderOnly: context.apiVersion < 11,
      // kafkajs knows no later version. Mirrors use one, and need the producer state that empty batches have.
      skipsEmptyBatches: context.apiVersion <= 11,
      quota: services.replicas.leaderQuota,
      selector: selectorOf(services, request.rackId, context.listener),
      delivery: context.delivery ?? "copy",
      output: context.output,
      allocate: context.allocate,
      pool: context.pool,
      health: services.health,
      origin: context,
    });
  }

  /**
   * Whether the fetch is the lag monitor's, which the traffic metrics leave out. CLUSTER_ACTION is required too,
   * because any consumer could use the monitor's client id.
   */
  private get isLagMonitor(): boolean {
    const { services, context } = this;
    return (
      context.clientId === LAG_MONITOR_CLIENT_ID &&
      allows(services, context, "CLUSTER_ACTION", "CLUSTER", CLUSTER_NAME, true)
    );
  }

  protected authorize(): void {
    const { targets } = this.session;
    const denied = deniedTopics(this.services, this.context, targets);
    for (const target of targets) {
      if (target.topic !== null && denied.has(target.topic)) this.reject(target, "TOPIC_AUTHORIZATION_FAILED");
      else this.accept(target);
    }
  }

  protected begin(): FetchResult {
    if (!this.isLagMonitor) countRequested(this.targets, this.services.replicas.trafficOf);
    const pass = this.read(true, true);
    return pass.rest === null ? this.afterFirstRead(pass) : pass.rest.then(() => this.afterFirstRead(pass));
  }

  private afterFirstRead(pass: FetchPass): FetchResult {
    const synced = this.fsyncToAwait(pass);
    if (synced === null) return this.finishOrWait(pass, this.request.maxWaitMs);
    pass.release();
    const { clock } = this.services;
    const deadlineMs = clock.ticksMs() + this.request.maxWaitMs;
    let closed = false;
    const forget = this.context.onClose(() => {
      closed = true;
    });
    return synced.then(() => {
      forget();
      if (closed) return this.unsentResponse();
      return this.finishOrWait(this.read(true), deadlineMs - clock.ticksMs());
    });
  }

  /**
   * Returns a promise for the fsync that makes already acknowledged records visible, or null if the fetch need not
   * wait. A long poll does not wait if the consumer is certain to fetch again at once, because it continues a session
   * or has a backlog. Waiting would only delay the records that it can have now.
   */
  private fsyncToAwait({ unsynced, hasBacklog }: FetchPass): Promise<void> | null {
    if (unsynced === null || this.hasTooManyUnknown) return null;
    const { maxWaitMs, sessionEpoch } = this.request;
    if (maxWaitMs > 0 && (sessionEpoch > 0 || hasBacklog)) return null;
    return whenAcknowledgedVisible(this.services.clock, unsynced);
  }

  /** A response that would be empty waits for the remote tier, even if the client asked for no wait. */
  private finishOrWait(pass: FetchPass, waitMs: number): FetchResult {
    const remoteWaitMs = awaitsRemote(pass) ? this.services.config.get("remote.fetch.max.wait.ms") : 0;
    return this.finishOrPark(pass, Math.max(waitMs, remoteWaitMs));
  }

  protected watch(parked: ParkedFetch, target: FetchTarget, replica: Replica, readBytes: number): void {
    watchVisible(parked, target, replica, this.limits.isolation, readBytes);
    replica.wantCommit();
  }

  protected onParked(parked: ParkedFetch): void {
    parked.check();
  }

  protected whenScheduled(respond: () => void): void {
    const resume = (): void => {
      if (this.context.output?.admits(wokenFetch, { resume }, SMALL_FETCH_LIMITS) !== false) respond();
    };
    schedulerOf(this.services.clock).run(wokenFetch, resume);
  }

  protected override send(pass: FetchPass): FetchResult {
    pass.uncount(); // from here on the connection counts the response
    const { output } = this.context;
    const waits = pass.copiedBytes > SMALL_RESPONSE_BYTES && output?.isOver === true;
    return waits ? this.awaitMemory(pass, output) : super.send(pass);
  }

  private awaitMemory(pass: FetchPass, output: OutputBudget): Promise<SentFetch> {
    pass.release();
    return new Promise((resolve, reject) => {
      const task = {
        resume: (): void => {
          forget();
          try {
            resolve(this.finish(this.read(true)));
          } catch (failure) {
            reject(failure);
          }
        },
      };
      output.admits(wokenFetch, task);
      const forget = this.context.onClose(() => {
        output.forget(task);
        resolve(this.unsentResponse());
      });
    });
  }

  protected respond(read: PartitionReads, all: PartitionReads): SentFetch {
    const { services, context, session } = this;
    if (context.usage?.mayFetch(() => this.sizeOf(session.preview(all)), recordBytesOf(read)) === false) {
      return responseOf(session.withhold());
    }
    if (!this.isLagMonitor) countFetched(read, services.replicas.trafficOf);
    return this.reply(all, ({ nodeEndpoints }, id) =>
      addEndpoint(nodeEndpoints, services.image(), id, context.listener),
    );
  }

  /** The size that Kafka charges to the quota: the body plus four bytes. */
  private sizeOf(reads: PartitionReads): number {
    const to = new Writer();
    sentFetch.writeResponse(to, responseOf({ error: "NONE", sessionId: 0, reads }), this.context.apiVersion);
    return 4 + to.length;
  }
}
