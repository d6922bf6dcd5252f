/** Connects, takes the snapshot if one is due, and streams. After a failure it starts again at its last batch. */

import type { Client } from "pg";
import type { SourceTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import { queueLimits } from "../change-capture/capture-settings.ts";
import { IncrementalSnapshots } from "../change-capture/incremental-snapshots.ts";
import { followLists } from "../change-capture/list-changes.ts";
import { refuseSharedTopics } from "../change-capture/names.ts";
import { PacedReadings } from "../change-capture/paced-readings.ts";
import { afterLostPosition } from "../change-capture/reading-state.ts";
import { Reconnects, runHeartbeatAction } from "../change-capture/reconnects.ts";
import { Rereads } from "../change-capture/rereads.ts";
import type { TableFilter } from "../change-capture/table-filter.ts";
import { TableStates } from "../change-capture/table-states.ts";
import type { Batch } from "../change-capture/tables.ts";
import { destroy, disconnect, isTransient, sqlState } from "../postgres/connection.ts";
import { ChangeReader } from "./change-reader.ts";
import { chunkSource, isReadOnly, writersOf } from "./chunks.ts";
import { Database, queryOn } from "./database.ts";
import { followingKey } from "./deferred-keys.ts";
import type { Table } from "./events/catalog.ts";
import type { Events, TableEvents } from "./events/changes.ts";
import { createEvents } from "./events/events.ts";
import { formatLsn, type Lsn, parseLsn } from "./lsn.ts";
import { MigrationWatch, SHAPES, walEnd } from "./migration-watch.ts";
import { offsetAt, parseOffset } from "./offset.ts";
import { capturedTables, onlyListed, preparePublication } from "./publication.ts";
import { MissingPublicationError, ReplicationStream } from "./replication-stream.ts";
import { type Config, connectionOptions, tableFilterOf, takesSnapshot } from "./settings.ts";
import { readSlot, WAL_END_SQL } from "./slot.ts";
import { PositionLostError, recoversWithSnapshot, SlotServer } from "./slot-server.ts";
import { beginSnapshot, readSnapshot } from "./snapshot.ts";
import { Status } from "./status.ts";
import { QUERY_CANCELED, StreamedTables } from "./streamed-tables.ts";

const OBJECT_IN_USE = "55006";

export class Capture {
  readonly partition: SourceMap;
  readonly status: Status;
  private readonly config: Config;
  private readonly context: SourceTaskContext;
  private readonly signal: AbortSignal;
  private readonly database: Database;
  private readonly filter: TableFilter;
  private readonly server: SlotServer;
  /** The offset after the last batch. */
  private offset: SourceMap | null = null;
  /** What is left of an offset whose position was lost, until the next batch. */
  private carried: SourceMap = {};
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
    this.server = new SlotServer(config, this.database.query, this.logInfo);
    this.status = new Status(context);
    this.reconnects = new Reconnects(config, this.status, signal);
  }

  /** Ends only after `snapshot.mode=initial_only`. */
  async *batches(): AsyncGenerator<Batch> {
    const mode = this.config["snapshot.mode"];
    this.startAt(await this.context.offset(this.partition));
    this.isSnapshotDue ||= mode === "always";
    this.server.restore(this.offset);
    if (mode !== "initial_only") this.status.watchSlot(this.database.query, this.config, this.signal);
    for (;;) {
      try {
        for await (const batch of mode === "initial_only" ? this.snapshotOnly() : this.snapshotAndStream()) {
          // The worker stores a batch's offset in place of its last record's.
          const stamped = { records: batch.records, offset: this.server.stamped(batch.offset) };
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

  /** Throws unless the capture should start again. */
  private async recover(error: Error): Promise<void> {
    if (this.signal.aborted || this.context.signal.aborted) throw error;
    const { "database.hostname": host, "database.port": port } = this.config;
    if (this.server.needsPromotion(error, this.offset)) {
      const cause = error instanceof PositionLostError ? new Error(error.reason) : error;
      await this.reconnects.wait(
        `Waiting for the promotion of PostgreSQL at ${host}:${port}, which is a standby`,
        cause,
      );
      return;
    }
    if (error instanceof PositionLostError && recoversWithSnapshot(this.config) && this.offset !== null) {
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
    const slot = await this.withReplication((replication) => this.server.checkPosition(replication, this.offset));
    // A slot cannot decode changes that are older than the publication, so the publication comes first.
    await preparePublication(query, config, filter);
    if (slot !== null && slot.confirmedLsn === null) throw new RetriableError("The slot is still being created");
    const slotOffset = slot?.confirmedLsn ? { ...this.carried, lsn: slot.confirmedLsn } : null;
    if (this.isSnapshotDue) yield* this.snapshot(this.offset ?? slotOffset);
    const offset = this.offset ??
      slotOffset ?? {
        lsn: (await this.withReplication((replication) => this.server.createSlot(replication, false))).lsn,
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

  /**
   * `previous` is null if the slot does not exist yet. Otherwise an earlier snapshot may have been interrupted, and a
   * row that it wrote may since have been deleted. So the changes up to the new snapshot are read first.
   */
  private async *snapshot(previous: SourceMap | null): AsyncGenerator<Batch> {
    const client = await this.database.open("sql");
    try {
      const { lsn, tables } = await this.withReplication(async (replication) => {
        const { lsn, snapshotName } = await this.server.createSlot(replication, previous !== null);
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
      const tables = new StreamedTables(config, query, filter, this.signal);
      const describe = await tables.describer(events, watched, watch);
      const reader: ChangeReader = new ChangeReader(events, describe, start, snapshotLsn);
      const messages = tables.movedRows(stream, chunks, states, snapshotLsn !== null);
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
    const maySkip = this.config["offset.mismatch.strategy"] !== "trust_offset" && !recoversWithSnapshot(this.config);
    if (!maySkip) throw new PositionLostError(cause);
    this.context.log("warn", `${cause}; skipping the changes between them`);
    return offsetAt(slotLsn, Date.now() * 1000);
  }

  private async heartbeat(events: Events, offset: SourceMap): Promise<Batch> {
    const action = this.config["heartbeat.action.query"];
    if (action) await runHeartbeatAction(() => this.database.query(action), isReadOnly, this.status);
    const records: SourceRecord[] = [];
    events.heartbeat(records, offset);
    return { records, offset };
  }
}
