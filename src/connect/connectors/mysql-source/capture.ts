/** Connects, takes the snapshot if one is due, and streams. After a failure it starts again at its last batch. */

import { randomInt } from "node:crypto";
import type { SourceTaskContext } from "../../api/connector.ts";
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import { IncrementalSnapshots } from "../change-capture/incremental-snapshots.ts";
import { followLists } from "../change-capture/list-changes.ts";
import { guardTopics, refuseSharedTopics } from "../change-capture/names.ts";
import { afterLostPosition } from "../change-capture/reading-state.ts";
import { Reconnects, runHeartbeatAction } from "../change-capture/reconnects.ts";
import { Rereads } from "../change-capture/rereads.ts";
import { listsOf, TableStates } from "../change-capture/table-states.ts";
import type { Batch } from "../change-capture/tables.ts";
import { Warnings } from "../change-capture/warnings.ts";
import { errorNumber, isReadOnly, isTransient } from "../mysql/connection.ts";
import { isValidGtids } from "./binlog/gtids.ts";
import { BINLOG_ERROR, BinlogStream } from "./binlog/stream.ts";
import { Cascades, logsCascades } from "./cascades.ts";
import { binlogFiles, binlogStatus, capturedTables, LEGACY_POSITIONS } from "./catalog.ts";
import { ChangeReader } from "./change-reader.ts";
import { chunkSource, waitingCommits } from "./chunks.ts";
import { seeCatalog, seeDefinitions } from "./column-lineage.ts";
import {
  beforeFirstChange,
  EXACT_POSITIONS,
  offsetAt,
  PositionLostError,
  parseOffset,
  type StoredPoint,
} from "./offset.ts";
import { gtidsAt } from "./scan.ts";
import { SchemaHistory, UnknownDefinitionError } from "./schema/history.ts";
import { checkBlindSpots, checkFileLength, checkTransactions } from "./server-checks.ts";
import { openSession, type Session } from "./session.ts";
import { type Config, takesSnapshot } from "./settings.ts";
import { beginSnapshot, currentPoint, readSnapshot } from "./snapshot.ts";
import { StreamOffsets } from "./stream-offsets.ts";

/** The shortest time between two checks of the catalog after schema changes. */
const CHECK_INTERVAL_MS = 5_000;
/** The same error is also sent to a replica whose id another has taken. */
const LOST_POSITION =
  /purged|Could not find|position > file size|impossible position|more GTIDs|not in the master's binlog|diverged/i;

export class Capture {
  readonly partition: SourceMap;
  readonly warnings: Warnings;
  readonly #connector: string;
  readonly #config: Config;
  readonly #context: SourceTaskContext;
  readonly #replicaId: number;
  /** The offset after the last batch. */
  #offset: SourceMap | null = null;
  /** What is left of an offset whose position was lost, until the next batch. */
  #carried: SourceMap = {};
  #lostDefinitions: string | null = null;
  #isSnapshotDue = false;

  /** `connector` is mysql or mariadb. */
  constructor(connector: string, config: Config, context: SourceTaskContext) {
    this.partition = { server: config["topic.prefix"] };
    this.#connector = connector;
    this.#config = config;
    this.#context = context;
    this.warnings = new Warnings(context);
    this.#replicaId = config["database.server.id"] ?? randomInt(2 ** 30, 2 ** 31);
  }

