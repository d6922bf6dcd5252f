/** A small client of the schema registry's HTTP API, Odradek's or any other. It follows no redirects. */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { ConnectionOptions } from "node:tls";
import { resolveReferencesAsync, type SchemaReference } from "../references.ts";
import { SchemaError } from "../schema.ts";
import type { SchemaKey } from "./framing.ts";
import { shortened, UnusableSchemaError } from "./payload-error.ts";
import { waitForRegistry } from "./registry-waits.ts";
import type { RegisteredSchema, SchemaSource } from "./schema-source.ts";

/** How to reach a schema registry, and how to authenticate to it. */
export interface RegistryClientOptions {
  /** The registry's URL, or several separated by commas. The next is tried if one cannot be reached. */
  readonly url: string;
  /** The credentials for Basic authentication, as `user:password`. Default: those in the URL. */
  readonly userInfo?: string | undefined;
  /** A bearer token. */
  readonly token?: string | undefined;
  /** The CA to trust and the client certificate, for an `https:` URL. */
  readonly tls?: Pick<ConnectionOptions, "ca" | "cert" | "key" | "checkServerIdentity"> | undefined;
  /** How long to wait for a response. Default: 30000. */
  readonly timeoutMs?: number | undefined;
}

export interface NewSchema {
  readonly schemaType: string;
  readonly schema: string;
  readonly references?: readonly SchemaReference[] | undefined;
}

interface SchemaResponse extends Partial<NewSchema> {
  readonly id?: number;
  readonly schema: string;
}

export class RegistryRequestError extends Error {
  /** 0 if there was no response. */
  readonly status: number;
  /** The registry's `error_code`, such as 40403. */
  readonly errorCode: number | null;

  constructor(message: string, status = 0, errorCode: number | null = null) {
    super(message);
    this.status = status;
    this.errorCode = errorCode;
  }

  /** It can end by itself, so a consumer waits, and does not blame the record. */
  get isRegistryOutage(): boolean {
    return [0, 408, 429].includes(this.status) || this.status >= 500;
  }

  /** The credentials or the URL are wrong, so every request fails. Only a registry's response has an error code. */
  get isRegistryMisconfigured(): boolean {
    return !this.isRegistryOutage && (this.status === 401 || this.errorCode === null);
  }
}

const RESPONSE_BYTES_MAX = 64 << 20;
const TIMEOUT_MS = 30_000;
const MEDIA_TYPE = "application/vnd.schemaregistry.v1+json";
/** No such subject, version or schema. Any other 404 is from a server that is no registry. */
const notFoundCodes: readonly (number | null)[] = [40401, 40402, 40403];

export class RegistryClient implements SchemaSource {
  readonly #options: RegistryClientOptions;
  readonly #urls: URL[];

