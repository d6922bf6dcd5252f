/**
 * One outgoing connection to another node, for one purpose: requests with their answers, in Kafka's own protocol.
 *
 * A channel connects when it has something to send, asks the peer for its versions first (ApiVersions), logs in where
 * the listener wants that, and sends each request in the highest version that both sides speak. Answers come in the
 * order of the requests. Nothing is ever sent twice: where the connection ends, every request under way is rejected,
 * and its sender decides. The next request connects again, after a back-off that doubles with each failed attempt;
 * requests wait for it within their own time.
 *
 * A request that is not answered in time closes the connection: what follows on it would be answered later still.
 */
import { assert } from "../../base/assert.ts";
import type { Address, Cancel, Clock, Link, Net, Random } from "../../base/ports.ts";
import { DecodeError } from "../../protocol/bytes/decode-error.ts";
import { Reader } from "../../protocol/bytes/reader.ts";
import { code, KafkaError } from "../../protocol/errors.ts";
import { readResponseHeader, requestFrame } from "../../protocol/frame.ts";
import { FrameCutter, FrameError } from "../../protocol/frame-cutter.ts";
import { ApiVersions, type ApiVersionsResponse } from "../../protocol/generated/api-versions.ts";
import { type Message, type RequestOf, requestIn } from "../../protocol/message.ts";
import { ownVersionsRequest } from "../../protocol/versions-request.ts";
import { logIn, type PeerLogin, refusalIn } from "./login.ts";
import { Outbox } from "./outbox.ts";

/** API keys from here on are Odradek's own. ApiVersions does not list them, so their versions are not negotiated. */
export const OWN_KEYS_FROM = 20_000;

export type ChannelFailure =
  /** No connection could be made, or it ended before the answer: whether the peer saw the request is not known. */
  | "disconnected"
  /** Nobody listens there: the peer has not seen the request. */
  | "refused"
  /** No answer in time. */
  | "timeout"
  /** Both sides speak the API, but no version in common; or the peer does not speak it. */
  | "unsupportedVersion"
  /** This side closed the channel. */
  | "closed";

/** The steps of setting up a connection, in order. */
export type SetupStep = "connect" | "tls" | "versions" | "login";

/** Why a request has no answer. */
export class ChannelError extends Error {
  override readonly name = "ChannelError";
  readonly failure: ChannelFailure;
  /** False: the peer has certainly not seen the request. */
  readonly sent: boolean;
  /** The step at which the connection setup failed; null if the failure came later. */
  readonly step: SetupStep | null;
  constructor(failure: ChannelFailure, sent: boolean, message: string, step: SetupStep | null = null) {
    super(message);
    this.step = step;
    this.failure = failure;
    this.sent = sent;
  }
}

export interface ChannelSettings {
  /** For requests that name no time of their own. */
  readonly requestTimeoutMs: number;
  /** From connecting to the peer's versions (`socket.connection.setup.timeout.ms`). */
  readonly setupTimeoutMs: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** Requests on the wire at a time; others wait. */
  readonly inFlightMax: number;
}

const defaultChannelSettings: ChannelSettings = {
  requestTimeoutMs: 30_000,
  setupTimeoutMs: 10_000,
  backoffMs: 50,
  backoffMaxMs: 1_000,
  inFlightMax: 5,
};

export interface ChannelEvents {
  /** The peer answers: it is alive. */
  connected(): void;
  /** A connection that had been made has ended: evidence that the peer's process is gone, unless this side ended it. */
  disconnected(by: "peer" | "us"): void;
  /** No connection could be made; the next request tries again. */
  failed(reason: string): void;
}

export interface ChannelOptions {
  readonly net: Pick<Net, "connect">;
  readonly clock: Clock;
  readonly random: Random;
  readonly address: Address;
  readonly clientId: string;
  /** Where the peer's listener speaks SASL: a new exchange for each login to that host. */
  readonly login?: ((host: string) => PeerLogin) | undefined;
  readonly settings?: Partial<ChannelSettings>;
  readonly events?: Partial<ChannelEvents>;
}

