/** Turns the events of one binlog stream into records and offsets, without the changes that were read before. */

import { assert } from "../../../../base/assert.ts";
import type { SourceRecord } from "../../api/records.ts";
import type { IncrementalSnapshots } from "../change-capture/incremental-snapshots.ts";
import type { Rereads } from "../change-capture/rereads.ts";
import { qualifiedName, type TableName } from "../change-capture/table-filter.ts";
import type { TableStates } from "../change-capture/table-states.ts";
import type { Batch } from "../change-capture/tables.ts";
import { CommittedEvents } from "./binlog/committed-events.ts";
import { Cursor } from "./binlog/cursor.ts";
import {
  type BinlogEvent,
  comparePlaces,
  EventType,
  endOf,
  isKnownType,
  isQuery,
  isStreamEvent,
  type Place,
  placeText,
  type Query,
  readQuery,
  readRotate,
  readTransactionStart,
  serverVersionOf,
  startsTransaction,
  unpack,
  type XaCommand,
  xaCommandOf,
} from "./binlog/events.ts";
import { openRows, ROW_EVENTS, type RowEventKind, tableIdOf } from "./binlog/row-events.ts";
import { readTableName } from "./binlog/table-map.ts";
import type { Cascade, Cascades } from "./cascades.ts";
import { followColumns, seeDefinitions } from "./column-lineage.ts";
import { Gaps } from "./gaps.ts";
import { Migrations } from "./migrations.ts";
import type { ChangedKeys } from "./parent-keys.ts";
import { isChange, isOnePhase, type Prepared, PreparedTransactions } from "./prepared-transactions.ts";
import { scanFrom, statementOf } from "./scan.ts";
import { type SchemaHistory, UnknownDefinitionError } from "./schema/history.ts";
import { checkRolledBack } from "./server-checks.ts";
import type { Session } from "./session.ts";
import type { BinlogPosition } from "./source-block.ts";
import type { StreamOffsets } from "./stream-offsets.ts";
import { type MappedTable, StreamedTables } from "./streamed-tables.ts";

interface Transaction {
  readonly gtid: string | null;
  readonly id: string;
  readonly hasNoEffect: boolean;
  /** False for a single statement, such as ALTER TABLE, which has no commit event. */
  hasBegun: boolean;
  thread: number | null;
  /** While the changes of an XA transaction are being read, and are not yet committed. */
  xa: (Prepared & { xid: string }) | null;
}

/** Events that stand in the place of one: those of a compressed transaction, or of an XA transaction that commits. */
type Nested = AsyncIterable<readonly BinlogEvent[]>;

export interface ReaderParts {
  readonly session: Session;
  readonly history: SchemaHistory;
  readonly offsets: StreamOffsets;
  readonly snapshots: IncrementalSnapshots<BinlogPosition>;
  readonly rereads: Rereads<BinlogPosition>;
  readonly states: TableStates;
  readonly cascades: Cascades;
  /** See `guardTopics`. */
  checkTopic(table: TableName): Promise<void>;
}

export class ChangeReader {
  /** Counts the statements that have changed the definition of a captured table. */
  schemaChanges = 0;
  readonly #session: Session;
  readonly #history: SchemaHistory;
  readonly #offsets: StreamOffsets;
  readonly #tables: StreamedTables;
  readonly #gaps: Gaps;
  readonly #migrations: Migrations;
  readonly #prepared: PreparedTransactions;
  readonly #committed = new CommittedEvents((from) => scanFrom(this.#session, from));
  readonly #mapped = new Map<number, MappedTable>();
  readonly #cascades: Cascades;
  /** By the id of a mapped table: the keys that pass its changes on to captured tables. */
  readonly #below = new Map<number, { cascades: readonly Cascade[]; changedKeys: ChangedKeys | null }>();
  #records: SourceRecord[] = [];
  /** The event of the stream that is being read. Nested events have its place. */
  #event!: BinlogEvent;
  /** All events before it have given their records. */
  #passed: Place | null = null;
  #isPrepared = false;
  #serverId = 0;
  #timeMicros = 0;
  #transaction: Transaction | null = null;

  constructor({ session, history, offsets, snapshots, rereads, states, checkTopic, cascades }: ReaderParts) {
    this.#cascades = cascades;
    this.#session = session;
    this.#history = history;
    this.#offsets = offsets;
    this.#tables = new StreamedTables(session, history, snapshots, rereads, checkTopic);
    this.#migrations = new Migrations(session.filter, history, states);
    this.#passed = offsets.knownStart;
    this.#gaps = new Gaps(session, history, states);
    this.#prepared = new PreparedTransactions(session);
  }

