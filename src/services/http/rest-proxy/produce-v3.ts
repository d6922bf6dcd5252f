/** REST Proxy v3: produce one record or a stream of them, with a delivery report for each. */
import type { OutgoingHttpHeaders } from "node:http";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { Steps } from "../../../../base/slices.ts";
import { stackOf } from "../../../../base/stack.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { isStream } from "../../../common/http/body.ts";
import { badRequest, HttpError, statusOf } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { write } from "../../../common/http/response.ts";
import { writeRecords } from "../records/produce.ts";
import type { ProduceBody } from "../records/produce-body.ts";
import type { RecordResult } from "../records/produce-results.ts";
import { bytesOf } from "../requests/parameters.ts";
import { INT32_MAX, integer, name, object, oneOf, text } from "../requests/schemas.ts";
import { ObjectCutter } from "./concatenated-json.ts";
import type { FormatContext } from "./embedded-format.ts";
import { bareType, v3Types } from "./formats.ts";
import { PROXY_TAGS } from "./metadata.ts";
import { decodeV3Record, type V3Record } from "./record-v3.ts";

interface Report {
  /** An HTTP status. */
  readonly error_code: number;
  readonly message?: string;
}

/** About what the objects of a record and its report take in memory, and those of one header. */
const RECORD_MEMORY_BYTES = 1_000;
const HEADER_MEMORY_BYTES = 300;
/** A stream is not read further while this much of it waits for the write before. */
const WAITING_BYTES_MAX = 32 << 10;

const field = { type: "object", properties: { type: oneOf(...v3Types.keys()), data: {} } };
const headers = { type: "array", items: object({ name: text, value: text }, ["name"]) };

const config = {
  isSliced: true,
  readsStream: true,
  recordsBody: object({ partition_id: integer(0, INT32_MAX), headers, key: field, value: field, timestamp: text }),
  authorize: (request: FastifyRequest): void => {
    request.session.require("WRITE", "TOPIC", topicIn(request));
    if (bareType(request.headers["content-type"]) === "application/json") return;
    throw new HttpError(415, "INVALID_REQUEST", "Send Content-Type: application/json.");
  },
};

const topicIn = ({ params }: FastifyRequest): string => (params as { topic: string }).topic;

export function produceV3Routes(app: FastifyInstance): void {
  // Confluent's brokers serve the API under /kafka.
  for (const prefix of ["/v3", "/kafka/v3"]) {
    const described = { tags: PROXY_TAGS, hide: prefix !== "/v3" };
    app.get(
      `${prefix}/clusters`,
      { schema: { ...described, summary: "REST Proxy v3: get the cluster id" } },
      async ({ session }) => ({
        kind: "KafkaClusterList",
        data: [{ kind: "KafkaCluster", cluster_id: session.services.clusterId }],
      }),
    );
    const params = object({ cluster: name, topic: name }, ["cluster", "topic"]);
    const schema = { ...described, summary: "REST Proxy v3: produce a record, or a stream of records", params };
    app.post(`${prefix}/clusters/:cluster/topics/:topic/records`, { schema, config }, (request, reply) => {
      const context = { session: request.session, work: request.work, topic: topicIn(request) };
      return (isStream(request) ? produceStream : produceBody)(request, reply, context);
    });
  }
}

/** The status follows the rule of the other produce routes: a success means that every valid record is stored. */
async function produceBody(
  request: FastifyRequest,
  reply: FastifyReply,
  context: FormatContext,
): Promise<FastifyReply> {
  const cutter = new ObjectCutter(limits.bodyBytes);
  const objects: Buffer[] = [];
  const found = (object: Buffer): void => {
    if (objects.push(object) <= limits.producedRecords) return;
    throw badRequest(`The request body has more than ${limits.producedRecords} records; send it as a chunked stream.`);
  };
  await context.work.slices.run(cutter.push(bytesOf(request), found));
  cutter.end();
  if (objects.length === 0) throw badRequest("The request body has no record.");
  const { reports, failed } = await produce(objects, context);
  if (failed !== null) reply.code(failed.status).headers(failed.headers);
  else if (reports.every(({ error_code }) => error_code !== 200)) reply.code((reports[0] as Report).error_code);
  return reply.type("application/json").send(linesOf(reports));
}

/** The status is sent with the first report. A failure that concerns the whole stream is its last report. */
async function produceStream(
  request: FastifyRequest,
  reply: FastifyReply,
  context: FormatContext,
): Promise<FastifyReply> {
  const { session, work } = context;
  const response = reply.raw;
  const cutter = new ObjectCutter(limits.bodyBytes);
  const reservedBytes = work.memory.bytes + 2 * WAITING_BYTES_MAX;
  const send = async (reports: readonly Report[]): Promise<void> => {
    if (!reply.sent)
      response.writeHead(200, reply.type("application/json").hijack().getHeaders() as OutgoingHttpHeaders);
    await write(response, work.signal, linesOf(reports));
  };
  try {
    for await (const chunk of chunksOf(request)) {
      if (request.hasExpired()) {
        throw new HttpError(401, "SASL_AUTHENTICATION_FAILED", "The credentials of this stream have expired.");
      }
      const objects: Buffer[] = [];
      try {
        await work.slices.run(cutter.push(chunk, (object) => objects.push(object)));
      } finally {
        // The records before a syntax error are written too.
        if (objects.length > 0) await send((await produce(objects, context)).reports);
      }
      work.memory.add(reservedBytes + 2 * cutter.heldBytes - work.memory.bytes);
    }
    cutter.end();
    if (!reply.sent) await send([]);
  } catch (failure) {
    if (!reply.sent) throw failure;
    if (!(failure instanceof KafkaError))
      session.services.logger.error(`A v3 produce stream failed: ${stackOf(failure)}`);
    await send([errorReport(failure instanceof KafkaError ? failure : new KafkaError("UNKNOWN_SERVER_ERROR"))]);
  }
  response.end();
  return reply;
}

