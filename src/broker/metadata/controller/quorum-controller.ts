/**
 * This node's controller, which is active while the node leads the quorum. An operation reads the uncommitted image.
 * Its records are applied to that image and appended, and its response waits until they are committed.
 *
 * Operations run one after the other. A long one, such as fencing a broker with many partitions, runs in slices.
 *
 * On losing the leadership, the controller drops the uncommitted image and fails pending requests with NOT_CONTROLLER.
 * A standby only follows the log.
 */

import { assert } from "../../../../base/assert.ts";
import { Histogram } from "../../../../base/histogram.ts";
import type { Cancel, Clock, Logger, Random } from "../../../../base/ports.ts";
import { BACKGROUND, CLUSTER } from "../../../../base/scheduler.ts";
import { eachFew, mapFew, SerialSlices, type Steps } from "../../../../base/slices.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import type { Message } from "../../../../protocol/message.ts";
import { applyRecordSteps } from "../apply.ts";
import { activationRecords } from "../bootstrap.ts";
import { METADATA_VERSION } from "../features.ts";
import type { MetadataImage } from "../image.ts";
import { readKnownRecord } from "../known-records.ts";
import { ImageLoader, toLoad } from "../loader.ts";
import type {
  CommittedBatch,
  LeaderAndEpoch,
  MetadataLog,
  MetadataLogListener,
  MetadataSnapshot,
} from "../metadata-log.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { writeRecord } from "../records/serde.ts";
import { catchUpRecords, copyRecords } from "../records/setting-copies.ts";
import { type Access, type ControllerGuard, openGuard } from "./access.ts";
import { describeChanges } from "./change-log.ts";
import type { ControllerContext } from "./channel.ts";
import { BrokerHeartbeats } from "./heartbeats.ts";
import { type MutationQuota, type MutationQuotas, unlimited } from "./mutation-quota.ts";
import { atomicResult, type ControllerResult, result } from "./result.ts";
import type { ControllerSettings, ControllerState, TopicConfigRules } from "./state.ts";

/** The inputs of an operation besides the state and the request. */
export interface ControllerCall {
  readonly context: ControllerContext;
  /** The permissions of the request's principal. */
  readonly access: Access;
  /** The client's mutation quota. From the given request version on, exceeding it is an error. */
  readonly mutations: (strictSinceVersion: number) => MutationQuota;
  readonly nowMs: number;
  /** Monotonic; sessions are measured with it. */
  readonly ticksMs: number;
  readonly random: Random;
}

/** An operation whose work grows with the cluster returns steps. */
export type Decision<Reply> = ControllerResult<Reply> | Steps<ControllerResult<Reply>>;

/** A function of the state and the request. Its only side effect is on the soft state of the heartbeats. */
export type Operation<Request, Response> = (
  state: ControllerState,
  request: Request,
  call: ControllerCall,
) => Decision<Response>;

/** Static settings of the controller itself. */
export interface ControllerTimes {
  /** `broker.session.timeout.ms` */
  readonly brokerSessionTimeoutMs: number;
  /** `metadata.max.idle.interval.ms`; 0 writes no NoOp records. */
  readonly maxIdleIntervalMs: number;
}

/** A task that the active controller runs at an interval. */
export interface PeriodicTask {
  readonly intervalMs: number;
  /** A true reply runs the task again immediately. */
  readonly decide: (state: ControllerState) => Decision<boolean>;
}

export interface ControllerOptions {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly log: MetadataLog;
  readonly isVoter: (nodeId: number) => boolean;
  readonly kraftVersion: () => number;
  readonly kraftUpgradeError: (level: number) => string | null;
  /** Appends Raft's control records for a level that `kraftUpgradeError` accepted. */
  readonly upgradeKraftVersion: (epoch: number, level: number) => void;
  readonly settings: ControllerSettings;
  readonly topicConfigs: TopicConfigRules;
  readonly times: ControllerTimes;
  /** This node's `min.insync.replicas`, which becomes the cluster-wide value if the cluster bootstraps with ELR. */
  readonly minInsyncReplicas: number;
  /** The records of bootstrap.checkpoint, for an empty log. */
  readonly bootstrap: readonly MetadataRecord[];
  /** By default every operation is allowed. */
  readonly guard?: ControllerGuard;
  /** Unlimited by default. */
  readonly mutationQuotas?: MutationQuotas;
  /** By API key. */
  // biome-ignore lint/suspicious/noExplicitAny: each operation has the request and response type of its API.
  readonly operations: ReadonlyMap<number, Operation<any, any>>;
  /** Fences one broker whose session has expired. The reply is true if there may be another. */
  readonly fenceStale: (state: ControllerState, ticksMs: number) => Decision<boolean>;
  readonly periodic: readonly PeriodicTask[];
  /** Called if the committed log cannot be applied, which leaves this node's metadata invalid. */
  readonly onFatal: (error: unknown) => void;
}

