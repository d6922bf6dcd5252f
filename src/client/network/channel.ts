/**
 * One outgoing Kafka connection to another node, used for one purpose.
 *
 * A channel connects when it has a request to send. It sends ApiVersions, authenticates if the listener requires SASL,
 * and sends each request in the highest version that both sides support. Responses arrive in request order. The channel
 * never retries: on a disconnect it rejects all in-flight requests, and the caller decides. The next request
 * reconnects, after a backoff that doubles with each failed attempt. The backoff counts toward a request's timeout.
 *
 * A request that times out in flight closes the connection, because later responses would be queued behind it. On a
 * slow link a large request or response may take longer than the timeout, which therefore restarts while its bytes
 * move.
 */

import { assert } from "../../../base/assert.ts";
import { exponentialBackoffMs, withJitter } from "../../../base/backoff.ts";
import type { Address, Cancel, Clock, Link, Net, Random } from "../../../base/ports.ts";
import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { readResponseHeader, requestFrame } from "../../../protocol/frame.ts";
import { FrameCutter, FrameError } from "../../../protocol/frame-cutter.ts";
import { ApiVersions } from "../../../protocol/generated/api-versions.ts";
import { SaslAuthenticate } from "../../../protocol/generated/sasl-authenticate.ts";
import { type Message, type RequestOf, requestIn } from "../../../protocol/message.ts";
import { ownVersionsRequest } from "../../../protocol/versions-request.ts";
import { type AnyMessage, commonVersion, type PeerVersions, responseVersion } from "./api-versions.ts";
import { ChannelError, type ChannelFailure, REQUEST_TIMED_OUT, type SetupStep } from "./channel-error.ts";
import type { ConnectionCheck } from "./connection-check.ts";
import { IDLE_MS, watchIdleCheck } from "./idle-check.ts";
import type { PeerLogin } from "./login.ts";
import { Outbox } from "./outbox.ts";
import { Session } from "./session.ts";
import { SilenceWatch } from "./silence-watch.ts";

export interface ChannelSettings {
  /** The default for requests without their own timeout. */
  readonly requestTimeoutMs: number;
  /** Covers connecting, ApiVersions and authentication (`socket.connection.setup.timeout.ms`). */
  readonly setupTimeoutMs: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** The maximum number of in-flight requests. Further requests are queued. */
  readonly inFlightMax: number;
  /** Replaces a connection that stays silent after a network outage: see `SilenceWatch`. */
  readonly probesWhenSilent: boolean;
  /** Replaces a connection that has died while it was idle: see idle-check.ts. */
  readonly checksAfterIdle: boolean;
}

const defaultChannelSettings: ChannelSettings = {
  requestTimeoutMs: 30_000,
  setupTimeoutMs: 10_000,
  backoffMs: 50,
  backoffMaxMs: 1_000,
  inFlightMax: 5,
  probesWhenSilent: false,
  checksAfterIdle: false,
};

export interface ChannelEvents {
  /** The connection setup is complete. */
  connected(): void;
  /** An established connection has closed. If the peer closed it, the peer's process may have exited. */
  disconnected(by: "peer" | "us"): void;
  /** The connection setup failed. The next request tries again. */
  failed(reason: string): void;
}

/** A request that has ended with a response or a timeout. Times are the clock's ticks. */
export interface RequestTrace {
  readonly address: Address;
  readonly message: AnyMessage;
  readonly version: number;
  readonly correlationId: number;
  readonly createdMs: number;
  /** Null if it timed out in the queue. */
  readonly sentMs: number | null;
  /** Null after a timeout. */
  readonly responseBytes: number | null;
}

export interface RequestObserver {
  /** While false, no trace is built. */
  isListening(): boolean;
  ended(trace: RequestTrace): void;
  /** The number of requests that wait for their turn has changed. */
  queued(address: Address, count: number): void;
}

/** Totals that several channels may share. */
export interface ChannelTraffic {
  requests: number;
  responses: number;
  bytesOut: number;
  bytesIn: number;
}

export interface ChannelOptions {
  readonly net: Pick<Net, "connect">;
  readonly clock: Clock;
  readonly random: Random;
  readonly address: Address;
  readonly clientId: string;
  /** For a SASL listener: creates a new exchange for each authentication to the host. */
  readonly login?: ((host: string, port: number) => PeerLogin) | undefined;
  readonly settings?: Partial<ChannelSettings>;
  readonly events?: Partial<ChannelEvents>;
  readonly observer?: RequestObserver | undefined;
  readonly traffic?: ChannelTraffic | undefined;
}

