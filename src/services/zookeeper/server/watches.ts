/** The watches of one server. They belong to a connection; a client that reconnects sets them again. */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import { eventTypes, type Identity, permissions } from "../protocol/messages.ts";
import { parentOf } from "../protocol/paths.ts";
import { allows } from "../tree/acl.ts";
import type { Change } from "../tree/transaction.ts";
import { EMPTY_ZNODE, type Znode } from "../tree/tree.ts";
import { ComputedChanges, hasSameData, sameElements } from "./computed-changes.ts";
import type { ZooKeeperSettings } from "./options.ts";
import type { View } from "./view.ts";

/**
 * `data`, which `exists` sets too, and `child` end with their first event. `persistent` gets the events of both until
 * it is removed. `recursive` also stays, and gets the creations, deletions and data changes of a whole subtree.
 */
export const WATCH_KINDS = ["data", "child", "persistent", "recursive"] as const;
export type WatchKind = (typeof WATCH_KINDS)[number];

function byKind<Value>(create: () => Value): Record<WatchKind, Value> {
  return { data: create(), child: create(), persistent: create(), recursive: create() };
}

export interface Watcher {
  readonly identities: readonly Identity[];
  notify(type: number, path: string): void;
}

/** What the mount showed when a path was first watched. */
interface Seen {
  readonly node: Znode | undefined;
  readonly children: readonly string[];
}

interface Watched {
  readonly watchers: Set<Watcher>;
  /** Null if the mount cannot affect the watch, or `ComputedChanges` finds its events. */
  readonly seen: Seen | null;
}

interface Owned extends Record<WatchKind, NameSet> {
  weight: number;
}

export class WatchLimitError extends Error {
  override readonly name = "WatchLimitError";
}

const weightOf = (path: string): number => 1 + (path.length >> 8);

export class Watches {
  count = 0;
  private weight = 0;
  private readonly view: View;
  private readonly settings: ZooKeeperSettings;
  private readonly byPath = byKind(() => new NameMap<Watched>());
  private readonly computed: ComputedChanges;
  private readonly byWatcher = new Map<Watcher, Owned>();

  constructor(view: View, settings: ZooKeeperSettings) {
    this.view = view;
    this.computed = new ComputedChanges(view);
    this.settings = settings;
  }

  has(watcher: Watcher, kind: WatchKind, path: string): boolean {
    return this.byWatcher.get(watcher)?.[kind].has(path) === true;
  }

  /** @throws WatchLimitError */
  add(watcher: Watcher, kind: WatchKind, path: string): void {
    const owned = this.byWatcher.get(watcher) ?? { ...byKind(() => new NameSet()), weight: 0 };
    if (owned[kind].has(path)) return;
    const { maxConnectionWatches, maxWatches } = this.settings;
    const weight = weightOf(path);
    if (owned.weight + weight > maxConnectionWatches) {
      throw new WatchLimitError(`more than ${maxConnectionWatches} watches on one connection`);
    }
    if (this.weight + weight > maxWatches) throw new WatchLimitError(`more than ${maxWatches} watches on this server`);
    const watched = this.byPath[kind].get(path) ?? { watchers: new Set(), seen: this.see(kind, path) };
    watched.watchers.add(watcher);
    this.byPath[kind].set(path, watched);
    owned[kind].add(path);
    this.byWatcher.set(watcher, owned);
    this.charge(owned, path, 1);
  }

  remove(watcher: Watcher, kind: WatchKind, path: string): void {
    const owned = this.byWatcher.get(watcher);
    if (owned?.[kind].delete(path) !== true) return;
    const { watchers } = this.byPath[kind].get(path) as Watched;
    watchers.delete(watcher);
    if (watchers.size === 0) this.byPath[kind].delete(path);
    this.charge(owned, path, -1);
  }

  removeAll(watcher: Watcher): void {
    const owned = this.byWatcher.get(watcher);
    if (owned === undefined) return;
    for (const kind of WATCH_KINDS) for (const path of [...owned[kind]]) this.remove(watcher, kind, path);
    this.byWatcher.delete(watcher);
  }

  /** A watcher gets one event, however many of its watches match. */
  fire({ type, path, acl }: Change): void {
    if (this.count === 0) return;
    const isOfChildren = type === eventTypes.NodeChildrenChanged;
    const watchers = new Set(this.watchersOf("persistent", path));
    const take = (kind: WatchKind): void => {
      for (const watcher of this.watchersOf(kind, path)) {
        watchers.add(watcher);
        this.remove(watcher, kind, path);
      }
    };
    if (!isOfChildren) take("data");
    if (isOfChildren || type === eventTypes.NodeDeleted) take("child");
    if (!isOfChildren && this.byPath.recursive.size > 0) {
      for (let root = path; ; root = parentOf(root)) {
        for (const watcher of this.watchersOf("recursive", root)) watchers.add(watcher);
        if (root === "/") break;
      }
    }
    for (const watcher of watchers) if (allows(acl, permissions.READ, watcher.identities)) watcher.notify(type, path);
  }

  mountChanged(): void {
    const changes = this.computed.since(this.byPath.persistent.keys(), this.byPath.recursive.keys());
    for (const kind of ["data", "child"] as const) {
      for (const [path, { seen }] of this.byPath[kind]) {
        if (seen === null) continue;
        const now = this.see(kind, path) as Seen;
        const type = eventBetween(kind, seen, now);
        if (type !== null) changes.push({ type, path, acl: (now.node ?? EMPTY_ZNODE).acl });
      }
    }
    // Several watches may have found the same change, and a persistent one must get it once.
    const unique = new NameMap<Change>();
    for (const change of changes) unique.set(`${change.type}${change.path}`, change);
    for (const change of unique.values()) this.fire(change);
  }

  private watchersOf(kind: WatchKind, path: string): Iterable<Watcher> {
    return this.byPath[kind].get(path)?.watchers ?? [];
  }

  private see(kind: WatchKind, path: string): Seen | null {
    if (kind === "persistent" || kind === "recursive") {
      this.computed.watch(path, kind === "recursive");
      return null;
    }
    const { view } = this;
    if (view.mount === null || (kind === "data" && !view.isComputed(path))) return null;
    const node = view.node(path);
    return { node, children: kind === "child" && node !== undefined ? view.computedChildren(path).toSorted() : [] };
  }

  private charge(owned: Owned, path: string, sign: 1 | -1): void {
    this.count += sign;
    this.weight += sign * weightOf(path);
    owned.weight += sign * weightOf(path);
  }
}

function eventBetween(kind: WatchKind, before: Seen, after: Seen): number | null {
  if (before.node === undefined) return after.node === undefined ? null : eventTypes.NodeCreated;
  if (after.node === undefined) return eventTypes.NodeDeleted;
  if (kind === "child") return sameElements(before.children, after.children) ? null : eventTypes.NodeChildrenChanged;
  return hasSameData(before.node, after.node) ? null : eventTypes.NodeDataChanged;
}
