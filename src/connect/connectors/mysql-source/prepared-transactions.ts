/**
 * The binlog has the changes of an XA transaction where it is prepared, but they count only where it commits. Until
 * then they are held in memory, or read again from the binlog. So an offset needs nothing about them.
 */
import { CommittedEvents, EVENT_OVERHEAD_BYTES } from "./binlog/committed-events.ts";
import {
  type BinlogEvent,
  EventType,
  isQuery,
  type Place,
  readQuery,
  startsTransaction,
  unpack,
  xaCommandOf,
} from "./binlog/events.ts";
import { ROW_EVENTS } from "./binlog/row-events.ts";
import { binlogFiles } from "./catalog.ts";
import { scanBinlog, scanFrom } from "./scan.ts";
import type { Session } from "./session.ts";

const HELD_BYTES_MAX = 16 << 20;

export interface Prepared {
  readonly start: Place;
  /** Null if they must be read again. */
  events: BinlogEvent[] | null;
  bytes: number;
}

/** Whether the event belongs to a transaction's changes, and not to its frame. */
export function isChange(event: BinlogEvent): boolean {
  if (isQuery(event.type)) return xaCommandOf(readQuery(event)) === null;
  return event.type === EventType.TABLE_MAP || ROW_EVENTS.has(event.type);
}

export class PreparedTransactions {
  readonly #session: Session;
  /** By xid. */
  readonly #prepared = new Map<string, Prepared>();
  #heldBytes = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  hold(prepared: Prepared, event: BinlogEvent): void {
    if (prepared.events === null) return;
    const bytes = event.body.length + EVENT_OVERHEAD_BYTES;
    prepared.bytes += bytes;
    this.#heldBytes += bytes;
    // A copy, because the body is a view of a larger buffer.
    if (this.#heldBytes <= HELD_BYTES_MAX) prepared.events.push({ ...event, body: Buffer.from(event.body) });
    else this.#release(prepared);
  }

  add(xid: string, prepared: Prepared): void {
    this.remove(xid);
    this.#prepared.set(xid, prepared);
  }

  remove(xid: string): void {
    const prepared = this.#prepared.get(xid);
    if (prepared !== undefined) this.#release(prepared);
    this.#prepared.delete(xid);
  }

  /** The changes of the transaction that commits at `commit`. Null if the binlog no longer has them. */
  async take(xid: string, commit: Place): Promise<AsyncIterable<BinlogEvent[]> | BinlogEvent[][] | null> {
    const { start, events } = this.#prepared.get(xid) ?? { start: await this.#find(xid, commit), events: null };
    this.remove(xid);
    if (events !== null) return [events];
    return start && this.#readAgain(start, commit);
  }

  #release(prepared: Prepared): void {
    this.#heldBytes -= prepared.bytes;
    [prepared.events, prepared.bytes] = [null, 0];
  }

  async *#scan(from: Place, to: Place): AsyncGenerator<BinlogEvent[]> {
    const committed = new CommittedEvents((start) => scanFrom(this.#session, start));
    for await (const scanned of scanBinlog(this.#session, from, to)) {
      const events = await committed.pass(scanned);
      let first = 0;
      for (const [at, event] of events.entries()) {
        if (event.type !== EventType.PAYLOAD) continue;
        yield events.slice(first, at);
        yield* unpack(event);
        first = at + 1;
      }
      yield events.slice(first);
    }
  }

  async *#readAgain(start: Place, to: Place): AsyncGenerator<BinlogEvent[]> {
    for await (const events of this.#scan(start, to)) {
      const end = events.findIndex(({ type }) => type === EventType.XA_PREPARE);
      yield (end < 0 ? events : events.slice(0, end)).filter(isChange);
      if (end >= 0) return;
    }
  }

  /** For a transaction that was prepared before the stream began. Searches the files from the newest to the oldest. */
  async #find(xid: string, commit: Place): Promise<Place | null> {
    const files = await binlogFiles(this.#session.connection);
    const earlier = files.slice(
      0,
      Math.max(
        0,
        files.findIndex(({ file }) => file === commit.file),
      ),
    );
    for (const end of [commit, ...earlier.reverse()]) {
      const open = await this.#openAt(end);
      // Others were probably prepared at the same time. Only the first file shows that they have not ended since.
      if (end === commit)
        for (const [other, start] of open) this.#prepared.getOrInsert(other, { start, events: null, bytes: 0 });
      if (open.has(xid)) return open.get(xid) as Place;
    }
    return null;
  }

  /** The transactions that were prepared in the file of `end`, and had not ended there. */
  async #openAt(end: Place): Promise<Map<string, Place>> {
    const open = new Map<string, Place>();
    let [start, xid] = [end, ""];
    for await (const events of this.#scan({ file: end.file, pos: 4 }, end)) {
      for (const event of events) {
        const command = isQuery(event.type) ? xaCommandOf(readQuery(event)) : null;
        if (startsTransaction(event.type)) start = { file: event.file, pos: event.pos };
        else if (event.type === EventType.XA_PREPARE && !isOnePhase(event)) open.set(xid, start);
        else if (command?.verb === "END") xid = command.xid;
        else if (command !== null) open.delete(command.xid);
      }
    }
    return open;
  }
}

/** MySQL logs XA COMMIT ... ONE PHASE as a prepare event with this flag. */
export const isOnePhase = (prepare: BinlogEvent): boolean => prepare.body[0] !== 0;
