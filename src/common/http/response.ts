/** Sends large responses a chunk at a time. The next chunk is rendered only when the client has taken the last. */
import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import type { Steps } from "../../../base/slices.ts";
import { limits } from "./limits.ts";
import type { RequestWork } from "./work.ts";

/** Short pieces of text. An empty one only marks a place where rendering may be suspended. */
export type Pieces = Generator<string, void, void>;

const CHUNK_CHARACTERS = 32 << 10;
/** Each write is a system call. A long response uses these while more than half of the memory budget is free. */
const LARGE_CHUNK_CHARACTERS = 128 << 10;
const LARGE_CHUNK_MEMORY_BYTES = 4 * LARGE_CHUNK_CHARACTERS;
const ITEMS_PER_PIECE = 100;
/** One chunk as text and as bytes: it can end with a piece of 48 KiB. To be reserved by whoever sends pieces. */
export const CHUNK_MEMORY_BYTES = 192 << 10;

/** With the status and headers that the reply has. A short response gets a Content-Length. */
export async function sendPieces(reply: FastifyReply, pieces: Pieces): Promise<FastifyReply> {
  const { work } = reply.request;
  const first = await work.slices.run(nextChunk(pieces, CHUNK_CHARACTERS));
  if (first.length < CHUNK_CHARACTERS) return reply.send(first);
  const response = reply.hijack().raw;
  response.writeHead(reply.statusCode, reply.getHeaders() as OutgoingHttpHeaders);
  try {
    await write(response, work.signal, first);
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
  const isLarge = memory.hasRoomFor(limits.memoryBytes / 2) && memory.tryAdd(LARGE_CHUNK_MEMORY_BYTES);
  const length = isLarge ? LARGE_CHUNK_CHARACTERS : CHUNK_CHARACTERS;
  try {
    while (!signal.aborted) {
      const chunk = await slices.run(nextChunk(pieces, length));
      if (chunk !== "") await write(response, signal, chunk);
      if (chunk.length < length) return;
    }
  } finally {
    if (isLarge) memory.set(memory.bytes - LARGE_CHUNK_MEMORY_BYTES);
  }
}

function* nextChunk(pieces: Pieces, length: number): Steps<string> {
  let chunk = "";
  while (chunk.length < length) {
    const { done, value } = pieces.next();
    if (done) break;
    if (value === "") yield;
    chunk += value;
  }
  return chunk;
}

/** Resolves when the connection can take more, or has closed. */
export async function write(response: ServerResponse, signal: AbortSignal, text: string): Promise<void> {
  if (signal.aborted || response.write(text)) return;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      response.off("drain", done);
      signal.removeEventListener("abort", done);
      resolve();
    };
    response.on("drain", done);
    signal.addEventListener("abort", done);
  });
}
