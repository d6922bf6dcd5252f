/** Reads a part of the binlog on a connection of its own, beside the stream, and the statements of its events. */
import { isAscii } from "node:buffer";
import { quoteText } from "../mysql/connection.ts";
import {
  type BinlogEvent,
  comparePlaces,
  endOf,
  type Place,
  type Query,
  readTransactionStart,
  startsTransaction,
} from "./binlog/events.ts";
import { isValidGtids, MysqlGtids } from "./binlog/gtids.ts";
import { BinlogStream, SCAN_ID } from "./binlog/stream.ts";
import { binlogStatus } from "./catalog.ts";
import type { ResumePoint } from "./offset.ts";
import type { Session } from "./session.ts";
import { parseStatement, type Statement } from "./sql/statements.ts";

/** The events from a place on. The caller stops before the end of the binlog. */
export async function* scanFrom(session: Session, from: Place): AsyncGenerator<BinlogEvent[]> {
  const stream = await BinlogStream.start(session, { ...from, gtids: null }, SCAN_ID);
  try {
    for (;;) yield await stream.next(1000);
  } finally {
    stream.close();
  }
}

/** The events between two places. */
export async function* scanBinlog(session: Session, from: Place, to: Place): AsyncGenerator<BinlogEvent[]> {
  if (comparePlaces(from, to) >= 0) return;
  for await (const events of scanFrom(session, from)) {
    const last = events.findIndex((event) => event.file !== "" && comparePlaces(endOf(event), to) >= 0);
    yield last < 0 ? events : events.slice(0, last + 1);
    if (last >= 0) return;
  }
}

/**
 * The GTIDs of an offset that began before MySQL had `gtid_mode=ON`: the executed ones, without those that follow it.
 * Null unless the offset is in the newest file, which is the only one that is sure to have been written in that mode.
 */
export async function gtidsAt(session: Session, point: ResumePoint): Promise<string | null> {
  const { connection, server } = session;
  // Only an offset with the time of its file is sure to be at the start of a transaction, and is checked for a reset.
  if (server.isMariaDb || !server.hasGtids || point.fileCreated === null) return null;
  const end = await binlogStatus(connection, server);
  if (end.gtids === null || !isValidGtids(end.gtids, false) || end.file !== point.file || end.pos < point.pos)
    return null;
  const later = new MysqlGtids("");
  for await (const events of scanBinlog(session, point, end)) {
    for (const event of events.filter(({ type }) => startsTransaction(type))) {
      const { gtid } = readTransactionStart(event);
      if (gtid === null) return null;
      later.add(gtid);
    }
  }
  const [row] = await connection.query(`SELECT GTID_SUBTRACT(${quoteText(end.gtids)}, ${quoteText(String(later))})`);
  return row?.[0]?.toString().replace(/\s/g, "") ?? null;
}

export async function statementOf(session: Session, query: Query): Promise<Statement> {
  const { sql, database, sqlMode, clientCollation } = query;
  const { isMariaDb, foldsNames } = session.server;
  const charset = isAscii(sql) ? undefined : await session.charset(clientCollation);
  const text = charset === undefined || charset.name === "binary" ? sql.toString() : charset.decode(sql, 0, sql.length);
  return parseStatement(text, { database, sqlMode, isMariaDb, foldsNames });
}
