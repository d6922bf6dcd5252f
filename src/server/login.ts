/**
 * What a connection must go through before its requests are served, where the listener speaks SASL: ApiVersions if the
 * client likes, SaslHandshake, then tokens, in SaslAuthenticate requests or, after a handshake of version 0, bare. As
 * Apache's SaslServerAuthenticator, with its words. A session that has a time (KIP-368) must be renewed in it by the
 * same steps, by the same user and mechanism.
 */
import type { Clock } from "../../base/ports.ts";
import { DecodeError } from "../../protocol/bytes/decode-error.ts";
import { Reader } from "../../protocol/bytes/reader.ts";
import { Writer } from "../../protocol/bytes/writer.ts";
import { code, KafkaError } from "../../protocol/errors.ts";
import { type RequestHeader, readRequestHeader, responseFrame } from "../../protocol/frame.ts";
import { ApiVersions } from "../../protocol/generated/api-versions.ts";
import { SaslAuthenticate } from "../../protocol/generated/sasl-authenticate.ts";
import { SaslHandshake } from "../../protocol/generated/sasl-handshake.ts";
import type { Message } from "../../protocol/message.ts";
import { ANONYMOUS, type AuthMethod, USER_TYPE } from "../../protocol/principals.ts";
import { type Mechanism, noToken, type ServerExchange, type ServerStep } from "../security/sasl.ts";
import { apiKeyOf, BadRequest, type Dispatch, type Outcome } from "./dispatch.ts";
import type { ReplySlot } from "./reply-queue.ts";
import type { ConnectionFacts } from "./request.ts";

/** How a listener lets clients in. */
export interface LoginRules {
  /** In the order in which clients are told. */
  readonly mechanisms: readonly Mechanism[];
  begin(mechanism: Mechanism): ServerExchange;
  /** `connections.max.reauth.ms`; 0 for a session without end. */
  sessionMs(mechanism: Mechanism): number;
  /** `sasl.server.max.receive.size` */
  readonly requestBytesMax: number;
  /** `connection.failed.authentication.delay.ms` */
  readonly failureDelayMs: number;
}

/** The connection, as far as a login needs it. */
export interface LoginConnection extends ConnectionFacts {
  /** The reply under way is the last. */
  endAfterReply(): void;
  reportBadInput(reason: string): void;
}

export interface LoginOptions {
  readonly rules: LoginRules;
  readonly dispatch: Dispatch;
  readonly clock: Clock;
  readonly connection: LoginConnection;
}

type State =
  /** ApiVersions or SaslHandshake. */
  | "new"
  /** SaslHandshake. */
  | "versionsTold"
  | "bareTokens"
  | "tokens"
  /** A renewal with another mechanism than before: refused at the first token. */
  | "otherMechanism"
  | "done";

/** Whoever renews more often is refused, as if the session had no end. */
const RENEWAL_INTERVAL_MS = 1_000;
const REPLY_BYTES = 512;
const TEXT_MAX = 60;
/** A cause may quote what the client sent. */
const CAUSE_MAX = 500;

export class Login {
  readonly #options: LoginOptions;
  #state: State = "new";
  #exchange: ServerExchange | null = null;
  #mechanism: Mechanism | null = null;
  #user: string | null = null;
  #isByToken = false;
  #isRenewal = false;
  #expiresAtMs = Infinity;
  /** As the client is told: 0 for a session without end. */
  #sessionMs = 0;
  #renewedAtMs = -Infinity;

  constructor(options: LoginOptions) {
    this.#options = options;
  }

  get principal(): string {
    return this.#user === null ? ANONYMOUS : `${USER_TYPE}:${this.#user}`;
  }

