/** Names the groups whose restored offsets may not match the restored transactions, and the times that are exact. */
import { timeText } from "../archive/format.ts";
import type { RestorePoint, TopicPlan } from "./plan.ts";

/** Nothing shows which groups commit their offsets in transactions. So where there are any, it names all groups. */
export function inexactGroupsNotice({ before, after }: RestorePoint, topics: readonly TopicPlan[]): string | null {
  const partitions = topics.flatMap((topic) => topic.partitions);
  const hasTransactions = partitions.some(({ segments }) => segments.some(({ transactions }) => transactions !== null));
  if (!hasTransactions || (after === null && before?.isRecoveryPoint)) return null;
  const restored = new Set(topics.map(({ name }) => name));
  const backups = [before, after].filter((backup) => backup !== null);
  const ids = backups
    .flatMap(({ groups }) => groups)
    .filter(({ matchesChangelogs }) => after !== null || !matchesChangelogs)
    .flatMap(({ groupId, offsets }) => (offsets.some(({ topic }) => restored.has(topic)) ? groupId : []));
  if (ids.length === 0) return null;
  const exact = backups.flatMap(({ isRecoveryPoint, timeMs }) =>
    isRecoveryPoint ? `--until ${timeText(timeMs)}` : [],
  );
  const alternative =
    exact.length > 0
      ? `For an exact restore, use ${exact.join(" or ")}.`
      : "Only a backup that is a recovery point is exact; --dry-run names no group at such a time from --list.";
  return `These groups may repeat work, even exactly-once ones, because their offsets are older than the restored transactions: ${[...new Set(ids)].sort().join(", ")}. ${alternative}`;
}
