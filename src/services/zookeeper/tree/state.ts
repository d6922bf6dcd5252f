/** The replicated state: znodes and sessions. It is a function of the log alone, so every server has the same. */
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { encode } from "../protocol/jute.ts";
import { type Entry, type Session, SnapshotRecord } from "./records.ts";
import { type Change, type Outcome, Transaction, type Write } from "./transaction.ts";
import { Tree } from "./tree.ts";

export interface Applied {
  readonly outcome: Outcome;
  readonly changes: readonly Change[];
  /** The session that has a new connection. */
  readonly connected?: Session;
  /** The id of the session that has ended. */
  readonly ended?: number;
}

const EXPIRED: Applied = { outcome: "SESSIONEXPIRED", changes: [] };

export class State {
  tree = new Tree();
  readonly sessions = new Map<number, Session>();
  /** Of the last entry that was applied. */
  zxid = 0;

  apply(entry: Entry, zxid: number, timeMs: number): Applied {
    this.zxid = zxid;
    const transaction = new Transaction(this.tree, zxid, timeMs, entry.kind === "ttlRequest");
    const { changes } = transaction;
    switch (entry.kind) {
      case "openSession":
        return this.connect(zxid, entry);
      case "resumeSession": {
        const session = this.sessions.get(entry.sessionId);
        const isOwner = session !== undefined && samePassword(session.password, entry.password);
        return isOwner ? this.connect(session.id, entry) : EXPIRED;
      }
      case "deleteContainer":
        if (this.tree.isEmptyContainer(entry.path)) transaction.remove(entry.path);
        return { outcome: {}, changes };
      case "deleteExpired":
        // A client may have changed the znode, or created it again, since the leader proposed this.
        if (this.tree.hasExpired(entry.path, timeMs)) transaction.remove(entry.path);
        return { outcome: {}, changes };
      case "expireSession":
        return this.fenced(entry) ?? this.end(entry.sessionId, transaction);
      case "request":
      case "ttlRequest": {
        const refusal = entry.sessionId === 0 ? null : this.fenced(entry);
        if (refusal !== null) return refusal;
        if (entry.request.op === "closeSession") return this.end(entry.sessionId, transaction);
        return { outcome: transaction.write(entry.request as Write, entry), changes };
      }
    }
  }

  /** An entry for an earlier connection can commit late; it must not overtake what the client has done since. */
  private fenced({ sessionId, generation }: { sessionId: number; generation: number }): Applied | null {
    const session = this.sessions.get(sessionId);
    if (session === undefined) return EXPIRED;
    return session.generation === generation ? null : { outcome: "SESSIONMOVED", changes: [] };
  }

  private connect(id: number, { timeoutMs, password }: Pick<Session, "timeoutMs" | "password">): Applied {
    const connected = { id, generation: this.zxid, timeoutMs, password: new Uint8Array(password ?? []) };
    this.sessions.set(id, connected);
    return { outcome: {}, changes: [], connected };
  }

  private end(sessionId: number, transaction: Transaction): Applied {
    this.sessions.delete(sessionId);
    for (const path of this.tree.ephemeralsOf(sessionId)) transaction.remove(path);
    return { outcome: {}, changes: transaction.changes, ended: sessionId };
  }

  /** The state as it is now. The records are encoded as they are consumed, while later entries are applied. */
  snapshot(): Iterable<Uint8Array> {
    const sessions = [...this.sessions.values()];
    const nodes = this.tree.entries();
    return (function* () {
      for (const session of sessions) yield encode(SnapshotRecord, { kind: "session", session });
      for (const [path, node] of nodes) {
        const { ttlMs } = node;
        yield encode(
          SnapshotRecord,
          ttlMs === 0 ? { kind: "znode", path, node } : { kind: "ttlZnode", path, node, ttlMs },
        );
      }
    })();
  }

  restore(records: Iterable<Uint8Array>, zxid: number): void {
    this.zxid = zxid;
    this.tree = new Tree([]);
    this.sessions.clear();
    for (const bytes of records) {
      // A copy, or one znode would keep the whole snapshot in memory.
      const record = SnapshotRecord.read(new Reader(new Uint8Array(bytes)));
      if (record.kind === "session") this.sessions.set(record.session.id, record.session);
      else this.tree.put(record.path, { ...record.node, ttlMs: record.kind === "ttlZnode" ? record.ttlMs : 0 });
    }
  }
}

/** In constant time. */
function samePassword(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null || a.length !== b.length) return false;
  return a.reduce((difference, byte, at) => difference | (byte ^ b[at]!), 0) === 0;
}
