/** Turns the messages of one replication stream into records and offsets, without those that were read before. */
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import type { Batch } from "../change-capture/tables.ts";
import type { Relation } from "./events/catalog.ts";
import type { ChangePosition, Events, Row, TableEvents } from "./events/changes.ts";
import type { Lsn } from "./lsn.ts";
import { offsetAt, type PartialTransaction, parseOffset, withSnapshot } from "./offset.ts";
import type { Begin, LogicalMessage, Message, RowChange } from "./pgoutput.ts";

export interface StreamedTable {
  readonly events: TableEvents;
  isOutdatedBy(row: Row): boolean;
}

/** Returns null for a table that is not captured. `partitions`: the oids of those that its next change is of. */
export type Describe = (
  relation: Relation,
  txId: number | null,
  partitions: readonly number[],
) => Promise<StreamedTable | null>;

interface DescribedTable {
  readonly relation: Relation;
  readonly captured: StreamedTable | null;
  /** The transaction in which it was described. */
  readonly transaction: Begin | null;
}

export class ChangeReader {
  private readonly events: Events;
  private readonly describe: Describe;
  private readonly snapshotLsn: Lsn | null;
  private readonly tables = new Map<number, DescribedTable>();
  /** The Relation messages since the last change, by oid. */
  private readonly announced = new Map<number, Relation>();
  private offset: SourceMap;
  /** Every transaction that committed before it was read. */
  completeLsn: Lsn;
  private lastCommitLsn: Lsn | null;
  private transaction: Begin | null = null;
  private origin: { readonly name: string; readonly lsn: Lsn } | null = null;
  /** What was read of the first transaction before this stream started. */
  private partial: PartialTransaction | null;
  private changeLsn: Lsn = 0;
  private changesAtLsn = 0;
  private records: SourceRecord[] = [];
  private committedMicros: number | null = null;
  /** Whether all transactions before `snapshotLsn` were read. */
  hasReachedSnapshot = false;

  /** With `snapshotLsn`, it reads only what precedes that snapshot, and its offsets say that a snapshot is due. */
  constructor(events: Events, describe: Describe, offset: SourceMap, snapshotLsn: Lsn | null) {
    const point = parseOffset(offset);
    this.events = events;
    this.describe = describe;
    this.snapshotLsn = snapshotLsn;
    this.offset = snapshotLsn === null ? offset : withSnapshot(offset, false);
    this.completeLsn = point.lsn;
    this.lastCommitLsn = point.lastCommitLsn;
    this.partial = point.partial;
  }

  /** The records of one change are always in one batch. */
  async read(messages: readonly Message[]): Promise<Batch> {
    this.records = [];
    this.committedMicros = null;
    for (const message of messages) {
      const relation = message.type === "RELATION" ? message.relation : this.outdatedRelation(message);
      if (relation !== null) this.announced.set(relation.oid, relation);
      if (message.type === "RELATION") continue;
      if (this.announced.size > 0 && ("oid" in message || "oids" in message))
        await this.describeAnnounced("oid" in message ? [message.oid] : message.oids);
      if (this.followsSnapshot(message)) this.hasReachedSnapshot = true;
      else this.apply(message);
      if (this.hasReachedSnapshot) break;
    }
    return { records: this.records, offset: this.offset };
  }

  /** The age of the transaction that is being read or was in the last batch, or 0 if there is none. */
  lagMs(): number {
    const timeMicros = this.transaction?.timeMicros ?? this.committedMicros;
    return timeMicros === null ? 0 : Math.max(0, Math.round(Date.now() - timeMicros / 1000));
  }

  /**
   * Before a change that is published under the name of a partitioned table, the server also describes the partition.
   */
  private async describeAnnounced(changed: readonly number[]): Promise<void> {
    const partitions = [...this.announced.keys()].filter((oid) => !changed.includes(oid));
    for (const relation of changed.flatMap((oid) => this.announced.get(oid) ?? [])) {
      const captured = await this.describe(relation, this.transaction?.txId ?? null, partitions);
      this.tables.set(relation.oid, { relation, captured, transaction: this.transaction });
    }
    this.announced.clear();
  }

  /** A label that was since renamed stays unknown, so a table is described at most once in a transaction. */
  private outdatedRelation(message: Message): Relation | null {
    if (message.type !== "INSERT" && message.type !== "UPDATE") return null;
    const table = this.tables.get(message.oid);
    if (table === undefined || this.announced.has(message.oid) || table.transaction === this.transaction) return null;
    return table.captured?.isOutdatedBy(message.after as Row) ? table.relation : null;
  }

