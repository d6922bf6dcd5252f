/** A node's broker and controller listeners, and their connections. */

import type { Cancel, Clock, Link, LinkEvents, Listener, Logger, Net, TlsServer, Work } from "../../../base/ports.ts";
import { eachFew, inSlices } from "../../../base/slices.ts";
import { failedLogin } from "../../common/audit/event.ts";
import { FailedLogins } from "../../common/security/failed-logins.ts";
import type { AnyApi, ListenerKind } from "../apis/handler/api.ts";
import { ListenerCounts } from "../apis/handler/listener-counts.ts";
import type { Services } from "../apis/handler/services.ts";
import type { Arrival } from "../quota/connection-rates.ts";
import { Connection, type ConnectionContext } from "./connection.ts";
import { ConnectionLimits } from "./connection-limits.ts";
import { Dispatch } from "./dispatch.ts";
import type { LoginRules } from "./login.ts";
import { RateLimitedLog } from "./rate-limited-log.ts";
import { RequestKinds } from "./request-kinds.ts";
import { RequestMemory } from "./request-memory.ts";
import { type ServerState, serverState } from "./server-state.ts";
import type { ServerSettings } from "./settings.ts";
import { GATHER_BYTES } from "./socket-writer.ts";

const IDLE_CHECK_MS_MAX = 5_000;
const IDLE_CHECK_MS_MIN = 50;
/**
 * The fraction of the connection descriptors that broker listeners may use. The rest is reserved for the controller.
 */
export const CLIENT_SHARE = 7 / 8;

export interface ListenerSpec {
  /** Such as PLAINTEXT or CONTROLLER. */
  readonly name: string;
  readonly kind: ListenerKind;
  /** "" binds all IPv4 and IPv6 addresses. */
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** The inter-broker listener is exempt from the broker-wide connection limits. */
  readonly isInterBroker?: boolean;
  /** Called for each connection. */
  readonly tls?: () => TlsServer;
  /** The principal for the subject of a client's certificate; without this function all clients are anonymous. */
  readonly principalOf?: (subject: string | null) => string;
  /** Set if clients must authenticate with SASL. */
  readonly login?: LoginRules | undefined;
}

export interface ServerParts {
  readonly clock: Clock;
  readonly net: Net;
  readonly work: Work;
  readonly logger: Logger;
  readonly settings: ServerSettings;
  readonly services: Services;
  /** Default: a state that no handler reads. */
  readonly state?: ServerState;
  readonly apis: ReadonlyMap<number, AnyApi>;
}

export class Server {
  readonly #parts: ServerParts;
  /** As in Kafka, the limits are separate, so that clients cannot lock nodes out of the controller. */
  readonly #limits: Readonly<Record<ListenerKind, ConnectionLimits>>;
  readonly #context: ConnectionContext;
  readonly #listeners: Listener[] = [];
  readonly #connections: Set<Connection>;
  readonly #counts: Map<string, ListenerCounts>;
  /** Rejected connections whose close is delayed. */
  readonly #rejected = new Set<() => void>();
  #connectionCount = 0;
  readonly #listenersOf: Record<ListenerKind, number> = { broker: 0, controller: 0 };
  #cancelIdleCheck: Cancel = () => {};
  readonly #badInput: RateLimitedLog;
  readonly #rejections: RateLimitedLog;
  #stopped: (() => void) | null = null;

  constructor(parts: ServerParts) {
    const { clock, logger, settings } = parts;
    this.#parts = parts;
    const { turn, shared } = parts.state ?? serverState(clock, logger, settings);
    this.#connections = shared.connections;
    this.#counts = shared.listenerCounts;
    this.#limits = { broker: new ConnectionLimits(settings), controller: new ConnectionLimits(settings) };
    this.#badInput = new RateLimitedLog(clock, (line) => logger.warn(line));
    this.#rejections = new RateLimitedLog(clock, (line) => logger.info(line));
    const failedLogins = new FailedLogins(clock, (line) => logger.warn(line));
    const memory = new RequestMemory(() => settings.inputBytesMax(), parts.work);
    this.#context = {
      clock,
      logger,
      settings,
      dispatch: new Dispatch(parts.apis, parts.services, logger, memory, turn),
      memory,
      output: shared.output,
      turn,
      kinds: new RequestKinds(parts.apis),
      gather: new Uint8Array(GATHER_BYTES),
      scanner: parts.work.scanner,
      countsOf: (listener) => this.#countsOf(listener),
      closed: (connection) => this.#closed(connection),
      reportBadInput: (connection, reason) => this.#badInput.log(`Closing ${connection.id}: ${reason}`),
      reportFailedLogin: ({ id, clientHost: host, listener }, method, reason) => {
        if (reason !== undefined) failedLogins.log(`Closing ${id}: Failed authentication`, reason);
        parts.services.audit?.noted(failedLogin({ host, interface: "kafka", listener }, method));
      },
    };
    this.#checkIdleLater();
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** The bytes of unfinished requests. */
  get heldInputBytes(): number {
    return this.#context.memory.heldBytes;
  }

  /** Returns the bound port. @throws ListenError */
  async listen(spec: ListenerSpec): Promise<number> {
    const listener = await this.#parts.net.listen(spec, (link) => this.#accept(spec, link), spec.tls);
    this.adopt(spec, listener);
    return listener.port;
  }

