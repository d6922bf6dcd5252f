/** The least that a broker does with produced bytes: a checksum, a write for each replica, and a shared fsync. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32c } from "../protocol/records/crc32c.ts";
import { BunDisk } from "../src/runtime/bun-disk.ts";
import { loadSystemCalls } from "../src/runtime/bun-mmap.ts";

/** As a broker's segment of the default size. */
const FILE_BYTES_MAX = 2 ** 30;

/** The broker's own way to fsync, so that the floor is never slower for using another. */
const disk = new BunDisk(loadSystemCalls());

/** Earlier files stay, as a broker's segments do: a file that is emptied again takes its dirty pages with it. */
export class FloorFile {
  private readonly directory = mkdtempSync(join(tmpdir(), "odradek-floor-"));
  private count = 0;
  private files: number[];
  private position = 0;
  private syncing = false;
  private waiting: (() => void)[] = [];

  constructor(replicas = 1) {
    this.files = Array.from({ length: replicas }, () => this.next());
  }

  append(bytes: Uint8Array): void {
    crc32c(bytes, 0, bytes.length);
    if (this.position + bytes.length > FILE_BYTES_MAX && !this.syncing) {
      for (const file of this.files) disk.close(file);
      this.files = this.files.map(() => this.next());
      this.position = 0;
    }
    for (const file of this.files) disk.write(file, this.position, [bytes]);
    this.position += bytes.length;
  }

  /** Calls back once all earlier appends are durable; what comes meanwhile shares the next fsync. */
  synced(done: () => void): void {
    this.waiting.push(done);
    if (this.syncing) return;
    this.syncing = true;
    setImmediate(() => void this.syncWhileAwaited());
  }

  remove(): void {
    for (const file of this.files) disk.close(file);
    rmSync(this.directory, { recursive: true, force: true });
  }

  private async syncWhileAwaited(): Promise<void> {
    while (this.waiting.length > 0) {
      const served = this.waiting;
      this.waiting = [];
      await Promise.all(this.files.map((file) => disk.sync(file)));
      for (const done of served) done();
    }
    this.syncing = false;
  }

  private next(): number {
    return disk.open(join(this.directory, `${this.count++}.log`));
  }
}