  hasPassed(place: Place): boolean {
    return this.#passed !== null && comparePlaces(this.#passed, place) >= 0;
  }

  /** Yields at least one batch. The records of one event with rows are always in one. */
  async *read(events: readonly BinlogEvent[]): AsyncGenerator<Batch> {
    yield* this.#consume(await this.#committed.pass(events), false);
    const batch = this.#takeBatch();
    const lagMs = batch.records.length === 0 && this.#transaction === null ? 0 : Date.now() - this.#timeMicros / 1000;
    this.#session.context.setMetric("MilliSecondsBehindSource", Math.max(0, Math.round(lagMs)));
    yield batch;
  }

  async *#consume(events: readonly BinlogEvent[], areNested: boolean): AsyncGenerator<Batch> {
    for (const event of events) {
      if (!areNested) this.#enter(event);
      if (!this.#isPrepared) await this.#prepareHistory(event);
      const pending = this.#apply(event);
      const nested = pending instanceof Promise ? await pending : pending;
      if (nested) for await (const inner of nested) yield* this.#consume(inner, true);
      // The events that the server makes up for the stream have no place.
      if (!areNested && event.end > 0 && event.file !== "") this.#passed = endOf(event);
      if (this.#records.length >= this.#session.config["max.batch.size"]) yield this.#takeBatch();
    }
  }

  #takeBatch(): Batch {
    const records = this.#records;
    this.#records = [];
    return { records, offset: this.#offsets.current };
  }

  #enter(event: BinlogEvent): void {
    this.#event = event;
    if (!isStreamEvent(event.type)) this.#offsets.enter(event);
    if (this.#transaction !== null) return;
    this.#timeMicros = event.seconds * 1e6 || this.#timeMicros;
    this.#serverId = event.serverId;
  }

  /** A stream that starts at GTIDs learns its place in the files only from its first transaction or heartbeat. */
  async #prepareHistory(event: BinlogEvent): Promise<void> {
    const place =
      this.#offsets.knownStart ??
      (event.type === EventType.HEARTBEAT || event.type === EventType.TORN
        ? endOf(event)
        : startsTransaction(event.type)
          ? event
          : null);
    if (place === null) return;
    await this.#history.prepare({ file: place.file, pos: place.pos });
    seeDefinitions(this.#session.events.hooks.hidden, this.#history);
    this.#offsets.setDefinitions(this.#history.text);
    this.#isPrepared = true;
  }

  #apply(event: BinlogEvent): Promise<Nested | undefined> | Nested | undefined {
    const { type } = event;
    const [kind, xa] = [ROW_EVENTS.get(type), this.#transaction?.xa];
    if (xa && isChange(event)) this.#prepared.hold(xa, event);
    else if (kind !== undefined) this.#rows(event, kind);
    else if (type === EventType.TABLE_MAP) return this.#tableMap(event);
    else if (isQuery(type)) return this.#query(readQuery(event));
    else if (type === EventType.XID) this.#commit();
    else if (startsTransaction(type)) this.#start(event);
    else if (type === EventType.PAYLOAD) return unpack(event);
    else if (type === EventType.XA_PREPARE) return this.#xaPrepare(event);
    else if (type === EventType.ROTATE) this.#rotate(event);
    else if (type === EventType.FORMAT) this.#fileOpened(event);
    else if (type === EventType.INCIDENT) this.#incident();
    else if (type === EventType.TORN) return this.#torn(event);
    else if (!isKnownType(type)) {
      // MariaDB 12.3 splits a row into events of the type 172 if it exceeds binlog_row_event_fragment_threshold.
      this.#gaps.lose(`The event at ${placeText(this.#event)} has the unknown type ${type}, and may be a change`);
    }
    return undefined;
  }

  async #torn(place: Place): Promise<undefined> {
    const { context, server } = this.#session;
    await checkRolledBack(this.#session, place);
    const crash = `The server crashed while it logged the transaction at ${placeText(place)}`;
    if (server.variables.get("sync_binlog") === "1") context.log("info", `${crash}, and has rolled it back`);
    else this.#gaps.outdate(`${crash}. Without sync_binlog=1, a power loss can also remove committed changes there`);
  }

  #rotate({ body }: BinlogEvent): void {
    assert(this.#transaction === null, "A transaction that gives records ends in its file");
    this.#mapped.clear();
    this.#offsets.rotate(readRotate(body), this.#timeMicros);
  }

  #fileOpened(format: BinlogEvent): void {
    this.#offsets.fileOpened(format);
    this.#tables.fileOpened(serverVersionOf(format));
  }

