/** The files in `odradek.certificates.dir`, and how they are written. */
import { readFileSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { DiskError } from "../../../base/ports.ts";

export const trustFiles = {
  /** This node's key and self-signed certificate: the key store between nodes. */
  identity: "node.pem",
  /** The last trust state that this node has seen. The three files below derive from it. */
  state: "trust.json",
  /** The trust store between nodes. */
  members: "members.pem",
  /** The trust store of clients. */
  cas: "ca.pem",
  /** The key store of the clients' listener and the console. */
  server: "server.pem",
  /** The admin's salted password, from `odradek init` until the first startup. */
  firstAdmin: "first-admin.json",
} as const;

export const PRIVATE_MODE = 0o600;
export const PUBLIC_MODE = 0o644;

/** Null if the file does not exist. @throws DiskError */
export function readIfPresent(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch (cause) {
    const { code = "EIO" } = cause as NodeJS.ErrnoException;
    if (code === "ENOENT") return null;
    throw new DiskError("read", path, code);
  }
}

/**
 * Replaces the file atomically and durably. Unlike the logs' `replaceFile`, it sets the mode before the first byte, and
 * follows no link, as root may write into the service's directory. @throws DiskError
 */
export async function writeWithMode(path: string, text: string, mode: number): Promise<void> {
  const temporary = `${path}.tmp`;
  try {
    await rm(temporary, { force: true });
    const file = await open(temporary, "wx", mode);
    try {
      await file.chmod(mode);
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
    await syncPath(dirname(path));
  } catch (cause) {
    throw new DiskError("write", path, (cause as NodeJS.ErrnoException).code ?? "EIO");
  }
}

/** Fsyncs a file or a directory. */
export async function syncPath(path: string): Promise<void> {
  const file = await open(path, "r");
  await file.sync().finally(() => file.close());
}
