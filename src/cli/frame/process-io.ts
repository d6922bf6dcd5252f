/** The streams, signals and ports of this process, for a command. */
import { fstatSync, readSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { isatty } from "node:tty";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { BunRandom } from "../../common/runtime/bun-random.ts";
import { BunDisk } from "../../common/runtime/disk/bun-disk.ts";
import { BunNet } from "../../common/runtime/net/bun-net.ts";
import { OutputClosed, type ToolIo } from "./io.ts";
import { ToolError } from "./tool.ts";

/** Signals this close together count as one. */
const SAME_SIGNAL_MS = 1_000;
const FILE_CHUNK_BYTES = 256 << 10;

export function processIo(version: string, workingDirectory: string): ToolIo {
  const stdout = Bun.stdout.writer();
  const stderr = Bun.stderr.writer();
  let failure: Error | null = null;
  const onFailure = (cause: unknown): void => {
    const { code } = cause as NodeJS.ErrnoException;
    const isClosed = code === "EPIPE" || code === "ECONNRESET";
    failure ??= isClosed ? new OutputClosed() : new ToolError(`Cannot write to standard output: ${code}.`, { cause });
  };
  // The sink would flush itself at the end of the turn, and drop the failure of that write.
  let isFlushDue = false;
  const flushNow = (): void => {
    isFlushDue = false;
    attempt(() => stdout.flush(), onFailure);
  };
  return {
    version,
    workingDirectory,
    env: process.env,
    ports: { clock: new BunClock(), random: new BunRandom(), net: new BunNet(), disk: new BunDisk(null) },
    isTerminal: { stdin: isatty(0), stdout: isatty(1), stderr: isatty(2) },
    stdin,
    terminalInput: () => process.stdin,
    write: (chunk) => {
      if (failure === null) attempt(() => stdout.write(chunk), onFailure);
      if (!isFlushDue) process.nextTick(flushNow);
      isFlushDue = true;
    },
    flush: async () => {
      await attempt(() => stdout.flush(), onFailure);
      await attempt(() => stderr.flush(), ignore);
      if (failure !== null) throw failure;
    },
    writeError: (text) => {
      attempt(() => stdout.flush(), onFailure);
      attempt(() => stderr.write(text), ignore);
      attempt(() => stderr.flush(), ignore);
    },
    onInterrupt,
  };
}

async function* stdin(reusesMemory: boolean = false): AsyncGenerator<Uint8Array> {
  try {
    yield* reusesMemory && fstatSync(0).isFile() ? redirectedFile() : Bun.stdin.stream();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new ToolError(`Cannot read standard input: ${code === "EISDIR" ? "it is a directory" : code}.`, { cause });
  }
}

/** A file never makes a read wait, so one buffer serves. A new one for each chunk costs a tenth of a `produce`. */
async function* redirectedFile(): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafeSlow(FILE_CHUNK_BYTES);
  for (let length = readSync(0, buffer); length > 0; length = readSync(0, buffer)) {
    yield buffer.subarray(0, length);
    await setImmediate();
  }
}

/**
 * A terminal signals the whole process group, and the launcher and npm each forward their copy, so one Ctrl-C arrives
 * several times. A closed terminal repeats SIGHUP too, and nobody is left to insist.
 */
function onInterrupt(handler: Parameters<ToolIo["onInterrupt"]>[0]): void {
  let firstMs: number | null = null;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      if (signal === "SIGHUP" && (firstMs !== null || process.env.ODRADEK_HANGUP === "ignore")) return;
      if (firstMs === null) {
        firstMs = performance.now();
        handler(signal);
      } else if (performance.now() - firstMs >= SAME_SIGNAL_MS) {
        process.removeAllListeners(signal);
        process.kill(process.pid, signal);
      }
    });
  }
}

function ignore(): void {}

/** A FileSink reports a failure by throwing or by rejecting. */
function attempt(operation: () => unknown, onFailure: (cause: unknown) => void): unknown {
  try {
    const result = operation();
    return result instanceof Promise ? result.catch(onFailure) : result;
  } catch (cause) {
    return onFailure(cause);
  }
}
