/** The writes of one log entry. The checks, and their order, are those of ZooKeeper 3.9. */
import { type ErrorName, errorCodes } from "../protocol/errors.ts";
import {
  type Acl,
  ANY_VERSION,
  createModes,
  eventTypes,
  type Identity,
  type MultiPart,
  type MultiResult,
  permissions,
  type Request,
  type Response,
} from "../protocol/messages.ts";
import { isValidPath, parentOf } from "../protocol/paths.ts";
import { allows, resolveAcl } from "./acl.ts";
import { BUILT_IN, EMPTY_ZNODE, type Tree, type Znode } from "./tree.ts";

export type Outcome = Response | ErrorName;
export type Write = MultiPart | Request<"setACL" | "multi" | "sync">;

/** What fires watches. Only watchers that `acl` allows to read are notified. */
export interface Change {
  readonly type: number;
  readonly path: string;
  readonly acl: readonly Acl[];
}

export interface Writer {
  /** 0 for the server itself, to which ACLs do not apply. */
  readonly sessionId: number;
  readonly identities: readonly Identity[];
}

/** ZooKeeper keeps a TTL in 40 bits: about 34 years. */
const TTL_MS_MAX = 2 ** 40 - 1;

export const isSequential = (flags: number): boolean =>
  flags === createModes.PERSISTENT_SEQUENTIAL ||
  flags === createModes.EPHEMERAL_SEQUENTIAL ||
  flags === createModes.PERSISTENT_SEQUENTIAL_WITH_TTL;

const hasTtl = (flags: number): boolean =>
  flags === createModes.PERSISTENT_WITH_TTL || flags === createModes.PERSISTENT_SEQUENTIAL_WITH_TTL;

export function createsTtlZnode(request: Request): boolean {
  if (request.op === "multi") return request.parts.some(createsTtlZnode);
  return request.op === "createTTL" || ("flags" in request && hasTtl(request.flags));
}

const isCreateMode = (flags: number): boolean => flags >= 0 && flags <= createModes.PERSISTENT_SEQUENTIAL_WITH_TTL;

const isEphemeral = (flags: number): boolean =>
  flags === createModes.EPHEMERAL || flags === createModes.EPHEMERAL_SEQUENTIAL;

/** For paths that are not validated yet; null if the path cannot have a parent. */
const parentIn = (path: string): string | null => (path.includes("/") && !path.includes("\0") ? parentOf(path) : null);

const matches = (expected: number, actual: number): boolean => expected === ANY_VERSION || expected === actual;

/** The request's bytes are a view of a whole batch, which the tree must not keep alive. */
const copyOf = (data: Uint8Array | null): Uint8Array | null => (data === null ? null : new Uint8Array(data));

export class Transaction {
  readonly changes: Change[] = [];
  private readonly tree: Tree;
  private readonly zxid: number;
  private readonly timeMs: number;
  private readonly allowsTtl: boolean;
  private readonly undo: [path: string, previous: Znode | undefined][] = [];

  constructor(tree: Tree, zxid: number, timeMs: number, allowsTtl: boolean) {
    this.allowsTtl = allowsTtl;
    this.tree = tree;
    this.zxid = zxid;
    this.timeMs = timeMs;
  }

  /** A write that fails changes nothing. */
  write(request: Write, by: Writer): Outcome {
    switch (request.op) {
      case "create":
      case "create2":
      case "createContainer":
        return this.create(request, by);
      case "createTTL":
        return this.allowsTtl ? this.create(request, by) : "UNIMPLEMENTED";
      case "delete":
        return this.delete(request, by);
      case "setData":
        return this.setData(request, by);
      case "setACL":
        return this.setAcl(request, by);
      case "check": {
        const node = this.find(request.path, permissions.READ, by);
        if (typeof node === "string") return node;
        return matches(request.version, node.version) ? {} : "BADVERSION";
      }
      case "multi":
        if (request.parts.some((part) => "flags" in part && !isCreateMode(part.flags))) return "MARSHALLINGERROR";
        return { results: this.multi(request.parts, by) };
      case "sync":
        return { path: request.path };
    }
  }

  /** Deletes a znode that exists and has no children. */
  remove(path: string): void {
    const { acl } = this.tree.get(path) as Znode;
    this.put(path, undefined);
    this.changes.push({ type: eventTypes.NodeDeleted, path, acl });
    this.childrenChanged(parentOf(path), -1);
  }

  private put(path: string, node: Znode | undefined): void {
    this.undo.push([path, this.tree.put(path, node)]);
  }

  private childrenChanged(path: string, by: 1 | -1): void {
    const parent = this.tree.get(path) as Znode;
    this.put(path, {
      ...parent,
      cversion: (parent.cversion + 1) | 0,
      numChildren: parent.numChildren + by,
      pzxid: this.zxid,
      sequence: by === 1 ? parent.sequence + 1 : parent.sequence,
    });
    this.changes.push({ type: eventTypes.NodeChildrenChanged, path, acl: parent.acl });
  }

  private authorized(path: string, permission: number, by: Writer): Znode | ErrorName {
    const node = this.tree.get(path);
    if (node === undefined) return "NONODE";
    return by.sessionId === 0 || allows(node.acl, permission, by.identities) ? node : "NOAUTH";
  }