/** All that has arrived since the last chunk was taken. When the caller stops early, the rest is discarded. */
async function* chunksOf({ raw, work }: FastifyRequest): AsyncGenerator<Buffer> {
  const waiting: Buffer[] = [];
  let waitingBytes = 0;
  let hasEnded = false;
  let wake = (): void => {};
  const received = (chunk: Buffer): void => {
    waiting.push(chunk);
    waitingBytes += chunk.length;
    if (waitingBytes >= WAITING_BYTES_MAX) raw.pause();
    wake();
  };
  const ended = (): void => {
    hasEnded = true;
    wake();
  };
  work.signal.addEventListener("abort", ended);
  raw.on("data", received).on("end", ended);
  work.invite();
  try {
    while (waiting.length > 0 || !(hasEnded || work.signal.aborted)) {
      if (waiting.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      const chunk = Buffer.concat(waiting.splice(0));
      waitingBytes = 0;
      raw.resume();
      yield chunk;
    }
  } finally {
    raw.off("data", received).resume();
  }
}

interface Produced {
  readonly reports: Report[];
  /** Set if a valid record was not written. */
  readonly failed: Pick<HttpError, "status" | "headers"> | null;
}

/** @throws KafkaError if nothing was written for a reason that concerns all records */
async function produce(objects: readonly Buffer[], context: FormatContext): Promise<Produced> {
  const { session, work, topic } = context;
  const largestRecordBytes = objects.reduce((largest, { length }) => Math.max(largest, length), 0);
  work.memory.add(RECORD_MEMORY_BYTES * objects.length + 4 * largestRecordBytes);
  const decoded: (V3Record | KafkaError)[] = [];
  for (const object of objects) {
    const each = await decodeV3Record(object, context).catch(invalidRecord);
    decoded.push(each);
    if (!(each instanceof KafkaError)) work.memory.add(memoryOf(each));
  }
  const valid = decoded.filter((each): each is V3Record => !(each instanceof KafkaError));
  if (valid.length === 0) return { reports: (decoded as KafkaError[]).map(errorReport), failed: null };
  const results = await writeRecords(session, work, topic, bodyOf(valid, objects, largestRecordBytes));
  const { config, clusterClock, clusterId } = session.services;
  const appendedMs = config.topic(topic).get("message.timestamp.type") === "CreateTime" ? null : clusterClock.nowMs();
  let index = 0;
  const reports = decoded.map((each) => {
    if (each instanceof KafkaError) return errorReport(each);
    const result = results.at(index++);
    if (!("offset" in result)) return failureReport(result);
    const timestamp = new Date(appendedMs ?? each.record.timestamp).toISOString();
    const where = { cluster_id: clusterId, topic_name: topic, partition_id: result.partition, offset: result.offset };
    return { error_code: 200, ...where, timestamp, ...each.report };
  });
  return { reports, failed: results.errorResponse() };
}

/** For `catch`. A failure that a retry may fix is not the record's fault, and fails the request. */
function invalidRecord(failure: unknown): KafkaError {
  if (failure instanceof KafkaError && statusOf(failure) < 429) return failure;
  throw failure;
}

function memoryOf({ record: { key, value, headers } }: V3Record): number {
  const headerBytes = headers.reduce(
    (sum, each) => sum + HEADER_MEMORY_BYTES + 2 * each.key.length + (each.value?.length ?? 0),
    0,
  );
  return (key?.length ?? 0) + (value?.length ?? 0) + headerBytes;
}

function bodyOf(records: readonly V3Record[], objects: readonly Buffer[], largestRecordBytes: number): ProduceBody {
  function* decode(index: number): Steps<V3Record["record"]> {
    yield;
    return (records[index] as V3Record).record;
  }
  return {
    // They only size the memory for the batches.
    bytes: Buffer.from((objects[0] as Buffer).buffer),
    starts: records.map(() => 0),
    largestRecordBytes,
    isProxy: true,
    format: "base64",
    decoder: () => ({ decode, free() {} }),
  };
}

const errorReport = (failure: KafkaError): Report => ({ error_code: statusOf(failure), message: failure.message });

const failureReport = ({ error, message }: Exclude<RecordResult, { offset: number }>): Report =>
  errorReport(
    new KafkaError(
      error,
      message.replace(/^body\/records\/\d+(\/|:? )/, (_, end) => (end === " " ? "The record " : "")),
    ),
  );

const linesOf = (reports: readonly Report[]): string => reports.map((each) => `${JSON.stringify(each)}\r\n`).join("");
