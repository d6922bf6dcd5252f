/**
 * The transport of a client outside a node: bootstrap, and one connection per node and purpose. Version negotiation,
 * SASL and request timeouts are those of `src/client/network`.
 */
import type { Address, Cancel, TlsClient } from "../../base/ports.ts";
import type { Message, RequestOf } from "../../protocol/message.ts";
import type { ReadFile } from "../common/security/tls/tls-settings.ts";
import type { Client, ClientPorts } from "./client.ts";
import { ClientError, explainChannelError, formatAddress, isRejection, isRetriable } from "./errors.ts";
import { Channel, type ChannelOptions, type RequestObserver } from "./network/channel.ts";
import { ChannelError } from "./network/channel-error.ts";
import { OVERDUE_MS } from "./overdue.ts";
import type { ClientProperties } from "./properties.ts";
import type { Surroundings } from "./security.ts";
import type { SendOptions, Transport } from "./transport.ts";

export interface SocketOptions {
  readonly ports: ClientPorts;
  /** With `bootstrap.servers` or `bootstrap.controllers`. */
  readonly properties: ClientProperties;
  /** Reads the key stores that the properties name. */
  readonly readFile: ReadFile;
  /** For the JAAS file and the krb5.conf that KAFKA_OPTS names, and for relative paths in JAAS options. */
  readonly surroundings?: Surroundings;
}

const securityProtocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;

export interface Security {
  readonly protocol: (typeof securityProtocols)[number];
  readonly tls: TlsClient | undefined;
  readonly login: ChannelOptions["login"];
}

/** @throws ClientError, ConfigError */
export async function loadSecurity({ properties, ports, readFile, surroundings }: SocketOptions): Promise<Security> {
  const protocol = properties.choice("security.protocol", securityProtocols, "PLAINTEXT");
  if (protocol === "PLAINTEXT") return { protocol, tls: undefined, login: undefined };
  const { clientLogin, clientTls } = await import("./security.ts");
  const tls = protocol.endsWith("SSL") ? await clientTls(properties, readFile) : undefined;
  const login = protocol.startsWith("SASL") ? await clientLogin(properties, ports, surroundings) : undefined;
  return { protocol, tls, login };
}

export interface TransportOptions {
  readonly observer?: RequestObserver;
  /** See `ChannelSettings`. */
  readonly checksAfterIdle?: boolean;
  /** Called when no known node responds, because the cluster may have moved. It may set `bootstrap`. Never rejects. */
  readonly findBootstrap?: (() => Promise<void>) | undefined;
}

export class SocketTransport implements Transport {
  readonly ports: ClientPorts;
  readonly security: Security;
  bootstrap: readonly Address[];
  readonly #client: Client;
  readonly #options: TransportOptions;
  readonly #channels = new Map<string, Channel>();
  /** By purpose. It saves building a key for each request. */
  readonly #lastUsed = new Map<string, Channel>();
  #lastResponder: Address | null = null;
  #avoided: Address | undefined;

  constructor(client: Client, ports: ClientPorts, security: Security, options: TransportOptions = {}) {
    this.#options = options;
    this.#client = client;
    this.ports = ports;
    this.security = security;
    this.bootstrap = client.properties.addresses(
      client.usesControllers ? "bootstrap.controllers" : "bootstrap.servers",
    );
    if (this.bootstrap.length === 0) throw new ClientError("No bootstrap server is given; name one as host:port.");
  }

  get isBootstrapping(): boolean {
    return this.#lastResponder === null;
  }

  expect(host: string): void {
    this.ports.net.expect?.(host);
  }

