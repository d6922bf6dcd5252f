/**
 * The limits of a produce: a process that cuts frames from its sockets and answers each with a Produce response. As
 * `plain socket` it throws them away: the loopback's limit. As `floor` it computes their CRC-32C and writes them to a
 * file, as they come in pieces: the least that any broker on Bun must do. With SYNC `synced` the answer waits until
 * they are fsynced. With REPLICAS above 0, each connection has that many files of its own, as a partition has.
 * `bun bench/sink.ts KIND SYNC REPLICAS`; prints its port.
 */
import { FloorFile } from "./floor-file.ts";
import { producedFrame } from "./frames.ts";

const answer = producedFrame();

interface State {
  /** Bytes of the frame under way that are still to come. */
  left: number;
  /** What is known of the next frame's size. */
  head: number[];
  readonly files: FloorFile | null;
}

const [kind, sync, replicas] = process.argv.slice(2);
const opened: FloorFile[] = [];

function filesOfConnection(): FloorFile | null {
  if (kind !== "floor") return null;
  if (Number(replicas) > 0 || opened.length === 0) opened.push(new FloorFile(Number(replicas) || 1));
  return opened.at(-1) as FloorFile;
}

function taken(state: State, bytes: Uint8Array): number {
  let frames = 0;
  for (let at = 0; at < bytes.length; ) {
    if (state.left === 0) {
      state.head.push(bytes[at++] as number);
      if (state.head.length < 4) continue;
      state.left = Buffer.from(state.head).readInt32BE(0);
      state.head = [];
      continue;
    }
    const count = Math.min(state.left, bytes.length - at);
    state.files?.append(bytes.subarray(at, at + count));
    at += count;
    state.left -= count;
    if (state.left === 0) frames++;
  }
  return frames;
}

function answerAll(socket: Bun.Socket<State>, frames: number): void {
  if (frames > 0) socket.write(frames === 1 ? answer : Buffer.concat(Array(frames).fill(answer)));
}

const server = Bun.listen<State>({
  hostname: "127.0.0.1",
  port: 0,
  socket: {
    open(socket) {
      socket.data = { left: 0, head: [], files: filesOfConnection() };
    },
    data(socket, bytes) {
      const frames = taken(socket.data, bytes);
      const { files } = socket.data;
      if (files === null || sync !== "synced") answerAll(socket, frames);
      else if (frames > 0) files.synced(() => answerAll(socket, frames));
    },
  },
});
process.once("SIGTERM", () => {
  for (const files of opened) files.remove();
  process.exit(0);
});
console.log(server.port);
