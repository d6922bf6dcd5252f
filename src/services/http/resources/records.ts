/** The records of /api/v1/topics/NAME: produce, read, tail and search. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { stackOf } from "../../../../base/stack.ts";
import type { KafkaError } from "../../../../protocol/errors.ts";
import { badRequest, bodyOf, statusOf } from "../../../common/http/errors.ts";
import { FairQueue } from "../../../common/http/fair-queue.ts";
import { Capacity, limits } from "../../../common/http/limits.ts";
import { listJson, sendPieces } from "../../../common/http/response.ts";
import type { SchemaKey } from "../../../common/schemas/codec/framing.ts";
import { readsMasked } from "../../masking/views.ts";
import { CURSOR_PATTERN } from "../../search/cursor.ts";
import { decodeAsChoices } from "../../search/decode/choices.ts";
import type { Produced, RecordsQuery } from "../api-types.ts";
import { describeTopic } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { openSchemas } from "../records/decoders.ts";
import { OpenBatches } from "../records/open-batches.ts";
import { produceRecords } from "../records/produce.ts";
import { scanBody } from "../records/produce-body.ts";
import type { RecordResult } from "../records/produce-results.ts";
import { sendPage } from "../records/read-turn.ts";
import { Scanner } from "../records/scanner.ts";
import { EVENT_STREAM_TYPE, Tail } from "../records/tail.ts";
import { bytesOf } from "../requests/parameters.ts";
import { flag, INT32_MAX, integer, object, oneOf, text } from "../requests/schemas.ts";
import type { ScanSupport } from "../search/stream.ts";
import { type Resource, route } from "./route.ts";

const RECORDS_PATH = "/api/v1/topics/:topic/records";
const SEARCHES_MAX = 8;
/** Of reads, and of searches. */
const SPARE_PLACES = 2;
const RECONNECT_MS = 1_000;
const cursorPattern = new RegExp(CURSOR_PATTERN);

const format = oneOf("text", "json", "base64");
const partition = integer(0, INT32_MAX);
const headerValue = { type: ["string", "null"] };
const headers = {
  anyOf: [
    { type: "object", additionalProperties: headerValue },
    { type: "array", items: object({ key: text, value: headerValue }, ["key", "value"]) },
  ],
};
const record = object({ key: {}, value: {}, headers, partition, timestamp: integer(0) });

const version = { anyOf: [integer(1, INT32_MAX), oneOf("latest")] };
const schema = object({ id: integer(0, INT32_MAX), subject: text, version, message: text });

const produce = {
  summary: "Produce records with acks=all; 207 if some were invalid",
  isSliced: true,
  query: { topicId: { ...text, description: "Produces only to the topic with this id, and so never creates one." } },
  authorize: (session: Session, topic: string) => session.require("WRITE", "TOPIC", topic),
  recordsBody: object(
    {
      format,
      keySchema: schema,
      valueSchema: schema,
      records: { type: "array", items: record, minItems: 1, maxItems: limits.producedRecords },
    },
    ["records"],
  ),
};

const decodedField = object({ bytes: text, header: headerValue, format: text, text }, [
  "bytes",
  "header",
  "format",
  "text",
]);

const validate = {
  summary: "Find the first key or value of an import that does not decode to its text",
  isSliced: true,
  authorize: (session: Session, topic: string) => session.require("DESCRIBE", "TOPIC", topic),
  body: object({ fields: { type: "array", items: decodedField, maxItems: limits.pageItems } }, ["fields"]),
};

const decodeAs = oneOf(...decodeAsChoices);
const selection = {
  partition,
  offset: integer(0),
  cursor: { ...text, pattern: CURSOR_PATTERN },
  truncate: integer(0),
  key: text,
  value: text,
  header: text,
  exactKey: text,
  text,
  regex: text,
  filter: text,
  since: integer(0),
  until: integer(0),
  keyAs: decodeAs,
  valueAs: decodeAs,
  isolation: oneOf("read_uncommitted", "read_committed"),
};

const read = {
  summary: "Read records; with Accept: text/event-stream, tail them",
  isSliced: true,
  query: {
    from: oneOf("earliest", "latest"),
    timestamp: integer(0),
    limit: integer(1, limits.pageItems),
    ...selection,
    format,
    decode: flag,
  },
};

const search = {
  summary: "Search the whole topic; streams one JSON object on each line",
  isSliced: true,
  query: { ...selection, direction: oneOf("forward", "backward"), limit: integer(1), format: oneOf("text", "base64") },
};