  #incident(): void {
    this.#gaps.lose(`The server logged an incident at ${placeText(this.#event)}, after which a change is missing`);
    if (this.#transaction?.hasBegun === false) this.#commit();
  }

  #start(event: BinlogEvent): void {
    const { gtid, commitMicros, begins, hasNoEffect } = readTransactionStart(event);
    this.#timeMicros = commitMicros ?? this.#timeMicros;
    const transaction = this.#open(gtid, hasNoEffect);
    if (begins === "plain") this.#begin(transaction);
    else if (begins === "xa") this.#xaStart(transaction);
  }

  #open(gtid: string | null, hasNoEffect = false): Transaction {
    this.#offsets.open(gtid, this.#timeMicros);
    const { file, pos } = this.#event;
    const id = gtid ?? `file=${file},pos=${pos}`;
    this.#transaction = { gtid, id, hasNoEffect, hasBegun: false, thread: null, xa: null };
    return this.#transaction;
  }

  #begin(transaction: Transaction): void {
    if (transaction.hasBegun) return;
    transaction.hasBegun = true;
    const { events } = this.#session;
    const isNew = this.#offsets.begin(events.transactions !== null);
    if (events.transactions !== null) events.begin(isNew ? this.#records : [], this.#position(0));
  }

  #commit(): void {
    const transaction = this.#transaction;
    if (transaction === null) throw this.#insideTransaction();
    this.#offsets.commit(this.#history.text, this.#timeMicros);
    if (transaction.hasBegun) this.#session.events.commit(this.#records, this.#position(0));
    this.#transaction = null;
    this.#mapped.clear();
    this.#below.clear();
  }

  #query(query: Query): Promise<Nested | undefined> | undefined {
    // Debezium's offsets are at a BEGIN, after the GTID.
    const transaction = this.#transaction ?? this.#open(null);
    const word = query.sql.length <= "ROLLBACK".length ? query.sql.toString() : "";
    if (word === "BEGIN") {
      transaction.thread = query.thread;
      this.#begin(transaction);
    } else if (word === "COMMIT" || word === "ROLLBACK") this.#commit();
    else {
      const command = xaCommandOf(query);
      return command === null ? this.#statement(query, transaction) : this.#xaCommand(command, query, transaction);
    }
    return undefined;
  }

  async #statement(query: Query, transaction: Transaction): Promise<undefined> {
    const statement = transaction.hasNoEffect ? null : await statementOf(this.#session, query);
    if (statement?.kind === "schema") {
      followColumns(this.#session.events.hooks.hidden, statement.changes);
      this.#cascades.migrated(statement, endOf(this.#event), (table) => this.#session.filter.captures(table));
      const serverCharset = this.#session.server.charsets.get(query.serverCollation)?.name;
      const follow = (): Promise<TableName[]> =>
        this.#history.follow(statement.changes, serverCharset, endOf(this.#event));
      for (const table of await this.#migrations.around(statement, follow)) {
        this.#tables.changed(table);
        this.schemaChanges++;
      }
      // The rows of a CREATE TABLE ... SELECT follow.
      if (query.sql.toString().endsWith(" START TRANSACTION")) this.#begin(transaction);
    } else if (statement?.kind === "truncate") await this.#truncate(statement.table);
    else if (statement?.kind === "write") await this.#gaps.statement(statement.targets, this.#event);
    else if (statement?.kind === "partialRollback") {
      const place = placeText(this.#event);
      const tables = [...this.#mapped.values()].flatMap((each) =>
        each && "events" in each ? each.events.description : [],
      );
      this.#gaps.outdate(`Changes before ${place} were rolled back after they were logged`, tables);
    } else if (statement?.kind === "unrecognized")
      this.#gaps.outdate(`The statement at ${placeText(this.#event)} is not known to leave the rows alone`);
    if (!transaction.hasBegun) this.#commit();
  }

  async #truncate(name: TableName): Promise<void> {
    const table = await this.#tables.named(name);
    if (table === null) return;
    const isNew = this.#offsets.advance();
    table.truncate(isNew ? this.#records : [], this.#position(0));
  }

  #xaStart(transaction: Transaction): void {
    const { file, pos } = this.#event;
    transaction.xa ??= { xid: "", start: { file, pos }, events: [], bytes: 0 };
  }

  async #xaCommand({ verb, xid }: XaCommand, query: Query, transaction: Transaction): Promise<Nested | undefined> {
    transaction.thread = query.thread;
    if (verb === "COMMIT") return this.#xaCommit(xid, transaction);
    if (verb === "ROLLBACK") {
      this.#prepared.remove(xid);
      this.#commit();
    } else if (verb === "START") this.#xaStart(transaction);
    else if (transaction.xa !== null) transaction.xa.xid = xid;
    return undefined;
  }

  #xaPrepare(event: BinlogEvent): Nested | undefined {
    const transaction = this.#transaction;
    if (!transaction?.xa) throw this.#insideTransaction();
    const { xa } = transaction;
    transaction.xa = null;
    this.#prepared.add(xa.xid, xa);
    if (isOnePhase(event)) return this.#xaCommit(xa.xid, transaction, true);
    this.#commit();
    return undefined;
  }

  async *#xaCommit(xid: string, transaction: Transaction, isOwnPrepare = false): Nested {
    const { file, pos, end } = this.#event;
    const changes = await this.#prepared.take(xid, { file, pos: isOwnPrepare ? end : pos });
    this.#begin(transaction);
    if (changes !== null) yield* changes;
    else {
      const place = placeText(this.#event);
      this.#gaps.lose(`The XA transaction ${xid} commits at ${place}, but the binlog no longer has its changes`);
    }
    this.#commit();
  }

  #tableMap(event: BinlogEvent): Promise<undefined> | undefined {
    const below = this.#cascades.isEmpty ? [] : this.#cascades.below(readTableName(new Cursor(event.body)));
    return below.length === 0 ? this.#map(event) : this.#mapParent(event, below);
  }

  async #mapParent(event: BinlogEvent, cascades: readonly Cascade[]): Promise<undefined> {
    await this.#map(event);
    const keys = [...new Set(cascades.flatMap(({ followedColumns }) => followedColumns))];
    const changedKeys = keys.length === 0 ? null : await this.#tables.comparerOf(event.body, endOf(this.#event), keys);
    this.#below.set(tableIdOf(event), { cascades, changedKeys });
  }

  #map(event: BinlogEvent): Promise<undefined> | undefined {
    const table = this.#tables.of(event.body, endOf(this.#event));
    if (table instanceof Promise) return table.then((described) => void this.#mapped.set(tableIdOf(event), described));
    this.#mapped.set(tableIdOf(event), table);
    return undefined;
  }

  #rows(event: BinlogEvent, kind: RowEventKind): void {
    const table = this.#mapped.get(tableIdOf(event));
    const below = this.#below.get(tableIdOf(event));
    if (below && kind.operation === "delete") this.#cascades.deleted(below.cascades);
    else if (below?.changedKeys && kind.operation === "update")
      this.#cascades.updated(below.cascades, below.changedKeys(event, kind));
    if (table === null) return;
    if (table === undefined || this.#transaction === null) throw this.#insideTransaction();
    if (table instanceof UnknownDefinitionError) {
      this.#gaps.drop(table.message, [table.table]);
      return;
    }
    const { layout, events } = table;
    const rows = openRows(event, kind, layout.columns.length);
    if (rows === null) {
      this.#gaps.lose(
        `The change of ${qualifiedName(events.description)} at ${placeText(this.#event)} lacks values: every session needs binlog_row_image=FULL`,
        [events.description],
      );
      return;
    }
    for (let index = 0; !rows.isAtEnd; index++) {
      // Changes that were read before still pass through the events, which number the changes of a transaction.
      const out = this.#offsets.advance() ? this.#records : [];
      const position = this.#position(index);
      const row = layout.read(rows, position);
      if (kind.operation === "insert") events.insert(out, row, position);
      else if (kind.operation === "delete") events.delete(out, row, position);
      else {
        const after = kind.isPartial ? layout.readPartial(rows, position, row) : layout.read(rows, position);
        events.update(out, row, after, position);
      }
    }
  }

  #insideTransaction(): Error {
    return new Error(`The offset is in the middle of a transaction, at ${placeText(this.#event)}`);
  }

  #position(row: number): BinlogPosition {
    assert(this.#transaction !== null, "A change is inside a transaction");
    const { gtid, id, thread, hasBegun } = this.#transaction;
    return {
      offset: this.#offsets.current,
      offsetBefore: this.#offsets.previous,
      timeMicros: this.#timeMicros,
      snapshot: "false",
      serverId: this.#serverId,
      gtid,
      file: this.#event.file,
      pos: this.#event.pos,
      row,
      thread,
      transactionId: hasBegun ? id : null,
    };
  }
}
