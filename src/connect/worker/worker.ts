/** Runs the tasks that the herder assigns to this process, and knows the plugins and the offset store. */

import { resolve } from "node:path";
import { Client, type ClientPorts } from "../../client/client.ts";
import { ClientProperties } from "../../client/properties.ts";
import type { SinkTaskContext } from "../api/connector.ts";
import type { RawConfig } from "../api/settings.ts";
import type { Plugins } from "../plugins/plugins.ts";
import { ConfigReader, type Redact, redacting } from "./config/config-reader.ts";
import { converterRoles } from "./config/processing-config.ts";
import { surroundingsOf } from "./config/variables.ts";
import { ConnectorAdmin } from "./connector-admin.ts";
import type { Denials } from "./denials.ts";
import { FileOffsetStore } from "./offsets/file-store.ts";
import type { OffsetStore } from "./offsets/offset-store.ts";
import { TopicOffsetStore } from "./offsets/topic-store.ts";
import { RunningTask, type TaskLoop } from "./running-task.ts";
import type { WorkerMode } from "./settings.ts";
import { type SinkHooks, SinkLoop } from "./sink/sink-loop.ts";
import { SourceLoop } from "./source/source-loop.ts";
import { type Connect, TaskRun } from "./task-run.ts";
import type {
  ConnectorOffset,
  ConnectorSpec,
  Log,
  TaskHealth,
  TaskId,
  TaskListener,
  TaskProgress,
  TaskRunner,
  TaskStart,
  Validation,
} from "./types.ts";

/** The first task of a sink that has `odradek.compare.source`. */
export interface ComparedSink {
  readonly run: TaskRun;
  readonly context: SinkTaskContext;
  readonly store: OffsetStore;
}

export interface WorkerOptions {
  /** As in the worker's file. */
  readonly properties: RawConfig;
  readonly mode: WorkerMode;
  readonly ports: ClientPorts;
  readonly workingDirectory: string;
  readonly log: Log;
  readonly listener: TaskListener;
  /** Compares the sink's copies until its task stops. */
  readonly compareCopies?: (sink: ComparedSink) => Promise<void>;
  readonly requestSnapshots?: SinkHooks["requestSnapshots"];
  /** The offset topic was deleted and created again. */
  readonly onOffsetsLost?: (failure: Error) => void;
}

export class Worker implements TaskRunner {
  readonly plugins: Plugins;
  /** With the variables of config providers resolved. */
  readonly properties: RawConfig;
  readonly #options: WorkerOptions;
  readonly #configs: ConfigReader;
  readonly #connect: Connect;
  readonly #store: OffsetStore;
  readonly #admin: ConnectorAdmin;
  /** By `keyOf`. */
  readonly #tasks = new Map<string, RunningTask>();

  /** Checks the settings and loads the modules of `plugin.path`. It connects to nothing. @throws ConfigError */
  static async create(options: WorkerOptions): Promise<Worker> {
    const { ports, workingDirectory, log } = options;
    const surroundings = surroundingsOf(workingDirectory);
    const { readFile } = surroundings;
    const connect: Connect = (properties, onRetry) =>
      Client.create({ ports, properties, readFile, surroundings, onRetry });
    const configs = await ConfigReader.create(options.properties, options.mode, surroundings, log);
    const { config, clients, properties } = configs.sources;
    if (options.mode === "standalone") {
      const store = new FileOffsetStore(resolve(workingDirectory, config["offset.storage.file.filename"] as string));
      return new Worker(options, configs, connect, store);
    }
    const store = new TopicOffsetStore({
      client: await connect(clients.ofWorker(), (message) => log("debug", `Offset store: ${message}`)),
      topic: config["offset.storage.topic"] as string,
      properties: new ClientProperties(Object.entries(properties)),
      log,
      onRecreated: options.onOffsetsLost,
    });
    return new Worker(options, configs, connect, store);
  }

  private constructor(options: WorkerOptions, configs: ConfigReader, connect: Connect, store: OffsetStore) {
    this.plugins = configs.sources.plugins;
    this.properties = configs.sources.properties;
    this.#options = options;
    this.#configs = configs;
    this.#connect = connect;
    this.#store = store;
    this.#admin = new ConnectorAdmin(configs, connect, store);
  }

  /** Opens the offset store. A distributed worker waits for the brokers, until `stop`. */
  start(): Promise<void> {
    return this.#store.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.taskIds().map((id) => this.stopTask(id)));
    this.#store.close();
  }

  validate(connector: ConnectorSpec): Promise<Validation> {
    return this.#configs.validate(connector);
  }

  secretNames(config: RawConfig): Promise<ReadonlySet<string>> {
    return this.#configs.secretNames(config);
  }

