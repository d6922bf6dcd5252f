/** Log directories that are missing, offline, full or nearly full. */

import { LOST_DIRECTORIES_SETTING } from "../../../broker/config/lost-directories.ts";
import { type DiskFacts, reportsIn, type StatusFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { usedPercent } from "./node-states.ts";

const NEARLY_FULL_PERCENT = 90;
const FREE_SPACE = "Free disk space, or lower the retention of its topics.";

export function diskRules(facts: StatusFacts): Finding[] {
  return reportsIn(facts).flatMap(({ broker, disks = [], missingDirectories = [] }) => [
    ...(missingDirectories.length > 0 ? [missingFinding(broker, missingDirectories)] : []),
    ...disks.flatMap((disk) => findingOf(broker, disk) ?? []),
  ]);
}

function missingFinding(node: number, ids: readonly string[]): Finding {
  return {
    code: "disk-missing",
    nodes: [node],
    message: `Node ${node} has started without a log directory that may have the only copy of partitions. Its meta.properties has directory.id ${ids.join(" or ")}.`,
    fix: `Mount its disk, add it to log.dirs, and restart the node. If it is lost for good, add ${ids} to ${LOST_DIRECTORIES_SETTING} in the node's file, and restart the node.`,
  };
}

function findingOf(node: number, disk: DiskFacts): Finding | null {
  const about = (text: (path: string) => string) => ({
    nodes: [node],
    message: text(disk.path),
    publicMessage: text("a log directory"),
  });
  if (disk.isOffline) {
    return {
      code: "disk-offline",
      ...about((path) => `Node ${node} has taken ${path} offline after an I/O error.`),
      fix: "The node's log has the error. Repair or replace the disk, and restart the node.",
    };
  }
  if (disk.isFull) {
    return {
      code: "disk-full",
      ...about(
        (path) =>
          `Producers cannot write to broker ${node}: the free space of ${path} is down to odradek.disk.reserve.bytes.`,
      ),
      fix: FREE_SPACE,
    };
  }
  if (usedPercent(disk) < NEARLY_FULL_PERCENT) return null;
  return {
    code: "disk-nearly-full",
    ...about((path) => `The disk of ${path} on node ${node} is ${usedPercent(disk)} % full.`),
    effect: "When it is full, the node rejects writes.",
    fix: FREE_SPACE,
  };
}
