/**
 * A directory that `odradek init` or `join` has set up names its node's properties file. A start without a file would
 * serve that data without authentication, and would register addresses that the other nodes cannot reach.
 */
import type { Disk } from "../../../base/ports.ts";
import { readText } from "../../../storage/files/checkpoint.ts";
import { CONFIG_POINTER_FILE } from "../../../storage/files/own-files.ts";
import { ConfigError } from "../../common/files/config-error.ts";

/** @throws ConfigError */
export function refuseConfiguredDirectory(disk: Disk, directory: string): void {
  if (disk.info(directory)?.directory !== true) return;
  const file = readText(disk, `${directory}/${CONFIG_POINTER_FILE}`)?.trim();
  if (file === undefined) return;
  throw new ConfigError(`${directory} belongs to a secured node. Start it with its own file: odradek start ${file}`);
}
