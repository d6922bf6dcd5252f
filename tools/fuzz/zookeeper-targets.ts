/** Fuzz targets for what ZooKeeper clients send. A write that decodes is also logged, applied and snapshotted. */
import { DecodeError } from "../../protocol/bytes/decode-error.ts";
import { Reader } from "../../protocol/bytes/reader.ts";
import { Writer } from "../../protocol/bytes/writer.ts";
import { encode } from "../../src/services/zookeeper/protocol/jute.ts";
import {
  ConnectRequest,
  type MultiPart,
  OPEN_ACL,
  operationOf,
  type Request,
  RequestHeader,
  readRequest,
} from "../../src/services/zookeeper/protocol/messages.ts";
import { routeOf } from "../../src/services/zookeeper/server/routing.ts";
import { View } from "../../src/services/zookeeper/server/view.ts";
import { Entry } from "../../src/services/zookeeper/tree/records.ts";
import { State } from "../../src/services/zookeeper/tree/state.ts";
import type { Sample, Target } from "./run.ts";

const data = Uint8Array.of(1, 2, 3);
const acl = [...OPEN_ACL, { perms: 1, scheme: "digest", id: "a:b" }, { perms: 2, scheme: "auth", id: "" }];
const parts: readonly MultiPart[] = [
  { op: "create", path: "/a", data, acl, flags: 0 },
  { op: "create2", path: "/a/é", data: null, acl, flags: 3 },
  { op: "createContainer", path: "/b", data, acl, flags: 4 },
  { op: "setData", path: "/a", data, version: 0 },
  { op: "check", path: "/a", version: 1 },
  { op: "delete", path: "/b", version: -1 },
];
const requests: readonly Request[] = [
  ...parts,
  { op: "multi", parts },
  { op: "addWatch", path: "/a", mode: 1 },
  { op: "setWatches2", relativeZxid: 1, data: [], exist: [], child: [], persistent: ["/a"], recursive: ["/"] },
  { op: "multiRead", parts: [{ op: "getData", path: "/a", watch: false }] },
  { op: "getEphemerals", prefix: "/a" },
  { op: "getAllChildrenNumber", path: "/" },
  { op: "whoAmI" },
  { op: "createTTL", path: "/a", data, acl, flags: 5, ttl: 1000 },
  { op: "setACL", path: "/", acl, version: -1 },
  { op: "getData", path: "/a", watch: true },
  { op: "removeWatches", path: "/a", type: 3 },
  { op: "setWatches", relativeZxid: 7, data: ["/a"], exist: ["/b", "/c"], child: ["/"] },
  { op: "auth", type: 0, scheme: "digest", credentials: data },
  { op: "sync", path: "/" },
  { op: "closeSession" },
];

function serve(bytes: Uint8Array): void {
  const from = new Reader(bytes);
  const request = readRequest(RequestHeader.read(from).opcode, from);
  const state = new State();
  if (request === null || routeOf(request, new View(state), true) !== "log") return;
  state.apply({ kind: "openSession", timeoutMs: 1, password: data }, 1, 0);
  const identities = [{ scheme: "digest", id: "c:d" }];
  const logged = encode(Entry, { kind: "ttlRequest", sessionId: 1, generation: 1, identities, request });
  try {
    const { outcome } = state.apply(Entry.read(new Reader(logged)), 2, 0);
    if (typeof outcome !== "string") encode(operationOf(request.op).response, outcome);
    new State().restore(state.snapshot(), 2);
  } catch (cause) {
    throw new Error(`a logged request would stop every server: ${cause}`);
  }
}

function sampleOf(request: Request): Sample {
  const to = new Writer();
  const { opcode, request: codec } = operationOf(request.op);
  RequestHeader.write(to, { xid: 1, opcode });
  codec.write(to, request);
  return { bytes: to.finishBytes(), parse: serve };
}

const hello = { protocolVersion: 0, lastZxidSeen: 9, timeoutMs: 9, sessionId: 9n, password: data, readOnly: false };
const connect: Sample = {
  bytes: encode(ConnectRequest, hello),
  parse: (bytes) => ConnectRequest.read(new Reader(bytes)),
};

export const zooKeeperTargets: readonly Target[] = [
  { name: "zookeeper", errors: [DecodeError], samples: [connect, ...requests.map(sampleOf)] },
];
