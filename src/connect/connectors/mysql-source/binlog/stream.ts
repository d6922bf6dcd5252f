/** Asks the server for its binlog as a replica does, and delivers the events in batches. */
import { RetriableError } from "../../../api/errors.ts";
import { queueLimits } from "../../change-capture/capture-settings.ts";
import { ReadAhead } from "../../change-capture/read-ahead.ts";
import { errorNumber, type MysqlConnection, quoteText } from "../../mysql/connection.ts";
import { fileAfter, LEGACY_POSITIONS, type Server } from "../catalog.ts";
import { PositionLostError, type ResumePoint } from "../offset.ts";
import type { Session } from "../session.ts";
import { type BinlogEvent, EventReader, FIRST_EVENT_POS, tornAt } from "./events.ts";
import { MysqlGtids } from "./gtids.ts";

const HEARTBEAT_NS = 5e9;
const SILENCE_MS_MAX = 120_000;
/** An event can have hundreds of rows, which are decoded only when it leaves the queue. */
const QUEUE_BYTES_MAX = 2 << 20;
/** With this id the server ends the stream at the end of the binlog, and disconnects no other replica. */
export const SCAN_ID = 0;
const NON_BLOCKING = 1;
/** MariaDB leaves out the events with the statements' text by default. Their lengths are part of the positions. */
const SEND_ANNOTATIONS = 2;
export const BINLOG_ERROR = 1236;

/** MariaDB has crashed while it wrote an event. It keeps that part, and ends each stream there. */
const isTornEvent = (error: unknown): boolean =>
  errorNumber(error) === BINLOG_ERROR && /truncated in the middle of event/.test((error as Error).message);

type Start = Pick<ResumePoint, "file" | "pos" | "gtids">;

function dumpCommand({ file, pos, gtids }: Start, replicaId: number, { isMariaDb, variables }: Server): Buffer {
  if (gtids === null || isMariaDb) {
    const header = Buffer.alloc(11);
    header[0] = 0x12;
    header.writeUInt32LE(gtids === null ? pos : 4, 1);
    header.writeUInt16LE(
      (replicaId === SCAN_ID ? NON_BLOCKING : 0) | (variables.has(LEGACY_POSITIONS) ? SEND_ANNOTATIONS : 0),
      5,
    );
    header.writeUInt32LE(replicaId, 7);
    return Buffer.concat([header, Buffer.from(gtids === null ? file : "")]);
  }
  const set = new MysqlGtids(gtids).encode();
  const header = Buffer.alloc(23);
  header[0] = 0x1e;
  header.writeUInt32LE(replicaId, 3);
  header.writeUInt32LE(4, 11);
  header.writeUInt32LE(set.length, 19);
  return Buffer.concat([header, set]);
}

/** One request for the binlog. */
interface Dump {
  readonly connection: MysqlConnection;
  readonly queue: ReadAhead<Buffer>;
  readonly reader: EventReader;
  /** The server's message, if the queue ends at a torn event. */
  torn: string | null;
}

/** Until the first format description, events have a checksum only if this session asked for it, which it does not. */
async function startDump({ connect, config, server }: Session, from: Start, replicaId: number): Promise<Dump> {
  const connection = await connect();
  await connection.query(`SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE',
    @master_heartbeat_period = ${HEARTBEAT_NS}, @source_heartbeat_period = ${HEARTBEAT_NS},
    @mariadb_slave_capability = 4`);
  if (server.isMariaDb && from.gtids !== null)
    await connection.query(`SET @slave_connect_state = ${quoteText(from.gtids)}`);
  const limits = queueLimits(config);
  const queue = new ReadAhead<Buffer>(connection, {
    ...limits,
    queueBytes: Math.min(limits.queueBytes, QUEUE_BYTES_MAX),
  });
  const dump: Dump = { connection, queue, reader: new EventReader(), torn: null };
  connection.command(dumpCommand(from, replicaId, server), {
    add: (packet) => queue.add(packet.subarray(1), packet.length),
    complete: () => queue.complete(),
    fail(error) {
      if (isTornEvent(error)) dump.torn = (error as Error).message;
      // The events before a torn one are still needed, also when the server then closes the connection.
      if (dump.torn === null) queue.fail(error);
      else queue.complete();
    },
  });
  return dump;
}

export class BinlogStream {
  readonly #session: Session;
  readonly #replicaId: number;
  #dump: Dump;
  #silentMs = 0;

  static async start(session: Session, from: Start, replicaId: number): Promise<BinlogStream> {
    return new BinlogStream(session, replicaId, await startDump(session, from, replicaId));
  }

  private constructor(session: Session, replicaId: number, dump: Dump) {
    this.#session = session;
    this.#replicaId = replicaId;
    this.#dump = dump;
  }

  /** After a `TORN` event, it goes on with the next file. */
  async next(timeoutMs: number): Promise<BinlogEvent[]> {
    const { queue, reader } = this.#dump;
    const packets = await queue.next(timeoutMs);
    if (packets === null) return [await this.#leaveTornFile()];
    this.#silentMs = packets.length === 0 ? this.#silentMs + timeoutMs : 0;
    if (this.#silentMs > SILENCE_MS_MAX) throw new RetriableError(`The server was silent for ${SILENCE_MS_MAX} ms`);
    return packets.map((packet) => reader.read(packet));
  }

  close(): void {
    this.#dump.connection.close();
  }

  async #leaveTornFile(): Promise<BinlogEvent> {
    const { torn, reader } = this.#dump;
    if (torn === null) throw new RetriableError("The server ended the stream");
    const file = await fileAfter(this.#session.connection, reader.place.file);
    if (file === null) throw new PositionLostError(torn);
    this.close();
    this.#dump = await startDump(this.#session, { file, pos: FIRST_EVENT_POS, gtids: null }, this.#replicaId);
    return tornAt(reader.place);
  }
}
