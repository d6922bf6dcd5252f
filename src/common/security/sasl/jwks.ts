/**
 * The public keys of an identity provider (a JWK set, RFC 7517), from a file or over HTTP. They are fetched at
 * startup, after each refresh interval, and when a token has an unknown key id. The cached keys stay in use while the
 * provider is unavailable.
 */

import { createLocalJWKSet, type JWK, type JWTVerifyGetKey } from "jose";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { messageOf } from "../../../../base/message-of.ts";
import type { Cancel, Clock, Disk, Logger, Net } from "../../../../base/ports.ts";
import { filePath, fileText } from "./file-text.ts";

export interface JwksSettings {
  /** http, https or file. */
  readonly url: string;
  /** Replaces the URL in messages. */
  readonly shownUrl?: string;
  readonly refreshMs: number;
  readonly backoffMs: number;
  readonly backoffMsMax: number;
}

export interface JwksPorts {
  readonly clock: Clock;
  readonly net: Net;
  readonly disk: Disk;
  readonly logger: Logger;
}

/** Apache's limit. A key set has a few keys of less than 2 KiB each. */
const RESPONSE_BYTES_MAX = 500 << 10;
const KEYS_MAX = 100;
const RESPONSE_MS_MAX = 20_000;
/** How long an authentication waits for a refresh before it uses stale keys, which may include a revoked one. */
const REFRESH_WAIT_MS_MAX = 1_000;
/** The minimum interval between the refreshes that unknown key ids trigger. */
const UNKNOWN_KEY_MS = 1_000;

export class Jwks {
  readonly #settings: JwksSettings;
  readonly #ports: JwksPorts;
  #keys: JWTVerifyGetKey | null = null;
  #fetchedAtMs = -Infinity;
  /** The file's modification time when it was last read; -1 if it was missing. */
  #modifiedMs = NaN;
  #retryAtMs = -Infinity;
  #failures = 0;
  #inFlight: Promise<void> | null = null;
  /** A repeated failure is logged once. */
  #lastFailure = "";

  constructor(settings: JwksSettings, ports: JwksPorts) {
    this.#settings = settings;
    this.#ports = ports;
  }