export interface SendOptions {
  /** From now, waiting included. */
  readonly timeoutMs?: number;
  /** False for a Produce with acks=0: the promise resolves, with undefined, once the request is on its way. */
  readonly expectsResponse?: boolean;
}

/** Idle: nothing connected, nothing tried. Setup: connecting, waiting for the peer's versions, logging in. */
export type ChannelState = "idle" | "setup" | "ready" | "backOff" | "closed";

type VersionRange = readonly [min: number, max: number];

/** Apache's own answer to versions that it does not know is in version 0 (KIP-511). */
const FALLBACK_VERSION = 0;
/** Of ApiVersions. Version 5 adds only ids that we do not send, and costs a round trip with nodes before 4.4. */
const FIRST_VERSION = 4;
const FRAME_BYTES_MAX = 0x7fff_ffff;
/** A session is renewed when that much of its time is over, as Apache's clients do; at the earliest. */
const RENEWAL_SHARE = 0.85;

// biome-ignore lint/suspicious/noExplicitAny: requests of every type wait in one line.
type AnyMessage = Message<any, any>;

interface Pending {
  readonly message: AnyMessage;
  readonly request: unknown;
  /** The highest that the sender wants. */
  readonly versionMax: number;
  readonly expectsResponse: boolean;
  readonly resolve: (response: unknown) => void;
  readonly reject: (error: unknown) => void;
  cancelTimer: Cancel;
  /** -1 until it is on the wire. */
  correlationId: number;
  version: number;
}

export class Channel {
  readonly address: Address;
  private readonly options: ChannelOptions;
  private readonly settings: ChannelSettings;
  private readonly waiting: Pending[] = [];
  private readonly inFlight: Pending[] = [];
  private current: ChannelState = "idle";
  private step: SetupStep | null = null;
  private link: Link | null = null;
  private outbox: Outbox | null = null;
  private versions: ReadonlyMap<number, VersionRange> = new Map();
  private nextCorrelationId = 0;
  private failures = 0;
  private cancelTimer: Cancel = () => {};
  /** The session's time is nearly over: it is renewed between two requests. */
  private renewal: "none" | "due" | "underWay" = "none";
  private cancelRenewal: Cancel = () => {};

  constructor(options: ChannelOptions) {
    this.options = options;
    this.address = options.address;
    this.settings = { ...defaultChannelSettings, ...options.settings };
  }

  get state(): ChannelState {
    return this.current;
  }

  /** The version range of each API key, as the peer reported it on the last connection. */
  get peerVersions(): ReadonlyMap<number, VersionRange> {
    return this.versions;
  }

  /** The version that a request would have now; null before the peer has told, or where there is none. */
  versionOf(message: AnyMessage, versionMax = Infinity): number | null {
    return this.current === "ready" ? commonVersion(this.versions.get(message.key), message, versionMax) : null;
  }

  /**
   * Resolves with the answer, whatever error codes it carries. Rejects with ChannelError, or with the encoder's error.
   * `versionMax`: the highest version that the sender wants; without it, the highest that both sides speak.
   */
  send<Request, Response>(
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    versionMax: number | null = null,
    { timeoutMs = this.settings.requestTimeoutMs, expectsResponse = true }: SendOptions = {},
  ): Promise<Response> {
    if (this.current === "closed") return Promise.reject(new ChannelError("closed", false, "The channel is closed"));
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const pending: Pending = {
      message,
      request,
      versionMax: versionMax ?? Infinity,
      expectsResponse,
      resolve: resolve as (response: unknown) => void,
      reject,
      cancelTimer: () => {},
      correlationId: -1,
      version: -1,
    };
    pending.cancelTimer = this.options.clock.after(timeoutMs, () => this.timedOut(pending, timeoutMs));
    this.waiting.push(pending);
    if (this.current === "idle") this.connect();
    else this.pump();
    return promise;
  }

