/** The loop of a running application: global tables, the group, and one session of tasks after the other. */

import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { listTopics, topicMetadata } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { throttled } from "../../client/throttled.ts";
import { LostWindowsError, MisplacedKeyError, StreamsError, UnavailableError } from "../errors.ts";
import { GLOBAL_TASK, type StoreFiles, type StreamsPorts } from "../ports.ts";
import type { Settings } from "../settings.ts";
import { globalStore } from "../state/global-store.ts";
import type { StateStore } from "../state/state-store.ts";
import { Failures, type Logger } from "../task/failures.ts";
import { openSerdes } from "../topology/open-serdes.ts";
import { hasPatterns, type Plan } from "../topology/plan.ts";
import { isAsync } from "../topology/stages.ts";
import { ChangelogWatch } from "./changelog-watch.ts";
import { connect, isRecoverable, isTransactionLost, isUnavailable } from "./connection.ts";
import { prepareDeployment } from "./deployment.ts";
import { groupRefusal, type HostTasks, type MemberOptions, statusCodes } from "./group-member.ts";
import { groupTopology } from "./group-topology.ts";
import { hasMembers } from "./handover.ts";
import { sampleKeys } from "./key-samples.ts";
import { Membership } from "./membership.ts";
import { Reader } from "./reader.ts";
import { neededCheckpoint, Restoration, type RestoreContext, type RestoreProgress } from "./restore.ts";
import { CHECKPOINT_INTERVAL_MS, Session } from "./session.ts";
import { Signal } from "./signal.ts";
import { StoredOffsets } from "./stored-offsets.ts";
import { prepareTopics } from "./topic-layout.ts";
import { TransactionLimit } from "./transaction-limit.ts";
import { explainTransactionRefusal } from "./transaction-refusal.ts";
import { WaitingTasks } from "./waiting-tasks.ts";
import { Writer } from "./writer.ts";

export interface InstanceEvents {
  readonly logger: Logger;
  /** Whether all assigned tasks process; called after each round. */
  onRunning(isRunning: boolean): void;
  onRestore(progress: RestoreProgress, isStandby?: boolean): void;
}

const RECOVERY_BACKOFF_MS = 500;
const FETCH_WAIT_MS = 100;
const ABORT_TIMEOUT_MS = 5_000;
const MISSING_TOPIC_TIMEOUT_MS = 10_000;
/** How often global tables look for added partitions, unless `metadata.max.age.ms` is lower. */
const ADDED_PARTITIONS_INTERVAL_MS = 5_000;

export class Instance {
  readonly failures: Failures;
  readonly globals = new Map<string, StateStore>();
  session: Session | null = null;
  readonly #plan: Plan;
  readonly #settings: Settings;
  readonly #events: InstanceEvents;
  readonly #warn: (message: string) => void;
  readonly #ports: StreamsPorts;
  readonly #signal: Signal;
  readonly #waiting: WaitingTasks;
  readonly #followed: Restoration[] = [];
  readonly #partitionCounts = new Map<string, number>();
  #changelogs: ChangelogWatch | null = null;
  #client: Client | null = null;
  #processedBefore = 0;
  #checkpointAtMs: number;
  readonly #stop = new AbortController();
  #membership: Membership | null = null;
  /** Before that, a cluster that cannot be reached is a failure of `start`. */
  #hasConnected = false;
  #failure: unknown = null;

  constructor(plan: Plan, settings: Settings, ports: StreamsPorts, events: InstanceEvents) {
    this.#plan = plan;
    this.#settings = settings;
    this.#ports = ports;
    this.#events = events;
    this.#waiting = new WaitingTasks(ports, settings.pollIntervalMsMax);
    this.#signal = new Signal(ports.clock);
    this.#checkpointAtMs = ports.clock.ticksMs() + CHECKPOINT_INTERVAL_MS;
    this.#warn = throttled(ports.clock, (message) => events.logger.warn(message));
    this.failures = new Failures(settings.failures, ports.clock, events.logger, (topic, record, onRejected) =>
      (this.session as Session).writer.send(topic, record, record.key, onRejected),
    );
  }

  get processedRecords(): number {
    return this.#processedBefore + (this.session?.processedRecords ?? 0);
  }

  get hosts(): readonly HostTasks[] {
    return this.#membership?.hosts ?? [];
  }