  /** Takes over a port that is already bound. Returns the function that accepts its connections. */
  adopt(spec: ListenerSpec, listener: Listener): (link: Link) => LinkEvents {
    this.#listeners.push(listener);
    this.#listenersOf[spec.kind]++;
    this.#countsOf(spec.name);
    return (link) => this.#accept(spec, link);
  }

  /** Admits waiting connections or closes excess ones after a config change. */
  limitsChanged(): void {
    for (const limits of Object.values(this.#limits)) limits.settingsChanged();
  }

  /** Stops accepting, lets requests in progress complete for up to `graceMs`, then closes every connection. */
  async stop(graceMs: number): Promise<void> {
    for (const listener of this.#listeners.splice(0)) listener.close();
    for (const close of this.#rejected) close();
    this.#cancelIdleCheck();
    await new Promise<void>((stopped) => {
      this.#stopped = stopped;
      const cancel = this.#parts.clock.after(graceMs, () => {
        for (const connection of [...this.#connections]) connection.destroy();
      });
      for (const connection of [...this.#connections]) connection.finish();
      if (this.#connections.size === 0) stopped();
      this.#cancelIdleCheck = cancel;
    });
    this.#cancelIdleCheck();
  }

  #accept(spec: ListenerSpec, link: Link): LinkEvents {
    if (link.remote.host === "") return reject(link); // already closed, so per-address rules cannot be applied
    const isProtected = spec.isInterBroker === true && this.#listenersOf.broker > 1;
    const connection = new Connection(this.#context, link, spec, this.#connectionCount++, isProtected);
    const logRejection = (reason: string) =>
      this.#rejections.log(`Rejected connection from ${connection.clientHost}: ${reason}`);
    if (!isProtected && !this.#hasDescriptorFor(spec.kind)) {
      logRejection("the open file limit is reached");
      return reject(link);
    }
    const { isRejected, waitMs } = this.#arrival(connection);
    if (isRejected) {
      logRejection("the connection creation rate limit is exceeded");
      return this.#rejectLater(link, waitMs);
    }
    if (!this.#limits[spec.kind].accepts(connection)) {
      logRejection("the address has reached max.connections.per.ip");
      return reject(link);
    }
    this.#connections.add(connection);
    const { counts } = connection;
    counts.opened++;
    counts.recentlyOpened.record(1, connection.lastActiveMs);
    if (waitMs > 0) connection.mute(waitMs);
    if (connection.isEncrypted && spec.kind === "broker" && !isProtected) connection.scheduleHandshake();
    return connection;
  }

  #countsOf(listener: string): ListenerCounts {
    const counts = this.#counts.get(listener) ?? new ListenerCounts();
    this.#counts.set(listener, counts);
    return counts;
  }

  #hasDescriptorFor(kind: ListenerKind): boolean {
    const linksMax = this.#parts.settings.linksMax();
    if (this.#connections.size + this.#rejected.size >= linksMax) return false;
    if (kind === "controller" || this.#listenersOf.controller === 0) return true;
    return this.#limits.broker.count + this.#rejected.size < Math.floor(linksMax * CLIENT_SHARE);
  }

  /** Connection rate limits do not apply to controller listeners. */
  #arrival({ clientHost, listener, listenerKind, isProtected }: Connection): Arrival {
    if (listenerKind === "controller") return { isRejected: false, waitMs: 0 };
    const { settings, services } = this.#parts;
    const brokerRate = isProtected ? null : settings.connectionsPerSecondMax();
    return services.connectionRates.arrives(
      clientHost,
      listener,
      settings.connectionsPerSecondMax(listener),
      brokerRate,
    );
  }

  #rejectLater(link: Link, waitMs: number): LinkEvents {
    const onClosed = (): void => {
      cancel();
      this.#rejected.delete(close);
    };
    const close = (): void => {
      link.destroy();
      onClosed();
    };
    const cancel = this.#parts.clock.after(waitMs, close);
    this.#rejected.add(close);
    link.pause();
    return { data() {}, drain() {}, closed: onClosed };
  }

  #closed(connection: Connection): void {
    this.#limits[connection.listenerKind].closed(connection);
    if (this.#connections.delete(connection)) {
      const { counts } = connection;
      counts.closed++;
      counts.recentlyClosed.record(1, this.#parts.clock.ticksMs());
    }
    if (this.#stopped !== null && this.#connections.size === 0) this.#stopped();
  }

  #checkIdleLater(): void {
    const { clock, settings } = this.#parts;
    const delayMs = Math.min(IDLE_CHECK_MS_MAX, Math.max(IDLE_CHECK_MS_MIN, settings.idleMsMax() / 10));
    this.#cancelIdleCheck = clock.after(delayMs, () => {
      const check = (connection: Connection): void => connection.check(clock.ticksMs());
      void inSlices(clock, "checking connections", eachFew(this.#connections, check));
      this.#context.memory.check(clock.ticksMs());
      this.#context.output.wake();
      this.#checkIdleLater();
    });
  }
}

function reject(link: Link): LinkEvents {
  link.destroy();
  return { data() {}, drain() {}, closed() {} };
}
