/**
 * Turns a request frame into a response frame: decodes, calls `invoke`, and encodes. Throws BadRequest where Kafka
 * closes the connection: on an unknown API key, an unsupported version, or a malformed request.
 */

import type { Logger } from "../../../base/ports.ts";
import { stackOf } from "../../../base/stack.ts";
import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import type { ResponsePart } from "../../../protocol/bytes/file-range.ts";
import { KnownTexts } from "../../../protocol/bytes/known-texts.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { code, type KafkaError } from "../../../protocol/errors.ts";
import { type RequestHeader, readRequestHeader, writeResponseHeader } from "../../../protocol/frame.ts";
import type { ApiVersionsRequest } from "../../../protocol/generated/api-versions.ts";
import { type AnyApi, closeConnection, ELEMENTS_MAX, type HandlerResult, noReply } from "../apis/handler/api.ts";
import type { Services } from "../apis/handler/services.ts";
import { errorResponse, invoke, logUnexpected, type Transport } from "../apis/invoke.ts";
import type { ReplySlot } from "./reply-slot.ts";
import { type ConnectionFacts, Request } from "./request.ts";
import type { RequestMemory } from "./request-memory.ts";
import type { Turn } from "./turn.ts";

export const PRODUCE_KEY = 0;
const API_VERSIONS_KEY = 18;
const WRITER_BYTES = 64 << 10;
/** The most array elements that `reject` decodes. It serves unauthenticated clients, so the limit is low. */
const REJECTED_ELEMENTS_MAX = 1_000;
const CLIENT_ID_SHOWN_MAX = 200;
const SOFTWARE_LENGTH_MAX = 200;
/** The removed versions of these APIs were inter-broker or early access, so legacy protocol support excludes them. */
const withoutLegacyVersions = /^(WriteTxnMarkers|Share)/;

/** A request that closes its connection without a response; the message is for the log. */
export class BadRequest extends Error {
  override readonly name = "BadRequest";
}

/** The parts of a response frame, none if the request has no response, or null to close the connection. */
export type Outcome = readonly ResponsePart[] | null;

const noParts: readonly Uint8Array[] = [];

/** Returns the API key of an undecoded frame, or -1 if the frame is too short. */
export function apiKeyOf(frame: Uint8Array): number {
  return frame.length < 2 ? -1 : (frame[0]! << 8) | frame[1]!;
}

export class Dispatch implements Transport<Request, Outcome> {
  readonly #apis: ReadonlyMap<number, AnyApi>;
  readonly #services: Services;
  readonly #logger: Logger;
  readonly #memory: RequestMemory;
  readonly #turn: Turn;
  readonly #messageOf: (apiKey: number) => AnyApi["message"] | undefined;
  /** Decoding and encoding are synchronous, so all connections share one reader and one writer. */
  readonly #reader = new Reader();
  #writer = new Writer(WRITER_BYTES);

  constructor(
    apis: ReadonlyMap<number, AnyApi>,
    services: Services,
    logger: Logger,
    memory: RequestMemory,
    turn: Turn,
  ) {
    this.#apis = apis;
    this.#services = services;
    this.#logger = logger;
    this.#memory = memory;
    this.#turn = turn;
    this.#messageOf = (apiKey) => apis.get(apiKey)?.message;
    this.#reader.elementsMax = ELEMENTS_MAX;
    this.#reader.texts = new KnownTexts();
  }