/** A response, and the offset that this node must publish before the response's effects are visible on it. */
export interface Committed<Reply> {
  readonly reply: Reply;
  readonly offset: number;
}

/** `dueMs` is when the task was added to the operations. A true reply runs it again. */
type Periodic = (state: ControllerState, dueMs: number) => Decision<boolean>;

interface Active {
  readonly epoch: number;
  heartbeats: BrokerHeartbeats;
  image: MetadataImage;
}

interface Pending {
  readonly offset: number;
  readonly commit: () => void;
  readonly fail: (error: KafkaError) => void;
}

/** Append errors that resigning would not fix: a full disk with no other possible leader, and an oversized batch. */
const errorsWithoutResignation: ReadonlySet<ErrorName> = new Set(["KAFKA_STORAGE_ERROR", "RECORD_LIST_TOO_LARGE"]);

/** As Kafka's DEFAULT_MAX_RECORDS_PER_BATCH. A larger result is split, so it cannot be atomic. */
const RECORDS_PER_BATCH_MAX = 10_000;
const CATCH_UP_RETRY_MS = 30_000;

export class QuorumController implements MetadataLogListener {
  /** How long operations waited for earlier ones, and how long they then ran. */
  readonly times = { queueMs: new Histogram(), processingMs: new Histogram() };
  private readonly options: ControllerOptions;
  private readonly loader = new ImageLoader();
  /** A transaction began in the log and has not ended. */
  private transactionOpen = false;
  /** The epoch that this node leads and the image with its uncommitted records; null on a standby. */
  private active: Active | null = null;
  private leaderId: number | null = null;
  /** By offset, ascending. */
  private pending: Pending[] = [];
  private timers: Cancel[] = [];
  /** Counts the leader changes. */
  private leaderChanges = 0;
  private readonly operations: SerialSlices;
  /** Applies the committed log, and activates the controller when it has. */
  private readonly replay: SerialSlices;
  private readonly changeLog: SerialSlices;
  private awaitingLeader: (() => void)[] = [];

  constructor(options: ControllerOptions) {
    const { clock, onFatal } = options;
    this.options = options;
    this.operations = new SerialSlices(clock, "controller operations", CLUSTER, onFatal);
    this.changeLog = new SerialSlices(clock, "logging metadata changes", BACKGROUND, onFatal);
    this.replay = new SerialSlices(clock, "replaying the metadata log", CLUSTER, (error) => {
      this.replay.stop();
      onFatal(error);
    });
  }

  get isActive(): boolean {
    return this.active !== null;
  }

  /** Calls `run` once this controller is active, immediately if it already is. */
  whenActive(run: () => void): void {
    if (this.active !== null) run();
    else this.awaitingLeader.push(run);
  }

  /** Reads the state without changing the image. Returns null on a standby. */
  inspect<Result>(at: (state: ControllerState) => Result): Result | null {
    return this.active === null ? null : at(this.state(this.active));
  }

  supports(apiKey: number): boolean {
    return this.options.operations.has(apiKey);
  }

  /** Resolves with the response once it is committed. Rejects with the operation's KafkaError, or NOT_CONTROLLER. */
  handle<Request, Response>(
    message: Message<Request, Response>,
    request: Request,
    context: ControllerContext,
  ): Promise<Committed<Response>> {
    const operation = this.options.operations.get(message.key) as Operation<Request, Response> | undefined;
    assert(operation !== undefined, `the controller has an operation for ${message.name}`);
    return this.run((state) => operation(state, request, this.call(context, state)));
  }

