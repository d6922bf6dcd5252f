/**
 * A file system on a device that can hang. It is an ext4, XFS or btrfs on a loop device, whose image lies on an ext4.
 * While that one is frozen, the page cache works and no fsync returns. Needs Linux and root.
 */
import { cpSync, mkdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporary } from "./place.ts";

const MIB = 1 << 20;
/** The watchdog thaws after this time, or as soon as this process ends. */
const FROZEN_SECONDS_MAX = 90;

export const canHangDevices =
  process.platform === "linux" &&
  process.getuid?.() === 0 &&
  ["losetup", "mkfs.ext4", "fsfreeze"].every((name) => Bun.which(name) !== null) &&
  Bun.spawnSync(["losetup", "--find"], { stderr: "ignore" }).success;

export type FileSystem = "ext4" | "xfs" | "btrfs";

/** The kernel may have it as a module that is not loaded yet. */
const has = (name: FileSystem): boolean =>
  canHangDevices &&
  Bun.which(`mkfs.${name}`) !== null &&
  Bun.spawnSync(["sh", "-c", `grep -qw ${name} /proc/filesystems || modprobe -n ${name}`]).success;

export const hasXfs = has("xfs");
export const hasBtrfs = has("btrfs");

/** Takes the image's path. None keeps blocks for root. */
export const MKFS = {
  ext4: ["mkfs.ext4", "-q", "-m", "0"],
  xfs: ["mkfs.xfs", "-q"],
  btrfs: ["mkfs.btrfs", "-q"],
} as const;

function must(...command: string[]): void {
  const { success, stderr } = Bun.spawnSync(command);
  if (!success) throw new Error(`${command.join(" ")}: ${stderr}`);
}

export class LoopDevice {
  readonly #home = temporary("loop");
  readonly #outer = join(this.#home.path, "outer");
  readonly #mounts: string[] = [];
  #watchdog: Bun.Subprocess<"pipe"> | null = null;
  readonly #fileSystem: FileSystem;

  constructor(fileSystem: FileSystem = "ext4") {
    this.#fileSystem = fileSystem;
  }

  /** Puts the device under a directory, which keeps its contents. */
  mountAt(directory: string): void {
    const saved = join(this.#home.path, "saved");
    cpSync(directory, saved, { recursive: true });
    mkdirSync(this.#outer);
    this.#mount(join(this.#home.path, "outer.img"), 600 * MIB, this.#outer, "ext4");
    this.#mount(join(this.#outer, "inner.img"), 400 * MIB, directory, this.#fileSystem);
    cpSync(saved, directory, { recursive: true });
    this.sync();
  }

  /** Makes the files that a test has put there survive a power loss. */
  sync(): void {
    must("sync", "--file-system", this.#mounts.at(-1) as string);
  }

  freeze(): void {
    // On a plain directory, fsfreeze would freeze the machine's own file system.
    if (statSync(this.#outer).dev === statSync(this.#home.path).dev) throw new Error(`${this.#outer} is not mounted`);
    const script = `timeout ${FROZEN_SECONDS_MAX} cat; fsfreeze --unfreeze "$0"`;
    this.#watchdog = Bun.spawn(["setsid", "sh", "-c", script, this.#outer], { stdin: "pipe" });
    must("fsfreeze", "--freeze", this.#outer);
  }

  async thaw(): Promise<void> {
    await this.#watchdog?.stdin.end();
    await this.#watchdog?.exited;
    this.#watchdog = null;
  }

  /** After the node has ended: mounts what the device holds now, without what is only in the page cache. */
  async cutPower(): Promise<void> {
    const [image, copy] = [join(this.#outer, "inner.img"), join(this.#home.path, "at-power-loss.img")];
    this.freeze();
    must("cp", "--sparse=always", image, copy);
    await this.thaw();
    const directory = this.#mounts.pop() as string;
    must("umount", directory);
    rmSync(image);
    must("cp", "--sparse=always", copy, image);
    // A mount namespace of another process may still hold the original, whose UUID the copy has.
    must("mount", "-o", this.#fileSystem === "xfs" ? "loop,nouuid" : "loop", image, directory);
    this.#mounts.push(directory);
  }

  /** After the node has ended: changes the device's image while it is not mounted. */
  editImage(edit: (path: string) => void): void {
    const [image, directory] = [join(this.#outer, "inner.img"), this.#mounts.pop() as string];
    must("umount", directory);
    edit(image);
    must("mount", "-o", "loop", image, directory);
    this.#mounts.push(directory);
  }

  /** After `thaw`, and after the node has ended. */
  remove(): void {
    for (const path of this.#mounts.splice(0).reverse()) must("umount", "--lazy", path);
    this.#home.remove();
  }

  #mount(image: string, sizeBytes: number, path: string, fileSystem: FileSystem): void {
    writeFileSync(image, "");
    truncateSync(image, sizeBytes);
    must(...MKFS[fileSystem], image);
    must("mount", "-o", "loop", image, path);
    this.#mounts.push(path);
    rmSync(join(path, "lost+found"), { recursive: true, force: true });
  }
}
