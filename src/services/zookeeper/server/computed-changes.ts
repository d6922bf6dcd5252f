/**
 * Finds the events of computed znodes for persistent and recursive watches. The mount only reports that something has
 * changed, so this keeps a copy of the watched znodes and compares it. All watches share the copy.
 */
import { NameMap, NameSet } from "../../../../base/name-map.ts";
import { eventTypes } from "../protocol/messages.ts";
import { childOf, isValidPath, parentOf } from "../protocol/paths.ts";
import type { Change } from "../tree/transaction.ts";
import { EMPTY_ZNODE, type Znode } from "../tree/tree.ts";
import type { View } from "./view.ts";

/** A znode and its descendants, which stay the same while the mount computes them from the same object. */
interface Subtree {
  readonly source: object;
  readonly nodes: NameMap<Znode>;
}

export class ComputedChanges {
  private readonly view: View;
  /** The watched computed znodes, as they have been since the mount last changed. */
  private known = new NameMap<Znode>();
  /** By root. They are kept apart from `known`, so that a change of one topic does not read every partition. */
  private subtrees = new NameMap<Subtree>();
  /** The paths whose descendants are all remembered. */
  private walked = new NameSet();

  constructor(view: View) {
    this.view = view;
  }

  /** Remembers the znode and its children, or all its descendants. Unchanged subtrees come from `earlier`. */
  watch(path: string, isRecursive: boolean, earlier = this.subtrees): void {
    const { view } = this;
    if (view.mount === null || !isValidPath(path) || this.walked.has(path)) return;
    const source = isRecursive ? view.mount.sourceOf?.(path) : undefined;
    if (source !== undefined) {
      const last = earlier.get(path);
      this.subtrees.set(path, last?.source === source ? last : { source, nodes: this.readSubtree(path) });
      return;
    }
    if (!this.remember(path) || !view.mount.ownsBelow(path)) return;
    for (const name of view.children(path)) {
      if (isRecursive) this.watch(childOf(path, name), true, earlier);
      else this.remember(childOf(path, name));
    }
    if (isRecursive) this.walked.add(path);
  }

  /** The changes since the last call. A child is deleted before its parent, and created after it. */
  since(persistent: Iterable<string>, recursive: Iterable<string>): Change[] {
    const { known, subtrees } = this;
    this.subtrees = new NameMap();
    this.known = new NameMap();
    this.walked = new NameSet();
    for (const path of recursive) this.watch(path, true, subtrees);
    for (const path of persistent) this.watch(path, false);
    const before = nodesToCompare(known, subtrees, this.subtrees);
    const after = nodesToCompare(this.known, this.subtrees, subtrees);
    // A znode whose watch was removed is not known any more, although it may still exist.
    const deleted = [...before.keys()].filter((path) => !after.has(path) && this.view.node(path) === undefined);
    const created: string[] = [];
    const changed: string[] = [];
    for (const [path, node] of after) {
      const previous = before.get(path);
      if (previous === undefined) created.push(path);
      else if (!hasSameData(previous, node)) changed.push(path);
    }
    const parents = new NameSet();
    for (const path of [...deleted, ...created]) parents.add(parentOf(path));
    const remaining = [...parents].filter((path) => this.view.node(path) !== undefined);
    return [
      ...this.changesOf(eventTypes.NodeDeleted, deleted.sort().reverse()),
      ...this.changesOf(eventTypes.NodeCreated, created.sort()),
      ...this.changesOf(eventTypes.NodeDataChanged, changed),
      ...this.changesOf(eventTypes.NodeChildrenChanged, remaining),
    ];
  }

  private readSubtree(path: string, nodes = new NameMap<Znode>()): NameMap<Znode> {
    const node = this.view.node(path);
    if (node === undefined) return nodes;
    nodes.set(path, node);
    for (const name of this.view.children(path)) this.readSubtree(childOf(path, name), nodes);
    return nodes;
  }

  /** Returns whether the znode exists. */
  private remember(path: string): boolean {
    const node = this.known.get(path) ?? this.view.node(path);
    if (node !== undefined && this.view.isComputed(path)) this.known.set(path, node);
    return node !== undefined;
  }

  private changesOf(type: number, paths: readonly string[]): Change[] {
    return paths.map((path) => ({
      type,
      path,
      acl: (this.known.get(path) ?? this.view.node(path) ?? EMPTY_ZNODE).acl,
    }));
  }
}

/** The znodes of one copy, without the subtrees that it shares with the other copy. */
function nodesToCompare(known: NameMap<Znode>, subtrees: NameMap<Subtree>, others: NameMap<Subtree>): NameMap<Znode> {
  const all = new NameMap<Znode>();
  for (const [path, node] of known) all.set(path, node);
  for (const [root, subtree] of subtrees) {
    if (others.get(root) !== subtree) for (const [path, node] of subtree.nodes) all.set(path, node);
  }
  return all;
}

export const hasSameData = (a: Znode, b: Znode): boolean =>
  a.version === b.version && sameElements(a.data ?? [], b.data ?? []);

export function sameElements(a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
