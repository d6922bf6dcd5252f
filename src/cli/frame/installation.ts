/** The copy of Odradek that this process runs from: a checkout, an installed package, or the single binary. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

export interface Installation {
  readonly kind: "checkout" | "package" | "binary";
  /** The folder with `bin/`, or the binary itself. */
  readonly path: string;
  /** Starts the program; its arguments follow. */
  readonly command: readonly string[];
}

export function thisInstallation(): Installation {
  if (Bun.isStandaloneExecutable) return { kind: "binary", path: process.execPath, command: [process.execPath] };
  const path = dirname(dirname(Bun.main));
  const kind = existsSync(join(path, "package-lock.json")) ? "checkout" : "package";
  return { kind, path, command: [process.execPath, "--no-install", "--no-env-file", Bun.main] };
}
