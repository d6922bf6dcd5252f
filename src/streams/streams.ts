/** One instance of an application. Start more with the same `application.id`, and their group spreads the tasks. */

import { messageOf } from "../../base/message-of.ts";
import { InvalidStateStoreError, StreamsError, TopologyError } from "./errors.ts";
import { declareInternalTopics } from "./json-values.ts";
import { platformPorts, stderrLogger } from "./platform.ts";
import type { StreamsPorts } from "./ports.ts";
import { Instance } from "./runtime/instance.ts";
import type { RestoreProgress } from "./runtime/restore.ts";
import { type Settings, type StreamsConfig, settingsOf } from "./settings.ts";
import type { StateStore } from "./state/state-store.ts";
import {
  keyValueQueries,
  type QueryKind,
  queryableSpec,
  type ReadOnlyKeyValueStore,
  type ReadOnlyVersionedStore,
  type ReadOnlyWindowStore,
  versionedQueries,
  windowQueries,
} from "./state/stores.ts";
import { type KeyQueryMetadata, locateKey, metadataOf, type StreamsMetadata } from "./store-locations.ts";
import type { Logger } from "./task/failures.ts";
import { hasPatterns, type Plan } from "./topology/plan.ts";
import type { StoreSpec } from "./topology/specs.ts";
import { internalTopicsOf } from "./topology/topics.ts";
import { Topology } from "./topology/topology.ts";

/** The stages in the life of an instance. It processes records while it is RUNNING. */
export type State = "CREATED" | "REBALANCING" | "RUNNING" | "PENDING_SHUTDOWN" | "NOT_RUNNING" | "ERROR";

/** The logger and the listeners of an instance. */
export interface StreamsOptions {
  /** Gets the instance's log. Default: lines on stderr. */
  readonly logger?: Logger;
  /**
   * Called if the application stops after `start` has resolved. Default: an uncaught exception, which ends the process.
   */
  readonly onError?: (error: StreamsError) => void;
  /** Called whenever `state` changes. */
  readonly onStateChange?: (state: State, previous: State) => void;
  /** Called when the restoration of a store's partition begins, advances and ends. */
  readonly onRestore?: (progress: RestoreProgress) => void;
}

/** The counters and tasks of one instance. */
export interface StreamsMetrics {
  /** The number of processed records of input and repartition topics, including those that were processed again. */
  readonly processedRecords: number;
  /** The number of records that an operator has discarded, because they were late or had a null key or value. */
  readonly droppedRecords: number;
  /** The number of records that were sent to the dead-letter topic, or logged and skipped. */
  readonly failedRecords: number;
  /** The ids of the active tasks. */
  readonly tasks: readonly string[];
  /** The ids of the tasks whose stores this instance keeps a copy of, also to warm them up. */
  readonly standbyTasks: readonly string[];
  /** The number of changelog records that the standby tasks have applied. */
  readonly standbyRecords: number;
}

const CLOSE_TIMEOUT_MS = 30_000;
const RESTORE_LOG_INTERVAL_MS = 5_000;

/** For `odradek streams run`, which closes them on a signal. */
export const runningApplications = new Set<Streams>();

/** `odradek streams compare` sets it to get a file's applications, whose `start` and `cleanUp` then do nothing. */
export const inspection: { onStart: ((plan: Plan, settings: Settings) => void) | null } = { onStart: null };

/** One instance of an application, which runs a topology. Instances with the same `application.id` share the work. */
export class Streams {
  readonly #plan: Plan;
  readonly #settings: Settings;
  readonly #options: StreamsOptions;
  readonly #ports: StreamsPorts;
  readonly #logger: Logger;
  readonly #instance: Instance;
  readonly #started = Promise.withResolvers<void>();
  #state: State = "CREATED";
  #hasRun = false;
  #ended: Promise<StreamsError | null> = Promise.resolve(null);
  #cleaned: Promise<void> = Promise.resolve();
  #nextRestoreLogMs = 0;

