/** The stored znodes and their indexes. A znode is immutable, so a rollback or a snapshot only keeps references. */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import { type Acl, OPEN_ACL, READ_ACL, type Stat } from "../protocol/messages.ts";
import { nameOf, parentOf } from "../protocol/paths.ts";

export interface Znode extends Stat {
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  /** Children ever created: the suffix of the next sequential one. */
  readonly sequence: number;
  readonly isContainer: boolean;
  /** The znode is deleted if it has no children, and its data has not been set for this long. 0 for never. */
  readonly ttlMs: number;
}

export const EMPTY_ZNODE: Znode = {
  czxid: 0,
  mzxid: 0,
  ctime: 0,
  mtime: 0,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: 0n,
  dataLength: 0,
  numChildren: 0,
  pzxid: 0,
  data: new Uint8Array(0),
  acl: OPEN_ACL,
  sequence: 0,
  isContainer: false,
  ttlMs: 0,
};

/** They cannot be deleted. ZooKeeper reports `cversion` as twice the creations minus the children, hence the signs. */
export const BUILT_IN: ReadonlyMap<string, Znode> = new Map([
  ["/", { ...EMPTY_ZNODE, numChildren: 1, cversion: -1 }],
  ["/zookeeper", { ...EMPTY_ZNODE, numChildren: 2, cversion: -2 }],
  ["/zookeeper/config", { ...EMPTY_ZNODE, acl: READ_ACL, aversion: -1 }],
  ["/zookeeper/quota", EMPTY_ZNODE],
]);

/** Sets of names by key, without empty sets. */
class Index<Key extends string | number> {
  private readonly sets = new NameMap<NameSet, Key>();

  get(key: Key): string[] {
    return [...(this.sets.get(key) ?? [])];
  }

  update(key: Key, name: string, isPresent: boolean): void {
    const names = this.sets.get(key) ?? new NameSet();
    if (isPresent) names.add(name);
    else names.delete(name);
    if (names.size === 0) this.sets.delete(key);
    else this.sets.set(key, names);
  }
}

export class Tree {
  /** The length of all paths and data. */
  sizeBytes = 0;
  ephemeralCount = 0;
  private readonly nodes = new NameMap<Znode>();
  private readonly children = new Index<string>();
  private readonly ephemerals = new Index<number>();
  private readonly containers = new NameSet();
  private readonly withTtl = new NameSet();

  constructor(nodes: Iterable<readonly [string, Znode]> = BUILT_IN) {
    for (const [path, node] of nodes) this.put(path, node);
  }

  get size(): number {
    return this.nodes.size;
  }

  get(path: string): Znode | undefined {
    return this.nodes.get(path);
  }

  entries(): [string, Znode][] {
    return [...this.nodes];
  }

  childrenOf(path: string): string[] {
    return this.children.get(path);
  }

  ephemeralsOf(sessionId: number): string[] {
    return this.ephemerals.get(sessionId);
  }

  /** Containers that had children and have none now. */
  emptyContainers(): string[] {
    return [...this.containers].filter((path) => this.isEmptyContainer(path));
  }

  isEmptyContainer(path: string): boolean {
    const node = this.get(path);
    return node?.isContainer === true && node.sequence > 0 && node.numChildren === 0;
  }

  expiredZnodes(nowMs: number): string[] {
    return [...this.withTtl].filter((path) => this.hasExpired(path, nowMs));
  }

  hasExpired(path: string, nowMs: number): boolean {
    const node = this.get(path);
    return node !== undefined && node.ttlMs > 0 && node.numChildren === 0 && nowMs - node.mtime > node.ttlMs;
  }

  /** Sets or (with undefined) removes one znode, and returns the previous one. Its parent is unchanged. */
  put(path: string, node: Znode | undefined): Znode | undefined {
    const previous = this.nodes.get(path);
    if (node === undefined) this.nodes.delete(path);
    else this.nodes.set(path, node);
    this.sizeBytes += (node?.dataLength ?? 0) - (previous?.dataLength ?? 0);
    if (previous === undefined && node !== undefined) this.index(path, node, true);
    if (previous !== undefined && node === undefined) this.index(path, previous, false);
    return previous;
  }

  private index(path: string, node: Znode, isPresent: boolean): void {
    const sign = isPresent ? 1 : -1;
    this.sizeBytes += sign * path.length;
    if (path !== "/") this.children.update(parentOf(path), nameOf(path), isPresent);
    if (node.ephemeralOwner !== 0n) {
      this.ephemerals.update(Number(node.ephemeralOwner), path, isPresent);
      this.ephemeralCount += sign;
    }
    if (node.isContainer && isPresent) this.containers.add(path);
    else if (node.isContainer) this.containers.delete(path);
    if (node.ttlMs > 0 && isPresent) this.withTtl.add(path);
    else if (node.ttlMs > 0) this.withTtl.delete(path);
  }
}
