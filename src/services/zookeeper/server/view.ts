/** The znodes as clients see them: the stored tree, and over it the computed znodes of the mount. */
import { javaHash } from "../../../../base/java-hash.ts";
import { distinct } from "../../../../base/name-map.ts";
import { childOf, isValidPath } from "../protocol/paths.ts";
import type { State } from "../tree/state.ts";
import { EMPTY_ZNODE, type Znode } from "../tree/tree.ts";
import type { Mount } from "./mount.ts";

export class View {
  mount: Mount | null = null;
  private readonly state: State;

  constructor(state: State) {
    this.state = state;
  }

  isComputed(path: string): boolean {
    return this.mount !== null && isValidPath(path) && this.mount.owns(path);
  }

  /** Whether the mount can change the children of a path that exists. */
  hasComputedListing(path: string): boolean {
    return this.isComputed(path) || this.isComputed(childOf(path, "0")) || this.computedChildren(path).length > 0;
  }

  /** For a path that exists. */
  computedChildren(path: string): readonly string[] {
    return this.mount?.children(path) ?? [];
  }

  /** For a path that exists. */
  children(path: string): readonly string[] {
    const stored = this.state.tree.childrenOf(path);
    const computed = this.computedChildren(path);
    if (computed.length === 0) return stored;
    return stored.length === 0 ? computed : distinct([...stored, ...computed]);
  }

  /** For a path that exists. */
  descendantCount(path: string): number {
    let count = 0;
    const pending = [path];
    for (let parent = pending.pop(); parent !== undefined; parent = pending.pop()) {
      const names = this.children(parent);
      count += names.length;
      for (const name of names) pending.push(childOf(parent, name));
    }
    return count;
  }

  ephemeralsOf(sessionId: number): readonly string[] {
    return this.state.tree.ephemeralsOf(sessionId);
  }

  node(path: string): Znode | undefined {
    if (this.isComputed(path)) {
      const computed = this.mount?.read(path) ?? null;
      if (computed === null) return undefined;
      const { data, stat } = computed;
      return this.withChildren(path, { ...EMPTY_ZNODE, ...stat, data, dataLength: data?.length ?? 0 });
    }
    const node = this.state.tree.get(path);
    if (node === undefined || this.computedChildren(path).length === 0) return node;
    return this.withChildren(path, node);
  }

  /**
   * After a reconnect, Curator's cache lists a znode's children again only if its `cversion` has changed. The mount
   * counts no changes, so a hash of the names takes the place of the count.
   */
  private withChildren(path: string, node: Znode): Znode {
    const names = this.children(path);
    const cversion = (node.cversion + javaHash(names.toSorted().join("/"))) & 0x7fff_ffff;
    return { ...node, numChildren: names.length, cversion };
  }
}