  /** Ends the connection and rejects all that wait. For good. */
  close(): void {
    if (this.current === "closed") return;
    const wasReady = this.current === "ready";
    this.current = "closed";
    this.cancelTimer();
    this.dropLink();
    this.rejectAll("closed", "The channel is closed");
    if (wasReady) this.options.events?.disconnected?.("us");
  }

  private connect(): void {
    const { clock, net } = this.options;
    this.current = "setup";
    this.step = "connect";
    this.cancelTimer = clock.after(this.settings.setupTimeoutMs, () => this.broken("us", "connection timed out"));
    const cutter = new FrameCutter();
    this.link = net.connect(this.address, (link) => {
      const isCurrent = (): boolean => this.link === link && this.current !== "closed";
      return {
        opened: () => {
          if (!isCurrent()) return;
          this.outbox = new Outbox(link);
          this.step = "versions";
          this.askVersions(FIRST_VERSION);
        },
        data: (bytes) => {
          if (isCurrent()) this.received(cutter, bytes);
        },
        drain: () => {
          if (isCurrent()) this.outbox?.drain();
        },
        closed: () => {
          if (!isCurrent()) return;
          this.broken("peer", this.outbox === null ? "unknown or unreachable host" : "connection closed");
        },
        handshakeFailed: (reason) => {
          if (!isCurrent()) return;
          this.step = "tls";
          this.broken("peer", `SSL handshake failed: ${reason}`);
        },
        refused: () => {
          if (isCurrent()) this.broken("peer", "connection refused", "refused");
        },
      };
    });
  }

  private askVersions(version: number): void {
    const resolve = (response: unknown): void => this.versionsTold(response as ApiVersionsResponse, version);
    this.writeNow(ApiVersions, ownVersionsRequest, version, resolve);
  }

  private writeNow(message: AnyMessage, request: unknown, version: number, resolve: (response: unknown) => void): void {
    const pending: Pending = {
      message,
      request,
      versionMax: version,
      expectsResponse: true,
      resolve,
      reject: () => {}, // connection closed: pending requests are rejected separately
      cancelTimer: () => {},
      correlationId: -1,
      version: -1,
    };
    this.write(pending, version);
  }

