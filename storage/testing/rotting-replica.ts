/** One replica of a partition, on an in-memory disk whose bits flip and whose pages become unreadable. */
import { DiskError, type FileId } from "../../base/ports.ts";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../base/testing/memory-disk.ts";
import * as batch from "../../protocol/records/batch.ts";
import { forEachBatch } from "../../protocol/records/cursor.ts";
import { LogCleaner } from "../compaction/cleaner.ts";
import type { Log } from "../log/log.ts";
import { LogDirectory } from "../log-dir/log-dir.ts";
import { LogRepair } from "../repair/log-repair.ts";
import type { RangeSource } from "../repair/patch.ts";
import { serveRange } from "../repair/serve-range.ts";
import type { LogSettings } from "../settings.ts";
import { finish, fixture } from "./log-fixture.ts";

export const PAGE_BYTES = 4096;
const POISON = Buffer.from("an unreadable page");

/** A page that begins with the poison fails its reads, wherever its file is renamed to, and also after a crash. */
class RottingDisk extends MemoryDisk {
  private readonly paths = new Map<FileId, string>();

  override open(...args: Parameters<MemoryDisk["open"]>): FileId {
    const file = super.open(...args);
    this.paths.set(file, args[0]);
    return file;
  }

  override read(file: FileId, position: number, length: number): Uint8Array {
    this.checkPages(file, position, length);
    return super.read(file, position, length);
  }

  override readInto(file: FileId, position: number, into: Uint8Array): number {
    this.checkPages(file, position, into.length);
    return super.readInto(file, position, into);
  }

  private checkPages(file: FileId, position: number, length: number): void {
    const end = Math.min(position + length, this.sizeBytes(file));
    for (let page = position - (position % PAGE_BYTES); page < end; page += PAGE_BYTES) {
      if (POISON.equals(super.read(file, page, POISON.length)))
        throw new DiskError("read", this.paths.get(file) ?? "", "EIO");
    }
  }
}

export interface StoredBatch {
  readonly path: string;
  readonly position: number;
  readonly bytes: Uint8Array;
}

export class RottingReplica {
  readonly clock: FakeClock;
  readonly disk: MemoryDisk;
  readonly source: RangeSource = { name: "a peer", read: (offset, end) => serveRange(this.log, offset, end) };
  directory!: LogDirectory;
  log!: Log;
  private readonly options: ReturnType<typeof fixture>["options"];

  constructor(settings: Partial<LogSettings> = {}, clock = new FakeClock()) {
    this.clock = clock;
    this.disk = new RottingDisk(() => clock.nowMs());
    this.options = fixture(settings, { disk: this.disk, clock }).options;
  }

  get repair(): LogRepair {
    return new LogRepair(this.directory, this.log);
  }

  finish<Result>(work: Promise<Result>): Promise<Result> {
    return finish(this.clock, work);
  }

  async start(): Promise<this> {
    const { options } = this;
    this.directory = await this.finish(
      LogDirectory.open({ ...options, path: "/data", settingsFor: () => options.settings }),
    );
    await this.finish(this.directory.salvaged.load("orders", 0));
    this.log = await this.finish(this.directory.create("orders", 0, "S7lkWmYJQbS8F3X3Ho0dCw"));
    this.log.updateHighWatermark(this.log.logEndOffset);
    return this;
  }

  async restart(how: "clean" | "kill" | Parameters<MemoryDisk["crash"]>[0]): Promise<void> {
    if (how === "clean") await this.finish(this.directory.close(1));
    else this.directory.fail(new DiskError("write", "/data", "EIO")); // this stops its timers
    if (how === "clean" || how === "kill") this.disk.kill();
    else this.disk.crash(how);
    await this.clock.run(1);
    this.disk.fault = () => null;
    await this.start();
  }

  append(...batches: Uint8Array[]): void {
    for (const bytes of batches) this.log.append(bytes, "replication");
    this.log.updateHighWatermark(this.log.logEndOffset);
  }

  async checkpoint(): Promise<void> {
    await this.finish(this.log.sync().then(() => this.directory.checkpoint()));
  }

  async compact(): Promise<void> {
    const settings = {
      enabled: true,
      backoffMs: 1,
      mapBytes: 4096,
      mapLoadFactor: 0.9,
      ioBytes: 4096,
      bytesPerSecondMax: Infinity,
    };
    this.log.roll();
    await this.finish(new LogCleaner({ ...this.options, directories: [this.directory], settings }).round());
  }

  /** Scans the log, and surveys what that finds. */
  async survey(): Promise<void> {
    await this.finish(Array.fromAsync(this.log.scan()));
    for (const segment of this.log.damage.suspects) await this.finish(this.repair.survey(segment));
  }

  /** Of files that are still valid. */
  storedBatches(): StoredBatch[] {
    const found: StoredBatch[] = [];
    for (const { path } of this.log.local.segments.all.map(({ file }) => file)) {
      const content = this.disk.contentOf(path);
      forEachBatch(
        content,
        (position) =>
          void found.push({
            path,
            position,
            bytes: content.subarray(position, position + batch.sizeBytes(content, position)),
          }),
      );
    }
    return found;
  }

  change(path: string, edit: (content: Uint8Array) => unknown): void {
    const content = this.disk.contentOf(path);
    edit(content);
    this.disk.plant(path, content);
  }

  flip({ path, position }: StoredBatch, bit: number): void {
    const at = position + (bit >> 3);
    this.change(path, (content) => content.set([(content[at] as number) ^ (1 << (bit & 7))], at));
  }

  losePage(path: string, position: number): void {
    this.change(path, (content) => content.set(POISON, position - (position % PAGE_BYTES)));
  }
}
