/** What all public clients have in common: a client that opens on demand, a logger and events. */

import { Client, type ClientPorts, type SocketClient } from "../client.ts";
import { isOutage } from "../errors.ts";
import { ClientProperties } from "../properties.ts";
import { type Security, SocketTransport } from "../socket-transport.ts";
import { throttled } from "../throttled.ts";
import { KafkaJSConnectionError, KafkaJSRequestTimeoutError } from "./errors.ts";
import { Events } from "./events.ts";
import type { LocalMembers } from "./local-members.ts";
import { expect, INT32_MAX, is, rule } from "./options.ts";
import { RetryPolicy } from "./retry.ts";
import { translate } from "./translate-errors.ts";
import type { Abortable, Connectable, ConnectionEvents, KafkaConfig, Logger, RetryOptions } from "./types/config.ts";

/** What all clients of one `Kafka` share. */
export interface Context {
  readonly config: KafkaConfig;
  readonly ports: ClientPorts;
  readonly logger: Logger;
  readonly login: Security["login"];
  readonly members: LocalMembers;
  /** When a send of one of its producers last had to wait for a broker or a leader. */
  lastProduceOutageMs: number;
}

export interface ConnectionOptions {
  readonly namespace: string;
  readonly events: ConnectionEvents<string>;
  /** Later layers override earlier ones. */
  readonly retry: readonly (RetryOptions | undefined)[];
  /** Of a Java client. Those that are null or undefined are left out. */
  readonly properties: Readonly<Record<string, string | number | boolean | null | undefined>>;
}

/** Requests are retried at least this often, so that the end of an outage is noticed soon. */
const BACKOFF_MAX_MS = 1_000;
const BACKOFF_FIRST_MS = 100;
/** While no broker responds, a `brokers` function is called again this long after it has returned. */
const FIND_INTERVAL_MS = 1_000;
/** Or this long after a call that has not returned. */
const FIND_HUNG_MS = 10_000;
const brokerList = rule(
  "an array of host:port that is not empty",
  (value) => Array.isArray(value) && value.length > 0 && value.every(is.name.accepts),
);

export class Connection {
  readonly ports: ClientPorts;
  readonly logger: Logger;
  readonly events: Events;
  readonly retry: RetryPolicy;
  /** Logs a warning, and repeats it only now and then. */
  readonly warn: (message: string) => void;
  readonly #context: Context;
  readonly #options: ConnectionOptions;
  #client: Promise<SocketClient> | null = null;
  #nextFindMs = -Infinity;
  #found: Promise<void> = Promise.resolve();

  constructor(context: Context, options: ConnectionOptions) {
    this.#context = context;
    this.#options = options;
    this.ports = context.ports;
    this.logger = context.logger.namespace(options.namespace);
    this.events = new Events(options.events, context.ports.clock, this.logger);
    this.warn = throttled(context.ports.clock, (message) => this.logger.warn(message));
    this.retry = new RetryPolicy([context.config.retry, ...options.retry], this.warn);
  }

  get lastProduceOutageMs(): number {
    return this.#context.lastProduceOutageMs;
  }

  /** The same until `close`. It connects at its first request. */
  client(): Promise<Client> {
    if (this.#client !== null) return this.#client;
    const opened = this.#open();
    this.#client = opened;
    opened.catch(() => {
      if (this.#client === opened) this.#client = null;
    });
    return opened;
  }

  /** Resolves when a broker has responded, and `prepare` has ended. */
  async connect({ signal }: Abortable = {}, prepare?: (client: Client) => Promise<void>): Promise<void> {
    signal?.throwIfAborted();
    const connected = this.call(async (client) => {
      await client.retry(() => client.metadata([]), { timeoutMs: client.retryTimeoutMs });
      await prepare?.(client);
    });
    await abortable(connected, signal).catch((failure: unknown) => {
      if (signal?.aborted) this.close();
      throw failure;
    });
    this.events.emit(this.#options.events.CONNECT);
  }

  /** Pending requests reject. */
  close(): void {
    void this.#client?.then(
      (client) => client.close(),
      () => {},
    );
    this.#client = null;
  }

  /** Resolves when `work` has settled or the time has passed. */
  within(timeoutMs: number, work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.ports.clock.after(timeoutMs, resolve);
      const end = (): void => {
        cancel();
        resolve();
      };
      work.then(end, end);
    });
  }

  /** Runs `work` with the client, and translates its failure. */
  async call<Result>(work: (client: Client) => Promise<Result>): Promise<Result> {
    try {
      return await work(await this.client());
    } catch (failure) {
      throw this.explain(failure);
    }
  }

