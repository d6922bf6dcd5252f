/** The setup of one connection of a channel: ApiVersions, SASL authentication, and re-authentication (KIP-368). */
import type { Cancel, Clock, Random } from "../../../base/ports.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import { ApiVersions, type ApiVersionsResponse } from "../../../protocol/generated/api-versions.ts";
import type { Message } from "../../../protocol/message.ts";
import { ownVersionsRequest } from "../../../protocol/versions-request.ts";
import { TokenUnavailableError } from "../../common/security/sasl/sasl.ts";
import {
  type AnyMessage,
  commonVersion,
  FIRST_VERSION,
  type PeerVersions,
  retryVersion,
  versionsIn,
} from "./api-versions.ts";
import { logIn, type PeerLogin, saslErrorOf } from "./login.ts";

/** As in Apache's clients, re-authentication starts after 85 to 95 % of the session's lifetime. */
const RENEWAL_FRACTION = 0.85;

export interface SessionOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Null if the peer's listener has no SASL. */
  readonly login: (() => PeerLogin) | null;
  /** For a re-authentication. The channel limits the time of the first setup. */
  readonly timeoutMs: number;
  /** Sends ahead of the queued requests. If the connection closes, `onResponse` is never called. */
  send(message: AnyMessage, request: unknown, version: number, onResponse: (response: unknown) => void): void;
  onVersions(versions: PeerVersions): void;
  onReady(): void;
  /** `isRenewing` has changed. */
  onRenewal(): void;
  /** The connection must be closed. */
  onFailure(reason: string, step?: "token" | "login"): void;
}

export class Session {
  private readonly options: SessionOptions;
  private versions: PeerVersions = new Map();
  /** When the re-authentication is due, or null if the session does not expire. */
  private renewalDueMs: number | null = null;
  private isRenewalInProgress = false;
  /** When the latest SASL request was sent. */
  private requestedMs = 0;
  /** Until the re-authentication is due, and then until it times out. */
  private cancelTimer: Cancel = () => {};
  private isClosed = false;

  constructor(options: SessionOptions) {
    this.options = options;
  }

  /** No other request may be sent meanwhile. It reads the clock, because after a pause I/O can precede the timer. */
  get isRenewing(): boolean {
    return this.renewalDueMs !== null && this.options.clock.ticksMs() >= this.renewalDueMs;
  }

  start(): void {
    this.requestVersions(FIRST_VERSION);
  }

  /** Starts a re-authentication that is due. No request may be in flight. */
  renew(): void {
    const { login, clock, timeoutMs, onFailure } = this.options;
    if (this.isRenewalInProgress || login === null) return;
    this.isRenewalInProgress = true;
    this.cancelTimer();
    this.cancelTimer = clock.after(timeoutMs, () => onFailure("SASL authentication timed out"));
    this.authenticate(login);
  }

  close(): void {
    this.isClosed = true;
    this.cancelTimer();
  }

  private requestVersions(version: number): void {
    this.options.send(ApiVersions, ownVersionsRequest, version, (response) => {
      this.receiveVersions(response as ApiVersionsResponse, version);
    });
  }

  private receiveVersions(response: ApiVersionsResponse, requested: number): void {
    const { login, onFailure, onVersions, onReady } = this.options;
    const lower = retryVersion(response, requested);
    if (lower !== null) this.requestVersions(lower);
    else if (response.errorCode !== code("NONE")) onFailure(`ApiVersions failed with error ${response.errorCode}`);
    else {
      this.versions = versionsIn(response);
      onVersions(this.versions);
      if (login === null) onReady();
      else this.authenticate(login);
    }
  }

  private authenticate(login: () => PeerLogin): void {
    // A token may be computed on another thread, and the connection may close meanwhile.
    const never = new Promise<never>(() => {});
    logIn(login, (message, request) => (this.isClosed ? never : this.call(message, request))).then(
      (sessionMs) => {
        if (!this.isClosed) this.authenticated(sessionMs);
      },
      (cause: Error) => {
        if (this.isClosed) return;
        if (cause instanceof TokenUnavailableError) this.options.onFailure(`no token: ${cause.message}`, "token");
        else this.failAuthentication(cause.message);
      },
    );
  }

  private authenticated(sessionMs: number): void {
    const wasRenewing = this.isRenewalInProgress;
    this.isRenewalInProgress = false;
    this.renewalDueMs = null;
    this.cancelTimer();
    if (sessionMs > 0) this.scheduleRenewal(sessionMs);
    if (wasRenewing) this.options.onRenewal();
    else this.options.onReady();
  }

  /**
   * The broker began the session between the last request and its response, so that time counts as used. Half of the
   * lifetime always remains: a broker that is slow to authenticate would otherwise get no other request.
   */
  private scheduleRenewal(sessionMs: number): void {
    const { clock, random, onRenewal } = this.options;
    const nowMs = clock.ticksMs();
    const usableMs = sessionMs * (RENEWAL_FRACTION + random.below(101) / 1000);
    const delayMs = Math.max(usableMs - (nowMs - this.requestedMs), sessionMs / 2);
    this.renewalDueMs = nowMs + delayMs;
    this.cancelTimer = clock.after(delayMs, () => {
      this.renewalDueMs = nowMs; // a timer can be a little early
      onRenewal();
    });
  }

  private failAuthentication(reason: string): void {
    this.options.onFailure(`SASL authentication failed: ${reason}`, "login");
  }

  /** Never settles if the peer rejects the request or the connection closes. */
  private call<Request, Response>(message: Message<Request, Response>, request: Request): Promise<Response> {
    const version = commonVersion(this.versions, message, Infinity);
    if (version === null) throw new KafkaError("UNSUPPORTED_VERSION", `the peer does not support ${message.name}`);
    this.requestedMs = this.options.clock.ticksMs();
    return new Promise((resolve) => {
      this.options.send(message, request, version, (response) => {
        const error = saslErrorOf(response);
        if (error === null) resolve(response as Response);
        else this.failAuthentication(error);
      });
    });
  }
}
