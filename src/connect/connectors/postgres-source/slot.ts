/** The replication slot: its state, and its creation. */
import type { Client } from "pg";
import { quoteIdentifier, quoteLiteral } from "../postgres/identifiers.ts";
import type { Query } from "./events/catalog.ts";
import { type Lsn, parseLsn } from "./lsn.ts";

export interface Slot {
  readonly plugin: string | null;
  readonly database: string | null;
  /** Null while the slot is being created. */
  readonly confirmedLsn: Lsn | null;
  /** The server has removed WAL or catalog rows that the slot needs. */
  readonly isInvalid: boolean;
  /** Standbys synchronize it, so that it survives a failover. */
  readonly isFailover: boolean;
  /** It was synchronized from a primary. It cannot be used before its server is promoted. */
  readonly isSynced: boolean;
  /** The WAL that the server keeps for the slot. */
  readonly retainedBytes: number;
  /** The WAL after the confirmed position. */
  readonly lagBytes: number;
  /** How much more WAL can be written before the slot is invalidated, or null without `max_slot_wal_keep_size`. */
  readonly safeBytes: number | null;
}

export const WAL_END_SQL = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END";

/** `to_jsonb` reads columns that older servers lack. */
const slotSql = (name: string): string => `
  SELECT s.plugin, s.database, s.confirmed_flush_lsn,
    j->>'wal_status' = 'lost' OR j->>'conflicting' = 'true' OR j->>'invalidation_reason' IS NOT NULL,
    wal_end - s.restart_lsn, wal_end - s.confirmed_flush_lsn, j->>'safe_wal_size', j->>'failover', j->>'synced'
  FROM pg_catalog.pg_replication_slots s, to_jsonb(s) j,
    (SELECT ${WAL_END_SQL} AS wal_end) w
  WHERE s.slot_name = ${quoteLiteral(name)}`;

export async function readSlot(query: Query, name: string): Promise<Slot | null> {
  const [row] = await query(slotSql(name));
  if (row === undefined) return null;
  const [plugin = null, database = null, confirmed, invalid, retained, lag, safe, failover, synced] = row;
  return {
    plugin,
    database,
    confirmedLsn: confirmed ? parseLsn(confirmed) : null,
    isInvalid: invalid === "t",
    isFailover: failover === "true",
    isSynced: synced === "true",
    retainedBytes: Number(retained),
    lagBytes: Number(lag),
    safeBytes: safe ? Number(safe) : null,
  };
}

export interface CreatedSlot {
  /** The snapshot sees exactly the transactions that committed before it. */
  readonly lsn: Lsn;
  /** Valid until the connection's next command. */
  readonly snapshotName: string;
}

/** A temporary slot is dropped with its connection. A failover slot needs PostgreSQL 17. */
const SLOT_CLAUSES = {
  plain: "LOGICAL pgoutput EXPORT_SNAPSHOT",
  temporary: "TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
  failover: "LOGICAL pgoutput (SNAPSHOT 'export', FAILOVER true)",
} as const;

/** Waits for the transactions that are writing to end. */
export async function createSlot(
  replication: Client,
  name: string,
  kind: keyof typeof SLOT_CLAUSES,
): Promise<CreatedSlot> {
  const { rows } = await replication.query(`CREATE_REPLICATION_SLOT ${quoteIdentifier(name)} ${SLOT_CLAUSES[kind]}`);
  return { lsn: parseLsn(rows[0].consistent_point), snapshotName: rows[0].snapshot_name };
}

/** Fails if the slot is in use. */
export async function dropSlot(replication: Client, name: string): Promise<void> {
  await replication.query(`DROP_REPLICATION_SLOT ${quoteIdentifier(name)}`);
}

/** The end of the WAL that the server can send. */
export async function readWalEnd(replication: Client): Promise<Lsn> {
  return parseLsn((await replication.query("IDENTIFY_SYSTEM")).rows[0].xlogpos);
}

const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 1024 ** 2)} MiB`;

export function slotWarning(name: string, slot: Slot, limitBytes: number): string | null {
  if (slot.isInvalid) return `Replication slot ${name} was invalidated`;
  const retains = `Replication slot ${name} retains ${mebibytes(slot.retainedBytes)} of WAL`;
  if (slot.safeBytes !== null && slot.safeBytes < slot.retainedBytes) {
    return `${retains}, and will be invalidated after ${mebibytes(Math.max(0, slot.safeBytes))} more`;
  }
  if (slot.retainedBytes <= limitBytes) return null;
  const cause = slot.lagBytes * 2 > slot.retainedBytes ? "the connector is behind or paused" : "a long transaction";
  return `${retains} on the database's disk; likely cause: ${cause}`;
}
