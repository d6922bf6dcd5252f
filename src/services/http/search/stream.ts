/** A search as a stream of JSON lines. It goes on only as fast as the client reads, and ends when the client leaves. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { stackOf } from "../../../../base/stack.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { ConnectionClosed } from "../../../broker/internode/peers.ts";
import { bodyOf, checked, expectedFailure, TooManyRequests } from "../../../common/http/errors.ts";
import { CHUNK_MEMORY_BYTES, type Pieces, write, writePieces } from "../../../common/http/response.ts";
import type { Source } from "../../search/batches.ts";
import { SearchAborted, searchLimits } from "../../search/limits.ts";
import type { Step, StepRequest } from "../../search/scanner.ts";
import { Search } from "../../search/search.ts";
import type { ScanQuery, SearchQuery } from "../../search/types.ts";
import { describeTopic } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { ScanPartition } from "./leader-api.ts";
import { scannerOf } from "./serve-step.ts";
import type { SearchEvent } from "./types.ts";

const JSON_LINES_TYPE = "application/x-ndjson; charset=utf-8";
const DEFAULT_LIMIT = 100;
const PROGRESS_MS = 200;
/** A step may wait for its caller's quota, and behind the steps of other searches. */
const STEP_TIMEOUT_MS = 60_000;
/** The pending matches, the matches of a step, and a fetch. */
const SEARCH_MEMORY_BYTES = 2 * searchLimits.pendingBytes + CHUNK_MEMORY_BYTES;
const PARTITION_BYTES = 1_000;

/** Whether a broker serves ScanPartition, by its id and epoch: a restart may add or remove its listener. */
export type ScanSupport = Map<number, { readonly epoch: number | undefined; readonly isServed: boolean }>;

/** @throws KafkaError, but only before the response begins */
export async function streamSearch(
  session: Session,
  topic: string,
  given: SearchQuery,
  support: ScanSupport,
  { work, hasExpired }: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const { clock, logger, nodeId } = session.services;
  const query = { limit: DEFAULT_LIMIT, ...given };
  session.require("READ", "TOPIC", topic);
  await work.slices.turn();
  const { id, partitions } = await describeTopic(session, topic);
  const partitionCount = partitions.size;
  const isRecreated = (): boolean => (session.image.topicsByName.get(topic)?.id ?? id) !== id;
  work.memory.add(SEARCH_MEMORY_BYTES + PARTITION_BYTES * partitionCount);
  const { signal } = work;
  const { client } = session;
  const { cursor: _, ...scanQuery } = query;
  const scanner = await scannerOf(session, topic, scanQuery, signal);
  const step = async (source: Source, request: StepRequest): Promise<Step> =>
    (source.leaderId === nodeId || session.isMasked
      ? null
      : await stepAtLeader(session, support, source, scanQuery, request)) ?? scanner.step(source, request);
  const search = await Search.open({ client, topic, topicId: id, partitionCount, query, signal, step, isRecreated });

  const response = reply.hijack().raw;
  const send = (event: SearchEvent): Promise<void> => write(response, signal, `${JSON.stringify(event)}\n`);
  const sendProgress = (): Promise<void> =>
    send({ progress: { ...search.progress, cursor: search.cursor, origin: search.origin } });
  response.writeHead(200, {
    "content-type": JSON_LINES_TYPE,
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    "x-accel-buffering": "no",
  });
  try {
    await sendProgress();
    let progressMs = clock.ticksMs();
    for await (const lines of search.run()) {
      if (hasExpired()) throw new KafkaError("SASL_AUTHENTICATION_FAILED", "The session has expired.");
      if (lines.length > 0) await writePieces(response, work, recordEvents(lines));
      if (clock.ticksMs() - progressMs < PROGRESS_MS) continue;
      await sendProgress();
      progressMs = clock.ticksMs();
    }
    await send({ summary: search.summary });
  } catch (cause) {
    const failure = expectedFailure(cause);
    if (failure === null) logger.error(`The search of topic ${topic} failed: ${stackOf(cause)}`);
    await send({
      failure: bodyOf(failure ?? new KafkaError("UNKNOWN_SERVER_ERROR", "Internal error; see the server log.")),
    });
  }
  response.end();
  return reply;
}

function* recordEvents(lines: readonly string[]): Pieces {
  for (const line of lines) yield `{"record":${line}}\n`;
}

/** Null if the leader cannot scan: it is Apache Kafka, or has no HTTP or metrics listener. @throws KafkaError */
async function stepAtLeader(
  { peers, caller, image }: Session,
  support: ScanSupport,
  { leaderId, topic }: Source,
  query: ScanQuery,
  step: StepRequest,
): Promise<Step | null> {
  const epoch = image.brokers.get(leaderId)?.epoch;
  const known = support.get(leaderId);
  const isServed = known?.epoch === epoch ? known?.isServed : undefined;
  if (isServed === false) return null;
  try {
    const options = { timeoutMs: STEP_TIMEOUT_MS };
    const response = await peers.send(leaderId, ScanPartition, { caller, topic, query, step }, 0, options);
    support.set(leaderId, { epoch, isServed: true });
    if (response.waitMs !== undefined) throw new TooManyRequests(response.errorMessage ?? "", response.waitMs);
    if (response.isAborted) throw new SearchAborted(`At broker ${leaderId}: ${response.errorMessage}`);
    return checked(response).step as Step;
  } catch (failure) {
    if (failure instanceof ConnectionClosed && isServed === undefined) {
      // A broker without the API closes the connection and logs that, so it gets no second request.
      support.set(leaderId, { epoch, isServed: false });
      return null;
    }
    throw failure;
  }
}
