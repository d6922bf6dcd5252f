/**
 * A client of one cluster, as one principal: metadata, coordinator lookup and retries, over a transport. It uses only
 * the ports, and nothing of the broker.
 */

import { exponentialBackoffMs } from "../../base/backoff.ts";
import type { Address, Ports } from "../../base/ports.ts";
import { ZERO_UUID } from "../../base/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { FindCoordinator, type FindCoordinatorRequest } from "../../protocol/generated/find-coordinator.ts";
import { Metadata, type MetadataRequest, type MetadataResponse } from "../../protocol/generated/metadata.ts";
import type { Message, RequestOf } from "../../protocol/message.ts";
import { ClientError, check, formatAddress, isRejection, isRetriable } from "./errors.ts";
import { ChannelError } from "./network/channel-error.ts";
import { whileOverdue } from "./overdue.ts";
import type { ClientProperties } from "./properties.ts";
import { loadSecurity, type SocketOptions, SocketTransport } from "./socket-transport.ts";
import type { SendOptions, Transport } from "./transport.ts";

export type ClientPorts = Pick<Ports, "clock" | "disk" | "net" | "random">;

export interface ClientOptions {
  readonly ports: Pick<Ports, "clock" | "random">;
  /** Any property of a Java client. */
  readonly properties: ClientProperties;
  /** How long to retry while no node has ever responded. Default: `default.api.timeout.ms`. */
  readonly bootstrapTimeoutMs?: number;
  /** How long `retry` keeps trying; with Infinity it outlasts any outage. Default: `default.api.timeout.ms`. */
  readonly retryTimeoutMs?: number;
  /** Called with the reason of each failed connection that `retry` tries again. */
  readonly onRetry?: (reason: string, isBootstrap: boolean) => void;
  /**
   * Returns the error message for a failed connection. The default is the transport's, which names Java's properties.
   */
  readonly explain?: (failure: ChannelError) => string;
  /** A request without a `purpose` stops waiting for a silent broker once that has left the cluster. */
  readonly abandonsFencedBrokers?: boolean;
  /** `retry` tries a new connection even if waiting for the first one has used up `retryTimeoutMs`. */
  readonly retriesAtLeastOnce?: boolean;
}

export type SocketClient = Client<SocketTransport>;

export interface ClusterNode extends Address {
  readonly nodeId: number;
  readonly rack?: string | null;
}

export interface RetryOptions {
  /** Default: the client's `retryTimeoutMs`. */
  readonly timeoutMs?: number;
  /** Default: as many as the time allows. */
  readonly retries?: number;
  /** Default: `isRetriable`. */
  readonly when?: (failure: unknown) => boolean;
}

export const coordinatorTypes = { group: 0, transaction: 1, share: 2 } as const;

export class Client<Via extends Transport = Transport> {
  readonly ports: ClientOptions["ports"];
  readonly properties: ClientProperties;
  readonly transport: Via;
  /** The bootstrap addresses are those of controllers (KIP-919). */
  readonly usesControllers: boolean;
  readonly requestTimeoutMs: number;
  readonly apiTimeoutMs: number;
  readonly retryTimeoutMs: number;
  /**
   * While this is set, a `retry` without a timeout of its own does not give up. Each failure after `retryTimeoutMs` is
   * reported here instead.
   */
  onLongOutage: ((failure: unknown) => void) | null = null;
  /** Called whenever a producer's batch must be sent again, or its partition has no leader. */
  onProduceOutage: (() => void) | null = null;
  /** Of the last metadata response. */
  clusterId: string | null = null;
  readonly #options: ClientOptions;
  readonly #sleepers = new Set<() => void>();
  #brokers: ReadonlyMap<number, ClusterNode> = new Map();
  /** When a request to a silent broker was last given up. */
  #abandonedMs = -Infinity;
  #closed = false;