export interface SendOptions {
  /** Starts at the call, so it includes the time in the queue. */
  readonly timeoutMs?: number;
  /** How long the peer may delay the response by design, as in a long poll. */
  readonly waitMs?: number;
  /** False for a Produce with acks=0: the promise resolves with undefined once the request is written. */
  readonly expectsResponse?: boolean;
  readonly check?: ConnectionCheck | undefined;
}

/** "idle": no connection and no attempt. "setup": connecting, negotiating versions or authenticating. */
export type ChannelState = "idle" | "setup" | "ready" | "backOff" | "closed";

const FRAME_BYTES_MAX = 0x7fff_ffff;
const WRITER_BYTES = 16 << 10;

/** All channels cut their requests from one buffer, because a new one costs more than a small request's encoding. */
let idleWriter: Writer | null = null;

interface Pending {
  readonly message: AnyMessage;
  readonly request: unknown;
  /** The highest version that the caller accepts. */
  readonly versionMax: number;
  readonly expectsResponse: boolean;
  readonly waitMs: number;
  readonly check: ConnectionCheck | undefined;
  readonly resolve: (response: unknown) => void;
  readonly reject: (error: unknown) => void;
  cancelTimer: Cancel;
  /** -1 until the request is sent. */
  correlationId: number;
  version: number;
  /** Only with an observer. */
  readonly times: { readonly createdMs: number; sentMs: number | null } | null;
}

export class Channel {
  readonly address: Address;
  private readonly options: ChannelOptions;
  private readonly settings: ChannelSettings;
  private readonly queued: Pending[] = [];
  private readonly inFlight: Pending[] = [];
  private readonly silence: SilenceWatch | null;
  private current: ChannelState = "idle";
  private step: SetupStep | null = null;
  private link: Link | null = null;
  private outbox: Outbox | null = null;
  private session: Session | null = null;
  private versions: PeerVersions = new Map();
  private nextCorrelationId = 0;
  private failures = 0;
  private reportedCount = 0;
  /** When a part of a request last left after a wait, or a part of a response arrived. */
  private progressMs = Number.NEGATIVE_INFINITY;
  private isMidResponse = false;
  private lastArrivalMs = 0;
  /** Set while the queued requests wait for the check of an idle connection. */
  private cancelIdleCheck: Cancel | null = null;
  /** Of this connection. The queued requests wait while a `ConnectionCheck` is running. */
  private checkState: "unchecked" | "running" | "passed" = "unchecked";
  /** When the only request in flight was written; null once its response has begun. */
  private askedMs: number | null = null;
  private fastestMs: number | null = null;
  private cancelTimer: Cancel = () => {};

  constructor(options: ChannelOptions) {
    this.options = options;
    this.address = options.address;
    this.settings = { ...defaultChannelSettings, ...options.settings };
    const { net, clock, address } = options;
    this.silence = this.settings.probesWhenSilent
      ? new SilenceWatch(net, clock, address, () => this.replaceStalledConnection())
      : null;
  }

  get state(): ChannelState {
    return this.current;
  }

  /** The shortest time from a request to the first byte of its response; 0 before there was one. */
  get roundTripMs(): number {
    return this.fastestMs ?? 0;
  }

  /** A response has begun to arrive, and is not complete. */
  get isReceiving(): boolean {
    return this.isMidResponse;
  }

  /** The version range of each API key, as the peer reported it on the last connection. */
  get peerVersions(): PeerVersions {
    return this.versions;
  }

  /** The version in which a request would be sent. Null if the channel is not ready or there is no common version. */
  versionOf(message: AnyMessage, versionMax = Infinity): number | null {
    return this.current === "ready" ? commonVersion(this.versions, message, versionMax) : null;
  }

  /**
   * Resolves with the response, whatever its error codes. Rejects with ChannelError, or with the encoder's error. The
   * request is sent in the highest version that both sides support, but at most `versionMax`.
   */
  send<Request, Response>(
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    versionMax: number | null = null,
    { timeoutMs = this.settings.requestTimeoutMs, expectsResponse = true, waitMs = 0, check }: SendOptions = {},
  ): Promise<Response> {
    if (this.current === "closed") return Promise.reject(new ChannelError("closed", false, "The channel is closed"));
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const pending: Pending = {
      message,
      request,
      versionMax: versionMax ?? Infinity,
      expectsResponse,
      waitMs,
      check,
      resolve: resolve as (response: unknown) => void,
      reject,
      cancelTimer: () => {},
      correlationId: -1,
      version: -1,
      times: this.options.observer === undefined ? null : { createdMs: this.options.clock.ticksMs(), sentMs: null },
    };
    pending.cancelTimer = this.options.clock.after(timeoutMs, () => this.timedOut(pending, timeoutMs));
    this.queued.push(pending);
    if (this.current === "idle") this.connect();
    else if (this.needsIdleCheck) this.startIdleCheck();
    else this.sendQueued();
    this.reportQueue();
    return promise;
  }

