/**
 * A file that holds disk space for the metadata log. A node must write an election and its registration before it can
 * serve, and must write metadata to delete a topic. When another program has filled the disk, this file shrinks
 * instead. It grows back once there is free space.
 */
import type { Cancel, Clock, Disk, FileId, Ports, Random } from "../../../../base/ports.ts";
import { isDiskFull, unlessDiskFull } from "../../../../storage/files/disk-full.ts";
import { SPARE_SPACE_FILE } from "../../../../storage/files/own-files.ts";

const SPARE_BYTES = 4 << 20;
/** Small, because the logs' writes compete for what is released. */
const STEP_BYTES = 16 << 10;
const REFILL_MS = 60_000;

export class SpareSpace {
  /** Writes that find the disk full are repeated with space from the file. */
  readonly disk: Disk;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #directory: string;
  readonly #path: string;
  #sizeBytes: number;
  #cancel: Cancel | null = null;

  constructor({ disk, clock, random }: Pick<Ports, "disk" | "clock" | "random">, directory: string) {
    this.#random = random;
    this.#disk = disk;
    this.#clock = clock;
    this.#directory = directory;
    this.#path = `${directory}/${SPARE_SPACE_FILE}`;
    this.#sizeBytes = disk.info(this.#path)?.sizeBytes ?? 0;
    const own: Partial<Disk> = {
      open: (path, options) => this.#withSpace(() => disk.open(path, options)),
      write: (file, position, chunks) => this.#withSpace(() => disk.write(file, position, chunks)),
      rename: (from, to) => this.#withSpace(() => disk.rename(from, to)),
      space: (path) => {
        const { totalBytes, usableBytes } = disk.space(path);
        return { totalBytes, usableBytes: usableBytes + this.#sizeBytes };
      },
    };
    this.disk = new Proxy(disk, {
      get(target, name: keyof Disk) {
        const member = own[name] ?? target[name];
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  }

  /** Fills the file now, and again after each use. */
  start(): void {
    this.#cancel = this.#clock.after(REFILL_MS, () => this.start());
    if (this.#sizeBytes >= SPARE_BYTES || this.#disk.space(this.#directory).usableBytes < 4 * SPARE_BYTES) return;
    // Random bytes, because a file system may compress zeros.
    const block = this.#random.bytes(STEP_BYTES);
    const blocks = Array<Uint8Array>(Math.ceil((SPARE_BYTES - this.#sizeBytes) / STEP_BYTES)).fill(block);
    unlessDiskFull(() => this.#change((file) => this.#disk.write(file, this.#sizeBytes, blocks)));
  }

  stop(): void {
    this.#cancel?.();
  }

  #withSpace<Result>(write: () => Result): Result {
    for (let bytes = STEP_BYTES; ; bytes *= 2) {
      try {
        return write();
      } catch (error) {
        if (!isDiskFull(error) || this.#sizeBytes === 0) throw error;
        this.#change((file) => this.#disk.truncate(file, Math.max(0, this.#sizeBytes - bytes)));
      }
    }
  }

  #change(change: (file: FileId) => void): void {
    const file = this.#disk.open(this.#path);
    try {
      change(file);
    } finally {
      this.#sizeBytes = this.#disk.sizeBytes(file);
      this.#disk.close(file);
    }
  }
}
