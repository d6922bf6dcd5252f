/** Elects leaders for the partitions whose log ends a heartbeat reports, and warns of those that keep waiting. */

import type { Random } from "../../../../base/ports.ts";
import { eachFew, type Steps } from "../../../../base/slices.ts";
import { candidatesOf } from "../candidates.ts";
import { NO_LEADER } from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { partitionRecord, targetOf } from "../snapshot.ts";
import { firstOf } from "./change-log.ts";
import { compareReported } from "./choose-leader.ts";
import { electionOf } from "./leader-updates.ts";
import type { LogReport } from "./log-reports.ts";
import { baseChange, type PartitionChange, partitionChange } from "./partition-change.ts";
import type { ControllerCall } from "./quorum-controller.ts";
import type { ControllerState } from "./state.ts";

/** No checksum covers a leader epoch, and a corrupt one must not use up the range. */
const EPOCHS_AHEAD_MAX = 100_000;

const SKIPPED_EPOCHS_MAX = 1_000;

export interface LogElections {
  readonly records: readonly MetadataRecord[];
  readonly warnings: readonly string[];
}

export function* electFromLogs(
  state: ControllerState,
  brokerId: number,
  reports: readonly LogReport[],
  { ticksMs: nowMs, random }: ControllerCall,
): Steps<LogElections> {
  const { image, topicConfigs } = state;
  const { logs } = state.heartbeats;
  const records: MetadataRecord[] = [];
  /** The partitions' names, by the brokers that they wait for. */
  const waiting = new Map<string, string[]>();
  const seen = new Set<object>();
  if (reports.length === 0) logs.remove(brokerId);
  yield* eachFew(reports, (report) => {
    const topic = image.topicsById.get(report.topicId);
    const partition = topic?.partitions.get(report.partition);
    if (topic === undefined || partition?.leader !== NO_LEADER || partition.leaderEpoch !== report.leaderEpoch) return;
    if (seen.has(partition)) return;
    seen.add(partition);
    const isOverdue = logs.received(brokerId, report, nowMs);
    const base = baseChange(state, topic, report.partition, partition);
    if (!base.comparesLogs) return;
    const election = electionOf(topicConfigs, image, topic.name, partition);
    const change = epochBeyond(base, report) ?? partitionChange({ ...base, election });
    if (change !== null) records.push(...(election === "unclean" ? [] : skippedEpochs(base, change, random)), change);
    else if (isOverdue) {
      const brokers = compareReported(base).waitsFor;
      waiting.getOrInsertComputed(brokers.join(", "), () => []).push(`${topic.name}-${report.partition}`);
    }
  });
  if (waiting.size > 0) logs.warned(nowMs);
  return { records, warnings: Array.from(waiting, ([brokers, names]) => warningOf(brokers, names)) };
}

/**
 * A log can have a later leader epoch than the metadata, if the quorum has gone on from a controller's old disk. The
 * next leader's epoch must be above it, or followers would not accept that log's records.
 */
function epochBeyond(base: PartitionChange, { log }: LogReport): MetadataRecord | null {
  const ahead = log === "offline" ? 0 : log.lastEpoch - base.partition.leaderEpoch;
  return ahead > 0 && ahead <= EPOCHS_AHEAD_MAX ? raiseEpoch(base, ahead) : null;
}

/**
 * For the same reason, a candidate that is away may have other records in the epoch that comes next, and would never
 * notice that its log differs. So an election from the logs of the others skips a random number of epochs.
 */
function skippedEpochs(base: PartitionChange, { type, value }: MetadataRecord, random: Random): MetadataRecord[] {
  const { partition, heartbeats } = base;
  const isByLog = type === "PartitionChangeRecord" && partition.formerIsr?.includes(value.leader) === true;
  if (!isByLog || candidatesOf(partition).every((id) => heartbeats.isResponsive(id))) return [];
  return [raiseEpoch(base, random.below(SKIPPED_EPOCHS_MAX))];
}

function raiseEpoch({ image, topicId, partitionId, partition }: PartitionChange, by: number): MetadataRecord {
  const epochs = { leaderEpoch: partition.leaderEpoch + by, partitionEpoch: partition.partitionEpoch + 1 };
  return partitionRecord(topicId, partitionId, { ...partition, ...epochs }, targetOf(image));
}

function warningOf(brokers: string, names: readonly string[]): string {
  const cause =
    brokers === ""
      ? "need an unclean election, because every replica that had all committed records has lost its log"
      : `wait for broker ${brokers}, because the running replicas cannot show that they have all committed records`;
  return `Partitions without a leader ${cause}: ${firstOf(names)}. odradek doctor shows where each log ends`;
}
