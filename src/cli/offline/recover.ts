/** `odradek recover DIR`: replays the journal of a log directory, and changes nothing else. Exit 0 done, 1 not done. */

import { type Clock, type Disk, DiskError, type Logger } from "../../../base/ports.ts";
import { isControl, magic } from "../../../protocol/records/batch.ts";
import { readRecords } from "../../../protocol/records/cursor.ts";
import { parseLogDirectoryName } from "../../../storage/files/names.ts";
import { journalPaths } from "../../../storage/journal/read.ts";
import { describeReplay, replayJournal } from "../../../storage/journal/replay.ts";
import { keptJournalPaths, lostBatches } from "../../../storage/journal/skipped.ts";
import { LOCK_FILE } from "../../../storage/log-dir/log-dir.ts";
import { META_PROPERTIES_FILE } from "../../broker/identity/meta-properties.ts";
import { sentenceOf } from "../frame/failure.ts";
import type { Terminal } from "../frame/terminal.ts";
import type { RecoverArguments } from "./arguments.ts";
import { absolute, intendedDirectory } from "./verify/command.ts";

export interface RecoverParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly terminal: Pick<Terminal, "workingDirectory" | "print" | "printError">;
}

/** Resolves to the exit code. */
export async function recover(args: RecoverArguments, { disk, clock, terminal }: RecoverParts): Promise<number> {
  const path = absolute(args.directory, terminal.workingDirectory);
  const printError = (sentence: string): void => terminal.printError(`${sentence}\n`);
  const fail = (sentence: string): number => {
    printError(sentence);
    return 1;
  };
  try {
    if (disk.info(path)?.directory !== true) return fail(`Directory ${path} does not exist.`);
    const hasJournal = journalPaths(disk, path).length > 0;
    if (!hasJournal && disk.info(`${path}/${META_PROPERTIES_FILE}`) === null) {
      const instead = intendedDirectory(disk, path);
      const advice = instead === null ? `it has no ${META_PROPERTIES_FILE}` : `recover ${instead}`;
      return fail(`${path} is not a log directory: ${advice}.`);
    }
    if (args.print === true) return printLost(disk, path, terminal);
    const needsLock = hasJournal || disk.info(`${path}/${LOCK_FILE}`) !== null;
    const lock = needsLock ? disk.lock(`${path}/${LOCK_FILE}`) : undefined;
    if (lock === null) return fail(`${path} is in use by a broker: stop it first.`);
    try {
      const logger: Logger = { debug() {}, info() {}, warn: printError, error: printError };
      const state = await replayJournal({ disk, clock, logger, path });
      terminal.print(state === null ? `${path} has no journal: nothing to do.\n` : `${describeReplay(path, state)}.\n`);
      if (state !== null && state.lostRecords.size > 0) return 1;
      if (keptJournalPaths(disk, path).length > 0) {
        printError(`A journal that was skipped earlier is still kept: odradek recover --print ${path}`);
      }
      return 0;
    } finally {
      lock?.release();
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return fail(error.code === "EBADMSG" ? `${error.message}.` : (sentenceOf(error) ?? error.message));
  }
}

/** One JSON object for each record, with key, value and header values in base64. */
function printLost(disk: Disk, path: string, terminal: RecoverParts["terminal"]): number {
  const paths = keptJournalPaths(disk, path);
  if (paths.length === 0) {
    terminal.printError(`${path} has no skipped journal.\n`);
    return 1;
  }
  const base64 = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString("base64");
  for (const { log, bytes } of paths.values().flatMap((each) => lostBatches(disk, path, [each], () => true))) {
    if (magic(bytes, 0) >= 2 && isControl(bytes, 0)) continue;
    const { topic, partition } = parseLogDirectoryName(log) ?? {};
    for (const { offset, timestamp, key, value, headers } of readRecords(bytes)) {
      const named = headers.map((header) => ({ key: header.key, value: base64(header.value) }));
      const record = { topic, partition, offset, timestamp, key: base64(key), value: base64(value), headers: named };
      terminal.print(`${JSON.stringify(record)}\n`);
    }
  }
  return 0;
}
