/**
 * For each function that docs/internals/storage.md lists as removing records: a mutant of the code that chooses what to
 * remove, and the assertion that must stop it before anything is removed.
 */
import type { Change, Mutant } from "../mutants.ts";

export interface DeletionMutant extends Mutant {
  /** The message of the assertion. */
  readonly trips: string;
  /** A test file or folder that runs the changed code, optionally with ` -t PATTERN`. */
  readonly test: string;
}

export const TRIPPED_EXIT_CODE = 70;

type Row = readonly [
  name: string,
  file: string,
  find: string,
  replace: string,
  test: string,
  trips: string,
  also?: Change,
];

const PARTITION = "src/broker/partition";
const MIRROR = "src/services/mirror/leader";

// biome-ignore format: a table
const rows: readonly Row[] = [
  ["retention deletes uncommitted records", "storage/log/retention.ts",
    "const end = next?.baseOffset ?? view.logEndOffset;", "const end = segment.baseOffset;",
    "storage/log/log.test.ts", "retention deletes only committed records"],
  ["a local segment is deleted before its upload", "storage/log/retention.ts",
    "next.baseOffset <= copiedEndOffset", "segment.baseOffset <= copiedEndOffset",
    "storage/log/tiered-log.test.ts", "retention deletes no record that its caller must keep"],
  ["the budget deletes a segment that is only partly read", "storage/log/retention.ts",
    "(next?.baseOffset ?? view.logEndOffset) <= readOffset", "segment.baseOffset <= readOffset",
    "src/sim/space/budget.test.ts", "retention deletes no record that its caller must keep"],
  ["the budget splits beyond its readers", "src/services/space/delete-read.ts",
    "nowMs - minAgeMs, limit);", "nowMs - minAgeMs, Infinity);",
    "src/sim/space/budget.test.ts", "the budget deletes no unread batch"],
  ["every piece of a split replaces the segment", "storage/log/split-segment.ts",
    "position === keptFrom, copied", "true, copied",
    "storage/log-dir/space-model.test.ts", "a split deletes no record above the log start offset"],
  ["compaction takes the active segment", "storage/compaction/compact.ts",
    "groupSegments(log.segmentsBetween(0, endOffset)", "groupSegments(log.segmentsBetween(0, Infinity)",
    "storage/compaction/compaction.test.ts", "the active segment is not compacted"],
  ["a repair drops records by itself", `${PARTITION}/repair/ranges/attempt.ts`,
    "!patches.every((patch) => repair.isHarmless(patch))", "false",
    "src/sim/ranges", "only an operator's repair drops or revives a record"],
  ["a salvage does not wait for a silent replica", `${PARTITION}/repair/ranges/attempt.ts`,
    "execute && silence === null", "execute",
    "src/sim/ranges", "nothing is dropped while a source may still have it"],
  ["a whole copy deletes files that its leader lacks", `${PARTITION}/repair/whole-copy/copy-machine.ts`,
    'next.manifest.keepsFiles ? "setAside" : "deleteKept"', '"deleteKept"',
    "src/sim/repairs/former-files.test.ts", "files with records that the leader may lack are kept"],
  ["recovery takes corruption for a torn write", "storage/log/recover.ts",
    "if (end < this.fsyncedOffset && (", "if (end < 0 && (",
    "storage/log/recovery-rules.test.ts", "recovery removes nothing that is known to be fsynced"],
  ["a follower truncates committed records without a copy", `${PARTITION}/follower/divergence.ts`,
    "if (!isCommitted && isCurrent) return null;", "if (isCommitted || isCurrent) return null;",
    "src/sim/repairs/former-files.test.ts", "committed records are set aside before a follower truncates them"],
  ["a follower restarts at the first batch of every response", `${PARTITION}/follower/append.ts`,
    "if (baseOffset < nextOffset) {", "if (nextOffset > 0) throw new BeginsEarlier(baseOffset);\nif (baseOffset < nextOffset) {",
    `${PARTITION}/follower`, "the log has only deleted records"],
  ["a follower empties a log that overlaps its leader's", `${PARTITION}/follower/offset-reset.ts`,
    "if (leaderStart <= log.logEndOffset) throw", "if (false) throw",
    `${PARTITION}/follower`, "the leader has deleted every record of this log"],
  ["a follower continues after the wrong remote segment", `${PARTITION}/follower/offset-reset.ts`,
    "tier.historyAt(replica, localStart - 1,", "tier.historyAt(replica, replica.logEndOffset - 2,",
    `${PARTITION}/follower`, "the remote tier has every record of this log"],
  ["a move restarts the original", `${PARTITION}/directories/log-move.ts`,
    "this.restartIfBehindLogStart(copy)", "this.restartIfBehindLogStart(this.options.replica.log)",
    `${PARTITION}/directories`, "a move restarts only a copy that no client reads"],
  ["a move leaves the last records behind", `${PARTITION}/directories/log-move.ts`,
    "while (copy.logEndOffset < log.logEndOffset) this.copySlice(copy);", "",
    `${PARTITION}/directories`, "a log moves with all its records"],
  ["a removed replica still gets requests", `${PARTITION}/replica-manager.ts`,
    "      hosted?.partitions.delete(partition);\n      replica.stop(error);", "      replica.stop(error);",
    `${PARTITION}/replica-lifecycle.test.ts`, "no request reaches a deleted log"],
  ["startup deletes a copy whose original is missing", "storage/log-dir/duplicate-logs.ts",
    "isOfSameTopic(copy, each.log(topic, partition))", "true",
    "storage/log-dir", "an unfinished copy is deleted only beside its original"],
  ["the metadata log is truncated too far", "src/broker/raft/driver/fetcher.ts",
    "endOffset: at.offset, lastEpoch", "endOffset: 0, lastEpoch",
    "src/sim/raft", "what is committed is not truncated"],
  ["the metadata log restarts beyond its snapshot", "src/broker/raft/follow.ts",
    '{ do: "startLogAt", offset: id.offset }', '{ do: "startLogAt", offset: id.offset + 1 }',
    "src/broker/raft/driver", "the latest snapshot has the metadata below the new log"],
  ["the metadata log's former files go before it has caught up", "src/broker/raft/driver/repair.ts",
    "      restart?.formerEnd === undefined &&\n" +
    '      (role.name === "leader" || highWatermark >= (leaderHighWatermark ?? Infinity))',
    "      true",
    "src/broker/raft/driver/repair.test.ts", "the new metadata log has every committed record before the former files are deleted"],
  ["remote retention passes what a mirror keeps", "src/broker/tiered/expiration.ts",
    " || endOffset >= log.local.retainedFrom) break;", ") break;",
    "src/broker/tiered", "retention spares what a mirror's source still has"],
  ["a remote segment with the log start offset is deleted", "src/broker/tiered/expiration.ts",
    "segment.endOffset < log.logStartOffset) return true;", "segment.startOffset <= log.logStartOffset) return true;",
    "src/broker/tiered", "no reader can reach a deleted remote segment"],
  ["a mirror is truncated during its promotion", `${MIRROR}/truncation.ts`,
    "    if (!isAllowed()) return;\n    assert", "    assert",
    `${MIRROR}/truncation.test.ts`, "a copy is not truncated to its source once its promotion has begun"],
  ["a mirror restarts above its source's start", `${MIRROR}/leaders.ts`,
    "await (restarts\n", "await (true\n",
    "src/sim/mirror/scenarios.test.ts", "the source has deleted every committed record of its copy",
    { file: `${MIRROR}/leaders.ts`, find: " || !isBelow) return;", replace: ") return;" }],
  ["a mirror empties a copy that overlaps its source", `${MIRROR}/copied-partition.ts`,
    "log.logEndOffset === log.logStartOffset && first !== log.logEndOffset",
    "bytes === null || first !== log.logEndOffset",
    "src/sim/mirror/scenarios.test.ts", "the source has none of the records"],
  ["a failover truncates without a copy", `${MIRROR}/undo.ts`,
    "return endOffset === tail.to;", "return true;",
    "src/sim/mirror/recovery-points.test.ts", "the records are set aside before a failover truncates them",
    { file: `${MIRROR}/undo.ts`, find: "await log.setAside(", replace: "void (" }],
  ["a continued restore empties its log", "src/services/backup/broker/handler.ts",
    "replica.log.sizeBytes === 0 && replica.logEndOffset < command.offset", "true",
    "tests/integration/backup", "a restore restarts only a log without records"],
  ["pruning keeps one backup too few", "src/services/backup/archive/prune.ts",
    "await archive.countUpTo(sequences, sinceMs))", "(await archive.countUpTo(sequences, sinceMs)) + 1)",
    "src/services/backup", "the oldest backup that stays restores the first time that is kept"],
  ["a snapshot with a skipped record removes rows", "src/connect/connectors/sink-support/copy-machine.ts",
    "if (isSpoiled || mayOverlapGap(state))", "if (mayOverlapGap(state))",
    "src/connect/connectors/sink-support/row-removal.test.ts -t chooses", "only a whole snapshot removes rows"],
  ["an Iceberg table is replaced by a snapshot that it has missed", "src/connect/connectors/sink-support/copy-machine.ts",
    '  if (!hasRows) return failed(faultOf("missedSnapshot"));\n', "",
    "src/connect/connectors/iceberg-sink/migrations.test.ts", "only a whole snapshot removes rows"],
];

export const deletionMutants: readonly DeletionMutant[] = rows.map(
  ([name, file, find, replace, test, trips, also = []]) => ({
    name,
    file,
    find,
    replace,
    test,
    trips,
    also,
  }),
);
