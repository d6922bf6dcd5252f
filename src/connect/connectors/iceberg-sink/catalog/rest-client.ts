/** Requests to a REST catalog, with a bearer token, OAuth 2's client credentials or SigV4. */
import { sendHttp } from "../../../../common/runtime/net/http-request.ts";
import { printable } from "../../../../common/runtime/object-store/s3-errors.ts";
import { RetriableError } from "../../../api/errors.ts";
import { withPrefix } from "../../../settings/parse-settings.ts";
import { fromJson, type Properties, toJson } from "../format/metadata.ts";
import { signsRequests } from "../settings.ts";
import type { Signer } from "./sigv4.ts";

export interface Reply {
  readonly status: number;
  readonly text: string;
  /** For messages. */
  readonly request: string;
}

export interface RequestOptions {
  /** Takes the place of the client's own. */
  readonly token?: string | undefined;
  /** In lower case. Those of the settings replace them. */
  readonly headers?: Properties;
}

const TIMEOUT_MS = 60_000;
const RESPONSE_BYTES_MAX = 64 << 20;

export class RestClient {
  readonly #properties: Properties;
  #token: { readonly text: string; readonly renewAtMs: number } | null = null;
  #signer: Signer | null = null;

  constructor(properties: Properties) {
    this.#properties = properties;
  }

  /** A POST if there is a body. */
  async send(url: string, body?: object, options: RequestOptions = {}): Promise<Reply> {
    const text = body && toJson(body);
    const hadToken = this.#token !== null && options.token === undefined;
    const reply = await this.#exchange(url, await this.#headersOf(url, text, options), text);
    if (!hadToken || (reply.status !== 401 && reply.status !== 419)) return reply;
    this.#token = null;
    return await this.#exchange(url, await this.#headersOf(url, text, options), text);
  }

  /** The body of a successful response. @throws an error with the server's reason for any other */
  bodyOf<T>({ status, text, request }: Reply, tableToken = ""): T {
    let json: { error?: { message?: string } | string; error_description?: string; message?: string } | null = null;
    try {
      json = fromJson(text);
    } catch {
      // A proxy's error page is not JSON.
    }
    if (status === 200 && typeof json === "object" && json !== null) return json as T;
    const { error, error_description: description, message } = json ?? {};
    const reason =
      description ??
      (typeof error === "string" ? error : error?.message) ??
      message ??
      "the response is not a catalog's";
    const { credential = "", token = "" } = this.#properties;
    const secrets = [credential.replace(/^.*?:/, ""), token, tableToken, this.#token?.text ?? ""].filter(
      (each) => each !== "",
    );
    const failure = `${request} failed with status ${status}: ${printable(`${reason}`, secrets)}`;
    throw status >= 500 || status === 429 || status === 408
      ? new RetriableError(failure)
      : Object.assign(new Error(failure), { status });
  }

  async #headersOf(url: string, body: string | undefined, options: RequestOptions): Promise<Properties> {
    const properties = this.#properties;
    const token = options.token ?? (properties.credential === undefined ? properties.token : await this.#accessToken());
    const own = Object.entries(withPrefix(properties, "header.")).map(([name, value]) => [name.toLowerCase(), value]);
    const headers = {
      ...options.headers,
      ...Object.fromEntries(own),
      ...(body !== undefined && { "content-type": "application/json" }),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    if (!signsRequests(properties)) return headers;
    this.#signer ??= (await import("./sigv4.ts")).signerOf(properties);
    return await this.#signer(new URL(url), headers, body);
  }

  async #accessToken(): Promise<string> {
    if (this.#token !== null && performance.now() < this.#token.renewAtMs) return this.#token.text;
    const { credential = "", scope = "catalog", audience, resource, uri = "" } = this.#properties;
    const colon = credential.indexOf(":");
    const form = new URLSearchParams({
      grant_type: "client_credentials",
      ...(colon >= 0 && { client_id: credential.slice(0, colon) }),
      client_secret: credential.slice(colon + 1),
      scope,
      ...(audience && { audience }),
      ...(resource && { resource }),
    });
    const url = this.#properties["oauth2-server-uri"] ?? `${uri.replace(/\/+$/, "")}/v1/oauth/tokens`;
    const headers = { ...withPrefix(this.#properties, "header."), "content-type": "application/x-www-form-urlencoded" };
    const reply = await this.#exchange(url, headers, `${form}`);
    const { access_token: text, expires_in: seconds } = this.bodyOf<{ access_token?: string; expires_in?: number }>(
      reply,
    );
    if (typeof text !== "string" || !/^[!-~]+$/.test(text))
      throw new Error(`${reply.request} returned no access token`);
    this.#token = { text, renewAtMs: performance.now() + 800 * (Number(seconds) || 3_600) };
    return text;
  }

  async #exchange(url: string, headers: Properties, body: string | undefined): Promise<Reply> {
    const request = `${body === undefined ? "GET" : "POST"} ${url.split("?", 1)[0]}`;
    try {
      const limits = { timeoutMs: TIMEOUT_MS, answerBytesMax: RESPONSE_BYTES_MAX };
      return { ...(await sendHttp({ url, headers, ...(body !== undefined && { body }), ...limits })), request };
    } catch (cause) {
      throw new RetriableError(`${request} failed: ${(cause as Error).message}`);
    }
  }
}
