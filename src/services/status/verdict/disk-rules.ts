/** Log directories that are missing, offline, full or nearly full. */

import { counted } from "../../../../base/text.ts";
import { type DiskFacts, type NodeReport, reportsIn, type StatusFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { usedPercent } from "./node-states.ts";
import { commandLine } from "./wording.ts";

const NEARLY_FULL_PERCENT = 90;
const FREE_SPACE = "Free disk space, or lower the retention of its topics.";

export function diskRules(facts: StatusFacts): Finding[] {
  return reportsIn(facts).flatMap(({ broker, disks = [], missingDirectories = [], missingLogs }) => [
    ...(missingDirectories.length > 0 ? [missingFinding(facts, broker, missingDirectories)] : []),
    ...(missingLogs !== undefined && missingLogs.count > 0 ? [missingLogsFinding(facts, broker, missingLogs)] : []),
    ...disks.flatMap((disk) => findingOf(broker, disk) ?? []),
  ]);
}

const giveUpAdvice = (facts: StatusFacts, node: number): string =>
  `If it is lost for good, \`${commandLine(facts, `replicas give-up --broker ${node}`)}\` lists what you would give up.`;

function missingLogsFinding(facts: StatusFacts, node: number, logs: NonNullable<NodeReport["missingLogs"]>): Finding {
  const visible = logs.first.filter(({ topic }) => facts.mayDescribe("TOPIC", topic));
  const paths = visible.map(({ path, topic, partition }) => path ?? `${topic}-${partition}`);
  const others = paths.length > 0 && logs.count > paths.length ? ` and ${logs.count - paths.length} more` : "";
  const start = `Node ${node} has started without the directory of ${counted(logs.count, "partition")} that had records`;
  const mayGiveUp = logs.count > logs.first.length || logs.first.some((log) => log.mayGiveUp);
  const otherwise = mayGiveUp ? giveUpAdvice(facts, node) : "It is also copied again once another replica leads.";
  return {
    code: "log-missing",
    nodes: [node],
    message: paths.length === 0 ? `${start}.` : `${start}: ${paths.join(", ")}${others}.`,
    publicMessage: `${start}.`,
    fix: `Put it back, or mount its disk, and restart the node. ${otherwise}`,
  };
}

function missingFinding(facts: StatusFacts, node: number, ids: readonly string[]): Finding {
  return {
    code: "disk-missing",
    nodes: [node],
    message: `Node ${node} has started without a log directory that may have the only copy of partitions. Its meta.properties has directory.id ${ids.join(" or ")}.`,
    fix: `Mount its disk, add it to log.dirs, and restart the node. ${giveUpAdvice(facts, node)}`,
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
