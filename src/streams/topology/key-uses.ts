/** Which nodes of a subtopology need a key's records in one partition, and from which sources they get them. */
import { isWindowed } from "../state/byte-store.ts";
import { type Subtopology, storesOf } from "./plan.ts";
import type { NodeSpec, ProcessorSpec, SourceSpec } from "./specs.ts";

export interface KeyUse {
  /** A record that gets here is joined by its key, now or later. */
  readonly isJoined: boolean;
  /** A record's result is wrong if another partition of one of these sources has its key within `horizonMs`. */
  readonly related: readonly SourceSpec[];
  readonly horizonMs: number;
  /** Of a lookup: the sources of its table. */
  readonly tableSources: readonly SourceSpec[];
}

/** By the name of each node with a store. */
export function keyUsesOf({ nodes, copartitioned }: Subtopology): Map<string, KeyUse> {
  const processors = nodes.filter((node): node is ProcessorSpec => node.kind === "processor");
  const byName = new Map(nodes.map((node) => [node.name, node]));
  const ancestorsOf = (starts: readonly NodeSpec[]): NodeSpec[] => {
    const reached = new Set(starts);
    for (const node of reached)
      for (const parent of node.kind === "source" ? [] : node.parents) reached.add(byName.get(parent) as NodeSpec);
    return [...reached];
  };
  const sourcesOf = (starts: readonly NodeSpec[]): SourceSpec[] =>
    ancestorsOf(starts).filter((node) => node.kind === "source");
  const tablesOf = (join: NodeSpec): NodeSpec[] =>
    processors.filter((each) => each.keyRole === "table" && storesOf(each).some((one) => storesOf(join).includes(one)));
  /** The joins of a kind, their tables, and all nodes before them. */
  const feeding = (role: ProcessorSpec["keyRole"]): NodeSpec[] =>
    ancestorsOf(processors.filter(({ keyRole }) => keyRole === role).flatMap((join) => [join, ...tablesOf(join)]));
  const [beforeJoins, beforeLookups] = [feeding("join"), feeding("lookup")];
  const useOf = (node: ProcessorSpec): KeyUse => {
    const { keyRole } = node;
    const isBeforeJoin = keyRole !== undefined && beforeJoins.includes(node);
    const own = sourcesOf([node]);
    const joined = copartitioned.filter((group) => group.some((source) => own.includes(source))).flat();
    // A table that is only looked up may keep an old row in the key's former partition.
    const hasChildren = nodes.some((each) => each.kind !== "source" && each.parents.includes(node.name));
    const isSourceTable = storesOf(node).every(({ sourceTopic }) => sourceTopic !== undefined);
    const hasResults = keyRole === "join" || (keyRole === "table" && (hasChildren || !isSourceTable));
    return {
      isJoined: isBeforeJoin || (keyRole !== undefined && beforeLookups.includes(node)),
      related: isBeforeJoin ? [...new Set([...own, ...joined])] : hasResults ? own : [],
      horizonMs: Math.max(...storesOf(node).map((store) => (isWindowed(store) ? (store.retentionMs ?? 0) : Infinity))),
      tableSources: keyRole === "lookup" ? sourcesOf(tablesOf(node)) : [],
    };
  };
  return new Map(processors.filter((node) => storesOf(node).length > 0).map((node) => [node.name, useOf(node)]));
}
