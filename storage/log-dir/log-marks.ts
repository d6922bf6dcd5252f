/**
 * The marks of a log directory: which logs have had records in it. They are in one file beside the partitions'
 * directories, so startup can tell a log that is lost from one that was never written (docs/internals/storage.md).
 *
 * Each line has a topic id, a log's name and a checksum. New marks are appended together, and the file is replaced
 * after a removal. An invalid line is ignored: the logs that startup finds are marked again.
 */
import { NameMap } from "../../base/name-map.ts";
import type { Disk } from "../../base/ports.ts";
import { crc32c } from "../../protocol/records/crc32c.ts";
import { putFile, readText } from "../files/checkpoint.ts";
import { LOG_MARKS_FILE } from "../files/own-files.ts";
import type { FilePool } from "../segment/file-pool.ts";

/** The only line of a directory that has not been compared with the metadata since it was formatted. */
const NEW = "new";
const utf8 = new TextEncoder();

const lineOf = (name: string, topicId: string): string =>
  `${topicId} ${name} ${crc32c(utf8.encode(`${topicId} ${name}`)).toString(16)}\n`;

/** The valid lines by log name, and whether the text has no others. */
export function parseMarks(text: string): { readonly lines: NameMap<string>; readonly isValid: boolean } {
  const lines = new NameMap<string>();
  let length = 0;
  for (const [line, topicId = "", name = ""] of text.matchAll(/^([\w-]{22}) (\S+) \S+\n/gm)) {
    if (line !== lineOf(name, topicId)) continue;
    lines.set(name, line);
    length += line.length;
  }
  return { lines, isValid: length === text.length || text === NEW };
}

export interface LogMarksHost {
  readonly disk: Disk;
  /** The log directory. */
  readonly path: string;
  readonly files: FilePool;
  failIfDisk(error: unknown): void;
}

export class LogMarks {
  /** Until `adopt`. The logs that the metadata has in a new directory were on an earlier disk with the same id. */
  isNew = false;
  /** Startup has found no file, as after another release, or one with an invalid line. */
  wasIncomplete = false;
  private readonly host: LogMarksHost;
  /** By log name. */
  private lines = new NameMap<string>();
  /** The lines that no write has taken yet. Null if the whole file must be replaced. */
  private unwritten: string | null = "";
  private running: Promise<void> | null = null;
  private next: Promise<void> | null = null;

  constructor(host: LogMarksHost) {
    this.host = host;
  }

  /** `hasLogs` and `hasCheckpoints` show whether another program has used the directory. */
  load({ hasLogs, hasCheckpoints }: { readonly hasLogs: boolean; readonly hasCheckpoints: boolean }): void {
    const text = readText(this.host.disk, `${this.host.path}/${LOG_MARKS_FILE}`);
    this.isNew = !hasLogs && (text === null ? !hasCheckpoints : text === NEW);
    const { lines, isValid } = parseMarks(text ?? "");
    this.lines = lines;
    this.wasIncomplete = text === null || !isValid;
    if (text !== this.text()) this.unwritten = null;
  }

  has(name: string, topicId: string): boolean {
    return this.lines.get(name)?.startsWith(topicId) === true;
  }

  /** Durable with the next `save`. */
  add(name: string, topicId: string | null): void {
    if (topicId === null || this.has(name, topicId)) return;
    const line = lineOf(name, topicId);
    this.lines.set(name, line);
    if (this.isNew) this.adopt([]);
    if (this.unwritten !== null) this.unwritten += line;
  }

  remove(name: string): void {
    if (this.lines.delete(name)) this.unwritten = null;
  }

  names(): string[] {
    return [...this.lines.keys()];
  }

  /** Marks logs that the directory must have had, and ends `isNew`. */
  adopt(logs: Iterable<readonly [name: string, topicId: string]>): void {
    if (this.isNew) this.unwritten = null;
    this.isNew = false;
    for (const [name, topicId] of logs) this.add(name, topicId);
  }

  /** Resolves when all changes so far are durable; null if they are. Callers share the write that has not begun. */
  save(): Promise<void> | null {
    if (this.unwritten === "") return this.running;
    this.next ??= Promise.allSettled([this.running]).then(() => {
      this.next = null;
      this.running = this.write().finally(() => {
        this.running = null;
      });
      return this.running;
    });
    return this.next;
  }

  private text(): string {
    return this.isNew ? NEW : [...this.lines.values()].join("");
  }

  private async write(): Promise<void> {
    const { disk, path, files, failIfDisk } = this.host;
    const isWhole = this.unwritten === null;
    const text = this.unwritten ?? this.text();
    this.unwritten = "";
    try {
      // The logs' directories come first. Otherwise a power loss could leave a mark whose log was never durable.
      await files.syncDirectory(path);
      if (isWhole) {
        await putFile(disk, `${path}/${LOG_MARKS_FILE}`, text);
        return await files.syncDirectory(path);
      }
      const file = disk.open(`${path}/${LOG_MARKS_FILE}`);
      try {
        disk.write(file, disk.sizeBytes(file), [utf8.encode(text)]);
        await disk.sync(file);
      } finally {
        disk.close(file);
      }
    } catch (error) {
      this.unwritten = null; // the file may end with a part of a line
      failIfDisk(error);
      throw error;
    }
  }
}