  /**
   * Runs the operation after the earlier ones, and synchronously if there are none and it is short. Resolves when its
   * records and all earlier ones are committed.
   */
  run<Reply>(decide: (state: ControllerState) => Decision<Reply>): Promise<Committed<Reply>> {
    return new Promise((resolve, reject) => {
      const { active } = this;
      if (active === null) reject(this.notController());
      else {
        const steps = this.timed(this.execute(active, decide, resolve, reject), this.options.clock.ticksMs());
        this.operations.add(this.whileActive(active, steps, reject));
      }
    });
  }

  private *timed(steps: Steps, queuedAtMs: number): Steps {
    const { clock } = this.options;
    const startedMs = clock.ticksMs();
    this.times.queueMs.record(Math.round(startedMs - queuedAtMs), startedMs);
    yield* steps;
    const endedMs = clock.ticksMs();
    this.times.processingMs.record(Math.round(endedMs - startedMs), endedMs);
  }

  private *whileActive(active: Active, steps: Steps, fail: (error: unknown) => void): Steps {
    while (this.active === active) {
      if (steps.next().done) return;
      yield;
    }
    fail(this.notController());
  }

  private *execute<Reply>(
    active: Active,
    decide: (state: ControllerState) => Decision<Reply>,
    resolve: (committed: Committed<Reply>) => void,
    reject: (error: unknown) => void,
  ): Steps {
    try {
      const decided = yield* stepsOf(decide(this.state(active)));
      const { reply, heartbeatOf, warnings = [] } = decided;
      for (const warning of warnings) this.options.logger.warn(warning);
      const responded = heartbeatOf === undefined ? null : active.heartbeats.awaitsResponse(heartbeatOf);
      const commit = (offset: number): void => {
        responded?.(this.options.clock.ticksMs());
        resolve({ reply, offset });
      };
      yield* this.append(active, decided, commit, reject);
    } catch (error) {
      reject(error);
    }
  }

  committed(batches: readonly CommittedBatch[]): void {
    const last = batches.at(-1);
    if (last === undefined) return;
    this.replay.add(this.load(batches));
    while (this.pending[0] !== undefined && this.pending[0].offset <= last.lastOffset) this.pending.shift()?.commit();
  }

  private *load(batches: readonly CommittedBatch[]): Steps {
    yield* this.loader.loadSteps(toLoad(batches, (bytes) => this.decode(bytes)));
  }

  snapshot(snapshot: MetadataSnapshot): void {
    assert(this.active === null, "a leader never loads a snapshot");
    this.replay.add(this.loadSnapshot(snapshot));
  }

  private *loadSnapshot({ id, lastContainedLogTimeMs: timestampMs, records }: MetadataSnapshot): Steps {
    this.transactionOpen = false;
    const decoded = Iterator.from(records).map((bytes) => readKnownRecord(bytes));
    yield* this.loader.snapshotSteps(decoded, { offset: id.offset - 1, epoch: id.epoch, timestampMs });
  }

  leaderChanged({ leaderId, epoch }: LeaderAndEpoch): void {
    const change = ++this.leaderChanges;
    this.leaderId = leaderId;
    if (this.active !== null) this.renounce(epoch);
    if (leaderId !== this.options.nodeId) return;
    this.replay.add(eachFew([epoch], () => change === this.leaderChanges && this.claim(epoch)));
  }

  /** Also tracks transaction markers, which the loader hides. A new leader must abort an open transaction. */
  private decode(bytes: Uint8Array): MetadataRecord {
    const decoded = readKnownRecord(bytes);
    if (decoded.type === "BeginTransactionRecord") this.transactionOpen = true;
    if (decoded.type === "EndTransactionRecord" || decoded.type === "AbortTransactionRecord") {
      this.transactionOpen = false;
    }
    return decoded;
  }

  private claim(epoch: number): void {
    const { logger, log } = this.options;
    logger.info(`Becoming the active controller at epoch ${epoch}, next write offset ${log.endOffset}`);
    const { image } = this.loader;
    this.active = { epoch, image, heartbeats: this.freshSessions(image) };
    const activated = this.run((state) => this.activate(state));
    this.report(activated);
    activated.catch(() => log.resign(epoch)); // no operation can run without the activation records
    this.startTimers();
    this.catchUpCopies();
    for (const run of this.awaitingLeader.splice(0)) run();
  }

