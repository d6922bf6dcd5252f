/** Sends a page of records. The read waits for a place, and for memory, together for at most `limits.waitMs`. */
import type { FastifyReply } from "fastify";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import type { FairQueue } from "../../../common/http/fair-queue.ts";
import { limits } from "../../../common/http/limits.ts";
import { OutOfMemory } from "../../../common/http/memory.ts";
import { type Pieces, sendPieces } from "../../../common/http/response.ts";
import type { RecordsQuery } from "../api-types.ts";
import type { Session } from "../kafka/session.ts";
import type { OpenBatches } from "./open-batches.ts";
import { readRecords } from "./read.ts";
import { Scanner } from "./scanner.ts";

const BACKOFF_MS_MIN = 25;
const BACKOFF_MS_MAX = 1_000;

/** Of a gateway. */
export interface PageResources {
  readonly reads: FairQueue;
  readonly openBatches: OpenBatches;
}

/** @throws KafkaError */
export async function sendPage(
  { reads, openBatches }: PageResources,
  session: Session,
  topic: string,
  query: RecordsQuery,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const { work } = reply.request;
  const { clock } = session.services;
  const deadlineMs = clock.ticksMs() + limits.waitMs;
  const requestBytes = work.memory.bytes;
  for (let attempt = 0; ; attempt++) {
    const scanner = new Scanner(session, work, query, openBatches);
    const backoffMs = exponentialBackoffMs(BACKOFF_MS_MIN, attempt, BACKOFF_MS_MAX);
    const turn = { clock, signal: work.signal, waitMs: Math.max(0, deadlineMs - clock.ticksMs()) };
    const read = (): Promise<Pieces> => readRecords(scanner, topic);
    try {
      const page = await reads.during(session.caller.principal, read, turn).catch((failure: unknown) => {
        if (failure instanceof OutOfMemory && clock.ticksMs() + backoffMs < deadlineMs) return null;
        throw failure;
      });
      if (page !== null) return await sendPieces(reply.type("application/json; charset=utf-8"), page);
    } finally {
      scanner.holdOnly([]);
    }
    // It begins again, because reads that waited with their records could all be waiting for each other's memory.
    work.memory.set(requestBytes);
    await session.sleep(backoffMs);
    if (work.signal.aborted) return reply.hijack();
  }
}
