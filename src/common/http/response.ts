/** Sends large responses a chunk at a time. The next chunk is rendered only when the client has taken the last. */
import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { ByteSink } from "../../../base/byte-sink.ts";
import type { Steps } from "../../../base/slices.ts";
import type { RequestWork } from "./work.ts";

/**
 * The parts of a response body, as strings or as UTF-8. Bytes are copied at once, so the generator may reuse their
 * buffer. An empty string only marks a place where rendering may be suspended.
 */
export type Pieces = Generator<string | Uint8Array, void, void>;

const CHUNK_BYTES = 32 << 10;
/** Each write is a system call. A long response uses these while memory is plentiful. */
const LARGE_CHUNK_BYTES = 128 << 10;
const LARGE_CHUNK_MEMORY_BYTES = 4 * LARGE_CHUNK_BYTES;
const ITEMS_PER_PIECE = 100;
/** The caller reserves this much for one chunk and the socket's copy of it. A chunk can exceed its size by 48 KiB. */
export const CHUNK_MEMORY_BYTES = 192 << 10;

/** With the status and headers that the reply has. A short response gets a Content-Length. */
export async function sendPieces(reply: FastifyReply, pieces: Pieces): Promise<FastifyReply> {
  const { work } = reply.request;
  const first = await work.slices.run(nextChunk(pieces, CHUNK_BYTES));
  if (first.length < CHUNK_BYTES) {
    const text = first.takeText();
    recycle(first);
    return reply.send(text);
  }
  const response = reply.hijack().raw;
  response.writeHead(reply.statusCode, reply.getHeaders() as OutgoingHttpHeaders);
  try {
    await writeChunk(response, work.signal, first);
    await writePieces(response, work, pieces);
    response.end();
  } catch (bug) {
    response.destroy();
    throw bug;
  }
  return reply;
}

/** An object whose first member is a list. */
export function* listJson(name: string, count: number, itemAt: (index: number) => object, rest: object): Pieces {
  yield `{"${name}":[`;
  for (let start = 0; start < count; start += ITEMS_PER_PIECE) {
    const items = Array.from({ length: Math.min(ITEMS_PER_PIECE, count - start) }, (_, at) => itemAt(start + at));
    yield `${start === 0 ? "" : ","}${JSON.stringify(items).slice(1, -1)}`;
  }
  const members = JSON.stringify(rest).slice(1);
  yield members === "}" ? "]}" : `],${members}`;
}

export async function writePieces(response: ServerResponse, work: RequestWork, pieces: Pieces): Promise<void> {
  const { memory, slices, signal } = work;
  const isLarge = memory.hasPlenty && memory.tryAdd(LARGE_CHUNK_MEMORY_BYTES);
  const length = isLarge ? LARGE_CHUNK_BYTES : CHUNK_BYTES;
  try {
    while (!signal.aborted) {
      const chunk = await slices.run(nextChunk(pieces, length));
      const isLast = chunk.length < length;
      await writeChunk(response, signal, chunk);
      if (isLast) return;
    }
  } finally {
    if (isLarge) memory.set(memory.bytes - LARGE_CHUNK_MEMORY_BYTES);
  }
}

/** The buffer of a chunk that has been sent. The next chunk of any response reuses it. */
let spare: ByteSink | null = null;

function recycle(chunk: ByteSink): void {
  if (chunk.capacity <= 2 * LARGE_CHUNK_BYTES) spare = chunk;
}

function* nextChunk(pieces: Pieces, length: number): Steps<ByteSink> {
  const chunk = spare ?? new ByteSink();
  spare = null;
  while (chunk.length < length) {
    const { done, value } = pieces.next();
    if (done) break;
    if (value === "") yield;
    else if (typeof value === "string") chunk.text(value);
    else chunk.bytes(value);
  }
  return chunk;
}

async function writeChunk(response: ServerResponse, signal: AbortSignal, chunk: ByteSink): Promise<void> {
  if (chunk.length > 0) await write(response, signal, chunk.take());
  // The stream of a response that has ended early may still refer to the bytes.
  if (!signal.aborted) recycle(chunk);
}

/** Resolves when the connection has taken it, or has closed. */
export async function write(response: ServerResponse, signal: AbortSignal, data: string | Uint8Array): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      signal.removeEventListener("abort", done);
      resolve();
    };
    signal.addEventListener("abort", done);
    response.write(data, done);
  });
}