  /**
   * Returns the connector's config with its variables resolved. @throws ConfigError if a task could not start with it
   */
  async resolvedConfig(spec: ConnectorSpec): Promise<{ raw: RawConfig; redact: Redact }> {
    const open = await this.#configs.open(spec);
    const { raw } = await redacting(open.redact, () => this.#configs.plan(open, 0));
    return { raw, redact: open.redact };
  }

  async taskConfigs(spec: ConnectorSpec): Promise<RawConfig[]> {
    const open = await this.#configs.open(spec);
    return await redacting(open.redact, async () => {
      const { connector, config, common } = await this.#configs.plan(open, 0);
      const tasksMax = common["tasks.max"];
      const count = connector.type === "sink" ? tasksMax : 1;
      const own = (await connector.taskConfigs?.(config, tasksMax)) ?? Array.from({ length: count }, () => ({}));
      if (own.length > tasksMax && common["tasks.max.enforce"]) {
        throw new Error(
          `The connector ${spec.name} has ${own.length} tasks, which is more than tasks.max (${tasksMax}).`,
        );
      }
      const taskClass = `${connector.className.replace(/Connector$/, "")}Task`;
      return own.map((settings) => ({
        ...spec.config,
        ...Object.fromEntries(Object.entries(settings).map(([name, text]) => [name, open.unresolve(String(text))])),
        "task.class": taskClass,
      }));
    });
  }

  startTask(start: TaskStart, denials: Denials | null = null): void {
    const { log, listener } = this.#options;
    const id = { connector: start.connector.name, task: start.task };
    const previous = this.#tasks.get(keyOf(id));
    const run = new TaskRun(id, start.isPaused, { connect: this.#connect, log, listener });
    const createLoop = async (): Promise<TaskLoop> => {
      await previous?.stop();
      return await this.#createLoop(run, start);
    };
    const stopTimeoutMs = this.#configs.sources.config["task.shutdown.graceful.timeout.ms"];
    const startAgain = (all: Denials | null): void => this.startTask({ ...start, isPaused: run.isPaused }, all);
    this.#tasks.set(keyOf(id), new RunningTask(run, createLoop, listener, stopTimeoutMs, startAgain, denials));
  }

  async stopTask(id: TaskId): Promise<void> {
    const task = this.#tasks.get(keyOf(id));
    await task?.stop();
    if (this.#tasks.get(keyOf(id)) === task) this.#tasks.delete(keyOf(id));
  }

  setPaused(connector: string, isPaused: boolean): void {
    for (const { run } of this.#tasks.values()) if (run.id.connector === connector) run.setPaused(isPaused);
  }

  taskIds(): TaskId[] {
    return Array.from(this.#tasks.values(), ({ run }) => run.id);
  }

  progress(id: TaskId): TaskProgress | null {
    return this.#tasks.get(keyOf(id))?.run.progress ?? null;
  }

  taskHealth(): TaskHealth[] {
    return Array.from(this.#tasks.values(), ({ run: { id, failure, progress } }) => ({
      id,
      isFailed: failure !== null,
      progress,
    }));
  }

  offsets(connector: ConnectorSpec): Promise<ConnectorOffset[]> {
    return this.#admin.withOffsets(connector, (offsets) => offsets.list());
  }

  alterOffsets(connector: ConnectorSpec, changes: readonly ConnectorOffset[]): Promise<void> {
    return this.#admin.withOffsets(connector, (offsets) => offsets.alter(changes));
  }

  resetOffsets(connector: ConnectorSpec): Promise<void> {
    return this.#admin.withOffsets(connector, (offsets) => offsets.reset());
  }

  fenceTasks(connector: ConnectorSpec, taskCount: number): Promise<void> {
    return this.#admin.fenceTasks(connector, taskCount);
  }

  async #createLoop(run: TaskRun, start: TaskStart): Promise<TaskLoop> {
    const open = await this.#configs.open({
      ...start.connector,
      config: { ...start.connector.config, ...start.config },
    });
    run.redact = open.redact;
    const plan = await this.#configs.plan(open, start.task);
    run.retries = {
      timeoutMs: plan.errors["errors.retry.timeout"],
      delayMaxMs: plan.errors["errors.retry.delay.max.ms"],
    };
    for (const role of converterRoles) {
      const ignored = Object.keys(plan.raw).find((name) => name.startsWith(`${role}.converter.`));
      if (ignored === undefined || plan.common[`${role}.converter`]) continue;
      run.log("warn", `${ignored} has no effect, because the connector does not set ${role}.converter`);
    }
    const worker = this.#configs.sources.config;
    const compare = (context: SinkTaskContext): void =>
      void this.#options.compareCopies?.({ run, context, store: this.#store }).catch(run.fail);
    const { requestSnapshots = async () => {} } = this.#options;
    if (plan.type === "sink") return new SinkLoop(run, plan, worker, { compare, requestSnapshots });
    return new SourceLoop({ run, plan, start, store: this.#store, worker });
  }
}

function keyOf({ connector, task }: TaskId): string {
  return `${task}-${connector}`;
}
