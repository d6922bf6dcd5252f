/** Signals the servers of this installation, and waits until they have ended. */
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { ToolContext } from "../../frame/context.ts";
import { thisInstallation } from "../../frame/installation.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { listProcesses, type Server, serversAmong } from "./processes.ts";

const WAIT_MS = 120_000;
const POLL_MS = 50;
const endingSignals = ["SIGTERM", "SIGINT", "SIGKILL"];

export type ServerKind = "kafka" | "zookeeper";

export function runningServers(kind: ServerKind): Server[] {
  const installation = thisInstallation();
  const servers = serversAmong(listProcesses(installation), installation);
  return servers.filter(({ args }) => args.includes("--zookeeper") === (kind === "zookeeper"));
}

/** `$SIGNAL`, by default SIGTERM. @throws ToolError */
function stopSignal({ io }: ToolContext): string {
  const signal = `SIG${(io.env.SIGNAL || "TERM").replace(/^SIG/, "")}`;
  if (signal in constants.signals) return signal;
  throw new ToolError(`SIGNAL=${io.env.SIGNAL} is not the name of a signal, such as TERM.`);
}

export async function stopServers(kind: ServerKind, pids: readonly number[], context: ToolContext): Promise<void> {
  const signal = stopSignal(context);
  for (const pid of pids) send(pid, signal);
  const deadlineMs = context.io.ports.clock.ticksMs() + WAIT_MS;
  while (endingSignals.includes(signal) && runningServers(kind).some(({ pid }) => pids.includes(pid))) {
    if (context.io.ports.clock.ticksMs() > deadlineMs) {
      throw new CommandFailed(
        `A server is still shutting down after ${WAIT_MS / 1000} s; see its log, or repeat with SIGNAL=KILL.`,
      );
    }
    context.progress("Waiting for the shutdown...");
    await sleep(POLL_MS);
  }
}

function send(pid: number, signal: string): void {
  try {
    process.kill(pid, signal);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code !== "ESRCH")
      throw new CommandFailed(`Cannot stop process ${pid} (${code}); run this as the user who started it.`, { cause });
  }
}