  /** Refreshes the keys without a login too. Otherwise a withdrawn key would be trusted again in the next outage. */
  keepFresh(): Cancel {
    const { clock } = this.#ports;
    let cancel: Cancel | null = () => {};
    const refreshLater = (): void => {
      if (cancel === null || this.#isFile) return;
      const dueMs = Math.max(this.#fetchedAtMs + this.#settings.refreshMs, this.#retryAtMs) - clock.ticksMs();
      cancel = clock.after(Math.max(dueMs, UNKNOWN_KEY_MS), () => {
        if (this.#ageMs < this.#settings.refreshMs) refreshLater();
        else void this.#refresh().then(refreshLater);
      });
    };
    refreshLater();
    return () => {
      cancel?.();
      cancel = null;
    };
  }

  /** Null until the first successful load. */
  async current(): Promise<JWTVerifyGetKey | null> {
    if (this.#isFile) this.#readFile();
    else if (this.#ageMs >= this.#settings.refreshMs) {
      const refreshed = this.#refresh();
      await (this.#keys === null ? refreshed : this.#atMost(REFRESH_WAIT_MS_MAX, refreshed));
    }
    return this.#keys;
  }

  async #atMost(ms: number, done: Promise<void>): Promise<void> {
    const late = Promise.withResolvers<void>();
    const cancel = this.#ports.clock.after(ms, late.resolve);
    await Promise.race([done, late.promise]);
    cancel();
  }

  /** Refreshes the keys for a token with an unknown key id. Null if no refresh is allowed yet, or it fails. */
  async newer(): Promise<JWTVerifyGetKey | null> {
    if (this.#isFile || this.#ageMs < UNKNOWN_KEY_MS) return null;
    const before = this.#keys;
    await this.#refresh();
    return this.#keys === before ? null : this.#keys;
  }

  get #isFile(): boolean {
    return /^file:/i.test(this.#settings.url);
  }

  get #ageMs(): number {
    return this.#ports.clock.ticksMs() - this.#fetchedAtMs;
  }

  /** Concurrent authentications share one request. */
  #refresh(): Promise<void> {
    if (this.#ports.clock.ticksMs() < this.#retryAtMs) return Promise.resolve();
    this.#inFlight ??= this.#fetch().finally(() => {
      this.#inFlight = null;
    });
    return this.#inFlight;
  }

  async #fetch(): Promise<void> {
    const { clock, net } = this.#ports;
    const { url, backoffMs, backoffMsMax } = this.#settings;
    const requestedAtMs = clock.ticksMs();
    try {
      if (net.ask === undefined) throw new Error("HTTP is not available");
      const request = { url, timeoutMs: RESPONSE_MS_MAX, answerBytesMax: RESPONSE_BYTES_MAX };
      this.#keys = keysIn(await net.ask(request));
      this.#fetchedAtMs = requestedAtMs;
      this.#failures = 0;
      this.#lastFailure = "";
    } catch (failure) {
      this.#retryAtMs = clock.ticksMs() + exponentialBackoffMs(backoffMs, this.#failures++, backoffMsMax);
      this.#report(failure);
    }
  }

  #readFile(): void {
    const { disk } = this.#ports;
    const { url } = this.#settings;
    try {
      const modifiedMs = disk.info(filePath(url))?.modifiedMs ?? -1;
      if (modifiedMs === this.#modifiedMs) return;
      this.#keys = keysIn(fileText(disk, url, RESPONSE_BYTES_MAX));
      this.#modifiedMs = modifiedMs; // set last, so that a failed read is retried
      this.#lastFailure = "";
    } catch (failure) {
      this.#report(failure);
    }
  }

  #report(failure: unknown): void {
    const reason = messageOf(failure);
    if (reason === this.#lastFailure) return;
    this.#lastFailure = reason;
    const outcome =
      this.#keys === null ? "OAUTHBEARER authentication fails until it loads" : "the previous keys stay in use";
    const { url, shownUrl = url } = this.#settings;
    this.#ports.logger.warn(`Failed to load the JWKS from ${shownUrl}: ${reason}; ${outcome}`);
  }
}

/** @throws Error if the text is not a JWK set */
function keysIn(text: string): JWTVerifyGetKey {
  const keys: unknown = JSON.parse(text)?.keys;
  if (!Array.isArray(keys)) throw new Error('the JSON has no "keys" array');
  if (keys.length > KEYS_MAX) throw new Error(`it has more than ${KEYS_MAX} keys`);
  return createLocalJWKSet({ keys: keys.flatMap((key) => verificationKey(key ?? {}) ?? []) });
}

const coordinateBytes: ReadonlyMap<unknown, number> = new Map([
  ["P-256", 32],
  ["P-384", 48],
  ["P-521", 66],
]);

/**
 * The public part of a key in strict form; null if the key is not meant for verifying signatures. Apache's library
 * (jose4j) takes what providers publish: any base64 variant, numbers with a sign byte, further `key_ops`, private
 * members and any `alg`. The key type still limits the algorithms that a token may use.
 */
function verificationKey(key: Readonly<Record<string, unknown>>): JWK | null {
  const { kty, kid, crv, use, key_ops: operations } = key;
  if ((use ?? "sig") !== "sig") return null;
  if (operations != null && !(Array.isArray(operations) && operations.includes("verify"))) return null;
  const bytesOf = (name: string): Buffer => Buffer.from(typeof key[name] === "string" ? key[name] : "", "base64");
  const number = (name: string, width = 0): string => {
    const bytes = bytesOf(name);
    const digits = bytes.subarray(bytes.findIndex((byte) => byte !== 0));
    return Buffer.concat([Buffer.alloc(Math.max(0, width - digits.length)), digits]).toString("base64url");
  };
  const id = typeof kid === "string" ? { kid } : {};
  if (kty === "RSA") return { ...id, kty, n: number("n"), e: number("e") };
  if (typeof crv !== "string") return null;
  const width = coordinateBytes.get(crv);
  if (kty === "EC") return { ...id, kty, crv, x: number("x", width), y: number("y", width) };
  return kty === "OKP" ? { ...id, kty, crv, x: bytesOf("x").toString("base64url") } : null;
}