  /** Not a part of the activation, which must succeed on a full disk too. */
  private catchUpCopies(): void {
    const { active } = this;
    const written = this.run(function* ({ image }) {
      return result(yield* catchUpRecords(image), null);
    });
    this.report(written);
    written.catch(() => {
      if (active === null || this.active !== active) return;
      this.timers.push(this.options.clock.after(CATCH_UP_RETRY_MS, () => this.catchUpCopies()));
    });
  }

  /** Gives every unfenced broker a full session, starting now. */
  private freshSessions(image: MetadataImage): BrokerHeartbeats {
    const { clock, times } = this.options;
    return new BrokerHeartbeats(times.brokerSessionTimeoutMs, image, clock.ticksMs());
  }

  private renounce(epoch: number): void {
    this.options.logger.info(`Renouncing the leadership of epoch ${epoch}: no longer the active controller`);
    this.active = null;
    for (const cancel of this.timers.splice(0)) cancel();
    for (const { fail } of this.pending.splice(0)) fail(this.notController());
  }

  private activate(state: ControllerState): ControllerResult<null> {
    const { bootstrap, minInsyncReplicas } = this.options;
    const { metadataVersion } = state.image.features;
    const records = activationRecords({
      logIsEmpty: metadataVersion === null,
      transactionOpen: this.transactionOpen,
      metadataVersion: metadataVersion ?? bootstrapLevel(bootstrap),
      bootstrap,
      minInsyncReplicas,
    });
    return metadataVersion === null ? result(records, null) : atomicResult(records, null);
  }

  private state({ image, heartbeats }: Active): ControllerState {
    const { clusterId, nodeId, log, kraftUpgradeError, isVoter, settings, topicConfigs } = this.options;
    const [nextOffset, kraftVersion] = [log.endOffset, this.options.kraftVersion()];
    const quorum = { clusterId, nodeId, kraftVersion, kraftUpgradeError, isVoter };
    return { image, nextOffset, heartbeats, ...quorum, settings, topicConfigs };
  }

  private call(context: ControllerContext, { image }: ControllerState): ControllerCall {
    const { clock, random, guard = openGuard, mutationQuotas = () => unlimited } = this.options;
    const mutations = (strictSinceVersion: number): MutationQuota => mutationQuotas(image, context, strictSinceVersion);
    const times = { nowMs: clock.nowMs(), ticksMs: clock.ticksMs() };
    return { context, access: guard.accessOf(context), mutations, ...times, random };
  }

  private *append(
    active: Active,
    { records, atomic, kraftVersion }: ControllerResult<unknown>,
    commit: (offset: number) => void,
    fail: (error: unknown) => void,
  ): Steps {
    assert(!atomic || records.length <= RECORDS_PER_BATCH_MAX, "an atomic operation fits one batch");
    const before = active.image;
    let offset = this.pending.at(-1)?.offset ?? -1;
    let appended = false;
    try {
      if (kraftVersion !== undefined) this.options.upgradeKraftVersion(active.epoch, kraftVersion);
      for (let from = 0; from < records.length; from += RECORDS_PER_BATCH_MAX) {
        const batch = records.slice(from, from + RECORDS_PER_BATCH_MAX);
        const changed = yield* applyRecordSteps(active.image, batch);
        const copies = yield* copyRecords(changed, batch);
        const image = yield* applyRecordSteps(changed, copies);
        const encoded = yield* mapFew([...batch, ...copies], writeRecord);
        offset = this.options.log.append(active.epoch, encoded);
        active.image = image;
        appended = true;
      }
    } catch (error) {
      this.failed(active, error, appended);
      fail(error);
      return;
    }
    const after = active.image;
    const committed = (last: number): void => {
      commit(last);
      if (records.length > 0) this.changeLog.add(this.logChanges(records, before, after));
    };
    // A read may have seen uncommitted records, so its response waits for earlier appends to commit.
    if (offset < 0) commit(this.options.log.highWatermark - 1);
    else this.pending.push({ offset, commit: () => committed(offset), fail });
  }

  private *logChanges(records: readonly MetadataRecord[], before: MetadataImage, after: MetadataImage): Steps {
    const { logger, nodeId } = this.options;
    yield* eachFew(yield* describeChanges(records, before, after, nodeId), ({ level, text }) => logger[level](text));
  }