  /** @throws StreamsError for an invalid topology or setting */
  constructor(topology: Topology, config: StreamsConfig, options?: StreamsOptions);
  /** @internal The simulator brings its own ports. */
  constructor(topology: Topology, config: StreamsConfig, options: StreamsOptions, ports: StreamsPorts);
  constructor(topology: Topology, config: StreamsConfig, options: StreamsOptions = {}, ports = platformPorts()) {
    if (!(topology instanceof Topology)) throw new TopologyError("Streams needs a Topology: call builder.build().");
    this.#plan = topology.plan();
    if (topology.parts.nodes.length === 0) throw new TopologyError("The topology reads no topic.");
    const warnings: string[] = [];
    this.#settings = settingsOf(config ?? {}, warnings);
    declareInternalTopics(internalTopicsOf(this.#plan, this.#settings.applicationId));
    if (!config["bootstrap.servers"]) throw new StreamsError("The setting bootstrap.servers is missing.");
    if (this.#settings.groupProtocol === "streams" && hasPatterns(this.#plan)) {
      throw new StreamsError("A streams group cannot read topic patterns; remove the setting group.protocol.");
    }
    topology.defaults.bind(this.#settings.defaultSerdes);
    this.#options = options;
    this.#ports = ports;
    this.#logger = options.logger ?? stderrLogger(this.#settings.applicationId);
    for (const warning of new Set(warnings)) this.#logger.warn(warning);
    this.#instance = new Instance(this.#plan, this.#settings, ports, {
      logger: this.#logger,
      onRunning: (isRunning) => this.#progressed(isRunning),
      onRestore: (progress, isStandby = false) => this.#restored(progress, isStandby),
    });
  }

  /** The instance's current state. */
  get state(): State {
    return this.#state;
  }

  /** Starts the instance. Resolves when it has joined the group, and its tasks are restored and running. */
  start(): Promise<void> {
    if (this.#state !== "CREATED") return Promise.reject(new StreamsError("An instance can be started only once."));
    if (inspection.onStart !== null) {
      inspection.onStart(this.#plan, this.#settings);
      return this.#started.promise;
    }
    this.#become("REBALANCING");
    runningApplications.add(this);
    this.#ended = this.#cleaned
      .then(() => this.#instance.run())
      .then(
        () => this.#end(null),
        (cause) => this.#end(cause instanceof StreamsError ? cause : new StreamsError(messageOf(cause), { cause })),
      );
    return this.#started.promise;
  }

  /**
   * Commits, leaves the group and closes the stores. Rejects if the last records could not be committed. `timeoutMs`
   * defaults to 30 s.
   */
  async close(timeoutMs: number = CLOSE_TIMEOUT_MS): Promise<void> {
    if (this.#state === "CREATED") this.#become("NOT_RUNNING");
    if (this.#state === "NOT_RUNNING" || this.#state === "ERROR") return;
    this.#become("PENDING_SHUTDOWN");
    this.#instance.stop();
    const late = new StreamsError(
      `The instance did not close within ${timeoutMs} ms; its last records are not committed.`,
    );
    const cancel = this.#ports.clock.after(timeoutMs, () => this.#instance.abandon(late));
    const failure = await this.#ended;
    cancel();
    if (failure !== null) throw failure;
  }

  /**
   * Deletes the application's local stores, except those of instances that are running. They are restored from their
   * changelogs. Call it before `start`, which waits for it, or after `close`.
   */
  cleanUp(): Promise<void> {
    if (!["CREATED", "NOT_RUNNING", "ERROR"].includes(this.#state)) {
      throw new StreamsError("cleanUp can be called only before start or after close.");
    }
    if (inspection.onStart !== null) return this.#cleaned;
    this.#cleaned = this.#cleaned.then(() => this.#ports.deleteStoreFiles(this.#settings));
    return this.#cleaned;
  }

  /** The part of a named store that this instance has, with the changes that are not committed yet. */
  keyValueStore<K = string, V = string>(name: string): ReadOnlyKeyValueStore<K, V> {
    return keyValueQueries(this.#partitionsOf(name, "keyValue"));
  }

  /** As `keyValueStore`, for a store of time windows or of sessions. */
  windowStore<K = string, V = string>(name: string): ReadOnlyWindowStore<K, V> {
    return windowQueries(this.#partitionsOf(name, "windowed"));
  }

  /** As `keyValueStore`, for a versioned store. */
  versionedStore<K = string, V = string>(name: string): ReadOnlyVersionedStore<K, V> {
    return versionedQueries(this.#partitionsOf(name, "versioned"));
  }

  /**
   * Finds the instance that has a key of a store. The result is null while the key's task moves, or if its instance has
   * no `application.server`. Give the key without a window.
   */
  async queryMetadataForKey(store: string, key: unknown): Promise<KeyQueryMetadata | null> {
    return locateKey(this.#plan, this.#settings, this.#instance, this.#storeNamed(store, null), key);
  }

  /** The instances that have an `application.server`. */
  metadataForAllStreamsClients(): StreamsMetadata[] {
    return this.#instance.hosts.map((host) => metadataOf(this.#plan, host));
  }

  /** The instances that have an `application.server` and a part of this store. */
  streamsMetadataForStore(store: string): StreamsMetadata[] {
    const { name } = this.#storeNamed(store, null);
    return this.metadataForAllStreamsClients().filter((each) =>
      [...each.stateStoreNames, ...each.standbyStateStoreNames].includes(name),
    );
  }

  /** The kind of group that the instance has joined; null until then. */
  get groupProtocol(): "streams" | "classic" | null {
    return this.#instance.groupProtocol;
  }

  /** Returns the instance's current counters. */
  metrics(): StreamsMetrics {
    const { processedRecords, failures, session } = this.#instance;
    const tasks = [...(session?.tasks ?? [])].filter(([, { state }]) => state === "running").map(([id]) => id);
    const { droppedRecords, failedRecords } = failures;
    const standbyTasks = [...(session?.standbys.keys() ?? [])];
    const following = [...(session?.standbys.values() ?? [])].flatMap(({ restorations }) => restorations);
    const standbyRecords = following.reduce((sum, { restored }) => sum + restored, 0);
    return { processedRecords, droppedRecords, failedRecords, tasks, standbyTasks, standbyRecords };
  }

  #storeNamed(name: string, kind: QueryKind | null): StoreSpec {
    const { subtopologies, globals } = this.#plan;
    return queryableSpec(
      [...subtopologies.flatMap(({ stores }) => stores), ...globals.map(({ store }) => store)],
      name,
      kind,
    );
  }

  #partitionsOf(name: string, kind: QueryKind): () => StateStore[] {
    this.#storeNamed(name, kind);
    return () => {
      const { session, globals: stores } = this.#instance;
      const global = stores.get(name);
      if (global !== undefined && this.#hasRun && ["RUNNING", "REBALANCING"].includes(this.#state)) return [global];
      if (this.#state !== "RUNNING" || session?.isRunning !== true) {
        const state = this.#state === "RUNNING" ? "REBALANCING" : this.#state;
        throw new InvalidStateStoreError(`The store ${name} cannot be queried while the instance is ${state}.`);
      }
      return [...session.tasks.values()].flatMap(({ task }) => task.stores.get(name) ?? []);
    };
  }

  #progressed(isRunning: boolean): void {
    if (this.#state !== "RUNNING" && this.#state !== "REBALANCING") return;
    if (isRunning && this.#state !== "RUNNING") {
      this.#logger.info(
        `Running with the tasks [${this.metrics().tasks.toSorted().join(", ")}]${this.groupProtocol === "classic" ? " in a classic group" : ""}`,
      );
      this.#hasRun = true;
      this.#started.resolve();
    }
    this.#become(isRunning ? "RUNNING" : "REBALANCING");
  }

  /** The progress of a standby or a warm-up is only logged: no record waits for it. */
  #restored(progress: RestoreProgress, isStandby: boolean): void {
    if (!isStandby) this.#options.onRestore?.(progress);
    const { store, partition, startOffset, offset, endOffset, restored, isDone } = progress;
    if (restored === 0) return;
    if (isDone) this.#logger.info(`Restored ${restored} records into partition ${partition} of the store ${store}`);
    else if (this.#ports.clock.ticksMs() >= this.#nextRestoreLogMs) {
      this.#nextRestoreLogMs = this.#ports.clock.ticksMs() + RESTORE_LOG_INTERVAL_MS;
      const percent = Math.floor((100 * (offset - startOffset)) / (endOffset - startOffset));
      this.#logger.info(
        `Restoring partition ${partition} of the store ${store}: ${percent} %, offset ${offset} of ${endOffset}`,
      );
    }
  }

  /** The failure goes to the one caller that waits: that of `close`, that of `start`, or else to `onError`. */
  #end(failure: StreamsError | null): StreamsError | null {
    const isClosing = this.#state === "PENDING_SHUTDOWN";
    runningApplications.delete(this);
    this.#become(failure === null ? "NOT_RUNNING" : "ERROR");
    if (failure === null || isClosing) this.#started.resolve();
    else if (!this.#hasRun) this.#started.reject(failure);
    else this.#ports.clock.turnEnd(() => (this.#options.onError ?? rethrow)(failure));
    return failure;
  }

  #become(state: State): void {
    const previous = this.#state;
    this.#state = state;
    if (state !== previous) this.#options.onStateChange?.(state, previous);
  }
}

function rethrow(failure: unknown): void {
  throw failure;
}