  /** @throws BadRequest */
  handle(frame: Uint8Array, connection: ConnectionFacts, slot: ReplySlot): Outcome | Promise<Outcome> {
    const { quotas } = this.#services;
    // Controller requests, which include broker heartbeats, are never throttled.
    const hasQuotas = quotas.areSet && connection.isAuthenticated && connection.listenerKind !== "controller";
    const quotaStartMs = hasQuotas ? quotas.nowMs() : null;
    const from = this.#reader.point(frame);
    const header = decodeHeader(from, this.#messageOf);
    const api = this.#apiOf(header, connection);
    this.#turn.working(api.message.name);
    if (header.apiKey === API_VERSIONS_KEY && !isServed(api, header.apiVersion)) {
      // KIP-511: a newer client gets the supported range in a version 0 response. Its request body is not decoded.
      return this.#reject(
        api,
        { ...header, apiVersion: 0 },
        api.errorResponse({}, code("UNSUPPORTED_VERSION"), null, 0),
      );
    }
    let request: unknown;
    try {
      request = decodeBody(api, from, header);
    } finally {
      slot.lease.decoded(from.elementCount);
    }
    connection.clientId = header.clientId ?? "";
    if (header.apiKey === API_VERSIONS_KEY) connection.software ??= softwareIn(request as ApiVersionsRequest);
    connection.observer?.(api.message.name, connection);
    const call = new Request(header, connection, slot, api.message.name, frame.length, quotaStartMs);
    return invoke<Request, Outcome>(this.#services, api, request, call, this);
  }

  arrivedMs(): number {
    return this.#turn.nowMs;
  }

  failed(api: AnyApi, call: Request, failure: unknown): void {
    logUnexpected(this.#logger, api, call, failure);
  }

  /** Whether an undecoded frame is a Produce request with acks=0. */
  isUnacknowledged(frame: Uint8Array): boolean {
    if (apiKeyOf(frame) !== PRODUCE_KEY) return false;
    try {
      const from = new Reader(frame);
      const { apiVersion } = readRequestHeader(from, this.#messageOf);
      if (apiVersion >= 9) from.compactNullableString();
      else if (apiVersion >= 3) from.nullableString(); // the transactional id
      return from.int16() === 0;
    } catch (failure) {
      if (failure instanceof DecodeError) return false;
      throw failure;
    }
  }

  /** Encodes a response that rejects the whole request with this error. @throws BadRequest */
  reject(frame: Uint8Array, connection: ConnectionFacts, error: KafkaError): Outcome {
    const from = new Reader(frame);
    from.elementsMax = REJECTED_ELEMENTS_MAX;
    const header = decodeHeader(from, this.#messageOf);
    const api = this.#apiOf(header, connection);
    return this.#reject(api, header, errorResponse(api, decodeBody(api, from, header), header.apiVersion, error));
  }

  #apiOf(header: RequestHeader, connection: ConnectionFacts): AnyApi {
    const { apiKey, apiVersion } = header;
    const api = this.#apis.get(apiKey);
    if (!api?.listeners.includes(connection.listenerKind)) {
      throw new BadRequest(`API key ${apiKey} is not enabled on listener ${connection.listener}`);
    }
    return apiKey === API_VERSIONS_KEY || isServed(api, apiVersion) ? api : this.#legacyApiOf(api, header, connection);
  }

  #legacyApiOf(api: AnyApi, { apiKey, apiVersion, clientId }: RequestHeader, connection: ConnectionFacts): AnyApi {
    const { name } = api.message;
    const unsupported = `version ${apiVersion} of ${name} is not supported`;
    const isRemoved = apiVersion >= 0 && apiVersion < api.versions[0] && !withoutLegacyVersions.test(name);
    if (!isRemoved || connection.listenerKind !== "broker") throw new BadRequest(unsupported);
    const legacy = this.#services.legacyApis?.get(apiKey);
    if (legacy !== undefined) return legacy;
    const client = JSON.stringify((clientId ?? "").slice(0, CLIENT_ID_SHOWN_MAX));
    throw new BadRequest(
      `${unsupported}: Kafka 4.0 removed it. Upgrade client ${client}, or set odradek.legacy.protocol.enable=true`,
    );
  }

  /** Counts the errors of a request that never reaches `invoke`, and encodes its response. */
  #reject(api: AnyApi, header: RequestHeader, response: HandlerResult<unknown>): Outcome {
    if (typeof response !== "symbol") this.#services.requestMetrics?.countResponse(api, response, header.apiVersion);
    return this.respond(api, header, response);
  }

  respond(
    api: AnyApi,
    header: Pick<RequestHeader, "apiVersion" | "correlationId"> & { readonly meter?: ReplySlot },
    response: HandlerResult<unknown>,
  ): Outcome {
    if (response === noReply) return noParts;
    if (response === closeConnection) return null;
    // The memory of a response whose connection has closed may already belong to another request.
    if (header.meter?.isSent === true) return noParts;
    const memory = header.meter?.encodingMemory ?? null;
    const writer = memory === null ? this.#writer : Writer.into(memory);
    const largeBytesBefore = writer.largeBufferBytes;
    try {
      writer.int32(0); // the frame's size
      writeResponseHeader(writer, api.message, header.apiVersion, header.correlationId);
      api.message.writeResponse(writer, response, header.apiVersion);
      return writer.finishResponse();
    } catch (failure) {
      this.#writer = new Writer(WRITER_BYTES);
      this.#logger.error(
        `Failed to encode the ${api.message.name} v${header.apiVersion} response: ${stackOf(failure)}`,
      );
      return null;
    } finally {
      this.#memory.addGarbage(writer.largeBufferBytes - largeBytesBefore);
    }
  }
}

function softwareIn({ clientSoftwareName: name, clientSoftwareVersion: version }: ApiVersionsRequest): string | null {
  return name && name.length + version.length <= SOFTWARE_LENGTH_MAX ? `${name} ${version}` : null;
}

function isServed(api: AnyApi, version: number): boolean {
  return version >= api.versions[0] && version <= api.versions[1];
}

function decodeHeader(from: Reader, messageOf: (apiKey: number) => AnyApi["message"] | undefined): RequestHeader {
  try {
    return readRequestHeader(from, messageOf);
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    throw new BadRequest(`malformed request header: ${failure.message}`);
  }
}

function decodeBody(api: AnyApi, from: Reader, header: RequestHeader): unknown {
  try {
    return api.message.readRequest(from, header.apiVersion);
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    throw new BadRequest(`malformed ${api.message.name} v${header.apiVersion} request: ${failure.message}`);
  }
}