export const records: Resource = async (app) => {
  const reads = new FairQueue({ places: limits.reads, sparePlaces: SPARE_PLACES, what: "concurrent reads" });
  const pages = { reads, openBatches: new OpenBatches() };
  const tails = new Capacity(limits.tails, "live tails");
  const searches = new FairQueue({
    places: SEARCHES_MAX,
    sparePlaces: SPARE_PLACES,
    what: "concurrent searches",
  });
  const scanSupport: ScanSupport = new Map();

  route(app, `POST ${RECORDS_PATH}`, produce, async ({ session, work, name, query, request, reply }) => {
    const body = await work.slices.run(scanBody(bytesOf(request)));
    const results = await produceRecords(session, work, name, body, query.topicId);
    request.produced = results;
    const failed = results.errorResponse();
    if (failed !== null) reply.code(failed.status).headers(failed.headers);
    else if (results.writtenCount < results.count) reply.code(207);
    const offsets = listJson("offsets", results.count, (index) => offsetOf(results.at(index)), failed?.body ?? {});
    return sendPieces(reply.type("application/json; charset=utf-8"), offsets);
  });

  route(app, `POST ${RECORDS_PATH}/validate`, validate, async ({ session, work: { slices }, name, body }) => {
    const { firstMismatch } = await import("../../replay/decoded-check.ts");
    const source = { find: async (key: SchemaKey) => (await openSchemas(session, name)).find(key) };
    const pause = () => (slices.hasTime() ? null : new Promise<void>((resume) => slices.later(resume, true)));
    return { mismatch: await firstMismatch(body.fields, source, pause) };
  });

  route(app, `GET ${RECORDS_PATH}`, read, async ({ name, query, request, reply }) => {
    const session = await readerOf(request, name);
    if (isTail(request)) return tails.during(() => tail(session, name, query, request, reply));
    return sendPage(pages, session, name, query, reply);
  });

  route(app, "GET /api/v1/topics/:topic/search", search, async ({ name, query, request, reply }) => {
    const { streamSearch } = await import("../search/stream.ts");
    const session = await readerOf(request, name);
    const run = () =>
      streamSearch(session, name, { isolation: "read_committed", ...query }, scanSupport, request, reply);
    return searches.during(session.caller.principal, run, {
      clock: session.services.clock,
      signal: request.work.signal,
    });
  });
};

/** The caller's own session, unless it has only a masked view of the topic. */
async function readerOf({ session, work }: FastifyRequest, topic: string): Promise<Session> {
  if (!readsMasked(session, topic)) return session;
  return (await import("../records/masked-session.ts")).maskedSession(session, work, topic);
}

function offsetOf(result: RecordResult): Produced["offsets"][number] {
  return "offset" in result ? result : { partition: result.partition, error: result.error, message: result.message };
}

function isTail({ method, headers, routeOptions }: FastifyRequest): boolean {
  return (
    method === "GET" && routeOptions.url === RECORDS_PATH && headers.accept?.includes("text/event-stream") === true
  );
}

/**
 * An EventSource gives up for good on any status but 200, and reconnects when a stream ends. So a tail that cannot
 * start yet gets a stream that only says why. A new tail beyond a limit still gets its 429.
 * Returns whether it responded.
 */
export function askToReconnect(failure: KafkaError, request: FastifyRequest, reply: FastifyReply): boolean {
  const id = String(request.headers["last-event-id"] ?? "");
  const resumes = cursorPattern.test(id);
  const status = statusOf(failure);
  if (!isTail(request) || !(status === 503 || (status === 429 && resumes))) return false;
  const event = `event: unavailable\ndata: ${JSON.stringify(bodyOf(failure))}\n`;
  reply.code(200).type(EVENT_STREAM_TYPE);
  reply.send(`retry: ${RECONNECT_MS}\n${resumes ? `id: ${id}\n` : ""}${event}\n`);
  return true;
}

async function tail(
  session: Session,
  name: string,
  query: RecordsQuery,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const { work, hasExpired } = request;
  const cursor = String(request.headers["last-event-id"] ?? "") || query.cursor;
  if (cursor && !cursorPattern.test(cursor)) throw badRequest("Last-Event-ID is not an id of this stream.");
  const scanner = new Scanner(session, work, { ...query, ...(cursor && { cursor }) });
  const ranges = await scanner.open(name);
  const topic = await describeTopic(session, name);
  const response = reply.hijack().raw;
  try {
    await new Tail(scanner, topic, ranges, { response, hasExpired }).run();
  } catch (bug) {
    session.services.logger.error(`The live tail of topic ${name} failed: ${stackOf(bug)}`);
  }
  response.end();
  return reply;
}