  /** Closes the channel permanently, and rejects all queued and in-flight requests. */
  close(): void {
    if (this.current === "closed") return;
    const wasReady = this.current === "ready";
    this.current = "closed";
    this.cancelTimer();
    this.dropLink();
    this.rejectAll("closed", "The channel is closed");
    if (wasReady) this.options.events?.disconnected?.("us");
  }

  /** Closes an established connection and rejects the requests in flight. The next request connects again. */
  reconnect(): void {
    if (this.current === "ready") this.disconnect("us", "connection replaced");
  }

  /** Gives up on a silent peer: the connection or its setup ends as after a timeout. */
  abandon(reason: string): void {
    if (this.isChecking) this.rejectAll("timeout", `${this.target}: ${reason}`);
    if (this.current === "ready" || this.current === "setup") this.disconnect("us", reason, "timeout");
  }

  /** Frees the buffer behind `view`, a part of a response. No view of this channel's responses may still be in use. */
  discard(view: Uint8Array): void {
    // The same buffer may hold the beginning of the next response.
    if (this.inFlight.length === 0) this.link?.discard?.(new Uint8Array(view.buffer));
  }

  /** The peer is reachable again, but this connection is stalled. Unsent requests wait for the next connection. */
  private replaceStalledConnection(): void {
    if (this.current === "ready") this.disconnect("us", "no response since a network outage");
    else {
      this.cancelTimer();
      this.dropLink();
      this.inFlight.length = 0; // only requests of the setup
      this.connect();
    }
  }

  private get isChecking(): boolean {
    return this.cancelIdleCheck !== null || this.checkState === "running";
  }

  /** Returns whether the request has to wait for its check. */
  private startCheck(pending: Pending, check: ConnectionCheck): boolean {
    const version = commonVersion(this.versions, check.message, Infinity);
    if (version === null) return false;
    this.checkState = "running";
    this.writeNow(check.message, check.request, version, (response) => {
      const objection = check.objection(response);
      this.checkState = objection === null ? "passed" : "unchecked";
      if (objection === null || this.queued[0] !== pending) return;
      this.queued.shift();
      this.reject(pending, "disconnected", `${this.target}: ${objection}`);
    });
    return true;
  }

  private get needsIdleCheck(): boolean {
    if (!this.settings.checksAfterIdle || this.current !== "ready" || this.inFlight.length > 0) return false;
    return this.options.clock.ticksMs() - this.lastArrivalMs >= IDLE_MS && !this.session?.isRenewing;
  }

  private startIdleCheck(): void {
    this.cancelIdleCheck = watchIdleCheck({
      clock: this.options.clock,
      probe: (onEnd) => {
        const second = new Channel({ ...this.options, login: undefined, events: { connected: onEnd, failed: onEnd } });
        second.connect();
        return () => second.close();
      },
      onDead: () => this.reconnect(),
    });
    this.writeNow(ApiVersions, ownVersionsRequest, 0, () => this.endIdleCheck());
  }

  private endIdleCheck(): void {
    this.cancelIdleCheck?.();
    this.cancelIdleCheck = null;
  }

  private expectResponse(): void {
    const [next] = this.inFlight;
    if (next === undefined) this.silence?.rest();
    else this.silence?.expect(next.waitMs);
  }

  private connect(): void {
    const { clock, net } = this.options;
    this.current = "setup";
    this.step = "connect";
    this.cancelTimer = clock.after(this.settings.setupTimeoutMs, () => this.disconnect("us", "connection timed out"));
    this.silence?.expect(0, true);
    const cutter = new FrameCutter();
    this.link = net.connect(this.address, (link) => {
      const isCurrent = (): boolean => this.link === link && this.current !== "closed";
      return {
        handshakeStarted: () => {
          if (!isCurrent()) return;
          this.step = "handshake";
          this.silence?.expect(0);
        },
        opened: () => {
          if (!isCurrent()) return;
          this.outbox = new Outbox(link);
          this.step = "versions";
          this.startSession();
        },
        data: (bytes) => {
          if (isCurrent()) this.handleBytes(cutter, bytes);
        },
        drain: () => {
          if (isCurrent() && this.outbox?.drain()) this.progressMs = clock.ticksMs();
        },
        closed: () => {
          if (!isCurrent()) return;
          this.disconnect("peer", this.step === "connect" ? "unknown or unreachable host" : "connection closed");
        },
        handshakeFailed: (reason) => {
          if (!isCurrent()) return;
          this.step = "tls";
          this.disconnect("peer", `SSL handshake failed: ${reason}`);
        },
        refused: () => {
          if (isCurrent()) this.disconnect("peer", "connection refused", "refused");
        },
      };
    });
  }

