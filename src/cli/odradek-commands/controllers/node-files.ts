/** The settings and directories of the node on whose machine a repair runs. */
import { AssertionError } from "../../../../base/assert.ts";
import { LOCK_FILE } from "../../../../storage/log-dir/log-dir.ts";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import { allDirectories } from "../../../broker/identity/data-location.ts";
import { BunDisk } from "../../../common/runtime/disk/bun-disk.ts";
import { loadSystemCalls } from "../../../common/runtime/disk/bun-mmap.ts";
import type { ToolContext } from "../../frame/context.ts";
import { loadSettings, readConfigFile, settingsHost } from "../../frame/node-settings.ts";
import { CommandFailed, type OptionSpecs } from "../../frame/tool.ts";

export const repairOptions = {
  config: { value: "file", short: "c", required: true, help: "The server.properties of the node on this machine." },
  execute: { help: "Carry out the plan. Without this flag, the command only prints it." },
} as const satisfies OptionSpecs;

export const PLAN_ONLY = "Nothing was changed. To carry out this plan, add --execute.";

export function readNodeSettings({ io }: ToolContext, file: string): StaticConfig {
  const host = settingsHost(io.ports.disk, io.workingDirectory, io.env);
  return loadSettings({ file: readConfigFile(file, host), skipsSasl: true }, host);
}

/** Runs `work` while no node can use the directories. Those that do not exist yet are left out. */
export function whileLocked<Result>(
  context: ToolContext,
  config: StaticConfig,
  work: () => Promise<Result>,
): Promise<Result> {
  return whileDirectoriesLocked(context, allDirectories(config), `node ${config.nodeId}`, work);
}

export async function whileDirectoriesLocked<Result>(
  context: ToolContext,
  directories: readonly string[],
  node: string,
  work: () => Promise<Result>,
): Promise<Result> {
  // The disk of other commands has no system calls, and so takes no locks between processes.
  const system = loadSystemCalls();
  if (system === null) context.warn(`Cannot lock files on this platform. Make sure that ${node} is stopped.`);
  const disk = new BunDisk(system);
  const locks: { release(): void }[] = [];
  try {
    for (const path of new Set(directories)) {
      // A node creates the file before it uses the directory. Creating it here could give it the wrong owner.
      if (disk.info(`${path}/${LOCK_FILE}`) === null) continue;
      const lock = disk.lock(`${path}/${LOCK_FILE}`);
      if (lock === null) throw new CommandFailed(`${path} is in use: stop ${node} first.`);
      locks.push(lock);
    }
    return await work();
  } finally {
    for (const lock of locks) lock.release();
  }
}

/** The readers of a node's files throw plain errors, whose messages are for the operator. */
export function readingFiles<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const isBug = cause instanceof AssertionError || cause instanceof TypeError || !(cause instanceof Error);
    throw isBug ? cause : new CommandFailed(cause.message, { cause });
  }
}

const LISTED_MAX = 10;

export function listed(names: readonly (string | number)[]): string {
  const more = names.length > LISTED_MAX ? `, and ${names.length - LISTED_MAX} more` : "";
  return names.slice(0, LISTED_MAX).join(", ") + more;
}