  /** The public error of a failure. A lost connection gets here only after its retries. */
  explain(failure: unknown): Error {
    const error = translate(failure);
    const isLost =
      (error instanceof KafkaJSConnectionError || error instanceof KafkaJSRequestTimeoutError) && error.retriable;
    return isLost && error !== failure ? this.retry.exceeded(error) : error;
  }

  /** The same where all retriable failures have been retried. */
  explainRetried(failure: unknown): Error {
    return isOutage(failure) ? this.retry.exceeded(translate(failure)) : this.explain(failure);
  }

  /** The methods that all public clients have. */
  methods<EventMap>(disconnect: () => Promise<void>): Connectable<EventMap> {
    const disconnected = async (): Promise<void> => {
      await disconnect();
      this.close();
      this.events.emit(this.#options.events.DISCONNECT);
    };
    return {
      connect: (options) => this.connect(options),
      disconnect: disconnected,
      on: (name, listener) => this.events.on(name as string, listener),
      logger: () => this.logger,
      [Symbol.asyncDispose]: disconnected,
    };
  }

  /** Calls a `brokers` function again. One that is slow holds up no request, and its result serves a later one. */
  #findBrokersAgain(transport: SocketTransport): Promise<void> {
    const { clock } = this.ports;
    const find = async (): Promise<void> => {
      const name = "bootstrap.servers";
      this.#nextFindMs = clock.ticksMs() + FIND_HUNG_MS;
      try {
        transport.bootstrap = new ClientProperties([[name, await this.#bootstrapServers()]]).addresses(name);
      } catch (failure) {
        this.warn(translate(failure).message);
      }
      this.#nextFindMs = clock.ticksMs() + FIND_INTERVAL_MS;
    };
    if (clock.ticksMs() >= this.#nextFindMs) this.#found = this.within(FIND_INTERVAL_MS, find());
    return this.#found;
  }

  async #bootstrapServers(): Promise<string> {
    const { config } = this.#context;
    const brokers = typeof config.brokers === "function" ? await brokersFrom(config.brokers) : config.brokers;
    expect("brokers", brokers, brokerList);
    return brokers.map((broker) => (/:\d+$/.test(broker) ? broker : `${broker}:9092`)).join(",");
  }

  async #open(): Promise<SocketClient> {
    const { config, ports, login } = this.#context;
    const clientId = config.clientId ?? "odradek";
    const properties = Object.entries({
      "bootstrap.servers": await this.#bootstrapServers(),
      "client.id": clientId,
      "request.timeout.ms": config.enforceRequestTimeout === false ? INT32_MAX : config.requestTimeout,
      "socket.connection.setup.timeout.ms": Math.min(
        INT32_MAX,
        (config.connectionTimeout ?? 1_000) + (config.authenticationTimeout ?? 10_000),
      ),
      "retry.backoff.ms": Math.ceil(Math.min(this.retry.firstMs, BACKOFF_FIRST_MS)),
      "retry.backoff.max.ms": Math.ceil(Math.min(this.retry.maxMs, BACKOFF_MAX_MS)),
      ...this.#options.properties,
    }).flatMap(([name, value]) => (value === undefined || value === null ? [] : [[name, String(value)] as const]));
    const options = {
      ports,
      properties: new ClientProperties(properties),
      retryTimeoutMs: this.retry.totalMs,
      onRetry: this.warn,
      abandonsFencedBrokers: true,
      retriesAtLeastOnce: true,
      explain: (failure: unknown) => translate(failure).message,
    };
    // TLS is part of `ports.net`; the protocol's name is for messages.
    const protocol = config.ssl ? (login ? "SASL_SSL" : "SSL") : login ? "SASL_PLAINTEXT" : "PLAINTEXT";
    const security: Security = { protocol, tls: undefined, login };
    return new Client(options, (client) => {
      client.onProduceOutage = () => {
        this.#context.lastProduceOutageMs = ports.clock.ticksMs();
      };
      const transport: SocketTransport = new SocketTransport(client, ports, security, {
        observer: this.events.observer(clientId),
        checksAfterIdle: true,
        findBootstrap: typeof config.brokers === "function" ? () => this.#findBrokersAgain(transport) : undefined,
      });
      return transport;
    });
  }
}

async function brokersFrom(list: () => string[] | Promise<string[]>): Promise<string[]> {
  try {
    return await list();
  } catch (cause) {
    throw new KafkaJSConnectionError(`The brokers function failed: ${translate(cause).message}`, { cause });
  }
}

/** Rejects with the signal's reason when it is aborted. The work goes on. */
export function abortable<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (signal === undefined || signal === null) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