  /** Ends only after `snapshot.mode=initial_only`. */
  async *batches(): AsyncGenerator<Batch> {
    const [config, context] = [this.#config, this.#context];
    this.#offset = await context.offset(this.partition);
    const stored = this.#offset && parseOffset(this.#offset);
    this.#isSnapshotDue =
      takesSnapshot(config) && (config["snapshot.mode"] === "always" || (stored?.isSnapshotIncomplete ?? true));
    const types = config["odradek.column.types"];
    const hasDebeziumTypes = types === "auto" ? (stored?.hasDebeziumTypes ?? true) : types === "debezium";
    const reconnects = new Reconnects(config, this.warnings, context.signal);
    for (;;) {
      const attempt = new AbortController();
      const signal = AbortSignal.any([attempt.signal, context.signal]);
      try {
        const session = await openSession(this.#connector, config, context, signal, hasDebeziumTypes);
        for await (const batch of this.#snapshotAndStream(session)) {
          reconnects.delivered(batch, this.#offset);
          this.#offset = batch.offset;
          yield batch;
        }
        this.warnings.stall("connection", null);
        return;
      } catch (error) {
        attempt.abort();
        this.#recover(error as Error);
        await reconnects.wait(
          `Reconnecting to ${config["database.hostname"]}:${config["database.port"]}`,
          error as Error,
        );
      } finally {
        attempt.abort();
      }
    }
  }

  /** Throws unless the capture should start again. */
  #recover(error: Error): void {
    const isLost = error instanceof PositionLostError || error instanceof UnknownDefinitionError;
    if (isLost && ["when_needed", "always"].includes(this.#config["snapshot.mode"])) {
      const reason = error instanceof PositionLostError ? error.summary : error.message;
      this.#context.log("warn", `${reason}. A new snapshot follows`);
      this.#carried = afterLostPosition(this.#offset ?? this.#carried, reason);
      this.#lostDefinitions = this.#offset ? parseOffset(this.#offset).definitions : this.#lostDefinitions;
      [this.#offset, this.#isSnapshotDue] = [null, true];
    } else if (error instanceof UnknownDefinitionError) {
      throw new Error(
        `${error.message}. To take a new snapshot of this table, set inconsistent.schema.handling.mode=warn, which skips such changes, and run odradek reread. To take one of all tables, set snapshot.mode=when_needed.`,
      );
    } else if (this.#context.signal.aborted || !isTransient(error)) throw error;
  }

  async *#snapshotAndStream(session: Session): AsyncGenerator<Batch> {
    const streams = this.#config["snapshot.mode"] !== "initial_only";
    try {
      if (this.#isSnapshotDue) yield* this.#snapshot(session, streams);
      if (streams) yield* this.#changes(session, this.#offset ?? (await this.#firstOffset(session)));
    } catch (error) {
      const { message } = error as Error;
      if (errorNumber(error) !== BINLOG_ERROR) throw error;
      throw LOST_POSITION.test(message) ? new PositionLostError(message) : error;
    }
  }

  #statesAt({ config, context, events }: Session, offset: SourceMap): TableStates {
    return new TableStates({ config, context, warnings: this.warnings, hooks: events.hooks }, offset);
  }

  async #check(session: Session, states: TableStates, following?: Cascades): Promise<void> {
    const { tables, spots, cascades, warnings } = await checkBlindSpots(session, (table) => states.rereads(table));
    states.setBlindSpots(tables, spots);
    this.warnings.warn("server", warnings.join(". ") || null);
    const { connection, server } = session;
    following?.set(cascades, logsCascades(server) ? null : await binlogStatus(connection, server));
  }

  /** An offset does not show whether an earlier restart was inside a transaction, so every table may lack rows. */
  async #reportSkippedRows(session: Session, states: TableStates, offset: SourceMap): Promise<void> {
    if (offset.odradek_server === undefined || offset.odradek_positions !== undefined) return;
    if (session.server.variables.get(LEGACY_POSITIONS) !== "OFF" && Number(offset.odradek_pos ?? 0) >= 0) return;
    const loss = "on MariaDB 11.4 and later, Odradek up to 0.9 skipped rows whenever it resumed inside a transaction";
    this.#context.log("warn", `The topics may lack changes: ${loss}`);
    for (const table of await capturedTables(session.connection, session.filter)) states.changed(table, loss);
  }

  async #firstOffset(session: Session): Promise<SourceMap> {
    let point = await currentPoint(session.connection, session);
    if (this.#config["snapshot.mode"] === "never")
      point = { ...point, file: (await binlogFiles(session.connection))[0]?.file ?? "", pos: 4, gtids: null };
    const history = new SchemaHistory(session, null, null);
    await history.prepare(point);
    return offsetAt({ ...point, definitions: history.text }, Date.now() * 1000);
  }

  /**
   * A row that an earlier snapshot or stream wrote may since have been deleted. So the stream starts at their offset.
   */
  async *#snapshot(session: Session, streams: boolean): AsyncGenerator<Batch> {
    const states = this.#statesAt(session, this.#offset ?? this.#carried);
    if (streams) await this.#check(session, states);
    if (streams && this.#offset) await this.#reportSkippedRows(session, states, this.#offset);
    const reader = await session.connect();
    const { point, tables } = await beginSnapshot(session, reader);
    const earlier = this.#offset && parseOffset(this.#offset);
    const isKept =
      earlier?.server === point.server &&
      earlier.file !== "" &&
      (await binlogFiles(session.connection)).some(({ file }) => file === earlier.file);
    if (earlier !== null && !isKept) {
      const lostPosition = "Rows that were deleted since the stored offset get no delete events";
      this.#context.log("warn", lostPosition);
      if (streams) states.remember({ lostPosition });
    }
    const start = isKept ? earlier : point;
    const history = new SchemaHistory(session, states, start.definitions);
    if (streams) await history.prepare(start);
    // The snapshot has the tables as they are now, before the stream has read the migrations that have led there.
    const { hidden } = states;
    const earlierTables = new SchemaHistory(session, null, earlier?.definitions ?? this.#lostDefinitions);
    seeDefinitions(hidden, earlierTables);
    if (hidden.hasRules && isKept) await seeCatalog(session, history, await history.changesBetween(start, point));
    else if (hidden.hasRules) await seeCatalog(session, earlierTables, []);
    this.#context.log("info", `Taking a snapshot of ${tables.length} tables at ${point.file}:${point.pos}`);
    const { hasDebeziumTypes } = session;
    const from = { ...start, definitions: history.text, hasDebeziumTypes };
    const captured = await capturedTables(session.connection, session.filter);
    refuseSharedTopics(captured, this.#config);
    await followLists(states, chunkSource(session, history), this.#config, tables);
    yield* states.snapshot(readSnapshot(session, reader, tables, from, history), captured, tables);
    this.#isSnapshotDue = false;
  }

  /** Positions in files mean nothing on another server. GTIDs do. */
  async #resumePoint(session: Session, offset: SourceMap): Promise<StoredPoint> {
    const { server, hasDebeziumTypes } = session;
    const point = { ...parseOffset(offset), hasDebeziumTypes };
    const gtids =
      server.hasGtids && point.gtids !== null && isValidGtids(point.gtids, server.isMariaDb) ? point.gtids : null;
    if (gtids !== null) {
      const captured = [gtids, point.partialGtid].filter((part) => part).join(",");
      await checkTransactions(session, captured, point.server === server.id);
    }
    if (point.server === server.id) await checkFileLength(session, point);
    if (point.server === null || point.server === server.id) {
      // If the offset's place cannot be read, the stream finds out why.
      const unlessTransient = (error: unknown): null => {
        if (isTransient(error)) throw error;
        return null;
      };
      return { ...point, gtids: gtids ?? (await gtidsAt(session, point).catch(unlessTransient)) };
    }
    if (gtids === null)
      throw new PositionLostError(`it is of the server ${point.server}, and has no GTIDs that ${server.id} can use`);
    return { ...point, gtids, partial: null };
  }

  async *#changes(session: Session, offset: SourceMap): AsyncGenerator<Batch> {
    const [config, context, warnings] = [this.#config, this.#context, this.warnings];
    const states = this.#statesAt(session, offset);
    const cascades = new Cascades(states);
    await this.#check(session, states, cascades);
    const point = await this.#resumePoint(session, offset);
    // The changes of a compressed or an XA transaction share one position, and only the captured ones are numbered.
    const isRenumbered = point.partial !== null && !Bun.deepEquals(states.common.lists, listsOf(config));
    const from = isRenumbered ? { ...point, partial: beforeFirstChange(point.pos) } : point;
    await this.#reportSkippedRows(session, states, offset);
    const stream = await BinlogStream.start(session, from, this.#replicaId);
    const history = new SchemaHistory(session, states, from.definitions);
    const partial = from.partial && { odradek_pos: from.partial.pos, odradek_row: from.partial.row };
    const start = { ...offset, ...partial, ...EXACT_POSITIONS, ...(from.gtids !== null && { gtids: from.gtids }) };
    const offsets = new StreamOffsets(from, start, session.server, (message) => context.log("warn", message));
    const chunks = chunkSource(session, history);
    const snapshots = new IncrementalSnapshots(config, chunks, offset, context, warnings);
    const watermark = async (): Promise<() => boolean> => {
      const end = await binlogStatus(session.connection, session.server);
      return () => reader.hasPassed(end);
    };
    const rereads = new Rereads({
      config,
      context,
      warnings,
      states,
      chunks,
      watermark,
      writers: () => waitingCommits(session),
    });
    await rereads.start();
    const checkTopic = await guardTopics(chunks.tables, config);
    const reader: ChangeReader = new ChangeReader({
      session,
      history,
      offsets,
      snapshots,
      rereads,
      states,
      checkTopic,
      cascades,
    });
    context.log("info", `Streaming changes from ${from.gtids || `${from.file}:${from.pos}`}`);
    const heartbeatMs = config["heartbeat.interval.ms"] || Infinity;
    for (let [heartbeatAt, checkAt, checkedChanges] = [Date.now(), Date.now(), 0]; ;) {
      for await (const batch of reader.read(await stream.next(Math.min(heartbeatMs, 1000, rereads.waitMs))))
        for await (const followed of snapshots.follow(batch)) yield* rereads.follow(followed);
      cascades.follow(performance.now());
      if (reader.schemaChanges > checkedChanges && Date.now() >= checkAt) {
        await this.#check(session, states, cascades);
        [checkAt, checkedChanges] = [Date.now() + CHECK_INTERVAL_MS, reader.schemaChanges];
      }
      if (heartbeatMs === Infinity || Date.now() < heartbeatAt) continue;
      heartbeatAt = Date.now() + heartbeatMs;
      yield await this.#heartbeat(session, this.#offset ?? offset);
    }
  }

  async #heartbeat(session: Session, offset: SourceMap): Promise<Batch> {
    const action = this.#config["heartbeat.action.query"];
    if (action) await runHeartbeatAction(() => session.connection.query(action), isReadOnly, this.warnings);
    const records: SourceRecord[] = [];
    session.events.heartbeat(records, offset);
    return { records, offset };
  }
}
