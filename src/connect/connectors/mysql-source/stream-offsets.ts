/**
 * The offsets of one binlog stream. Between transactions an offset is the end of the last one. Inside a transaction it
 * is the start, and the last change that was read: the position of its event, and its number there. No I/O.
 */
import { assert } from "../../../../base/assert.ts";
import type { SourceMap } from "../../api/records.ts";
import { type BinlogEvent, comparePlaces, endOf, FIRST_EVENT_POS, type Place, placeText } from "./binlog/events.ts";
import { type Gtids, MariaDbGtids, MysqlGtids } from "./binlog/gtids.ts";
import type { Server } from "./catalog.ts";
import {
  offsetAt,
  PositionLostError,
  parseOffset,
  type StoredPoint,
  TOPICS_ARE_AHEAD,
  withDefinitions,
} from "./offset.ts";

type EventPlace = Pick<BinlogEvent, "file" | "pos" | "end">;

export class StreamOffsets {
  /** After all that was read. */
  current: SourceMap;
  /** Before the last change or commit. Resuming there repeats it. */
  previous: SourceMap;
  readonly #from: StoredPoint;
  readonly #serverId: string;
  readonly #warn: (message: string) => void;
  #gtids: Gtids | null;
  #definitions: string | null;
  /** The file that is being read, and when the server created it. */
  #file: { readonly name: string; readonly created: number | null } | null = null;
  #event: EventPlace = { file: "", pos: 0, end: 0 };
  /** The changes of that event so far. */
  #count = 0;
  /** Whether the event's first number is that of a BEGIN record. Null if the transaction does not begin there. */
  #countsBegin: boolean | null = null;
  #transaction: { readonly gtid: string | null; readonly start: SourceMap } | null = null;
  /** The last change that was read before the stream began, while the stream is in its transaction and not past it. */
  #skipsTo: StoredPoint["partial"] = null;

  constructor(
    from: StoredPoint,
    offset: SourceMap,
    server: Pick<Server, "id" | "isMariaDb">,
    warn: (message: string) => void,
  ) {
    [this.current, this.previous] = [offset, offset];
    this.#from = from;
    this.#serverId = server.id;
    this.#warn = warn;
    this.#definitions = from.definitions;
    this.#gtids = from.gtids === null ? null : new (server.isMariaDb ? MariaDbGtids : MysqlGtids)(from.gtids);
  }

  /** Null if the stream starts at GTIDs. */
  get knownStart(): Place | null {
    return this.#from.gtids === null ? this.#from : null;
  }

