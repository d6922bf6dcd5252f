/** How far a search has come, what it could not read, and what an empty list means. */
import type { JSX } from "preact";
import type { SearchSummary } from "../../../src/services/search/types.ts";
import { plural, recentTime } from "../../lib/format.ts";
import type { Progress } from "../../lib/search.ts";
import { Empty, Meter, Notice } from "../../ui/layout.tsx";
import type { RecordQuery } from "./record-query.ts";
import type { Found } from "./use-records.ts";

const PARTITIONS_NAMED_MAX = 10;

const shareOf = ({ scannedOffsets, totalOffsets }: Progress): number =>
  totalOffsets === 0 ? 1 : scannedOffsets / totalOffsets;

/**
 * The size of an unread partition may be unknown, and so is the share then. Before its end a search has read records
 * beyond those that it has covered, and it counts bytes by whole batches, so neither figure goes with the share.
 */
export function scannedText(progress: Progress, hasUnread = false): string {
  const records = plural(progress.scannedRecords, "record");
  if (hasUnread) return records;
  const share = shareOf(progress);
  if (share > 0 && share < 0.01) return "under 1%";
  return share < 1 ? `${Math.floor(100 * share)}%` : `${records} (100%)`;
}

interface StatusProps {
  readonly query: RecordQuery;
  readonly found: Found & { stop(): void };
  readonly isLive: boolean;
}

export function SearchStatus({ query, found, isLive, isStale }: StatusProps & { isStale?: boolean }): JSX.Element {
  const { records, progress, summary, isRunning, error, timeMs } = found;
  const isStopped = !isRunning && summary === null && error === null;
  const first = found.isAsReceived ? "last received" : query.isNewestFirst ? "newest" : "oldest";
  const parts = [
    isLive && (isStale ? "Waiting for the node" : found.isTailing ? "Following the topic" : "Not connected"),
    progress !== null && `${plural(records.length, "record")}, ${first} first`,
    progress !== null &&
      (query.isFiltered || isStopped) &&
      `${isStopped ? "stopped after" : "searched"} ${scannedText(progress, Boolean(summary?.unread.length))}`,
  ];
  return (
    <div class="row search-status" aria-busy={isRunning}>
      <span class="muted">{parts.filter(Boolean).join(" · ")}</span>
      {!isLive && !isRunning && timeMs !== undefined && <span class="muted">as of {recentTime(timeMs)}</span>}
      {isRunning && progress !== null && (
        <>
          <Meter share={shareOf(progress)} />
          <button type="button" onClick={found.stop}>
            Stop
          </button>
        </>
      )}
    </div>
  );
}

export function SearchProblems({ summary: { unread, skipped, failed } }: { summary: SearchSummary }): JSX.Element {
  const names = unread.slice(0, PARTITIONS_NAMED_MAX).map(({ partition }) => partition);
  const more = unread.length > names.length ? ` and ${unread.length - names.length} more` : "";
  return (
    <>
      {unread.length > 0 && (
        <Notice tone="warn" title="Incomplete.">
          {unread.length === 1 ? "Partition" : "Partitions"} {names.join(", ")}
          {more} could not be read. {unread[0]?.message}
        </Notice>
      )}
      {skipped !== null && (
        <Notice tone="warn" title={`${plural(skipped.records, "record")} skipped.`}>
          {skipped.reason}
        </Notice>
      )}
      {failed !== null && (
        <Notice tone="warn" title={`The expression has no result for ${plural(failed.records, "record")}.`}>
          {failed.reason}
        </Notice>
      )}
    </>
  );
}

/** "No records match" is said only when every record has been read. */
export function NothingFound({ query, found: { summary, isRunning, error }, isLive }: StatusProps): JSX.Element | null {
  if (isLive) return <Empty title="Waiting for records…" />;
  if (isRunning) return <Empty title={query.isFiltered ? "Searching…" : "Loading…"} />;
  if (error !== null) return null;
  if (summary?.stopped !== "end") return <Empty title="No match in what was read">Other records may match.</Empty>;
  if (query.startsInside) return <Empty title={`No ${query.isBackward ? "earlier" : "later"} records match`} />;
  if (query.filters.isolation !== "read_committed") return <Empty title="No records match" />;
  return <Empty title="No committed records match">The search ends at the first open transaction.</Empty>;
}