  get authMethod(): AuthMethod {
    if (this.#user === null) return "anonymous";
    return this.#isByToken ? "delegationToken" : "credentials";
  }

  get isOver(): boolean {
    return this.#state === "done";
  }

  /** Of the next request; null where the listener's own limit counts. */
  get requestBytesMax(): number | null {
    return this.isOver ? null : this.#options.rules.requestBytesMax;
  }

  /** @throws BadRequest */
  handle(frame: Uint8Array, slot: ReplySlot): Outcome | Promise<Outcome> {
    switch (this.#state) {
      case "done":
        return this.#served(frame, slot);
      case "new":
      case "versionsTold":
        return this.#beforeHandshake(frame, slot);
      case "bareTokens":
        return this.#bareToken(frame);
      case "tokens":
        return this.#token(frame);
      case "otherMechanism":
        return this.#refused(null, `a ${this.#mechanism} session cannot re-authenticate with another mechanism`);
    }
  }

  #served(frame: Uint8Array, slot: ReplySlot): Outcome | Promise<Outcome> {
    const { dispatch, clock, connection } = this.#options;
    if (this.#expiresAtMs !== Infinity) {
      const nowMs = clock.ticksMs();
      if (apiKeyOf(frame) === SaslHandshake.key && nowMs - this.#renewedAtMs >= RENEWAL_INTERVAL_MS) {
        this.#renewedAtMs = nowMs;
        this.#isRenewal = true;
        return this.#handshake(frame);
      }
      if (nowMs > this.#expiresAtMs) return null;
    }
    return dispatch.handle(frame, connection, slot);
  }

  #beforeHandshake(frame: Uint8Array, slot: ReplySlot): Outcome | Promise<Outcome> {
    const key = apiKeyOf(frame);
    if (key === SaslHandshake.key) return this.#handshake(frame);
    if (key !== ApiVersions.key)
      throw new BadRequest(`unexpected request with API key ${key} before the SASL handshake`);
    if (this.#state === "versionsTold") throw new BadRequest("second ApiVersions request before the SASL handshake");
    const outcome = this.#options.dispatch.handle(frame, this.#options.connection, slot);
    if (!(outcome instanceof Promise) && outcome !== null && isWithoutError(outcome)) this.#state = "versionsTold";
    return outcome;
  }

  #handshake(frame: Uint8Array): Outcome | Promise<Outcome> {
    const { rules } = this.#options;
    const { header, request } = read(frame, SaslHandshake);
    const mechanism = rules.mechanisms.find((each) => each === request.mechanism);
    const answer = (error: "NONE" | "UNSUPPORTED_SASL_MECHANISM") =>
      written(SaslHandshake, { errorCode: code(error), mechanisms: [...rules.mechanisms] }, header);
    if (mechanism === undefined) {
      const asked = JSON.stringify(request.mechanism.slice(0, TEXT_MAX));
      if (this.#isRenewal) throw new BadRequest(`SASL mechanism ${asked} is not enabled`); // Apache gives no answer
      return this.#refused(answer("UNSUPPORTED_SASL_MECHANISM"), `SASL mechanism ${asked} is not enabled`);
    }
    if (this.#isRenewal && mechanism !== this.#mechanism) this.#state = "otherMechanism";
    else {
      this.#mechanism = mechanism;
      this.#exchange = rules.begin(mechanism);
      this.#state = header.apiVersion === 0 ? "bareTokens" : "tokens";
    }
    return answer("NONE");
  }

  #bareToken(frame: Uint8Array): Outcome | Promise<Outcome> {
    return this.#next(frame, (step) => {
      if (step.type !== "refused") return sized(step.token);
      // Where Apache has no words for the client it has no patience either.
      if (step.message === null) throw new BadRequest(withCause(this.#generalWords(), step.cause));
      return this.#refused(null, step.message);
    });
  }

  #token(frame: Uint8Array): Outcome | Promise<Outcome> {
    const { dispatch, connection } = this.#options;
    const key = apiKeyOf(frame);
    if (key !== SaslAuthenticate.key) {
      const error = new KafkaError(
        "ILLEGAL_SASL_STATE",
        `Unexpected request of key ${key} during SASL authentication.`,
      );
      return this.#refused(dispatch.refuse(frame, connection, error), error.message);
    }
    const { header, request } = read(frame, SaslAuthenticate);
    return this.#next(request.authBytes, (step, sessionLifetimeMs) => {
      if (step.type === "refused") {
        const errorMessage = step.message ?? this.#generalWords();
        const errorCode = code("SASL_AUTHENTICATION_FAILED");
        const response = { errorCode, errorMessage, authBytes: noToken, sessionLifetimeMs };
        return this.#refused(written(SaslAuthenticate, response, header), withCause(errorMessage, step.cause));
      }
      const response = { errorCode: 0, errorMessage: "", authBytes: step.token, sessionLifetimeMs };
      return written(SaslAuthenticate, response, header);
    });
  }

  /** The next request is not started before this one is answered, however long a token takes to be judged. */
  #next(
    token: Uint8Array,
    answer: (step: ServerStep, sessionMs: number) => Outcome | Promise<Outcome>,
  ): Outcome | Promise<Outcome> {
    const settle = (step: ServerStep) => {
      const taken = this.#taken(step);
      return answer(taken, taken.type === "authenticated" ? this.#sessionMs : 0);
    };
    const step = (this.#exchange as ServerExchange)(token);
    return step instanceof Promise ? step.then(settle) : settle(step);
  }

  #taken(step: ServerStep): ServerStep {
    if (step.type !== "authenticated") return step;
    const { user } = step;
    if (this.#isRenewal && user !== this.#user) {
      const message = `Cannot change principals during re-authentication from User.${this.#user}: User.${user}`;
      return { type: "refused", message };
    }
    const { clock, rules } = this.#options;
    const settingMs = rules.sessionMs(this.#mechanism as Mechanism);
    const limitMs = settingMs > 0 ? settingMs : Infinity;
    const leftMs = step.expiresAtMs === undefined ? Infinity : Math.max(0, step.expiresAtMs - clock.nowMs());
    const sessionMs = Math.min(limitMs, leftMs);
    this.#sessionMs = sessionMs === Infinity ? 0 : sessionMs;
    this.#expiresAtMs = clock.ticksMs() + sessionMs;
    this.#user = user;
    this.#isByToken = step.isByToken === true;
    this.#exchange = null;
    this.#state = "done";
    return step;
  }

  #generalWords(): string {
    const what = this.#isRenewal ? "re-authentication" : "authentication";
    return `Authentication failed during ${what} due to invalid credentials with SASL mechanism ${this.#mechanism}`;
  }

  /** The answer, if there is one, comes late: whoever tries passwords has to wait, or to open more connections. */
  #refused(answer: Outcome, why: string): Promise<Outcome> {
    const { connection, rules, clock } = this.#options;
    connection.endAfterReply();
    connection.reportBadInput(`Failed authentication: ${why.replace(/\p{Cc}/gu, "?")}`);
    return new Promise((resolve) => {
      let forget = () => {};
      const cancel = clock.after(rules.failureDelayMs, () => {
        forget();
        resolve(answer);
      });
      forget = connection.onClose(cancel); // at once where it has closed meanwhile
    });
  }
}