  private find(path: string, permission: number, by: Writer): Znode | ErrorName {
    return isValidPath(path) ? this.authorized(path, permission, by) : "BADARGUMENTS";
  }

  private create(request: Request<"create" | "create2" | "createContainer" | "createTTL">, by: Writer): Outcome {
    const { flags } = request;
    if (!isCreateMode(flags)) return "BADARGUMENTS";
    if (hasTtl(flags) && !this.allowsTtl) return "UNIMPLEMENTED";
    const ttlMs = request.op === "createTTL" ? request.ttl : 0;
    if (hasTtl(flags) ? ttlMs <= 0 || ttlMs > TTL_MS_MAX : request.op === "createTTL") return "BADARGUMENTS";
    const parentPath = parentIn(request.path);
    if (parentPath === null) return "BADARGUMENTS";
    const acl = resolveAcl(request.acl, by.identities);
    if (acl === null) return "INVALIDACL";
    const parent = this.authorized(parentPath, permissions.CREATE, by);
    if (typeof parent === "string") return parent;
    const path = isSequential(flags) ? request.path + String(parent.sequence).padStart(10, "0") : request.path;
    if (!isValidPath(path)) return "BADARGUMENTS";
    if (this.tree.get(path) !== undefined) return "NODEEXISTS";
    if (parent.ephemeralOwner !== 0n) return "NOCHILDRENFOREPHEMERALS";
    const { zxid, timeMs } = this;
    const isContainer = request.op === "createContainer";
    const stat: Znode = {
      ...EMPTY_ZNODE,
      czxid: zxid,
      mzxid: zxid,
      ctime: timeMs,
      mtime: timeMs,
      ephemeralOwner: isEphemeral(flags) && !isContainer ? BigInt(by.sessionId) : 0n,
      dataLength: request.data?.length ?? 0,
      pzxid: zxid,
      data: copyOf(request.data),
      acl,
      isContainer,
      ttlMs,
    };
    this.put(path, stat);
    this.changes.push({ type: eventTypes.NodeCreated, path, acl });
    this.childrenChanged(parentPath, 1);
    return { path, stat };
  }

  private delete({ path, version }: Request<"delete">, by: Writer): Outcome {
    const parentPath = parentIn(path);
    if (parentPath === null || BUILT_IN.has(path)) return "BADARGUMENTS";
    const parent = this.authorized(parentPath, permissions.DELETE, by);
    if (typeof parent === "string") return parent;
    const node = this.tree.get(path);
    if (node === undefined) return "NONODE";
    if (!matches(version, node.version)) return "BADVERSION";
    if (node.numChildren > 0) return "NOTEMPTY";
    this.remove(path);
    return {};
  }

  private setData({ path, data, version }: Request<"setData">, by: Writer): Outcome {
    const node = this.find(path, permissions.WRITE, by);
    if (typeof node === "string") return node;
    if (!matches(version, node.version)) return "BADVERSION";
    const stat: Znode = {
      ...node,
      mzxid: this.zxid,
      mtime: this.timeMs,
      version: nextVersion(node.version),
      dataLength: data?.length ?? 0,
      data: copyOf(data),
    };
    this.put(path, stat);
    this.changes.push({ type: eventTypes.NodeDataChanged, path, acl: node.acl });
    return { stat };
  }

  private setAcl(request: Request<"setACL">, by: Writer): Outcome {
    if (!isValidPath(request.path)) return "BADARGUMENTS";
    const acl = resolveAcl(request.acl, by.identities);
    if (acl === null) return "INVALIDACL";
    const node = this.authorized(request.path, permissions.ADMIN, by);
    if (typeof node === "string") return node;
    if (!matches(request.version, node.aversion)) return "BADVERSION";
    const stat: Znode = { ...node, acl, aversion: nextVersion(node.aversion) };
    this.put(request.path, stat);
    return { stat };
  }

  private multi(parts: readonly MultiPart[], by: Writer): MultiResult[] {
    const results: MultiResult[] = [];
    for (const given of parts) {
      // Within a multi, ZooKeeper knows a container by its flags.
      const isContainer = "flags" in given && given.flags === createModes.CONTAINER;
      const part: MultiPart = isContainer ? { ...given, op: "createContainer" } : given;
      const outcome = this.write(part, by);
      if (typeof outcome === "string") {
        this.rollBack();
        const failed = results.length;
        const errorAt = (at: number): ErrorName =>
          at < failed ? "OK" : at > failed ? "RUNTIMEINCONSISTENCY" : outcome;
        return parts.map((_, at) => ({ op: "error", error: errorCodes[errorAt(at)] }));
      }
      results.push({
        op: part.op === "createContainer" || part.op === "createTTL" ? "create2" : part.op,
        ...outcome,
      } as MultiResult);
    }
    return results;
  }

  private rollBack(): void {
    for (const [path, previous] of this.undo.splice(0).reverse()) this.tree.put(path, previous);
    this.changes.length = 0;
  }
}

/** Wraps around as an int32, and skips the value that means "any version". */
function nextVersion(version: number): number {
  const next = (version + 1) | 0;
  return next === ANY_VERSION ? 0 : next;
}