  private startSession(): void {
    const { clock, random, login, address } = this.options;
    this.session = new Session({
      clock,
      random,
      login: login === undefined ? null : () => login(address.host, address.port),
      timeoutMs: this.settings.setupTimeoutMs,
      send: (message, request, version, onResponse) => this.writeNow(message, request, version, onResponse),
      onVersions: (versions) => {
        this.versions = versions;
      },
      onReady: () => this.becomeReady(),
      onRenewal: () => this.sendQueued(),
      onFailure: (reason, step) => {
        if (step !== undefined) this.step = step;
        this.disconnect("us", reason);
      },
    });
    this.session.start();
  }

  private writeNow(message: AnyMessage, request: unknown, version: number, resolve: (response: unknown) => void): void {
    const pending: Pending = {
      message,
      request,
      versionMax: version,
      expectsResponse: true,
      waitMs: 0,
      check: undefined,
      resolve,
      reject: () => {}, // connection closed: pending requests are rejected separately
      cancelTimer: () => {},
      correlationId: -1,
      version: -1,
      times: null,
    };
    if (this.current === "setup" && message.key === SaslAuthenticate.key) this.step = "credentials";
    this.write(pending, version);
  }

  private becomeReady(): void {
    this.cancelTimer();
    this.failures = 0;
    this.step = null;
    this.current = "ready";
    this.progressMs = Number.NEGATIVE_INFINITY; // the setup counts toward a request's timeout
    this.options.events?.connected?.();
    this.sendQueued();
  }

