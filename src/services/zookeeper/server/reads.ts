/** The requests that a server answers from its own copy of the tree. */

import { errorCodes } from "../protocol/errors.ts";
import {
  addWatchModes,
  eventTypes,
  type Identity,
  type MultiReadResult,
  permissions,
  type Request,
  watcherTypes,
} from "../protocol/messages.ts";
import { allows, userOf, visibleAcl } from "../tree/acl.ts";
import type { Outcome } from "../tree/transaction.ts";
import type { View } from "./view.ts";
import { WATCH_KINDS, type Watcher, type Watches, type WatchKind } from "./watches.ts";

type NodeRead = Request<"exists" | "getData" | "getChildren" | "getChildren2" | "getACL" | "getAllChildrenNumber">;
type WatchRequest = Request<"addWatch" | "setWatches" | "setWatches2" | "checkWatches" | "removeWatches">;
export type Read = NodeRead | WatchRequest | Request<"multiRead" | "getEphemerals" | "whoAmI" | "ping">;

/** The client of a read. `identities` are those that it had when it sent the request. */
export interface ReadingClient {
  readonly sessionId: number;
  readonly host: string;
  readonly identities: readonly Identity[];
}

/** The data and names of one read-only `multi`. A small request could otherwise ask for gigabytes. */
const MULTI_READ_BYTES_MAX = 16 << 20;

const watchKinds: Readonly<Record<number, readonly WatchKind[]>> = {
  [watcherTypes.CHILDREN]: ["child"],
  [watcherTypes.DATA]: ["data"],
  [watcherTypes.ANY]: WATCH_KINDS,
  [watcherTypes.PERSISTENT]: ["persistent"],
  [watcherTypes.PERSISTENT_RECURSIVE]: ["recursive"],
};

export class Reads {
  private readonly view: View;
  private readonly watches: Watches;

  constructor(view: View, watches: Watches) {
    this.view = view;
    this.watches = watches;
  }

  /** @throws WatchLimitError, and what the mount throws */
  execute(request: Read, watcher: Watcher, { sessionId, host, identities }: ReadingClient): Outcome {
    switch (request.op) {
      case "ping":
        return {};
      case "whoAmI":
        return {
          users: [{ scheme: "ip", id: host }, ...identities.map(({ scheme, id }) => ({ scheme, id: userOf(id) }))],
        };
      case "getEphemerals": {
        const prefix = ["", "/"].includes(request.prefix.trim()) ? "" : request.prefix;
        return { paths: this.view.ephemeralsOf(sessionId).filter((path) => path.startsWith(prefix)) };
      }
      case "multiRead":
        return this.multiRead(request, watcher, identities);
      case "addWatch": {
        // As in ZooKeeper, any client may watch any path. The ACL of the changed znode is checked for each event.
        const isRecursive = request.mode === addWatchModes.PERSISTENT_RECURSIVE;
        if (!isRecursive && request.mode !== addWatchModes.PERSISTENT) return "MARSHALLINGERROR";
        this.watches.add(watcher, isRecursive ? "recursive" : "persistent", request.path);
        return { error: errorCodes.OK };
      }
      case "setWatches":
      case "setWatches2":
        this.setWatches(request, watcher, identities);
        return {};
      case "checkWatches":
      case "removeWatches": {
        const { path, type } = request;
        const kinds = (watchKinds[type] ?? []).filter((kind) => this.watches.has(watcher, kind, path));
        if (request.op === "removeWatches") for (const kind of kinds) this.watches.remove(watcher, kind, path);
        return kinds.length > 0 ? {} : "NOWATCHER";
      }
      default:
        return this.readNode(request, watcher, identities);
    }
  }

  private multiRead({ parts }: Request<"multiRead">, watcher: Watcher, identities: readonly Identity[]): Outcome {
    const results: MultiReadResult[] = [];
    let bytes = 0;
    for (const part of parts) {
      const outcome = this.readNode(part, watcher, identities);
      const isError = typeof outcome === "string";
      const result = (
        isError ? { op: "error", error: errorCodes[outcome] } : { op: part.op, ...outcome }
      ) as MultiReadResult;
      if (result.op === "getData") bytes += result.stat.dataLength;
      if (result.op === "getChildren") for (const name of result.children) bytes += 4 + name.length;
      if (bytes > MULTI_READ_BYTES_MAX) return "MARSHALLINGERROR";
      results.push(result);
    }
    return { results };
  }

  private readNode(request: NodeRead, watcher: Watcher, identities: readonly Identity[]): Outcome {
    const { path } = request;
    if (request.op === "exists" && path.includes("\0")) return "BADARGUMENTS";
    const node = this.view.node(path);
    if (node === undefined) {
      if (request.op === "exists" && request.watch) this.watches.add(watcher, "data", path);
      return "NONODE";
    }
    const wanted = request.op === "getACL" ? permissions.READ | permissions.ADMIN : permissions.READ;
    if (!allows(node.acl, wanted, identities)) return "NOAUTH";
    if (request.op === "getACL") return { acl: visibleAcl(node.acl, identities), stat: node };
    if (request.op === "getAllChildrenNumber") return { count: this.view.descendantCount(path) };
    const isOfData = request.op === "exists" || request.op === "getData";
    if (request.watch) this.watches.add(watcher, isOfData ? "data" : "child", path);
    return isOfData ? { data: node.data, stat: node } : { children: this.view.children(path), stat: node };
  }

  /**
   * Fires the one-time watches whose event the client has missed. A computed znode has no zxid, so it counts as
   * changed. As in ZooKeeper, persistent and recursive watches get no such event: their owner reads the znodes again.
   */
  private setWatches(
    request: Request<"setWatches" | "setWatches2">,
    watcher: Watcher,
    identities: readonly Identity[],
  ): void {
    const { view, watches } = this;
    const restore = (kind: WatchKind, path: string, isChanged: boolean, type: number): void => {
      const node = view.node(path);
      if (node === undefined) watcher.notify(eventTypes.NodeDeleted, path);
      else if (!isChanged) watches.add(watcher, kind, path);
      else if (allows(node.acl, permissions.READ, identities)) watcher.notify(type, path);
    };
    for (const path of request.data) {
      const isChanged = view.isComputed(path) || (view.node(path)?.mzxid ?? 0) > request.relativeZxid;
      restore("data", path, isChanged, eventTypes.NodeDataChanged);
    }
    for (const path of request.exist) {
      if (view.node(path) === undefined) watches.add(watcher, "data", path);
      else restore("data", path, true, eventTypes.NodeCreated);
    }
    for (const path of request.child) {
      const node = view.node(path);
      const isChanged = node === undefined || node.pzxid > request.relativeZxid || view.hasComputedListing(path);
      restore("child", path, isChanged, eventTypes.NodeChildrenChanged);
    }
    if (request.op === "setWatches") return;
    for (const path of request.persistent) watches.add(watcher, "persistent", path);
    for (const path of request.recursive) watches.add(watcher, "recursive", path);
  }
}
