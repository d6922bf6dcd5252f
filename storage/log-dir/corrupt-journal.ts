/**
 * A corrupt journal affects only the logs that had entries in it, which are those with a token file. Their tokens are
 * listed in `odradek.corrupt-journal`, and such a log fails to load for as long as it has its token. So it is copied
 * again like any corrupt replica, and the rest of the directory is served.
 */
import { isLeftByApache, readText, replaceFile } from "../files/checkpoint.ts";
import { parseLogDirectoryName } from "../files/names.ts";
import { CORRUPT_JOURNAL_FILE, KEPT_SUFFIX } from "../files/own-files.ts";
import { removeFile } from "../files/remove-tree.ts";
import { isTokenFileName, REVOKED_TOKEN_FILE } from "../journal/format.ts";
import { JournalCorrupt, journalPaths } from "../journal/read.ts";
import { type JournalState, replayJournal } from "../journal/replay.ts";
import { fileNames } from "../log/interrupted-work.ts";
import { keptKindOf } from "./kept-logs.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";

/** A revoked token has no entries to replay, and every later log of the partition may get one of the same name. */
const isLiveToken = (file: string): boolean => isTokenFileName(file) && file !== REVOKED_TOKEN_FILE;

export class MissingJournalEntries extends Error {
  constructor(directory: string) {
    super(
      "its last records may have been only in the journal, which is corrupt. If no other replica has them, delete " +
        `${directory}/${CORRUPT_JOURNAL_FILE} and restart to go on without them`,
    );
  }
}

/** @throws JournalCorrupt unless the owner of the directory has chosen to go on after corruption */
export async function replayOrListLogs(options: LogDirectoryOptions): Promise<JournalState | null> {
  try {
    return await replayJournal(options);
  } catch (error) {
    if (!(error instanceof JournalCorrupt) || options.corruptionIsFailure?.() !== false) throw error;
    const { disk, path, logger, clock } = options;
    const logs = disk
      .list(path)
      .filter(({ name, directory }) => directory && parseLogDirectoryName(name)?.kind === "current");
    const tokens = logs.flatMap(({ name }) =>
      fileNames(disk, `${path}/${name}`).flatMap((file) => (isLiveToken(file) ? `${name}/${file}\n` : [])),
    );
    await replaceFile(disk, `${path}/${CORRUPT_JOURNAL_FILE}`, tokens.join(""));
    for (const [n, each] of journalPaths(disk, path).entries()) {
      disk.rename(each, `${path}/${CORRUPT_JOURNAL_FILE}.${Math.floor(clock.nowMs())}.${n}`);
    }
    await disk.syncDirectory(path);
    logger.error(`The journal of ${path} is corrupt, and ${tokens.length} log(s) may lack records: ${error.reason}`);
    return null;
  }
}

/** The names of the logs that must not be loaded. Once all have been copied again, it deletes the corrupt journal. */
export function logsOfCorruptJournal({ disk, path, logger }: LogDirectoryOptions): Set<string> {
  const list = readText(disk, `${path}/${CORRUPT_JOURNAL_FILE}`);
  if (list === null) return new Set();
  const tokens = list.split("\n").filter((token) => token !== "" && disk.info(`${path}/${token}`) !== null);
  const names = disk.list(path).map(({ name }) => name);
  const journals = names.filter((name) => name.startsWith(`${CORRUPT_JOURNAL_FILE}.`) && !name.endsWith(KEPT_SUFFIX));
  if (tokens.length === 0 && isLeftByApache(disk, path)) {
    // Apache Kafka deletes the tokens without copying anything, so the journal may have the last copy of a record.
    logger.error(
      `Apache Kafka has loaded logs of ${path} whose journal was corrupt, so they may lack records. ` +
        `The journal stays in ${CORRUPT_JOURNAL_FILE}.*${KEPT_SUFFIX} until you delete it`,
    );
    for (const name of journals) disk.rename(`${path}/${name}`, `${path}/${name}${KEPT_SUFFIX}`);
    removeFile(disk, `${path}/${CORRUPT_JOURNAL_FILE}`);
  } else if (tokens.length === 0 && !names.some((each) => keptKindOf(each) === "replaced")) {
    for (const name of [...journals, CORRUPT_JOURNAL_FILE]) removeFile(disk, `${path}/${name}`);
  }
  return new Set(tokens.map((token) => token.slice(0, token.indexOf("/"))));
}