  private versionsTold(response: ApiVersionsResponse, asked: number): void {
    const versions = new Map(
      response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => {
        return [apiKey, [minVersion, maxVersion] as const];
      }),
    );
    if (response.errorCode === code("UNSUPPORTED_VERSION") && asked !== FALLBACK_VERSION) {
      this.askVersions(commonVersion(versions.get(ApiVersions.key), ApiVersions, asked - 1) ?? FALLBACK_VERSION);
      return;
    }
    if (response.errorCode !== code("NONE")) {
      this.broken("us", `ApiVersions failed with error ${response.errorCode}`);
      return;
    }
    this.versions = versions;
    if (this.options.login === undefined) this.becomeReady();
    else this.logIn(this.options.login);
  }

  private becomeReady(): void {
    this.cancelTimer();
    this.failures = 0;
    this.step = null;
    this.current = "ready";
    this.options.events?.connected?.();
    this.pump();
  }

  private logIn(loginTo: (host: string) => PeerLogin): void {
    const { link } = this;
    const login = (): PeerLogin => loginTo(this.options.address.host);
    const isCurrent = (): boolean => this.link === link && this.current !== "closed";
    // A password is hashed on another thread: meanwhile the connection may have ended, and another one begun.
    const gone = new Promise<never>(() => {});
    logIn(login, (message, request) => (isCurrent() ? this.askNow(message, request) : gone)).then(
      (sessionMs) => {
        if (!isCurrent()) return;
        if (sessionMs > 0) this.renewIn(sessionMs * (RENEWAL_SHARE + this.options.random.below(101) / 1000));
        if (this.renewal === "none") this.becomeReady();
        else this.renewed();
      },
      (cause: Error) => {
        if (isCurrent()) this.loginFailed(cause.message);
      },
    );
  }

  private loginFailed(reason: string): void {
    this.step = "login";
    this.broken("us", `SASL authentication failed: ${reason}`);
  }

  private renewIn(delayMs: number): void {
    this.cancelRenewal = this.options.clock.after(delayMs, () => {
      this.renewal = "due";
      this.pump();
    });
  }

  private renewed(): void {
    this.cancelTimer();
    this.renewal = "none";
    this.pump();
  }

  /** Once nothing is under way: the peer takes no other requests meanwhile. */
  private renew(): void {
    const { login, clock } = this.options;
    if (this.renewal !== "due" || this.inFlight.length > 0 || login === undefined) return;
    this.renewal = "underWay";
    this.cancelTimer = clock.after(this.settings.setupTimeoutMs, () =>
      this.broken("us", "SASL authentication timed out"),
    );
    this.logIn(login);
  }

  /** For connection setup. Never settles if the connection closes: pending requests are rejected separately. */
  private askNow<Request, Response>(message: Message<Request, Response>, request: Request): Promise<Response> {
    const version = commonVersion(this.versions.get(message.key), message, Infinity);
    if (version === null) throw new KafkaError("UNSUPPORTED_VERSION", `the peer does not support ${message.name}`);
    return new Promise((resolve) => {
      this.writeNow(message, request, version, (response) => {
        const refusal = refusalIn(response);
        if (refusal === null) resolve(response as Response);
        else this.loginFailed(refusal);
      });
    });
  }

  private pump(): void {
    if (this.renewal !== "none") {
      this.renew();
      return;
    }
    while (this.current === "ready" && this.inFlight.length < this.settings.inFlightMax) {
      const pending = this.waiting.shift();
      if (pending === undefined) return;
      const { key, versions } = pending.message;
      const served = key >= OWN_KEYS_FROM ? versions : this.versions.get(key);
      const version = commonVersion(served, pending.message, pending.versionMax);
      if (version === null) {
        const message = `${this.target} supports no compatible version of ${pending.message.name}`;
        this.reject(pending, "unsupportedVersion", message);
        continue;
      }
      try {
        this.write(pending, version);
      } catch (cause) {
        if (pending.correlationId >= 0) throw cause;
        // The request could not be encoded, so nothing of it was sent.
        pending.cancelTimer();
        if (cause instanceof KafkaError) this.reject(pending, "unsupportedVersion", `${this.target}: ${cause.message}`);
        else pending.reject(cause);
      }
    }
  }

  private write(pending: Pending, version: number): void {
    const { message, request } = pending;
    const value = requestIn(request, version);
    const correlationId = this.nextCorrelationId;
    const chunks = requestFrame(message, value, version, { correlationId, clientId: this.options.clientId });
    pending.version = version;
    pending.correlationId = correlationId;
    this.nextCorrelationId = (correlationId + 1) & 0x7fff_ffff;
    if (pending.expectsResponse) this.inFlight.push(pending);
    else {
      pending.cancelTimer();
      pending.resolve(undefined);
    }
    this.outbox?.write(chunks);
  }

  private received(cutter: FrameCutter, bytes: Uint8Array): void {
    const frames: Uint8Array[] = [];
    try {
      cutter.push(bytes, FRAME_BYTES_MAX, frames);
      for (const frame of frames) {
        if (this.current === "ready" || this.current === "setup") this.answered(frame);
      }
    } catch (cause) {
      if (!(cause instanceof DecodeError || cause instanceof FrameError)) throw cause;
      this.broken("us", cause.message);
    }
    this.pump();
  }

  private answered(frame: Uint8Array): void {
    const pending = this.inFlight[0];
    if (pending === undefined) throw new DecodeError("unexpected response");
    const { message } = pending;
    const reader = new Reader(frame);
    const correlationId = readResponseHeader(reader, message, pending.version);
    if (correlationId !== pending.correlationId) {
      throw new DecodeError(`correlation id ${correlationId} instead of ${pending.correlationId}`);
    }
    const version = message === ApiVersions ? versionOfVersions(frame, pending.version) : pending.version;
    const response: unknown = message.readResponse(reader, version);
    this.inFlight.shift();
    pending.cancelTimer();
    pending.resolve(response);
  }

  private timedOut(pending: Pending, timeoutMs: number): void {
    const at = this.waiting.indexOf(pending);
    if (at >= 0) {
      this.waiting.splice(at, 1);
      this.reject(pending, "timeout", `Could not connect to ${this.target} within ${timeoutMs} ms`);
      return;
    }
    const flying = this.inFlight.indexOf(pending);
    assert(flying >= 0, "a request waits, flies or has no timer");
    this.inFlight.splice(flying, 1);
    this.reject(pending, "timeout", `No response from ${this.target} within ${timeoutMs} ms`);
    this.broken("us", "request timed out");
  }

  /** The connection is over. What waited for it to come up has waited in vain; the next request tries again. */
  private broken(by: "peer" | "us", reason: string, failure: ChannelFailure = "disconnected"): void {
    const wasReady = this.current === "ready";
    this.cancelTimer();
    this.dropLink();
    this.current = "backOff";
    this.cancelTimer = this.options.clock.after(this.nextBackoffMs(wasReady), () => {
      this.current = "idle";
      if (this.waiting.length > 0) this.connect();
    });
    const failed = wasReady ? this.inFlight.splice(0) : [...this.inFlight.splice(0), ...this.waiting.splice(0)];
    for (const pending of failed) this.reject(pending, failure, `${this.target}: ${reason}`);
    if (wasReady) this.options.events?.disconnected?.(by);
    else this.options.events?.failed?.(reason);
  }

  /** A connection that worked may be made again at once; with jitter, so that peers do not come in step. */
  private nextBackoffMs(wasReady: boolean): number {
    if (wasReady) return 0;
    const { backoffMs, backoffMaxMs } = this.settings;
    const base = Math.min(backoffMs * 2 ** Math.min(this.failures++, 20), backoffMaxMs);
    return base * (0.8 + this.options.random.below(401) / 1000);
  }

  private dropLink(): void {
    const { link } = this;
    this.cancelRenewal();
    this.renewal = "none";
    this.link = null;
    this.outbox = null;
    link?.destroy();
  }

  private rejectAll(failure: ChannelFailure, message: string): void {
    for (const pending of [...this.inFlight.splice(0), ...this.waiting.splice(0)]) {
      this.reject(pending, failure, message);
    }
  }

  private reject(pending: Pending, failure: ChannelFailure, message: string): void {
    pending.cancelTimer();
    pending.reject(new ChannelError(failure, pending.correlationId >= 0, message, this.step));
  }

  private get target(): string {
    return `${this.address.host}:${this.address.port}`;
  }
}

/** The highest version that both sides speak, at most `max`; null where there is none. */
function commonVersion(theirs: VersionRange | undefined, { versions }: AnyMessage, max: number): number | null {
  if (theirs === undefined) return null;
  const highest = Math.min(versions[1], theirs[1], max);
  return highest >= Math.max(versions[0], theirs[0]) ? highest : null;
}

/** An answer that says UNSUPPORTED_VERSION is in version 0, whatever was asked: the code stands behind the header. */
function versionOfVersions(frame: Uint8Array, asked: number): number {
  const errorCode = frame.length >= 6 ? ((frame[4] as number) << 8) | (frame[5] as number) : -1;
  return errorCode === code("UNSUPPORTED_VERSION") ? FALLBACK_VERSION : asked;
}