  private sendQueued(): void {
    if (this.isChecking) return;
    if (this.session?.isRenewing) {
      if (this.inFlight.length === 0) this.session.renew();
      return;
    }
    while (this.current === "ready" && this.inFlight.length < this.settings.inFlightMax) {
      const [pending] = this.queued;
      if (pending === undefined) return;
      if (pending.check !== undefined && this.checkState !== "passed" && this.startCheck(pending, pending.check))
        return;
      this.queued.shift();
      const version = commonVersion(this.versions, pending.message, pending.versionMax);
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
    const writer = idleWriter ?? new Writer(WRITER_BYTES);
    idleWriter = null; // if the encoder throws, the writer has half a request
    const chunks = requestFrame(message, value, version, { correlationId, clientId: this.options.clientId }, writer);
    if (writer.largeBufferBytes === 0) idleWriter = writer;
    pending.version = version;
    if (pending.times !== null) pending.times.sentMs = this.options.clock.ticksMs();
    pending.correlationId = correlationId;
    this.nextCorrelationId = (correlationId + 1) & 0x7fff_ffff;
    if (pending.expectsResponse) this.inFlight.push(pending);
    else {
      pending.cancelTimer();
      pending.resolve(undefined);
    }
    if (this.inFlight[0] === pending) {
      this.askedMs = this.options.clock.ticksMs();
      this.expectResponse();
    }
    this.outbox?.write(chunks);
    const { traffic } = this.options;
    if (traffic === undefined) return;
    traffic.requests++;
    for (const chunk of chunks) traffic.bytesOut += chunk.length;
  }

  private handleBytes(cutter: FrameCutter, bytes: Uint8Array): void {
    const frames: Uint8Array[] = [];
    try {
      const { traffic } = this.options;
      if (traffic !== undefined) traffic.bytesIn += bytes.length;
      if (!cutter.push(bytes, FRAME_BYTES_MAX, frames)) this.link?.discard?.(bytes);
      if (traffic !== undefined) traffic.responses += frames.length;
      this.noteArrival(cutter.midFrame);
      for (const frame of frames) {
        if (this.current === "ready" || this.current === "setup") this.handleResponse(frame);
      }
    } catch (cause) {
      if (!(cause instanceof DecodeError || cause instanceof FrameError)) throw cause;
      this.disconnect("us", cause.message);
    }
    if (this.silence !== null) this.expectResponse();
    this.sendQueued();
    this.reportQueue();
  }

  private noteArrival(isMidResponse: boolean): void {
    const nowMs = this.options.clock.ticksMs();
    if (isMidResponse || this.isMidResponse) this.progressMs = nowMs;
    this.isMidResponse = isMidResponse;
    this.lastArrivalMs = nowMs;
    if (this.askedMs !== null) this.fastestMs = Math.min(this.fastestMs ?? Infinity, nowMs - this.askedMs);
    this.askedMs = null;
  }

  private reportQueue(): void {
    if (this.options.observer === undefined || this.queued.length === this.reportedCount) return;
    this.reportedCount = this.queued.length;
    this.options.observer.queued(this.address, this.reportedCount);
  }

  private reportEnd({ message, version, correlationId, times }: Pending, responseBytes: number | null): void {
    if (times === null || !this.options.observer?.isListening()) return;
    this.options.observer.ended({ address: this.address, message, version, correlationId, ...times, responseBytes });
  }

  private handleResponse(frame: Uint8Array): void {
    const pending = this.inFlight[0];
    if (pending === undefined) throw new DecodeError("unexpected response");
    const { message } = pending;
    const reader = new Reader(frame);
    const correlationId = readResponseHeader(reader, message, pending.version);
    if (correlationId !== pending.correlationId) {
      throw new DecodeError(`correlation id ${correlationId} instead of ${pending.correlationId}`);
    }
    const response: unknown = message.readResponse(reader, responseVersion(frame, message, pending.version));
    this.inFlight.shift();
    pending.cancelTimer();
    pending.resolve(response);
    this.reportEnd(pending, frame.length);
  }

  private timedOut(pending: Pending, timeoutMs: number): void {
    const at = this.queued.indexOf(pending);
    if (at >= 0) {
      this.queued.splice(at, 1);
      const what = this.isChecking ? "No response from" : "Could not connect to";
      this.reject(pending, "timeout", `${what} ${this.target} within ${timeoutMs} ms`);
      if (this.checkState === "running") this.disconnect("us", REQUEST_TIMED_OUT);
      this.reportEnd(pending, null);
      return;
    }
    const inFlightAt = this.inFlight.indexOf(pending);
    assert(inFlightAt >= 0, "a request with a timer is queued or in flight");
    const { clock } = this.options;
    const leftMs = this.progressMs + timeoutMs - clock.ticksMs();
    if (leftMs >= 1) {
      pending.cancelTimer = clock.after(leftMs, () => this.timedOut(pending, timeoutMs));
      return;
    }
    this.inFlight.splice(inFlightAt, 1);
    this.reject(pending, "timeout", `No response from ${this.target} within ${timeoutMs} ms`);
    this.disconnect("us", REQUEST_TIMED_OUT);
    this.reportEnd(pending, null);
  }

  /** Drops the connection and rejects the in-flight requests. A failed setup also rejects the queued ones. */
  private disconnect(by: "peer" | "us", reason: string, failure: ChannelFailure = "disconnected"): void {
    const wasReady = this.current === "ready";
    this.cancelTimer();
    this.dropLink();
    this.current = "backOff";
    this.cancelTimer = this.options.clock.after(this.nextBackoffMs(wasReady), () => {
      this.current = "idle";
      if (this.queued.length > 0) this.connect();
    });
    const failed = wasReady ? this.inFlight.splice(0) : [...this.inFlight.splice(0), ...this.queued.splice(0)];
    for (const pending of failed) this.reject(pending, failure, `${this.target}: ${reason}`);
    if (wasReady) this.options.events?.disconnected?.(by);
    else this.options.events?.failed?.(reason);
  }

  /** No backoff after an established connection. The jitter keeps nodes from reconnecting at the same time. */
  private nextBackoffMs(wasReady: boolean): number {
    if (wasReady) return 0;
    const { backoffMs, backoffMaxMs } = this.settings;
    return withJitter(exponentialBackoffMs(backoffMs, this.failures++, backoffMaxMs), 0.2, this.options.random);
  }

  private dropLink(): void {
    const { link } = this;
    this.silence?.stop();
    this.endIdleCheck();
    this.checkState = "unchecked";
    this.session?.close();
    this.session = null;
    this.link = null;
    this.outbox = null;
    this.isMidResponse = false;
    link?.destroy();
  }

  private rejectAll(failure: ChannelFailure, message: string): void {
    for (const pending of [...this.inFlight.splice(0), ...this.queued.splice(0)]) {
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
