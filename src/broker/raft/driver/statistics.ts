/** The rates and latencies of a Raft replica, taken from its state transitions. As Kafka's KafkaRaftMetrics. */
import { RecentValues } from "../../../../base/recent-values.ts";
import type { RaftEvent, RaftState } from "../state.ts";

/** A leader without a majority resigns after seconds. Until then, appends beyond this many are not timed. */
const UNCOMMITTED_MAX = 1_000;

export class RaftStatistics {
  readonly appendedRecords = new RecentValues();
  readonly fetchedRecords = new RecentValues();
  /** From the leader's append until the high watermark has passed it. */
  readonly commitMs = new RecentValues();
  /** From this replica's first request for votes until a leader is known. */
  readonly electionMs = new RecentValues();
  private uncommitted: { readonly endOffset: number; readonly appendedMs: number }[] = [];
  private electionStartMs: number | null = null;

  stepped(before: RaftState, event: RaftEvent, after: RaftState, nowMs: number): void {
    const records = after.log.offset - before.log.offset;
    if (event.type === "replicated" && records > 0) this.fetchedRecords.record(records, nowMs);
    this.timeElection(after, nowMs);
    if (after.role.name !== "leader") {
      this.uncommitted.length = 0;
      return;
    }
    if (event.type === "append" && records > 0) {
      this.appendedRecords.record(records, nowMs);
      const append = { endOffset: after.log.offset, appendedMs: nowMs };
      if (this.uncommitted.length < UNCOMMITTED_MAX) this.uncommitted.push(append);
    }
    while (this.uncommitted[0] !== undefined && this.uncommitted[0].endOffset <= (after.highWatermark ?? 0)) {
      this.commitMs.record(nowMs - this.uncommitted[0].appendedMs, nowMs);
      this.uncommitted.shift();
    }
  }

  private timeElection({ role: { name } }: RaftState, nowMs: number): void {
    if (name === "prospective" || name === "candidate") this.electionStartMs ??= nowMs;
    else if (this.electionStartMs !== null && (name === "leader" || name === "follower")) {
      this.electionMs.record(nowMs - this.electionStartMs, nowMs);
      this.electionStartMs = null;
    }
  }
}
