/**
 * The one HTTP server: node:http's parser over the links of the `Net` port, within the limits of `limits.ts`. The
 * gateway mounts fastify on it as a router; Connect and the metrics listener use `serveHttp`, and load no framework.
 */

import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from "node:http";
import type { Clock, Link, LinkEvents, Listener } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { readContent } from "./body.ts";
import { type Accept, Connections } from "./connections.ts";
import { HttpError, statusOf } from "./errors.ts";
import { garbageCheck, processMemory } from "./garbage.ts";
import { limits } from "./limits.ts";
import { MemoryBudget } from "./memory.ts";
import { LinkSocket, type SharedResources } from "./socket.ts";
import { TimeSlices } from "./time-slices.ts";
import { beginWork, type RequestWork } from "./work.ts";

export interface HttpResponse {
  readonly status: number;
  /** Absent for a response without a body. */
  readonly body?: string | Uint8Array | undefined;
  /** Default: JSON. */
  readonly type?: string | undefined;
  readonly headers?: HttpError["headers"] | undefined;
}

export interface HttpService {
  /** `readBody` takes a limit in bytes, by default that of a body without records. */
  respond(request: IncomingMessage, readBody: (bytesMax?: number) => Promise<Buffer>): Promise<HttpResponse>;
  /** For what `respond` throws, and for a request beyond a limit. It must not throw. */
  respondToFailure(failure: unknown): HttpResponse;
}

/** What the gateway's checks and limits throw. Null for any other failure. */
export function rejectionIn(failure: unknown): Pick<HttpError, "status" | "message" | "headers"> | null {
  if (failure instanceof HttpError) return failure;
  return failure instanceof KafkaError ? { status: statusOf(failure), message: failure.message, headers: {} } : null;
}

export function httpServer(handler: RequestListener): Server {
  return createServer({ maxHeaderSize: limits.headerBytes, keepAliveTimeout: 0 }, handler);
}

export function sharedResources(clock: Clock): SharedResources {
  return { clock, budget: new MemoryBudget(), slices: new TimeSlices(clock, garbageCheck(clock, processMemory())) };
}

export function attach(server: Server, link: Link, shared: SharedResources): LinkEvents {
  return new LinkSocket(link, shared, (socket) => server.emit("connection", socket)).events;
}

/** `close` also closes the connections. @throws ListenError */
export async function serveHttp(
  listen: (accept: Accept) => Promise<Listener>,
  shared: SharedResources,
  service: HttpService,
): Promise<Listener> {
  async function respond(
    raw: IncomingMessage,
    response: ServerResponse,
    awaitsContinue: boolean,
  ): Promise<HttpResponse> {
    const request = { raw, url: raw.url ?? "/", headers: raw.headers };
    beginWork(request, response, shared, awaitsContinue);
    return service.respond(raw, (bytesMax = limits.adminBodyBytes) =>
      readContent(request as typeof request & { work: RequestWork }, bytesMax),
    );
  }
  const serve = (awaitsContinue: boolean) => (raw: IncomingMessage, response: ServerResponse) =>
    respond(raw, response, awaitsContinue)
      .then((result) => send(response, result))
      .catch((failure: unknown) => send(response, service.respondToFailure(failure)))
      .catch(() => response.destroy());
  const server = httpServer(serve(false));
  server.on("checkContinue", serve(true));

  const connections = new Connections((link) => attach(server, link, shared));
  const listener = await listen(connections.accept);
  const close = (): void => {
    listener.close();
    connections.destroy();
  };
  return { port: listener.port, close };
}

function send(response: ServerResponse, { status, body, type = "application/json", headers }: HttpResponse): void {
  response.writeHead(status, {
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
    ...(body !== undefined && { "content-type": type }),
    ...(status !== 204 && { "content-length": Buffer.byteLength(body ?? "") }),
    ...headers,
  });
  response.end(body);
}