  /** The log rejected the append, or the records do not apply to the image, which is a bug in the operation. */
  private failed(active: Active, error: unknown, appended: boolean): void {
    const { epoch, image } = active;
    // The operation may have changed the sessions for records that were not written, such as a fencing.
    active.heartbeats = this.freshSessions(image);
    if (error instanceof KafkaError) {
      if (appended || !errorsWithoutResignation.has(error.error)) this.options.log.resign(epoch);
      return;
    }
    this.options.logger.error(`A controller operation failed: ${error}`);
    // If nothing was appended, only this request fails. Otherwise the log and the image may have diverged.
    if (appended) this.options.onFatal(error);
  }

  private startTimers(): void {
    const { times } = this.options;
    if (times.maxIdleIntervalMs > 0) {
      this.every(times.maxIdleIntervalMs, () => atomicResult([record("NoOpRecord", {})], false));
    }
    // As in Kafka, eight checks per session: a dead broker is fenced within 112.5% of the timeout.
    const checkIntervalMs = Math.max(1, times.brokerSessionTimeoutMs / 8);
    this.every(checkIntervalMs, this.fencing(checkIntervalMs));
    for (const task of this.options.periodic) this.every(task.intervalMs, task.decide);
  }

  /**
   * After the controller was paused or stalled, heartbeats may still be unread in its sockets, so it skips one check.
   * After half a session, brokers may have to connect and log in again, so it waits as long. The check after a skipped
   * one never starts a wait, or a controller that is always late would never fence a dead broker.
   */
  private fencing(checkIntervalMs: number): Periodic {
    const { clock, fenceStale, logger, times } = this.options;
    let lastCheckMs = clock.ticksMs();
    let stalled = false;
    let resumesMs = lastCheckMs;
    return function* (state, dueMs) {
      const [elapsedMs, halfSessionMs] = [dueMs - lastCheckMs, times.brokerSessionTimeoutMs / 2];
      if (!stalled && elapsedMs > halfSessionMs) resumesMs = dueMs + halfSessionMs;
      stalled = stalled ? dueMs < resumesMs : elapsedMs > 2 * checkIntervalMs;
      lastCheckMs = dueMs;
      if (stalled) return result([], false);
      // Heartbeats that arrived after `dueMs` wait behind this check, so the time since then does not count.
      const decided = yield* stepsOf(fenceStale(state, dueMs));
      const last = decided.records.at(-1);
      if (last?.type === "BrokerRegistrationChangeRecord") {
        logger.warn(
          `Fencing broker ${last.value.brokerId}: it has sent no heartbeat for ${times.brokerSessionTimeoutMs} ms`,
        );
      }
      return decided;
    };
  }

  /** A task that is still waiting behind a long operation is not added again. */
  private every(intervalMs: number, decide: Periodic): void {
    const { clock } = this.options;
    const at = this.timers.length;
    const { active } = this;
    let isWaiting = false;
    const enqueue = (): void => {
      if (isWaiting || this.active !== active) return;
      isWaiting = true;
      const dueMs = clock.ticksMs();
      const once = function* (state: ControllerState): Steps<ControllerResult<boolean>> {
        isWaiting = false;
        const decided = yield* stepsOf(decide(state, dueMs));
        if (decided.reply) clock.turnEnd(enqueue);
        return decided;
      };
      this.report(this.run(once));
    };
    const arm = (): void => {
      this.timers[at] = clock.after(intervalMs, () => {
        arm();
        enqueue();
      });
    };
    arm();
  }

  /** Handles the failure of an internal operation, which has no caller to report it to. */
  private report(work: Promise<unknown>): void {
    work.catch((error) => {
      if (error instanceof KafkaError) this.options.logger.debug(`Controller operation rejected: ${error.message}`);
      else this.options.onFatal(error);
    });
  }

  private notController(): KafkaError {
    const known = this.leaderId === null ? "No controller is known." : `The active controller is ${this.leaderId}.`;
    return new KafkaError("NOT_CONTROLLER", known);
  }
}

function* stepsOf<Reply>(decision: Decision<Reply>): Steps<ControllerResult<Reply>> {
  return "records" in decision ? decision : yield* decision;
}

function bootstrapLevel(bootstrap: readonly MetadataRecord[]): number {
  for (const { type, value } of bootstrap) {
    if (type === "FeatureLevelRecord" && value.name === METADATA_VERSION) return value.featureLevel;
  }
  assert(false, "the bootstrap records finalize metadata.version");
}