  /** @throws RegistryRequestError for an invalid URL */
  constructor(options: RegistryClientOptions) {
    this.#options = options;
    this.#urls = options.url.split(",").map((text) => {
      if (/^\s*https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
      throw new RegistryRequestError(
        "The schema registry's URL must have the form http://HOST:PORT or https://HOST:PORT.",
      );
    });
  }

  async find(key: SchemaKey): Promise<RegisteredSchema | null> {
    const isId = typeof key === "number";
    const found = isId && key < 0 ? null : await this.#schemaAt(`/schemas/${isId ? "ids" : "guids"}/${key}`);
    return found && this.#resolved(isId ? { ...found, id: key } : found);
  }

  async version(subject: string, version: number | "latest"): Promise<RegisteredSchema | null> {
    const found = await this.#schemaAt(`${subjectPath(subject)}/versions/${version}`);
    return found && this.#resolved(found);
  }

  /** A version as it was registered, with its references. */
  async definition(subject: string, version: number | "latest"): Promise<NewSchema | null> {
    const found = await this.#schemaAt(`${subjectPath(subject)}/versions/${version}`);
    return found && { schemaType: found.schemaType ?? "AVRO", schema: found.schema, references: found.references };
  }

  /** Returns the id, also of a schema that the subject already has. */
  async register(subject: string, schema: NewSchema, normalize = false): Promise<number> {
    const path = `${subjectPath(subject)}/versions?normalize=${normalize}`;
    return (await this.request<{ id: number }>("POST", path, schema)).id;
  }

  /** The id of a schema that the subject has; null if it has no such schema. */
  async idOf(subject: string, schema: NewSchema, normalize = false): Promise<number | null> {
    const path = `${subjectPath(subject)}?normalize=${normalize}`;
    return (await orNull(this.request<{ id: number }>("POST", path, schema)))?.id ?? null;
  }

  /** A schema that need not be registered, with the texts of its references. @throws UnusableSchemaError too */
  withReferences(schema: NewSchema): Promise<RegisteredSchema> {
    return this.#resolved(schema);
  }

  /** `path` starts with a slash, and is encoded. @throws RegistryRequestError */
  async request<Response>(method: string, path: string, body?: unknown): Promise<Response> {
    const failures: string[] = [];
    for (const url of [...this.#urls]) {
      try {
        const { status, text } = await waitForRegistry(this.#exchange(url, method, path, body));
        this.#urls.unshift(...this.#urls.splice(this.#urls.indexOf(url), 1));
        return parseResponse(url, status, text) as Response;
      } catch (cause) {
        if (cause instanceof RegistryRequestError) throw cause;
        const { message, code } = cause as NodeJS.ErrnoException;
        failures.push(`${url.origin}: ${message || code}`);
      }
    }
    throw new RegistryRequestError(`Cannot reach the schema registry at ${failures.join("; ")}`);
  }

  async #schemaAt(path: string): Promise<SchemaResponse | null> {
    const found = await orNull(this.request<SchemaResponse | null>("GET", path));
    if (found === null || typeof found.schema === "string") return found;
    throw new RegistryRequestError(`The schema registry's response to GET ${path} has no schema.`, 200);
  }

  async #resolved({ id, schemaType = "AVRO", schema, references }: SchemaResponse): Promise<RegisteredSchema> {
    const lookup = async ({ subject, version }: SchemaReference): Promise<SchemaResponse | undefined> =>
      (await this.#schemaAt(`${subjectPath(subject)}/versions/${encodeURIComponent(version)}?deleted=true`)) ??
      undefined;
    try {
      return {
        id: id ?? null,
        schemaType,
        schema,
        dependencies: await resolveReferencesAsync(references ?? [], lookup),
      };
    } catch (cause) {
      throw cause instanceof SchemaError ? new UnusableSchemaError(cause.message) : cause;
    }
  }

  async #exchange(url: URL, method: string, path: string, body: unknown): Promise<{ status: number; text: string }> {
    const { userInfo = userInfoOf(url), token, tls, timeoutMs = TIMEOUT_MS } = this.#options;
    const headers: Record<string, string> = { accept: `${MEDIA_TYPE}, application/json` };
    if (body !== undefined) headers["content-type"] = MEDIA_TYPE;
    if (token !== undefined) headers.authorization = `Bearer ${token}`;
    else if (userInfo !== undefined) headers.authorization = `Basic ${Buffer.from(userInfo).toString("base64")}`;
    const send = url.protocol === "https:" ? httpsRequest : httpRequest;
    const signal = AbortSignal.timeout(timeoutMs);
    const options = { ...tls, method, headers, signal, path: url.pathname.replace(/\/+$/, "") + path };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const request = send(url.origin, options, resolve).on("error", reject);
        request.end(body === undefined ? undefined : JSON.stringify(body));
      });
      return { status: response.statusCode ?? 0, text: await textOf(response) };
    } catch (cause) {
      throw signal.aborted ? new Error(`no response within ${timeoutMs} ms`) : cause;
    }
  }
}

export const subjectPath = (subject: string): string => `/subjects/${encodeURIComponent(subject)}`;

function userInfoOf({ username, password }: URL): string | undefined {
  return username === "" ? undefined : `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > RESPONSE_BYTES_MAX) throw new Error(`the response is larger than ${RESPONSE_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function parseResponse(url: URL, status: number, text: string): unknown {
  let body: { error_code?: unknown; message?: unknown } | null;
  try {
    body = status === 204 ? null : JSON.parse(text);
  } catch {
    throw new RegistryRequestError(
      `${url.origin} is not a schema registry: its response (${status}) is not JSON.`,
      status,
    );
  }
  if (status >= 200 && status < 300) return body;
  const errorCode = typeof body?.error_code === "number" ? body.error_code : null;
  const message = typeof body?.message === "string" ? shortened(body.message, 10_000) : "no message";
  throw new RegistryRequestError(`${message} (schema registry error ${errorCode ?? status})`, status, errorCode);
}

function orNull<Result>(request: Promise<Result>): Promise<Result | null> {
  return request.catch((cause: unknown) => {
    if (cause instanceof RegistryRequestError && notFoundCodes.includes(cause.errorCode)) return null;
    throw cause;
  });
}
