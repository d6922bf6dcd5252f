/**
 * A standby that is promoted starts a new timeline, and writes its own changes at the LSNs that it had not received.
 * So an offset has the timeline of its LSN, and is valid on a later one only up to where that one branched off.
 */
import type { Client } from "pg";
import type { SourceMap } from "../../api/records.ts";
import type { Query } from "./events/catalog.ts";
import { formatLsn, parseLsn } from "./lsn.ts";
import { parseOffset } from "./offset.ts";

/** The server's system identifier and timeline. Null on a standby, whose timeline can change during a stream. */
export async function readTimeline(replication: Client, query: Query): Promise<string | null> {
  if ((await query("SELECT pg_is_in_recovery()"))[0]?.[0] === "t") return null;
  const { systemid, timeline } = (await replication.query("IDENTIFY_SYSTEM")).rows[0];
  return `${systemid}/${timeline}`;
}

export const wasReadFromPrimary = (offset: SourceMap | null): boolean => typeof offset?.odradek_timeline === "string";

export function withTimeline(offset: SourceMap, timeline: string | null): SourceMap {
  if ((offset.odradek_timeline ?? null) === timeline) return offset;
  const { odradek_timeline: _, ...rest } = offset;
  return timeline === null ? rest : { ...rest, odradek_timeline: timeline };
}

/** Says which changes of the offset the server lacks, or returns null. */
export async function divergence(replication: Client, offset: SourceMap): Promise<string | null> {
  const [storedSystem, stored] = String(offset.odradek_timeline ?? "").split("/");
  const { systemid, timeline } = (await replication.query("IDENTIFY_SYSTEM")).rows[0];
  // pg_upgrade keeps the slots under a new identifier.
  if (storedSystem !== systemid || stored === String(timeline)) return null;
  const history = Number(timeline) > 1 ? await replication.query(`TIMELINE_HISTORY ${Number(timeline)}`) : null;
  const lines = String(history?.rows[0].content ?? "").split("\n");
  const [, branch] = lines.map((line) => line.split("\t")).find(([parent]) => parent === stored) ?? [];
  if (branch === undefined) return `The server's timeline ${timeline} does not descend from the offset's, ${stored}`;
  const { lsn, partial } = parseOffset(offset);
  const read = partial !== null && partial.lsn > lsn ? partial.lsn : lsn;
  if (read <= parseLsn(branch)) return null;
  return `The server's timeline ${timeline} branched off at ${branch}, before the offset ${formatLsn(read)}, as after a failover to a standby that was behind. The topics may have changes that the tables lack`;
}