  /**
   * A client over sockets. Checks the properties and loads key stores; connects on the first request.
   * @throws ClientError, ConfigError
   */
  static async create(options: ClientOptions & SocketOptions): Promise<SocketClient> {
    const security = await loadSecurity(options);
    return new Client(options, (client) => new SocketTransport(client, options.ports, security));
  }

  constructor(options: ClientOptions, createTransport: (client: Client) => Via) {
    const { properties } = options;
    this.#options = options;
    this.ports = options.ports;
    this.properties = properties;
    this.usesControllers = properties.addresses("bootstrap.controllers").length > 0;
    this.requestTimeoutMs = properties.int("request.timeout.ms", 30_000);
    this.apiTimeoutMs = properties.int("default.api.timeout.ms", Math.max(60_000, this.requestTimeoutMs));
    this.retryTimeoutMs = options.retryTimeoutMs ?? this.apiTimeoutMs;
    this.transport = createTransport(this);
  }

  /** The brokers of the last metadata response. */
  get brokers(): ReadonlyMap<number, ClusterNode> {
    return this.#brokers;
  }

  /** A broker by its id. @throws KafkaError (retriable) if fresh metadata does not list it either */
  async broker(nodeId: number): Promise<ClusterNode> {
    if (!this.#brokers.has(nodeId)) await this.metadata([]);
    const broker = this.#brokers.get(nodeId);
    if (broker === undefined) throw new KafkaError("REPLICA_NOT_AVAILABLE", `Broker ${nodeId} is not available.`);
    return broker;
  }

  /** For an overdue request: gives up the connection if the last metadata has its broker at another address. */
  abandonIfMoved(node: ClusterNode | undefined, purpose: string): void {
    const current = node && this.#brokers.get(node.nodeId);
    if (node === undefined || current === undefined || formatAddress(current) === formatAddress(node)) return;
    this.transport.abandon?.(node, purpose, `no response, and the broker has moved to ${formatAddress(current)}`);
  }

  /** One attempt. Resolves with the response, whatever its error codes. Requests to a known node keep their order. */
  send<Request, Response>(
    to: number | Address,
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions = {},
  ): Promise<Response> {
    const sent = this.transport.send(to, message, request, options);
    if (this.#options.abandonsFencedBrokers !== true || options.purpose !== undefined) return sent;
    return sent.finally(whileOverdue(this.ports.clock, 0, this.#abandonIfFenced(to)));
  }

  /**
   * Returns the check that runs while a request is overdue: it closes the connection if the broker is no longer in the
   * metadata. The check uses its own connections, so that it does not wait behind the overdue request.
   */
  #abandonIfFenced(to: number | Address): () => Promise<void> {
    const node = this.#brokers.get(typeof to === "number" ? to : (to as ClusterNode).nodeId);
    return async () => {
      if (node === undefined) return;
      if (this.#brokers.size > 1) await this.metadata([], false, "liveness");
      if (this.#brokers.has(node.nodeId)) return this.abandonIfMoved(node, "");
      this.#abandonedMs = this.ports.clock.ticksMs();
      this.transport.abandon?.(node, "", "no response, and the broker has left the cluster");
    };
  }

  /** Like `send`, but to any node that responds. */
  sendToAny<Request, Response>(
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions = {},
  ): Promise<Response> {
    return this.transport.sendToAny(message, request, options);
  }

  /** One attempt. Null asks for all topics. Errors of topics and partitions are left in the response. */
  async metadata(
    topics: readonly string[] | null,
    allowAutoTopicCreation = false,
    purpose = "",
  ): Promise<MetadataResponse> {
    const request = (version: number): MetadataRequest => ({
      topics: topics?.map((name) => ({ name, topicId: ZERO_UUID })) ?? null,
      allowAutoTopicCreation: allowAutoTopicCreation || version < 4,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    });
    const response = await this.sendToAny(Metadata, request, { isLookup: true, purpose });
    check(response);
    if (response.brokers.length === 0) throw new KafkaError("REPLICA_NOT_AVAILABLE", "No broker is available yet.");
    // A failover leads to brokers that this client has never needed.
    for (const { nodeId, host } of response.brokers) {
      if (response.brokers.length > 1 && this.#brokers.get(nodeId)?.host !== host) this.transport.expect?.(host);
    }
    this.#brokers = new Map(response.brokers.map((broker) => [broker.nodeId, broker]));
    this.clusterId = response.clusterId;
    return response;
  }

  /** One attempt, not cached. @throws KafkaError */
  async coordinator(type: keyof typeof coordinatorTypes, key: string): Promise<ClusterNode> {
    const keyType = coordinatorTypes[type];
    const request = (version: number): FindCoordinatorRequest =>
      version < 4 ? { key, keyType, coordinatorKeys: [] } : { key: "", keyType, coordinatorKeys: [key] };
    const response = await this.sendToAny(FindCoordinator, request, { isLookup: true });
    const found = response.coordinators[0] ?? response;
    check(found);
    return { nodeId: found.nodeId, host: found.host, port: found.port };
  }

  /**
   * Repeats an attempt, with backoff, while it fails in a retriable way and time is left; then throws its last failure,
   * a ChannelError as ClientError. A rejected TLS handshake or authentication is never repeated.
   */
  async retry<T>(attempt: () => Promise<T>, options: RetryOptions = {}): Promise<T> {
    const { timeoutMs = this.retryTimeoutMs, retries = Infinity, when = isRetriable } = options;
    const { clock } = this.ports;
    const startMs = clock.ticksMs();
    const backoffMaxMs = this.properties.int("retry.backoff.max.ms", 1_000);
    const backoffFirstMs = this.properties.int("retry.backoff.ms", 100);
    for (let failures = 0; ; failures++) {
      try {
        return await attempt();
      } catch (failure) {
        const bootstrapMs = this.transport.isBootstrapping ? this.#options.bootstrapTimeoutMs : undefined;
        // The cluster can take longer than the timeout to fence a silent broker, so the timeout restarts then.
        let leftMs =
          Math.max(startMs, this.#abandonedMs) + Math.min(timeoutMs, bootstrapMs ?? Infinity) - clock.ticksMs();
        if (this.#closed || failures >= retries || isRejection(failure) || !when(failure)) throw this.explain(failure);
        if (leftMs <= 0) {
          const isFirstLoss = failures === 0 && failure instanceof ChannelError && timeoutMs > 0;
          if (this.onLongOutage !== null && options.timeoutMs === undefined) this.onLongOutage(this.explain(failure));
          else if (!isFirstLoss || !this.#options.retriesAtLeastOnce) throw this.explain(failure);
          leftMs = Infinity;
        }
        if (failure instanceof ChannelError) {
          this.#options.onRetry?.((this.explain(failure) as Error).message, this.transport.isBootstrapping);
        }
        await this.sleep(Math.min(exponentialBackoffMs(backoffFirstMs, failures, backoffMaxMs), leftMs));
      }
    }
  }

  /** Turns a ChannelError into a ClientError that says what to check; returns any other failure as it is. */
  explain(failure: unknown): unknown {
    const { explain } = this.#options;
    if (explain === undefined || !(failure instanceof ChannelError)) return this.transport.explain(failure);
    return new ClientError(explain(failure), { cause: failure });
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Ends early when the client is closed. */
  sleep(delayMs: number): Promise<void> {
    if (this.#closed) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        this.#sleepers.delete(wake);
        resolve();
      };
      const cancel = this.ports.clock.after(delayMs, wake);
      this.#sleepers.add(wake);
    });
  }

  /** Closes all connections; pending requests and retries reject. */
  close(): void {
    this.#closed = true;
    this.transport.close();
    for (const wake of this.#sleepers) wake();
  }
}
