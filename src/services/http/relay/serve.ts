/** Passes a relayed request through the gateway's own routes and limits, as a connection that exists only in memory. */
import { deferOrRun } from "../../../../base/cleanup.ts";
import type { Link } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RelayedRequest, RelayedResponse } from "../../../../protocol/own/messages/relay-http.ts";
import type { RequestContext } from "../../../broker/apis/handler/api.ts";
import { type Accept, Connections } from "../../../common/http/connections.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import type { ListenerParts } from "../listener.ts";
import type { HttpSettings } from "../settings.ts";

const HEAD_END = "\r\n\r\n";
/** They describe the connection in memory. */
const OWN_HEADERS = ["connection", "content-length", "date", "keep-alive"];

export class RelayServer {
  readonly #parts: Omit<ListenerParts, "settings">;
  readonly #cleanup: AsyncDisposableStack;
  readonly #callers = new WeakMap<Link, RequestContext>();
  /** By service, Kafka listener and `ownsRegistry`. */
  readonly #servers = new Map<string, Promise<Accept>>();

  constructor(parts: Omit<ListenerParts, "settings">, cleanup: AsyncDisposableStack) {
    this.#parts = parts;
    this.#cleanup = cleanup;
  }

  /** @throws KafkaError */
  async serve(request: RelayedRequest, context: RequestContext, ownsRegistry: boolean): Promise<RelayedResponse> {
    const { service } = request;
    if (service !== "schema-registry" && service !== "rest-proxy") throw badRequest("There is no such service.");
    const bytes = encode(request);
    const accept = await this.#servers.getOrInsertComputed(`${service} ${context.listener} ${ownsRegistry}`, () =>
      this.#load(service, context.listener, ownsRegistry),
    );
    const written: Uint8Array[] = [];
    const closed = Promise.withResolvers<void>();
    const address = { host: context.clientHost, port: context.clientPort ?? 0 };
    const link: Link = {
      remote: address,
      local: address,
      write(chunk) {
        written.push(new Uint8Array(chunk)); // the caller frees its bytes
        return chunk.length;
      },
      pause() {},
      resume() {},
      end: closed.resolve,
      destroy: closed.resolve,
    };
    this.#callers.set(link, context);
    const events = accept(link);
    // So a consumer instance learns that its records were not delivered.
    const cancel = context.onClose(link.destroy);
    events.data(bytes);
    await closed.promise;
    cancel();
    events.closed();
    return decode(Buffer.concat(written));
  }

  async #load(service: "schema-registry" | "rest-proxy", listener: string, ownsRegistry: boolean): Promise<Accept> {
    const address = { host: "", port: 0 };
    const settings: HttpSettings = {
      address,
      isDefault: false,
      // The protocol decides the scheme of the URLs in responses, and the relay's clients use plain HTTP.
      listener: { ...address, name: listener, protocol: "PLAINTEXT" },
      authenticates: false,
      allowedHosts: [],
      allowedOrigins: new Set(),
      basePath: "",
      hasConsole: false,
      sso: null,
    };
    const relayedBy = (link: Link): RequestContext => this.#callers.get(link) as RequestContext;
    const parts = { ...this.#parts, settings, relayedBy, ownsRegistry };
    this.#parts.services.clock.loop?.working("loading the HTTP gateway");
    const connections = new Connections(
      service === "schema-registry"
        ? await (await import("../server/registry-app.ts")).createServer(parts)
        : await (await import("../server/rest-proxy-app.ts")).createServer(parts, this.#cleanup),
    );
    deferOrRun(this.#cleanup, () => connections.destroy());
    return connections.accept;
  }
}

/** As HTTP/1.0, whose response is not chunked, and ends with the connection. */
function encode({ method, url, headers, body }: RelayedRequest): Uint8Array {
  const given = Object.entries(headers).filter(([, value]) => value !== undefined);
  const lines = [`${method} ${url} HTTP/1.0`, ...given.map(([name, value]) => `${name}: ${value}`)];
  const isValid = (line: string): boolean => line.length <= limits.headerBytes && /^[\t -\xff]*$/.test(line);
  if (body.length > limits.bodyBytes || !lines.every(isValid)) {
    throw badRequest("The relayed request is too large, or has an invalid character in its URL or a header.");
  }
  const head = [...lines, "connection: close", `content-length: ${body.length}`].join("\r\n") + HEAD_END;
  return Buffer.concat([Buffer.from(head, "latin1"), body]);
}

function decode(bytes: Buffer): RelayedResponse {
  const end = bytes.indexOf(HEAD_END);
  if (end < 0) throw new KafkaError("BROKER_NOT_AVAILABLE", "The broker is shutting down, or has too many requests.");
  const [statusLine = "", ...lines] = bytes.toString("latin1", 0, end).split("\r\n");
  const headers = lines
    .map((line) => [line.slice(0, line.indexOf(":")).toLowerCase(), line.slice(line.indexOf(":") + 1).trim()] as const)
    .filter(([name]) => !OWN_HEADERS.includes(name));
  return {
    errorCode: 0,
    status: Number(statusLine.split(" ")[1]),
    headers: Object.fromEntries(headers),
    body: bytes.subarray(end + HEAD_END.length),
  };
}