  private followsSnapshot(message: Exclude<Message, { type: "RELATION" }>): boolean {
    if (this.snapshotLsn === null || this.transaction !== null) return false;
    if (message.type === "MESSAGE") return message.lsn > this.snapshotLsn;
    return (message.type === "BEGIN" ? message.commitLsn : message.lsn) >= this.snapshotLsn;
  }

  private apply(message: Exclude<Message, { type: "RELATION" }>): void {
    switch (message.type) {
      case "BEGIN":
        this.begin(message);
        break;
      case "ORIGIN":
        this.origin = message;
        break;
      case "COMMIT":
        this.events.commit(this.records, this.complete(message.lsn));
        break;
      case "MESSAGE":
        this.logicalMessage(message);
        break;
      case "KEEPALIVE":
        // This moves the slot while only other tables or databases change.
        if (this.transaction === null && this.partial === null && message.lsn > this.completeLsn) {
          this.completeLsn = message.lsn;
          this.setOffset(offsetAt(message.lsn, Date.now() * 1000));
        }
        break;
      case "TRUNCATE":
        for (const oid of message.oids) {
          const isNew = this.countChange(message.lsn);
          const position = this.advance("TRUNCATE", message.lsn, isNew);
          this.table(oid)?.truncate(this.output(isNew), position);
        }
        break;
      default:
        this.rowChange(message);
    }
  }

  private begin(begin: Begin): void {
    if (this.partial?.txId !== begin.txId) this.partial = null;
    this.transaction = begin;
    this.origin = null;
    this.changeLsn = 0;
    this.changesAtLsn = 0;
    const isNew = this.partial === null;
    this.events.begin(this.output(isNew), this.advance("BEGIN", begin.lsn, isNew));
  }

  private rowChange({ type, lsn, oid, before, after }: RowChange): void {
    const isNew = this.countChange(lsn);
    const position = this.advance(type, lsn, isNew);
    const table = this.table(oid);
    if (table === null) return;
    if (type === "INSERT") table.insert(this.output(isNew), after as Row, position);
    else if (type === "UPDATE") table.update(this.output(isNew), before, after as Row, position);
    else table.delete(this.output(isNew), before as Row, position);
  }

  private logicalMessage({ lsn, isTransactional, prefix, content }: LogicalMessage): void {
    const isNew = !isTransactional || this.partial === null || lsn > this.partial.lsn;
    const position = isTransactional ? this.advance("MESSAGE", lsn, isNew) : this.complete(lsn);
    this.events.message(this.output(isNew), prefix, content, position);
  }

  /** Changes that were read before still pass through the events, which number the changes of a transaction. */
  private output(isNew: boolean): SourceRecord[] {
    return isNew ? this.records : [];
  }

  private table(oid: number): TableEvents | null {
    const table = this.tables.get(oid);
    if (table === undefined) throw new Error(`PostgreSQL sent a change of table ${oid} without describing the table`);
    return table.captured?.events ?? null;
  }

  /** Returns false for a change that was read before. */
  private countChange(lsn: Lsn): boolean {
    this.changesAtLsn = lsn === this.changeLsn ? this.changesAtLsn + 1 : 1;
    this.changeLsn = lsn;
    const { partial } = this;
    return partial === null || lsn > partial.lsn || (lsn === partial.lsn && this.changesAtLsn > partial.changes);
  }

  private advance(messageType: string, lsn: Lsn, isNew: boolean): ChangePosition {
    if (this.transaction === null) throw new Error(`PostgreSQL sent ${messageType} outside a transaction`);
    const { txId, timeMicros } = this.transaction;
    const offsetBefore = this.offset;
    if (isNew) {
      this.setOffset({
        lsn_proc: lsn,
        messageType,
        lsn_commit: this.completeLsn,
        lsn,
        txId,
        ts_usec: timeMicros,
        lsn_events_processed: this.changesAtLsn,
      });
    }
    const { offset, lastCommitLsn, origin } = this;
    return { offset, offsetBefore, lsn, lastCommitLsn, txId, timeMicros, snapshot: "false", origin };
  }

  /** Ends a transaction, or passes a message that is outside any. */
  private complete(lsn: Lsn): ChangePosition {
    const { txId, timeMicros } = this.transaction ?? { txId: null, timeMicros: Date.now() * 1000 };
    const offsetBefore = this.offset;
    this.committedMicros = timeMicros;
    this.transaction = null;
    this.partial = null;
    this.completeLsn = lsn;
    this.lastCommitLsn = lsn;
    this.setOffset(offsetAt(lsn, timeMicros));
    return { offset: this.offset, offsetBefore, lsn, lastCommitLsn: lsn, txId, timeMicros, snapshot: "false" };
  }

  private setOffset(offset: SourceMap): void {
    this.offset = this.snapshotLsn === null ? offset : withSnapshot(offset, false);
  }
}
