/**
 * fdatasync through Linux's asynchronous I/O (io_submit). The kernel runs all of them at once and merges their cache
 * flushes, whereas Bun's thread pool runs only one for each core. An eventfd wakes the event loop.
 */
import { dlopen, ptr } from "bun:ffi";
import { errnoName, systemError } from "./libc.ts";
import type { ParallelFsyncs } from "./system-calls.ts";

const syscallNumbers: Partial<Record<string, { setup: number; submit: number; getEvents: number }>> = {
  x64: { setup: 206, submit: 209, getEvents: 208 },
  arm64: { setup: 0, submit: 2, getEvents: 4 },
};

/** Counts against the machine's `fs.aio-max-nr`, which is 65,536 by default. */
const IN_FLIGHT_MAX = 64;
const IOCB_CMD_FDSYNC = 3;
const IOCB_FLAG_RESFD = 1;
const EFD_NONBLOCK_CLOEXEC = 0o2004000;
/** Byte offsets in `struct iocb` and `struct io_event`. */
const iocb = { data: 0, opcode: 16, fd: 20, flags: 56, eventFd: 60, size: 64 } as const;
const ioEvent = { data: 0, result: 16, size: 32 } as const;

const signatures = {
  syscall: { args: ["i64", "i64", "i64", "i64", "i64", "i64"], returns: "i32" },
  eventfd: { args: ["u32", "i32"], returns: "i32" },
} as const;

type Done = (failure: Error | null) => void;

/** Null where the system has no such calls, or refuses them (seccomp, `fs.aio-max-nr`). */
export function openKernelFsyncs(library: string): ParallelFsyncs | null {
  const numbers = syscallNumbers[process.arch];
  if (process.platform !== "linux" || numbers === undefined) return null;
  const { setup, submit, getEvents } = numbers;
  const { syscall, eventfd } = dlopen(library, signatures).symbols;
  const created = new BigUint64Array(1);
  if (syscall(setup, IN_FLIGHT_MAX, ptr(created), 0, 0, 0) !== 0) return null;
  const context = Number(created[0]);
  const eventFd = eventfd(0, EFD_NONBLOCK_CLOEXEC);
  if (eventFd < 0) return null;

  const request = new DataView(new ArrayBuffer(iocb.size));
  request.setUint16(iocb.opcode, IOCB_CMD_FDSYNC, true);
  request.setUint32(iocb.flags, IOCB_FLAG_RESFD, true);
  request.setUint32(iocb.eventFd, eventFd, true);
  const requests = new BigUint64Array([BigInt(ptr(request))]);
  const events = new DataView(new ArrayBuffer(IN_FLIGHT_MAX * ioEvent.size));
  const noWait = new BigInt64Array(2);
  const wakeUps = Bun.file(eventFd).stream();
  const callbacks: (Done | null)[] = Array(IN_FLIGHT_MAX).fill(null);
  const freeSlots = callbacks.map((_, slot) => slot);
  let isWatching = false;

  function collect(): void {
    const count = syscall(getEvents, context, 0, IN_FLIGHT_MAX, ptr(events), ptr(noWait));
    for (let at = 0; at < count * ioEvent.size; at += ioEvent.size) {
      const slot = events.getUint32(at + ioEvent.data, true);
      const result = events.getInt32(at + ioEvent.result, true);
      const done = callbacks[slot] as Done;
      callbacks[slot] = null;
      freeSlots.push(slot);
      done(result === 0 ? null : systemError("fdatasync", errnoName(-result)));
    }
  }

  /**
   * Releasing the reader lets the process exit, and in Bun a later reader does not undo that: the timer keeps it alive.
   */
  async function watch(): Promise<void> {
    isWatching = true;
    const timer = setInterval(() => {}, 60_000);
    const reader = wakeUps.getReader();
    while (freeSlots.length < IN_FLIGHT_MAX) {
      // If the stream should ever fail, polling still finds every result.
      const { done } = await reader.read().catch(() => ({ done: true }));
      if (done) await Bun.sleep(1);
      collect();
    }
    reader.releaseLock();
    clearInterval(timer);
    isWatching = false;
  }

  return {
    start(fd, done) {
      const slot = freeSlots.at(-1);
      if (slot === undefined) return false;
      request.setUint32(iocb.data, slot, true);
      request.setUint32(iocb.fd, fd, true);
      if (syscall(submit, context, 1, ptr(requests), 0, 0) !== 1) return false;
      freeSlots.pop();
      callbacks[slot] = done;
      if (!isWatching) void watch();
      return true;
    },
  };
}
