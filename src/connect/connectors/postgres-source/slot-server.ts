/** Whether the server and its slot can go on at the offset, also after a failover. */
import { randomBytes } from "node:crypto";
import type { Client } from "pg";
import type { SourceMap } from "../../api/records.ts";
import { sqlState } from "../postgres/connection.ts";
import type { Query } from "./events/catalog.ts";
import { formatLsn } from "./lsn.ts";
import { hasFailoverSlot, parseOffset, withFailoverSlot } from "./offset.ts";
import { publishedTables } from "./publication.ts";
import { checkStandby, checkWalLevel } from "./server-check.ts";
import type { Config } from "./settings.ts";
import { createSlot, dropSlot, readSlot, readWalEnd, type Slot } from "./slot.ts";
import { divergence, readTimeline, wasReadFromPrimary, withTimeline } from "./timeline.ts";

/**
 * What a standby responds to things that only a primary can do: to write, to decode before PostgreSQL 16, and to use
 * or drop a synchronized slot.
 */
const NEEDS_PRIMARY = ["25006", "0A000", "55000"];

/** The server can no longer send the changes that follow the offset. */
export class PositionLostError extends Error {
  readonly reason: string;

  constructor(reason: string) {
    super(
      `${reason}, so changes may be missing. To start again with a snapshot, set snapshot.mode=when_needed, ` +
        "or stop the connector, drop its slot and reset its offsets. The offsets store the renames of masked and " +
        "excluded columns, so add the new names to those settings before a reset.",
    );
    this.reason = reason;
  }
}

export const recoversWithSnapshot = (config: Config): boolean =>
  config["snapshot.mode"] === "when_needed" || config["snapshot.mode"] === "always";

export class SlotServer {
  private readonly config: Config;
  private readonly query: Query;
  private readonly logInfo: (message: string) => void;
  /** Of the server that the capture is connected to. */
  private timeline: string | null = null;
  /** The server was a standby when this attempt began. */
  private isStandby = false;
  private isSlotSynced = false;
  private isFailoverSlot = false;

  constructor(config: Config, query: Query, logInfo: (message: string) => void) {
    this.config = config;
    this.query = query;
    this.logInfo = logInfo;
  }

  /** Takes the stored offset. */
  restore(offset: SourceMap | null): void {
    this.isFailoverSlot = hasFailoverSlot(offset);
  }

  /** Adds what a later attempt needs to know of this server and its slot. */
  stamped(offset: SourceMap): SourceMap {
    return withFailoverSlot(withTimeline(offset, this.timeline), this.isFailoverSlot);
  }

  /**
   * In a failover, the connector can reach a standby just before its promotion. That standby may not have replayed
   * all of its log yet, and cannot use the primary's slot, so it does not show that the position is lost.
   */
  needsPromotion(error: Error, offset: SourceMap | null): boolean {
    // A source that has read nothing yet is not in a failover, unless its slot was made for one.
    if (!this.isStandby || (offset === null && !this.isSlotSynced)) return false;
    if (error instanceof PositionLostError) return this.isSlotSynced || wasReadFromPrimary(offset);
    return NEEDS_PRIMARY.includes(sqlState(error) ?? "");
  }

  createSlot(replication: Client, isTemporary: boolean): ReturnType<typeof createSlot> {
    const name = isTemporary ? `odradek_snapshot_${randomBytes(8).toString("hex")}` : this.config["slot.name"];
    this.logInfo(`Creating replication slot ${name}; this waits for the open transactions to end`);
    if (isTemporary) return createSlot(replication, name, "temporary");
    return createSlot(replication, name, this.isFailoverSlot ? "failover" : "plain");
  }

  /** Returns the slot, or null if one must be created. Throws if the server cannot continue at the offset. */
  async checkPosition(replication: Client, offset: SourceMap | null): Promise<Slot | null> {
    const { "slot.name": name, "publication.name": publication, "database.dbname": database } = this.config;
    const { query } = this;
    if (offset === null) await checkStandby(query, this.config);
    await checkWalLevel(query);
    this.timeline = await readTimeline(replication, query);
    this.isStandby = this.timeline === null;
    const slot = await readSlot(query, name);
    this.isSlotSynced = slot?.isSynced ?? false;
    this.isFailoverSlot = slot?.isFailover ?? this.isFailoverSlot;
    if (slot !== null && (slot.plugin !== "pgoutput" || slot.database !== database)) {
      const kind = slot.plugin === null ? "a physical slot" : `for plugin ${slot.plugin} in database ${slot.database}`;
      throw new Error(`Replication slot ${name} is ${kind}, not for pgoutput in ${database}: set another slot.name`);
    }
    if (slot?.isInvalid) {
      if (offset !== null || !recoversWithSnapshot(this.config)) {
        throw new PositionLostError(`PostgreSQL invalidated replication slot ${name}`);
      }
      await dropSlot(replication, name);
      return null;
    }
    if (offset === null) return slot;
    if (slot === null) throw new PositionLostError(`Replication slot ${name} no longer exists`);
    if ((await publishedTables(query, publication)) === null) {
      throw new PositionLostError(`Publication ${publication} does not exist`);
    }
    const diverged = await divergence(replication, offset);
    if (diverged !== null) throw new PositionLostError(diverged);
    const { lsn } = parseOffset(offset);
    const end = await readWalEnd(replication);
    if (lsn <= end) return slot;
    throw new PositionLostError(`The offset ${formatLsn(lsn)} is beyond the end of the WAL, ${formatLsn(end)}`);
  }
}
