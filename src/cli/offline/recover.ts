/** `odradek recover DIR`: replays a log directory's journal, and completes its splits. Exit 0 done, 1 not done. */

import { type Clock, type Disk, DiskError, type Logger } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { baseOffset, isControl, isTransactional, magic, producerId } from "../../../protocol/records/batch.ts";
import { controlTypes } from "../../../protocol/records/builder.ts";
import { readRecords } from "../../../protocol/records/cursor.ts";
import { readLegacyRecords } from "../../../protocol/records/legacy.ts";
import { parseLogDirectoryName } from "../../../storage/files/names.ts";
import { journalPaths } from "../../../storage/journal/read.ts";
import { describeReplay, replayJournal } from "../../../storage/journal/replay.ts";
import { keptJournalPaths, lostBatches } from "../../../storage/journal/skipped.ts";
import { finishSwaps } from "../../../storage/log/interrupted-work.ts";
import { LOCK_FILE } from "../../../storage/log-dir/log-dir.ts";
import { batchesSetAside, findSetAside } from "../../../storage/log-dir/set-aside.ts";
import { isIntact } from "../../../storage/segment/batch-facts.ts";
import { META_PROPERTIES_FILE } from "../../broker/identity/meta-properties.ts";
import { sentenceOf } from "../frame/failure.ts";
import { keepingOwner } from "../frame/file-owner.ts";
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
      const state = await keepingOwner([path], printError, () => replayJournal({ disk, clock, logger, path }));
      if (state !== null) terminal.print(`${describeReplay(path, state)}.\n`);
      const finished = await keepingOwner([path], printError, () => finishSwapsIn(disk, path));
      for (const name of finished) terminal.print(`Cleaned up after an interrupted split or compaction of ${name}.\n`);
      if (state === null && finished.length === 0) terminal.print(`${path} has no journal: nothing to do.\n`);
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

/** Returns the logs that have changed. It deletes their journal tokens, so the replay must come first. */
async function finishSwapsIn(disk: Disk, path: string): Promise<string[]> {
  const finished: string[] = [];
  for (const { name, directory } of disk.list(path)) {
    const isLog = directory && parseLogDirectoryName(name) !== null;
    if (isLog && (await finishSwaps(disk, `${path}/${name}`))) finished.push(name);
  }
  return finished;
}

/** One JSON object for each record, with key, value and header values in base64. */
function printLost(disk: Disk, path: string, terminal: RecoverParts["terminal"]): number {
  const journals = keptJournalPaths(disk, path);
  const copies = findSetAside(
    disk,
    path,
    disk.list(path).flatMap(({ name, directory }) => (directory ? name : [])),
  );
  if (journals.length + copies.length === 0) {
    terminal.printError(`${path} has no skipped journal, and no records that were set aside.\n`);
    return 1;
  }
  let exitCode = 0;
  const omit = (log: string, what: string, cause = ""): void => {
    terminal.printError(`${path}/${log} has ${what}, which is not printed${cause}.\n`);
    exitCode = 1;
  };
  const print = (log: string, bytes: Uint8Array, more: object): void => {
    try {
      printBatch(terminal, log, bytes, more);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      omit(log, `a batch at offset ${baseOffset(bytes, 0)} that cannot be decoded`, `: ${error.message}`);
    }
  };
  for (const { log, bytes } of journals.values().flatMap((each) => lostBatches(disk, path, [each], () => true))) {
    if (!isMarker(bytes)) print(log, bytes, {});
  }
  for (const { name, kind } of copies) {
    for (const bytes of batchesSetAside(disk, `${path}/${name}`)) {
      if (bytes !== null && isIntact(bytes, 0)) print(name, bytes, { setAside: kind, ...transactionOf(bytes) });
      else omit(name, "a corrupt or incomplete batch");
    }
  }
  return exitCode;
}

const isMarker = (bytes: Uint8Array): boolean => magic(bytes, 0) >= 2 && isControl(bytes, 0);

/** A transaction's records count only if the next marker of their producer commits them. */
function transactionOf(bytes: Uint8Array): object {
  if (magic(bytes, 0) < 2 || !isTransactional(bytes, 0)) return {};
  const transactionOf = producerId(bytes, 0);
  if (!isMarker(bytes)) return { transactionOf };
  const [marker] = readRecords(bytes);
  return { transactionOf, marker: marker?.key?.[3] === controlTypes.COMMIT ? "commit" : "abort" };
}

function printBatch(terminal: RecoverParts["terminal"], log: string, bytes: Uint8Array, more: object): void {
  const base64 = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString("base64");
  const { topic, partition } = parseLogDirectoryName(log) ?? {};
  const records = magic(bytes, 0) < 2 ? readLegacyRecords(bytes) : readRecords(bytes);
  for (const { offset, timestamp, key, value, headers } of records) {
    const named = headers.map((header) => ({ key: header.key, value: base64(header.value) }));
    const content = isMarker(bytes) ? {} : { key: base64(key), value: base64(value), headers: named };
    terminal.print(`${JSON.stringify({ topic, partition, offset, timestamp, ...content, ...more })}\n`);
  }
}
