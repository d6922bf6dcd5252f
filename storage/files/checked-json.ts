/** A small file of Odradek's own: one line of JSON, and the checksum line of the checkpoints. */
import type { Disk } from "../../base/ports.ts";
import { readBytes, replaceFile } from "./checkpoint.ts";
import { checksumLine, verifiedText } from "./checkpoint-checksum.ts";
import { isUnreadable } from "./unreadable.ts";

const withChecksum = (line: string): string => line + checksumLine(new TextEncoder().encode(line));

export function writeCheckedJson(disk: Disk, path: string, value: object): Promise<void> {
  return replaceFile(disk, path, withChecksum(`${JSON.stringify(value)}\n`));
}

/** A single flipped bit is corrected. */
export function readCheckedJson<Value extends object>(disk: Disk, path: string): Value | "missing" | "corrupt" {
  let bytes: Uint8Array | null;
  try {
    bytes = readBytes(disk, path);
  } catch (error) {
    if (isUnreadable(error)) return "corrupt";
    throw error;
  }
  if (bytes === null) return "missing";
  const text = verifiedText(bytes) ?? "";
  const line = text.slice(0, text.indexOf("\n") + 1);
  return line !== "" && text === withChecksum(line) ? (JSON.parse(line) as Value) : "corrupt";
}
