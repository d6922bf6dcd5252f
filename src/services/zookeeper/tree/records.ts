/** The records of the znode log and of its snapshots, in Jute (docs/internals/zookeeper.md). */
import { DecodeError } from "../../../../protocol/bytes/decode-error.ts";
import {
  bigLong,
  bool,
  buffer,
  type Codec,
  int,
  long,
  record,
  string,
  type ValueOf,
  vector,
} from "../protocol/jute.ts";
import { Acl, Identity, operationOf, operations, type Request, readRequest } from "../protocol/messages.ts";
import type { Znode } from "./tree.ts";

type Kinds = Readonly<Record<string, readonly [tag: number, codec: Codec<object>]>>;
type OneOf<Table extends Kinds> = {
  [Kind in keyof Table]: { readonly kind: Kind } & ValueOf<Table[Kind][1]>;
}[keyof Table];

/** An int32 tag, then the fields of that kind. */
function oneOf<Table extends Kinds>(table: Table): Codec<OneOf<Table>> {
  const byTag = new Map(Object.entries(table).map(([kind, [tag, codec]]) => [tag, { kind, codec }]));
  return {
    read(from) {
      const tag = from.int32();
      const known = byTag.get(tag);
      if (known === undefined) throw new DecodeError(`unknown record type ${tag} in the znode log`);
      return Object.assign(known.codec.read(from), { kind: known.kind }) as OneOf<Table>;
    },
    write(to, value) {
      const [tag, codec] = table[value.kind] as Kinds[string];
      to.int32(tag);
      codec.write(to, value);
    },
  };
}

/** The opcode and the body, as the client sent them. */
const request: Codec<Request> = {
  read(from) {
    const opcode = from.int32();
    const value = readRequest(opcode, from);
    if (value === null) throw new DecodeError(`unknown opcode ${opcode} in the znode log`);
    return value;
  },
  write(to, value) {
    to.int32(operations[value.op].opcode);
    operationOf(value.op).request.write(to, value);
  },
};

const ofSession = record({ sessionId: long, generation: long, identities: vector(Identity), request });

/** `generation` is the zxid at which the session's current connection was established. */
export const Entry = oneOf({
  openSession: [1, record({ timeoutMs: int, password: buffer })],
  resumeSession: [2, record({ sessionId: long, timeoutMs: int, password: buffer })],
  expireSession: [3, record({ sessionId: long, generation: long })],
  request: [4, ofSession],
  deleteContainer: [5, record({ path: string })],
  /** Only this kind may create TTL znodes. The log thus records the decision, whatever each server's setting is. */
  ttlRequest: [6, ofSession],
  deleteExpired: [7, record({ path: string })],
});
export type Entry = ValueOf<typeof Entry>;

const Session = record({ id: long, generation: long, timeoutMs: int, password: buffer });
export type Session = ValueOf<typeof Session>;

const znode = record<Omit<Znode, "ttlMs">>({
  czxid: long,
  mzxid: long,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: bigLong,
  dataLength: int,
  numChildren: int,
  pzxid: long,
  data: buffer,
  acl: vector(Acl),
  sequence: long,
  isContainer: bool,
});

export const SnapshotRecord = oneOf({
  session: [1, record({ session: Session })],
  znode: [2, record({ path: string, node: znode })],
  ttlZnode: [3, record({ path: string, node: znode, ttlMs: long })],
});