  get groupProtocol(): "streams" | "classic" | null {
    return this.#membership?.hasJoined === true ? this.#membership.protocolName : null;
  }

  /** Of an internal topic, whose count never changes. Only once the instance has joined its group. */
  async partitionCount(topic: string): Promise<number> {
    if (!this.#partitionCounts.has(topic)) {
      const [found] = await topicMetadata(this.#client as Client, [topic]);
      this.#partitionCounts.set(topic, found?.partitions.length ?? 0);
    }
    return this.#partitionCounts.get(topic) as number;
  }

  get #isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Resolves after `stop`, when everything is committed and closed. Rejects, after closing, with what stopped it. */
  async run(): Promise<void> {
    const { applicationId, consumer } = this.#settings;
    const ports = this.#ports;
    // Checks the names of the internal topics before anything is opened.
    const topology = groupTopology(this.#plan, this.#settings);
    const directory = await ports.lockStoreFiles(this.#settings, this.#warn);
    try {
      const client = await connect(consumer, this.#warn, ports);
      this.#client = client;
      const wake = (): void => this.#signal.notify();
      const reader = new Reader(client, { wake, warn: this.#warn, failed: (failure) => this.fail(failure) });
      const { onRestore } = this.#events;
      const context = {
        client,
        reader,
        failures: this.failures,
        wake,
        warn: this.#warn,
        onRestore,
        settings: this.#settings,
      };
      const existing = async (): Promise<string[]> =>
        (hasPatterns(this.#plan) ? await listTopics(client) : []).map(({ name }) => name);
      const prepareSerdes = async (): Promise<void> => {
        await openSerdes(this.#plan, applicationId, await existing());
        await sampleKeys(this.#plan, context, () => this.#waitForFetch());
      };
      // Before the serdes register their schemas, and before the group creates topics.
      await this.#untilStopped(
        prepareDeployment({ client, ports, plan: this.#plan, settings: this.#settings, warn: this.#warn }),
      );
      await this.#untilStopped(this.#waitForRegistry(client, prepareSerdes));
      if (this.#isStopping) return;
      await this.#loadGlobals(context, directory);
      if (this.#isStopping) return;
      const { processId } = directory;
      if (topology.subtopologies.length === 0) return await this.#followGlobals(context, () => false, true);
      if (this.#settings.isExactlyOnce) await this.#checkTransactions(processId);
      const stored = await StoredOffsets.read(this.#plan, directory);
      const isUseful = (task: string): boolean => !this.#waiting.hasFailed(task);
      await this.#stayInGroup(context, directory, {
        client,
        ports,
        settings: this.#settings,
        processId,
        plan: this.#plan,
        storedOffsets: () => new Map([...stored.current(this.session)].filter(([task]) => isUseful(task))),
        progressOf: (id) => (this.session?.tasks.get(id) ?? this.session?.standbys.get(id))?.progress ?? null,
        storedTasks: () => directory.tasks().filter(isUseful),
        wake,
        warn: this.#warn,
      });
    } catch (failure) {
      // A stop before the instance joins the group closes the client under whatever it was waiting for.
      if (!this.#isStopping || this.#client?.isClosed !== true || this.#failure !== null)
        throw this.#failure ?? failure;
    } finally {
      this.#changelogs?.close();
      await this.#membership?.leave().catch(() => {});
      this.#client?.close();
      for (const each of this.#followed) each.checkpoint(true);
      await Promise.all(Array.from(this.globals.values(), ({ bytes }) => bytes.close()));
      await directory.release();
    }
  }

  stop(): void {
    this.#stop.abort();
    this.#signal.notify();
    if (this.#membership === null) this.#client?.close();
  }

  /** Stops without a commit, and without waiting for the cluster. */
  abandon(failure: unknown): void {
    this.fail(failure);
    this.session?.writer.close();
    this.#client?.close();
  }

  fail(failure: unknown): void {
    this.#failure ??= failure;
    this.session?.fail(failure);
    this.#signal.notify();
  }

  /** Before the instance joins its group, where it would take tasks from instances that can run them. */
  async #checkTransactions(processId: string): Promise<void> {
    try {
      (await Writer.open(this.#settings, this.#ports, processId, false, this.#warn, this.#stop.signal)).close();
    } catch (failure) {
      throw explainTransactionRefusal(failure, this.#settings.applicationId);
    }
  }

  /** Producers can use a topic's new partitions before the group has noticed them. */
  async #explainMisplaced(failure: StreamsError, { options }: Membership): Promise<StreamsError> {
    const layout = await prepareTopics(options).catch(() => null);
    const status = layout?.status.find(({ statusCode }) => statusCode === statusCodes.incorrectlyPartitionedTopics);
    return status === undefined ? failure : groupRefusal(this.#plan, status);
  }

  /** A commit may be waiting for a record that can never be written. */
  #stopWriting(failure: unknown): void {
    this.fail(failure);
    this.session?.writer.close();
  }

  /** The work goes on after a stop, until its client is closed. */
  #untilStopped(work: Promise<unknown>): Promise<unknown> {
    const { signal } = this.#stop;
    return new Promise((resolve, reject) => {
      if (signal.aborted) resolve(null);
      signal.addEventListener("abort", resolve);
      work.then(resolve, reject).finally(() => signal.removeEventListener("abort", resolve));
    });
  }

  /** At startup, as long as for the brokers: a wrong URL must fail in the end. */
  #waitForRegistry<Result>(client: Client, attempt: () => Promise<Result>): Promise<Result> {
    const when = (failure: unknown): boolean => {
      if (failure instanceof UnavailableError) this.#warn(failure.message);
      return failure instanceof UnavailableError;
    };
    return client.retry(attempt, { when, timeoutMs: client.apiTimeoutMs });
  }

  async #waitForFetch(): Promise<void> {
    await this.#signal.wait(FETCH_WAIT_MS);
    if (this.#failure !== null) throw this.#failure;
    this.#stop.signal.throwIfAborted();
  }

  async #loadGlobals(context: RestoreContext, directory: StoreFiles): Promise<void> {
    const { client, reader } = context;
    for (const spec of this.#plan.globals) {
      const store = globalStore(spec, directory.database(GLOBAL_TASK, spec.store.name));
      this.globals.set(spec.store.name, store);
      await client.retry(() => reader.metadata.refresh([store.topic]));
      const find = async (): Promise<void> => {
        if (!reader.metadata.topics.has(store.topic)) await reader.metadata.refresh([store.topic]);
        if (reader.metadata.topics.has(store.topic)) return;
        throw new KafkaError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `The topic ${store.topic} of a global table does not exist.`,
        );
      };
      await client.retry(find, { timeoutMs: MISSING_TOPIC_TIMEOUT_MS });
      this.#followed.push(await this.#waitForRegistry(client, () => Restoration.begin(context, store, null)));
    }
    if (this.#followed.length > 0) this.#watchGlobals(context).catch((failure) => this.fail(failure));
    await this.#followGlobals(context, () => this.#followed.every(({ isDone }) => isDone), false);
  }

  /** No group assigns the partitions of a global table, so nothing else would notice a new one. */
  async #watchGlobals({ client, reader }: RestoreContext): Promise<void> {
    const topics = this.#followed.map(({ store }) => store.topic);
    while (!client.isClosed) {
      await client.sleep(Math.max(100, Math.min(ADDED_PARTITIONS_INTERVAL_MS, reader.metadata.maxAgeMs)));
      // The fetches report an outage.
      await reader.metadata.refresh(topics).catch(() => {});
      if (!client.isClosed) for (const each of this.#followed) each.followAddedPartitions();
    }
  }

  async #followGlobals({ reader }: RestoreContext, isDone: () => boolean, isRunning: boolean): Promise<void> {
    while (!isDone() && !this.#isStopping) {
      const hasMoved = this.#stepGlobals();
      reader.fetch();
      this.#events.onRunning(isRunning);
      await this.#signal.wait(hasMoved ? 0 : Infinity);
    }
  }

  #stepGlobals(): boolean {
    if (this.#failure !== null) throw this.#failure;
    const hasMoved = this.#followed.map((each) => each.step()).includes(true);
    const needed = hasMoved ? neededCheckpoint(this.#followed.map(({ store }) => store.bytes)) : null;
    if (needed !== null || this.#ports.clock.ticksMs() >= this.#checkpointAtMs) {
      for (const each of this.#followed) each.checkpoint(needed === "all");
      this.#checkpointAtMs = this.#ports.clock.ticksMs() + CHECKPOINT_INTERVAL_MS;
    }
    return hasMoved;
  }

  async #stayInGroup(context: RestoreContext, directory: StoreFiles, options: MemberOptions): Promise<void> {
    const { client } = context;
    this.#changelogs = new ChangelogWatch(client, (failure) => this.#stopWriting(failure));
    while (!this.#isStopping) {
      const membership = new Membership(options);
      this.#membership = membership;
      membership.run().catch((failure) => this.fail(failure));
      const lost = await this.#runSessions(context, directory, membership).catch(async (failure) => {
        throw failure instanceof MisplacedKeyError ? await this.#explainMisplaced(failure, membership) : failure;
      });
      if (lost === null) return;
      await membership.leave().catch(() => {});
      if (!this.#waiting.hasOwnWindows && !(await hasMembers(membership))) throw lost;
      await this.#untilStopped(client.sleep(this.#waiting.turnMs));
      this.#waiting.left();
    }
  }

  /** Resolves with null after `stop`, or with the failure of a task that other instances should try. */
  async #runSessions(
    context: RestoreContext,
    directory: StoreFiles,
    membership: Membership,
  ): Promise<LostWindowsError | null> {
    const settings = this.#settings;
    const host = { failures: this.failures, globals: this.globals, plan: this.#plan };
    const shared = {
      changelogs: this.#changelogs as ChangelogWatch,
      waiting: this.#waiting,
      startedAtMs: this.#ports.clock.ticksMs(),
      limit: new TransactionLimit(settings.producer.int("transaction.timeout.ms", 0, 1)),
      ...context,
      plan: this.#plan,
      directory,
      membership,
      host,
      signal: this.#signal,
    };
    const holds = settings.isExactlyOnce && this.#plan.subtopologies.some(({ nodes }) => nodes.some(isAsync));
    while (!this.#isStopping) {
      try {
        await this.#untilStopped(context.client.retry(() => context.client.metadata([])));
        const writer = await Writer.open(
          settings,
          this.#ports,
          directory.processId,
          holds,
          this.#warn,
          this.#stop.signal,
        ).catch((failure) => {
          if (this.#isStopping && this.#failure === null) return null;
          throw failure;
        });
        if (writer === null) break;
        this.#hasConnected = true;
        const lost = await this.#runSession(new Session({ ...shared, writer }), shared.limit);
        if (lost !== null) return lost;
      } catch (failure) {
        if (failure instanceof LostWindowsError && !this.#isStopping) {
          this.#waiting.add(failure);
          this.#warn(`Task ${failure.taskId} waits for another instance. ${failure.message}`);
          this.#events.onRunning(false);
          continue;
        }
        if (this.#failure !== null || !this.#hasConnected || !isRecoverable(failure)) throw failure;
        const what = isUnavailable(failure) ? "The cluster is unavailable" : "This instance was fenced";
        if (this.#isStopping) {
          throw new StreamsError(
            `${what} at the last commit; the records since the one before will be processed again.`,
            { cause: failure },
          );
        }
        const advice = isTransactionLost(failure) ? " If this repeats, raise transaction.timeout.ms." : "";
        this.#events.logger.warn(`${what} (${messageOf(failure)}). It continues from the committed offsets.${advice}`);
        this.#events.onRunning(false);
        await context.client.sleep(RECOVERY_BACKOFF_MS);
      }
    }
    return null;
  }

  async #runSession(session: Session, limit: TransactionLimit): Promise<LostWindowsError | null> {
    this.session = session;
    try {
      let lost: LostWindowsError | null = null;
      while (!this.#isStopping && lost === null) {
        const hasMoved = this.#stepGlobals();
        const waitMs = await session.step();
        this.#events.onRunning(session.isRunning);
        await this.#signal.wait(hasMoved ? 0 : waitMs);
        lost = this.#waiting.dueAmong(this.#membership?.target?.active ?? []);
      }
      await session.commit("all");
      return lost;
    } catch (failure) {
      // After a recoverable failure the next producer aborts the transaction.
      if (!isRecoverable(failure)) await abortQuickly(session.writer, this.#ports.clock);
      else if (!isUnavailable(failure)) limit.fenced(session.openTransaction, failure);
      throw failure;
    } finally {
      this.session = null;
      this.#processedBefore += session.processedRecords;
      await session.close();
    }
  }
}

/** If this fails, the coordinator aborts the transaction when it times out. */
async function abortQuickly(writer: Writer, clock: Clock): Promise<void> {
  const cancel = clock.after(ABORT_TIMEOUT_MS, () => writer.close());
  await writer.abort().catch(() => {});
  cancel();
}
