/** Describes a failure in one message for the operator. */
import { DiskError, ListenError } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { LogDamaged } from "../../../storage/log/recover.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { UsageError } from "./options/syntax.ts";

/** Null for an unexpected error: that is a bug, and the caller prints its stack. */
export function sentenceOf(failure: unknown): string | null {
  if (failure instanceof ListenError) return listenSentence(failure);
  if (failure instanceof DiskError) return diskSentence(failure);
  if (failure instanceof KafkaError && failure.cause instanceof DiskError) return diskSentence(failure.cause);
  if (failure instanceof LogDamaged) return withFullStop(failure.message);
  if (failure instanceof ConfigError || failure instanceof UsageError) return withFullStop(failure.message);
  // Lower layers report problems with a directory as plain errors; bugs are errors of other classes.
  if (failure instanceof Error && failure.constructor === Error) return withFullStop(failure.message);
  return null;
}

function listenSentence({ address: { host, port }, code }: ListenError): string {
  const place = host === "" ? `port ${port}` : `${host}:${port}`;
  switch (code) {
    case "EADDRINUSE":
      return `Cannot listen on ${place}: the port is in use, perhaps by another broker.`;
    case "EACCES":
      return `Cannot listen on ${place}: permission denied.`;
    case "ENOTFOUND":
      return `Cannot listen on ${place}: the host is not known.`;
    case "EAFNOSUPPORT":
      return `Cannot listen on ${place}: this machine has no IPv6.`;
    case "EADDRNOTAVAIL":
      return `Cannot listen on ${place}: the host is not an address of this machine.`;
    default:
      return `Cannot listen on ${place}: ${code}.`;
  }
}

function diskSentence({ operation, path, code }: DiskError): string {
  if (operation === "lock" && ["ENOLCK", "ENOTSUP", "ENOSYS"].includes(code)) {
    return (
      `Cannot lock ${path}: the file system does not support locks (${code}); use a local disk, or enable locking on ` +
      "the NFS mount."
    );
  }
  switch (code) {
    case "ENOSPC":
    case "EDQUOT":
      return `Cannot write ${path}: the disk is full.`;
    case "EROFS":
      return `Cannot write ${path}: the file system is read-only.`;
    case "EACCES":
    case "EPERM":
      return `Cannot open ${path}: permission denied.`;
    case "ENOTDIR":
    case "EEXIST":
      return `Cannot use ${path}: expected a directory, but found a file.`;
    case "ENOENT":
      return `Cannot open ${path}: it does not exist.`;
    case "EMFILE":
    case "ENFILE":
      return `Cannot open ${path}: too many files are open; raise the limit (ulimit -n).`;
    default:
      return `Disk error: ${operation} of ${path} failed with ${code}.`;
  }
}

function withFullStop(sentence: string): string {
  return /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
}