function withCause(message: string, cause: string | undefined): string {
  return cause === undefined ? message : `${message} (${cause.slice(0, CAUSE_MAX).replace(/\p{Cc}/gu, "?")})`;
}

/** ApiVersions always answers with its error code behind size and correlation id (KIP-511). */
function isWithoutError(reply: readonly Uint8Array[]): boolean {
  const head = reply[0];
  return head !== undefined && head[8] === 0 && head[9] === 0;
}

interface Received<Request> {
  readonly header: RequestHeader;
  readonly request: Request;
}

function read<Request, Response>(frame: Uint8Array, message: Message<Request, Response>): Received<Request> {
  try {
    const from = new Reader(frame);
    const header = readRequestHeader(from, () => message);
    const [min, max] = message.versions;
    if (header.apiVersion < min || header.apiVersion > max) {
      throw new BadRequest(`version ${header.apiVersion} of ${message.name} is not supported`);
    }
    return { header, request: message.readRequest(from, header.apiVersion) };
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    throw new BadRequest(`malformed ${message.name} request: ${failure.message}`);
  }
}

function written<Request, Response>(
  message: Message<Request, Response>,
  response: Response,
  header: RequestHeader,
): Outcome {
  return responseFrame(message, response, header.apiVersion, header.correlationId, new Writer(REPLY_BYTES));
}

function sized(token: Uint8Array): Outcome {
  const frame = new Uint8Array(4 + token.length);
  new DataView(frame.buffer).setInt32(0, token.length);
  frame.set(token, 4);
  return [frame];
}
