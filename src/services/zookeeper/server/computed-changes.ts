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

export class ComputedChanges {
  private readonly view: View;
  /** The watched computed znodes, as they have been since the mount last changed. */
  private known = new NameMap<Znode>();
  /** The paths whose whole subtree is in `known`. */
  private walked = new NameSet();

  constructor(view: View) {
    this.view = view;
  }

  /** Remembers the znode and its children, or all its descendants. */
  watch(path: string, isRecursive: boolean): void {
    const { view } = this;
    if (view.mount === null || !isValidPath(path) || this.walked.has(path)) return;
    if (!this.remember(path) || !view.mount.ownsBelow(path)) return;
    for (const name of view.children(path)) {
      if (isRecursive) this.watch(childOf(path, name), true);
      else this.remember(childOf(path, name));
    }
    if (isRecursive) this.walked.add(path);
  }

  /** The changes since the last call. A child is deleted before its parent, and created after it. */
  since(persistent: Iterable<string>, recursive: Iterable<string>): Change[] {
    const before = this.known;
    this.known = new NameMap();
    this.walked = new NameSet();
    for (const path of recursive) this.watch(path, true);
    for (const path of persistent) this.watch(path, false);
    // A znode whose watch was removed is not known any more, although it may still exist.
    const deleted = [...before.keys()].filter((path) => !this.known.has(path) && this.view.node(path) === undefined);
    const created: string[] = [];
    const changed: string[] = [];
    for (const [path, node] of this.known) {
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

export const hasSameData = (a: Znode, b: Znode): boolean =>
  a.version === b.version && sameElements(a.data ?? [], b.data ?? []);

export function sameElements(a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