  enter(event: EventPlace): void {
    // Positions have 32 bits, and start again at 0 in a transaction of more than 4 GiB.
    assert(event.pos === event.pos >>> 0, "An event's position is not negative");
    assert(this.#transaction === null || ((event.pos - this.#event.end) | 0) >= 0, "Positions rise in a transaction");
    if (this.#event.pos === this.#skipsTo?.pos) this.#skipsTo = null;
    this.#event = event;
    this.#count = 0;
    this.#countsBegin = null;
  }

  setDefinitions(definitions: string | null): void {
    assert(this.#transaction === null, "The definitions of an offset are those between two transactions");
    if (definitions !== this.#definitions) this.current = withDefinitions(this.current, definitions);
    this.#definitions = definitions;
  }

  /** The offset follows, so that the file before may expire while nothing is written. */
  rotate(to: Place, timeMicros: number): void {
    this.#checkCommittedBefore(to.file);
    const isFirst = this.#file === null;
    if (this.#file?.name === to.file) return;
    this.#file = { name: to.file, created: null };
    if (!isFirst && to.file !== this.#from.file) this.current = this.#offsetAt(to, timeMicros);
  }

  /** A transaction is in one file. If a later file comes before its commit, the server has crashed. */
  #checkCommittedBefore(file: string): void {
    const point = parseOffset(this.current);
    if (point.partial === null || point.server !== this.#serverId) return;
    if (comparePlaces({ file, pos: 0 }, point) <= 0) return;
    throw new PositionLostError(
      `the transaction at ${placeText(point)} has no commit, as after a crash of the server, and some of its changes were read`,
      TOPICS_ARE_AHEAD,
    );
  }

  /** After a reset of the binlog or a restore of the server, a file has the same name, and other changes. */
  fileOpened({ file, seconds }: Pick<BinlogEvent, "file" | "seconds">): void {
    const { file: expected, fileCreated, server } = this.#from;
    if (file === expected && server === this.#serverId && (fileCreated ?? seconds) !== seconds)
      throw new PositionLostError(`${file} is not the file that was read before, as after a reset or a restore`);
    this.#file = { name: file, created: seconds };
  }

  open(gtid: string | null, timeMicros: number): void {
    const start = this.#event;
    assert(start.pos >= FIRST_EVENT_POS, "A transaction's position is positive");
    this.#skipsTo = start.file === this.#from.file && start.pos === this.#from.pos ? this.#from.partial : null;
    assert(this.knownStart === null || comparePlaces(start, this.#from) >= 0, "The stream starts at its offset");
    assert(gtid === null || this.#gtids?.has(gtid) !== true, "The server sends no transaction that the offset has");
    if (gtid === null && this.#gtids !== null) {
      this.#gtids = null;
      this.#warn(
        `The transaction at ${placeText(start)} has a tagged GTID or none: from here, offsets are valid only on this server`,
      );
    }
    const offset = this.#offsetAt(start, timeMicros);
    // After a failover, the next server must also have a transaction of which only a part was read.
    this.#transaction = { gtid, start: this.#gtids === null ? offset : { ...offset, odradek_gtid: gtid } };
  }

  /**
   * With `provide.transaction.metadata`, the BEGIN record counts as a change. An XA or a compressed transaction has all
   * its changes in the event where it begins, so its rows have the numbers 1, 2, 3 with that setting, and 0, 1, 2
   * without. An offset therefore says how it has counted. Returns whether a BEGIN record is due.
   */
  begin(hasRecord: boolean): boolean {
    assert(this.#count === 0, "A transaction begins before its changes");
    this.#countsBegin = hasRecord;
    const last = this.#skipsTo;
    if (last?.pos === this.#event.pos && last.row >= 0)
      this.#skipsTo = { pos: last.pos, row: last.row + Number(hasRecord) - Number(last.countsBegin ?? hasRecord) };
    return hasRecord && this.advance();
  }

  /** Counts the next change of the event. False if it was read before the stream began. */
  advance(): boolean {
    assert(this.#transaction !== null, "A change is inside a transaction");
    const [{ start }, { pos }, row] = [this.#transaction, this.#event, this.#count++];
    this.previous = this.current;
    if (this.#skipsTo !== null && (pos !== this.#skipsTo.pos || row <= this.#skipsTo.row)) return false;
    const change = { ...start, odradek_pos: pos, odradek_row: row };
    this.current = this.#countsBegin === null ? change : { ...change, odradek_counts_begin: this.#countsBegin };
    return true;
  }

  commit(definitions: string | null, timeMicros: number): void {
    assert(this.#transaction !== null, "A commit ends a transaction");
    const { gtid, start } = this.#transaction;
    assert(start.file === this.#event.file, "A transaction is in one file");
    // The offset has not moved while changes were skipped, so none of them is lost.
    if (this.#skipsTo !== null && this.#skipsTo.pos !== this.#event.pos) {
      throw new PositionLostError(
        `the transaction at ${placeText(this.#from)} has no event at the offset's odradek_pos, ${this.#skipsTo.pos}`,
        "The offset does not fit the binlog",
      );
    }
    this.#skipsTo = null;
    if (gtid !== null) this.#gtids?.add(gtid);
    this.#transaction = null;
    this.#definitions = definitions;
    this.previous = this.current;
    this.current = this.#offsetAt(endOf(this.#event), timeMicros);
  }

  #offsetAt({ file, pos }: Place, timeMicros: number): SourceMap {
    const point = {
      file,
      pos,
      gtids: this.#gtids?.toString() ?? null,
      server: this.#serverId,
      fileCreated: this.#file?.created ?? null,
      definitions: this.#definitions,
      hasDebeziumTypes: this.#from.hasDebeziumTypes,
    };
    return offsetAt(point, timeMicros);
  }
}