  /** The connection to an address. Its `send` rejects with ChannelError. */
  channel(address: Address, purpose = ""): Channel {
    if (this.#client.isClosed) throw new ClientError("The client is closed.");
    const last = this.#lastUsed.get(purpose);
    if (last?.address.port === address.port && last.address.host === address.host && last.state !== "closed")
      return last;
    const channel = this.#findOrCreate(address, purpose);
    this.#lastUsed.set(purpose, channel);
    return channel;
  }

  #findOrCreate(address: Address, purpose: string): Channel {
    const key = keyOf(address, purpose);
    if (this.#channels.get(key)?.state === "closed") this.#channels.delete(key);
    return this.#channels.getOrInsertComputed(key, () => {
      const { ports, security } = this;
      const { properties, requestTimeoutMs } = this.#client;
      return new Channel({
        clock: ports.clock,
        random: ports.random,
        net: { connect: (to, events) => ports.net.connect(to, events, security.tls) },
        address: { host: address.host, port: address.port },
        clientId: properties.string("client.id") ?? "odradek",
        login: security.login,
        observer: this.#options.observer,
        settings: {
          checksAfterIdle: this.#options.checksAfterIdle ?? false,
          requestTimeoutMs,
          setupTimeoutMs: properties.int("socket.connection.setup.timeout.ms", 10_000),
          backoffMs: properties.int("reconnect.backoff.ms", 50),
          backoffMaxMs: properties.int("reconnect.backoff.max.ms", 1_000),
          inFlightMax: properties.int("max.in.flight.requests.per.connection", 5, 1),
        },
      });
    });
  }

  send<Request, Response>(
    to: number | Address,
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions,
  ): Promise<Response> {
    const client = this.#client;
    const address = typeof to === "number" ? client.brokers.get(to) : to;
    if (address === undefined) {
      return client.broker(to as number).then((node) => this.send(node, message, request, options));
    }
    const { purpose, versionMax = null, timeoutMs = client.requestTimeoutMs, expectsResponse = true, check } = options;
    return this.channel(address, purpose).send(message, request, versionMax, { timeoutMs, expectsResponse, check });
  }

  /**
   * One round over the nodes until one responds: the last that did, the bootstrap addresses, the known brokers, and
   * then any new addresses from `findBootstrap`.
   */
  sendToAny<Request, Response>(
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions,
  ): Promise<Response> {
    const known = [...(this.#lastResponder === null ? [] : [this.#lastResponder]), ...this.bootstrap];
    const candidates = new Map([...known, ...this.#client.brokers.values()].map((each) => [formatAddress(each), each]));
    const avoided = this.#avoided;
    this.#avoided = undefined;
    if (avoided !== undefined && candidates.delete(formatAddress(avoided)))
      candidates.set(formatAddress(avoided), avoided);
    const untried = [...candidates.values()];
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const failures: unknown[] = [];
    let isSettled = false;
    let cancelTimer: Cancel = () => {};
    let { findBootstrap } = this.#options;
    let found: Promise<void> | undefined;
    const addNewAddresses = (): void => {
      findBootstrap = undefined;
      for (const each of this.bootstrap) {
        if (!candidates.has(formatAddress(each))) untried.push(each);
        candidates.set(formatAddress(each), each);
      }
    };
    const tryNext = async (): Promise<void> => {
      if (untried.length === 0 && findBootstrap !== undefined) {
        found ??= findBootstrap().then(addNewAddresses);
        await found;
      }
      cancelTimer();
      if (failures.length === candidates.size) return reject(failures[0]);
      const address = untried.shift();
      if (address === undefined || isSettled) return;
      const hasNext = untried.length > 0 || findBootstrap !== undefined;
      if (options.isLookup && hasNext) cancelTimer = this.ports.clock.after(OVERDUE_MS, tryNext);
      try {
        const response = await this.send(address, message, request, options);
        if (!isSettled) this.#lastResponder = address;
        resolve(response);
      } catch (failure) {
        if (!isRetriable(failure) || isRejection(failure)) reject(failure);
        else if (!isSettled) {
          failures.push(failure);
          return tryNext();
        }
      }
      isSettled = true;
      cancelTimer();
    };
    void tryNext();
    return promise;
  }

  avoid(broker: Address | undefined): void {
    this.#avoided = broker;
  }

  abandon(to: Address, purpose: string, reason: string): void {
    this.#channels.get(keyOf(to, purpose))?.abandon(reason);
  }

  discard(from: Address, purpose: string, view: Uint8Array): void {
    this.#channels.get(keyOf(from, purpose))?.discard(view);
  }

  explain(failure: unknown): unknown {
    if (!(failure instanceof ChannelError)) return failure;
    const isAdvertised = !this.bootstrap.some(({ host, port }) => failure.message.startsWith(`${host}:${port}`));
    return new ClientError(explainChannelError(failure, this.security.protocol, isAdvertised), { cause: failure });
  }

  close(): void {
    for (const channel of this.#channels.values()) channel.close();
  }
}

const keyOf = (address: Address, purpose: string): string => `${formatAddress(address)} ${purpose}`;
