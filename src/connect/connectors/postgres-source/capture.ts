/** Connects, takes the snapshot if one is due, and streams. After a failure it starts again at its last batch. */

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import type { SourceTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import { queueLimits } from "../change-capture/capture-settings.ts";
import { IncrementalSnapshots } from "../change-capture/incremental-snapshots.ts";
import { followLists } from "../change-capture/list-changes.ts";
import { guardTopics, refuseSharedTopics } from "../change-capture/names.ts";
import { PacedReadings } from "../change-capture/paced-readings.ts";
import { afterLostPosition } from "../change-capture/reading-state.ts";
import { Reconnects, runHeartbeatAction } from "../change-capture/reconnects.ts";
import { Rereads } from "../change-capture/rereads.ts";
import type { TableFilter } from "../change-capture/table-filter.ts";
import { LACKS_LARGE_VALUES, TableStates } from "../change-capture/table-states.ts";
import type { Batch } from "../change-capture/tables.ts";
import { destroy, disconnect, isTransient, sqlState } from "../postgres/connection.ts";
import { ChangeReader, type Describe } from "./change-reader.ts";
import { chunkSource, isReadOnly, writersOf } from "./chunks.ts";
import { Database, queryOn } from "./database.ts";
import { followingKey } from "./deferred-keys.ts";
import { commitStateOf, describeRelation, hasColumnsOf, loadTypes, type Table } from "./events/catalog.ts";
import type { Events, Row, TableEvents } from "./events/changes.ts";
import { newLabelTest } from "./events/description.ts";
import { createEvents } from "./events/events.ts";
import { formatLsn, type Lsn, parseLsn } from "./lsn.ts";
import { MigrationWatch, SHAPES, walEnd } from "./migration-watch.ts";
import { type MovedRowParts, MovedRows } from "./moved-rows.ts";
import { hasFailoverSlot, offsetAt, parseOffset, withFailoverSlot } from "./offset.ts";
import { capturedTables, onlyListed, preparePublication, publishedTables } from "./publication.ts";
import { MissingPublicationError, ReplicationStream } from "./replication-stream.ts";
import { checkStandby, checkWalLevel } from "./server-check.ts";
import { type Config, connectionOptions, tableFilterOf, takesSnapshot } from "./settings.ts";
import { createSlot, dropSlot, readSlot, readWalEnd, type Slot, WAL_END_SQL } from "./slot.ts";
import { beginSnapshot, LOCK_NOT_AVAILABLE, readSnapshot } from "./snapshot.ts";
import { Status } from "./status.ts";
import { divergence, readTimeline, wasReadFromPrimary, withTimeline } from "./timeline.ts";

const OBJECT_IN_USE = "55006";
/** A catalog query can reach its time limit while it waits for a long ALTER TABLE. */
const QUERY_CANCELED = "57014";
/**
 * What a standby responds to things that only a primary can do: to write, to decode before PostgreSQL 16, and to use
 * or drop a synchronized slot.
 */
const NEEDS_PRIMARY = ["25006", "0A000", "55000"];
const COMMIT_POLL_MS = 20;

/** The server can no longer send the changes that follow the offset. */
class PositionLostError extends Error {
  readonly reason: string;

  constructor(reason: string) {
    super(
      `${reason}, so changes may be missing. To start again with a snapshot, set snapshot.mode=when_needed, ` +
        "or stop the connector, drop its slot and reset its offsets.",
    );
    this.reason = reason;
  }
}

export class Capture {
  readonly partition: SourceMap;
  readonly status: Status;
  private readonly config: Config;
  private readonly context: SourceTaskContext;
  private readonly signal: AbortSignal;
  private readonly database: Database;
  private readonly filter: TableFilter;
  /** The offset after the last batch. */
  private offset: SourceMap | null = null;
  /** What is left of an offset whose position was lost, until the next batch. */
  private carried: SourceMap = {};
  /** Of the server that the capture is connected to. */
  private timeline: string | null = null;
  /** The server was a standby when this attempt began. */
  private isStandby = false;
  private isSlotSynced = false;
  private isFailoverSlot = false;
  private isSnapshotDue = false;
  private confirmedLsn: Lsn = 0;
  private stream: ReplicationStream | null = null;
  private readonly reconnects: Reconnects;
  private slotBusySince: number | null = null;

  /** `signal` closes its connections. */
  constructor(config: Config, context: SourceTaskContext, signal: AbortSignal) {
    this.partition = { server: config["topic.prefix"] };
    this.config = config;
    this.context = context;
    this.signal = signal;
    this.database = new Database({ ...connectionOptions(config), signal }, config["database.query.timeout.ms"]);
    // A server that shuts down waits for us to confirm all that it sent, unless we disconnect.
    this.database.onDisconnect = (error) => this.stream?.fail(error);
    this.filter = tableFilterOf(config);
    this.status = new Status(context);
    this.reconnects = new Reconnects(config, this.status, signal);
  }

  /** Ends only after `snapshot.mode=initial_only`. */
  async *batches(): AsyncGenerator<Batch> {
    const mode = this.config["snapshot.mode"];
    this.startAt(await this.context.offset(this.partition));
    this.isSnapshotDue ||= mode === "always";
    this.isFailoverSlot = hasFailoverSlot(this.offset);
    if (mode !== "initial_only") this.status.watchSlot(this.database.query, this.config, this.signal);
    for (;;) {
      try {
        for await (const batch of mode === "initial_only" ? this.snapshotOnly() : this.snapshotAndStream()) {
          // The worker stores a batch's offset in place of its last record's.
          const offset = withFailoverSlot(withTimeline(batch.offset, this.timeline), this.isFailoverSlot);
          const stamped = { records: batch.records, offset };
          this.reconnects.delivered(stamped, this.offset);
          this.offset = stamped.offset;
          this.slotBusySince = null;
          yield stamped;
        }
        this.status.stall("connection", null);
        return;
      } catch (error) {
        await this.recover(error as Error);
      }
    }
  }

  /** The offset is stored, so the server may discard the log before it. */
  confirm(offset: SourceMap): void {
    const { lsn } = parseOffset(offset);
    // An offset from before a lost position may be beyond the present one.
    if (this.offset === null || lsn > parseOffset(this.offset).lsn) return;
    this.confirmedLsn = lsn;
    this.stream?.confirm(lsn);
  }

  /** Ends the stream in order, so that the server reads the last confirmation. */
  async closeStream(): Promise<void> {
    await this.stream?.close();
  }

  private startAt(offset: SourceMap | null): void {
    this.offset = offset;
    const isIncomplete = offset === null || parseOffset(offset).isSnapshotIncomplete;
    this.isSnapshotDue = takesSnapshot(this.config) && isIncomplete;
  }

  private get recoversWithSnapshot(): boolean {
    return this.config["snapshot.mode"] === "when_needed" || this.config["snapshot.mode"] === "always";
  }

  /**
   * In a failover, the connector can reach a standby just before its promotion. That standby may not have replayed
   * all of its log yet, and cannot use the primary's slot, so it does not show that the position is lost.
   */
  private needsPromotion(error: Error): boolean {
    // A source that has read nothing yet is not in a failover, unless its slot was made for one.
    if (!this.isStandby || (this.offset === null && !this.isSlotSynced)) return false;
    if (error instanceof PositionLostError) return this.isSlotSynced || wasReadFromPrimary(this.offset);
    return NEEDS_PRIMARY.includes(sqlState(error) ?? "");
  }

  /** Throws unless the capture should start again. */
  private async recover(error: Error): Promise<void> {
    if (this.signal.aborted || this.context.signal.aborted) throw error;
    const { "database.hostname": host, "database.port": port } = this.config;
    if (this.needsPromotion(error)) {
      const cause = error instanceof PositionLostError ? new Error(error.reason) : error;
      await this.reconnects.wait(
        `Waiting for the promotion of PostgreSQL at ${host}:${port}, which is a standby`,
        cause,
      );
      return;
    }
    if (error instanceof PositionLostError && this.recoversWithSnapshot && this.offset !== null) {
      this.context.log("warn", `${error.reason}; taking a new snapshot`);
      this.confirmedLsn = 0;
      const shapes = this.offset[SHAPES];
      this.carried = { ...afterLostPosition(this.offset, error.reason), ...(shapes && { [SHAPES]: shapes }) };
      this.startAt(null);
      return;
    }
    if (sqlState(error) === OBJECT_IN_USE) {
      this.slotBusySince ??= Date.now();
      if (Date.now() - this.slotBusySince >= this.config["slot.max.retries"] * this.config["slot.retry.delay.ms"]) {
        throw new Error(`${error.message}. Each connector needs a slot.name of its own.`, {
          cause: { code: OBJECT_IN_USE },
        });
      }
    } else if (!isTransient(error) && !(error instanceof RetriableError) && sqlState(error) !== QUERY_CANCELED) {
      throw error;
    }
    // The wait for a slot that is in use has its own limit.
    await this.reconnects.wait(
      `Reconnecting to PostgreSQL at ${host}:${port}`,
      error,
      sqlState(error) !== OBJECT_IN_USE,
    );
  }

  private createEvents(): Events {
    return createEvents(this.config, this.context.rawConfig, {
      database: this.config["database.dbname"],
      sourcePartition: this.partition,
      warn: (message) => this.context.log("warn", message),
    });
  }

  /** Needs no slot and no publication. */
  private async *snapshotOnly(): AsyncGenerator<Batch> {
    if (!this.isSnapshotDue) return;
    const client = await this.database.open("sql");
    try {
      const tables = await beginSnapshot(client, null, this.config, this.filter);
      refuseSharedTopics(tables, this.config);
      const lsn = parseLsn((await client.query(`SELECT ${WAL_END_SQL} AS lsn`)).rows[0].lsn);
      yield* readSnapshot(client, tables, lsn, this.config, this.createEvents(), this.logInfo);
    } finally {
      destroy(client);
    }
  }

  private readonly logInfo = (message: string): void => this.context.log("info", message);

  private async *snapshotAndStream(): AsyncGenerator<Batch> {
    const { config, filter } = this;
    const { query } = this.database;
    const slot = await this.withReplication((replication) => this.checkPosition(replication));
    // A slot cannot decode changes that are older than the publication, so the publication comes first.
    await preparePublication(query, config, filter);
    if (slot !== null && slot.confirmedLsn === null) throw new RetriableError("The slot is still being created");
    const slotOffset = slot?.confirmedLsn ? { ...this.carried, lsn: slot.confirmedLsn } : null;
    if (this.isSnapshotDue) yield* this.snapshot(this.offset ?? slotOffset);
    const offset = this.offset ??
      slotOffset ?? {
        lsn: (await this.withReplication((replication) => this.createSlot(replication, false))).lsn,
      };
    try {
      yield* this.changes(offset, null);
    } catch (error) {
      if (!(error instanceof MissingPublicationError)) throw error;
      throw new PositionLostError(`Publication ${config["publication.name"]} did not exist at the time of a change`);
    }
  }

  private async withReplication<T>(use: (replication: Client) => Promise<T>): Promise<T> {
    const replication = await this.database.open("replication");
    try {
      return await use(replication);
    } finally {
      await disconnect(replication);
    }
  }

  private createSlot(replication: Client, isTemporary: boolean): ReturnType<typeof createSlot> {
    const name = isTemporary ? `odradek_snapshot_${randomBytes(8).toString("hex")}` : this.config["slot.name"];
    this.logInfo(`Creating replication slot ${name}; this waits for the open transactions to end`);
    if (isTemporary) return createSlot(replication, name, "temporary");
    return createSlot(replication, name, this.isFailoverSlot ? "failover" : "plain");
  }

  /** Returns the slot, or null if one must be created. Throws if the server cannot continue at the offset. */
  private async checkPosition(replication: Client): Promise<Slot | null> {
    const { "slot.name": name, "publication.name": publication, "database.dbname": database } = this.config;
    const { query } = this.database;
    if (this.offset === null) await checkStandby(query, this.config);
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
      if (this.offset !== null || !this.recoversWithSnapshot) {
        throw new PositionLostError(`PostgreSQL invalidated replication slot ${name}`);
      }
      await dropSlot(replication, name);
      return null;
    }
    if (this.offset === null) return slot;
    if (slot === null) throw new PositionLostError(`Replication slot ${name} no longer exists`);
    if ((await publishedTables(query, publication)) === null) {
      throw new PositionLostError(`Publication ${publication} does not exist`);
    }
    const diverged = await divergence(replication, this.offset);
    if (diverged !== null) throw new PositionLostError(diverged);
    const { lsn } = parseOffset(this.offset);
    const end = await readWalEnd(replication);
    if (lsn <= end) return slot;
    throw new PositionLostError(`The offset ${formatLsn(lsn)} is beyond the end of the WAL, ${formatLsn(end)}`);
  }

  /**
   * `previous` is null if the slot does not exist yet. Otherwise an earlier snapshot may have been interrupted, and a
   * row that it wrote may since have been deleted. So the changes up to the new snapshot are read first.
   */
  private async *snapshot(previous: SourceMap | null): AsyncGenerator<Batch> {
    const client = await this.database.open("sql");
    try {
      const { lsn, tables } = await this.withReplication(async (replication) => {
        const { lsn, snapshotName } = await this.createSlot(replication, previous !== null);
        const tables = await beginSnapshot(client, snapshotName, this.config, this.filter);
        return { lsn, tables: await onlyListed(queryOn(client), tables, this.config["publication.name"]) };
      });
      try {
        if (previous !== null) yield* this.changes(previous, lsn);
      } catch (error) {
        if (!(error instanceof MissingPublicationError)) throw error;
        this.context.log("warn", "Skipping the changes before the snapshot: the publication did not exist then");
      }
      this.logInfo(`Taking a snapshot of ${tables.length} tables at ${formatLsn(lsn)}`);
      const { config, context, filter, status: warnings } = this;
      const [events, query, earlier] = [this.createEvents(), queryOn(client), this.offset ?? this.carried];
      const captured = await capturedTables(query, config, filter);
      refuseSharedTopics(captured, config);
      const states = new TableStates({ config, context, warnings, hooks: events.hooks }, earlier);
      const watch = new MigrationWatch({ query, config, filter, warnings, states }, earlier);
      await watch.lineage.start(states.common.lostPosition !== undefined);
      await followLists(
        states,
        chunkSource(this.database, config, filter, events, async () => true),
        config,
        tables,
      );
      await watch.startAtSnapshot();
      const batches = readSnapshot(client, tables, lsn, config, events, this.logInfo);
      for await (const batch of states.snapshot(batches, captured, tables)) yield watch.stamped(batch);
      this.isSnapshotDue = false;
    } finally {
      destroy(client);
    }
  }

  /** Streams from `offset`, without end or up to a snapshot. */
  private async *changes(offset: SourceMap, snapshotLsn: Lsn | null): AsyncGenerator<Batch> {
    const { config } = this;
    const client = await this.database.open("replication");
    try {
      const from = parseOffset(offset).lsn;
      const stream = await ReplicationStream.start(client, {
        slot: config["slot.name"],
        publication: config["publication.name"],
        from,
        limits: queueLimits(config),
        statusIntervalMs: config["status.update.interval.ms"],
      });
      this.stream = stream;
      const events = this.createEvents();
      const { context, filter, status: warnings } = this;
      const { query } = this.database;
      const chunks = chunkSource(this.database, config, filter, events, (table) => watch.isCurrent(table, table.oid));
      const snapshots = new IncrementalSnapshots(config, chunks, offset, context, warnings);
      const watermark = async (): Promise<() => boolean> => {
        const end = await walEnd(query);
        return () => reader.completeLsn >= end;
      };
      const states = new TableStates({ config, context, warnings, hooks: events.hooks }, offset);
      const rereads = new Rereads({
        config,
        context,
        warnings,
        states,
        chunks,
        watermark,
        writers: (table) => writersOf(query, table),
      });
      const watch: MigrationWatch = new MigrationWatch({ query, config, filter, warnings, states }, offset);
      const start = await this.checkSlot(offset);
      await watch.lineage.start(states.common.lostPosition !== undefined);
      if (start !== offset)
        for (const table of await chunks.tables()) states.changed(table, "the slot was past the offset");
      if (snapshotLsn === null) await rereads.start();
      const paced = new PacedReadings(states);
      const watched = (built: TableEvents, table: Table): TableEvents =>
        followingKey(rereads.watch(snapshots.watch(built)), table, config, paced);
      const describe = await this.describer(events, watched, watch);
      const reader: ChangeReader = new ChangeReader(events, describe, start, snapshotLsn);
      const messages = this.movedRows(stream, chunks, states, snapshotLsn !== null);
      stream.confirm(this.confirmedLsn);
      this.logInfo(`Streaming changes from ${formatLsn(from)}`);
      const heartbeatMs = (snapshotLsn === null && config["heartbeat.interval.ms"]) || Infinity;
      for (let heartbeatAt = Date.now(); !reader.hasReachedSnapshot;) {
        const waitMs = Math.min(heartbeatMs, 1000, snapshotLsn === null ? rereads.waitMs : Infinity);
        const batch = await reader.read(await messages.next(waitMs));
        context.setMetric("MilliSecondsBehindSource", reader.lagMs());
        if (snapshotLsn === null) {
          for await (const followed of snapshots.follow(batch))
            for await (const each of rereads.follow(followed)) yield watch.stamped(each);
          await watch.follow(reader.completeLsn);
          paced.follow(performance.now());
        } else {
          // The snapshot that follows has the rows that a signal would ask for.
          yield watch.stamped(states.stamped(batch));
        }
        if (heartbeatMs === Infinity || Date.now() < heartbeatAt) continue;
        heartbeatAt = Date.now() + heartbeatMs;
        yield await this.heartbeat(events, this.offset ?? batch.offset);
      }
    } finally {
      await (this.stream?.close() ?? destroy(client));
      this.stream = null;
    }
  }

  /**
   * PostgreSQL silently starts at the slot's position if that is later than the requested one. This runs while we hold
   * the slot, so that nothing can advance it afterwards. Returns the offset at which the stream starts.
   */
  private async checkSlot(offset: SourceMap): Promise<SourceMap> {
    const name = this.config["slot.name"];
    const slotLsn = (await readSlot(this.database.query, name))?.confirmedLsn ?? 0;
    const { lsn } = parseOffset(offset);
    if (slotLsn <= lsn) return offset;
    // The task that held the slot before may have stored an offset since this one started.
    const stored = await this.context.offset(this.partition);
    if (stored !== null && parseOffset(stored).lsn >= slotLsn && parseOffset(stored).lsn > lsn) {
      this.startAt(stored);
      throw new RetriableError("The stored offset has changed");
    }
    const cause = `Replication slot ${name} is at ${formatLsn(slotLsn)}, past the offset ${formatLsn(lsn)}`;
    // A crash early in a recovery snapshot leaves a new slot and the old offset. Skipping would lose that snapshot.
    const maySkip = this.config["offset.mismatch.strategy"] !== "trust_offset" && !this.recoversWithSnapshot;
    if (!maySkip) throw new PositionLostError(cause);
    this.context.log("warn", `${cause}; skipping the changes between them`);
    return offsetAt(slotLsn, Date.now() * 1000);
  }

  /** False if they cannot become visible, because the connector is their synchronous standby. */
  private async awaitCommits(txIds: readonly number[]): Promise<boolean> {
    for (;;) {
      const state = await commitStateOf(this.database.query, txIds);
      if (state !== "pending") return state === "visible";
      await sleep(COMMIT_POLL_MS, undefined, { signal: this.signal });
    }
  }

  private movedRows(
    stream: ReplicationStream,
    chunks: MovedRowParts["chunks"],
    states: TableStates,
    isBeforeSnapshot: boolean,
  ): MovedRows {
    return new MovedRows({
      chunks,
      isBeforeSnapshot,
      next: (timeoutMs) => stream.next(timeoutMs),
      captures: (table) => this.filter.captures(table),
      isCurrent: (relation) => hasColumnsOf(this.database.query, relation),
      awaitCommits: (txIds) => this.awaitCommits(txIds),
      onFailure: (table, error) => {
        const mayPass = isTransient(error) || sqlState(error) === QUERY_CANCELED;
        if (this.signal.aborted || (mayPass && sqlState(error) !== LOCK_NOT_AVAILABLE)) throw error;
        states.changed(table, `${LACKS_LARGE_VALUES}, which cannot be selected: ${error.message}`);
      },
    });
  }

  private async describer(
    events: Events,
    watched: (built: TableEvents, table: Table) => TableEvents,
    watch: MigrationWatch,
  ): Promise<Describe> {
    const { query } = this.database;
    const checkTopic = await guardTopics(() => capturedTables(query, this.config, this.filter), this.config);
    let visibleTxId: number | null = null;
    return async (relation, txId, partitions) => {
      watch.named(relation);
      if (!this.filter.captures(relation)) return null;
      if (txId !== null && txId !== visibleTxId) await this.awaitCommits([txId]);
      visibleTxId = txId;
      await checkTopic(relation);
      const types = await loadTypes(query, relation);
      const table = await describeRelation(
        query,
        relation,
        this.config["publication.name"],
        watch.earlierKey(relation),
      );
      const uncertain = await watch.lineage.streamed(relation, partitions, table.unpublished ?? []);
      watch.described(table, partitions);
      const columns = table.columns.map((column) => ({ ...column, isWithheld: uncertain.includes(column.name) }));
      const streamed = watched(events.table({ ...table, columns }, types), table);
      const truncate: TableEvents["truncate"] = (out, position) => {
        watch.truncated(table);
        streamed.truncate(out, position);
      };
      const [hasNewLabel, { version }] = [newLabelTest(table, types), watch];
      // Once the stream has passed the migrations, the catalog shows which columns the message has.
      const isOutdatedBy =
        uncertain.length === 0 ? hasNewLabel : (row: Row) => watch.version > version || hasNewLabel(row);
      return { events: { ...streamed, truncate }, isOutdatedBy };
    };
  }

  private async heartbeat(events: Events, offset: SourceMap): Promise<Batch> {
    const action = this.config["heartbeat.action.query"];
    if (action) await runHeartbeatAction(() => this.database.query(action), isReadOnly, this.status);
    const records: SourceRecord[] = [];
    events.heartbeat(records, offset);
    return { records, offset };
  }
}
