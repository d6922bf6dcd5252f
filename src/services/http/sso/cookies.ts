/** Encrypted cookies. Every broker derives the same keys, so a session needs no shared store. */
import { hkdfSync } from "node:crypto";
import { EncryptJWT, errors, jwtDecrypt } from "jose";

/** By default nginx rejects a response whose headers together exceed 4 KiB. */
export const VALUE_LENGTH_MAX = 3_000;
const KEY_BYTES = 32;

export interface CookieSettings {
  readonly consoleUrl: Pick<URL, "protocol">;
  /** Who has authenticated the user. */
  readonly issuer: URL | string;
  readonly sessionSecret: string;
}

export class SealedCookie<Content extends object> {
  readonly #name: string;
  readonly #attributes: string;
  readonly #key: Uint8Array;

  /** Each purpose and cluster has its own key. */
  constructor(purpose: string, { consoleUrl, issuer, sessionSecret }: CookieSettings, clusterId: string) {
    const isSecure = consoleUrl.protocol === "https:";
    // The prefix keeps a sibling domain from setting it. Ports share cookies, so the name has the cluster's id.
    this.#name = `${isSecure ? "__Host-" : ""}odradek-${purpose}-${clusterId.replace(/\W/g, "").slice(0, 8)}`;
    this.#attributes = `Path=/; HttpOnly; SameSite=Lax${isSecure ? "; Secure" : ""}`;
    this.#key = new Uint8Array(hkdfSync("sha256", sessionSecret, `${clusterId} ${issuer}`, purpose, KEY_BYTES));
  }

  seal(content: Content, expiresAtMs: number): Promise<string> {
    return new EncryptJWT({ content })
      .setProtectedHeader({ alg: "dir", enc: "A256GCM" })
      .setExpirationTime(Math.ceil(expiresAtMs / 1000))
      .encrypt(this.#key);
  }

  /** The Set-Cookie header. A lifetime of 0 removes the cookie. */
  header(value: string, lifetimeMs: number): string {
    return `${this.#name}=${value}; Max-Age=${Math.ceil(lifetimeMs / 1000)}; ${this.#attributes}`;
  }

  valueIn(cookieHeader = ""): string | undefined {
    const pairs = cookieHeader.split(";").map((pair) => pair.trim());
    return pairs.find((pair) => pair.startsWith(`${this.#name}=`))?.slice(this.#name.length + 1);
  }

  /** Null if it is missing, has expired, or was not sealed with this key. */
  async open(cookieHeader: string | undefined, nowMs: number): Promise<Content | null> {
    const value = this.valueIn(cookieHeader);
    if (value === undefined) return null;
    try {
      const { payload } = await jwtDecrypt(value, this.#key, {
        keyManagementAlgorithms: ["dir"],
        contentEncryptionAlgorithms: ["A256GCM"],
        requiredClaims: ["exp"],
        currentDate: new Date(nowMs),
      });
      return payload.content as Content;
    } catch (cause) {
      if (cause instanceof errors.JOSEError) return null;
      throw cause;
    }
  }
}
