/** Masks the members of a decoded key or value. Where a path is ambiguous, it hides more rather than less. No I/O. */
import type { MaskedField } from "../../broker/config/policies/masking-rule.ts";
import {
  isNumber,
  isObject,
  type JsonObject,
  type JsonValue,
  jsonText,
  setMember,
} from "../../common/schemas/codec/json-value.ts";
import { namedBranches } from "../../common/schemas/codec/named-branches.ts";

/** Of a fixed length, so that it does not tell the length of what it hides. */
export const STARS = "****";

/** `card_number` is also `cardNumber`, as in Protobuf's JSON, and `CARD_NUMBER`, as in some databases. */
export const comparable = (name: string): string => name.toLowerCase().replace(/[_-]/g, "");

/**
 * The paths of a key or value as a tree, in which equal beginnings are shared. A member then costs a few lookups,
 * however many fields the rules have.
 */
export interface PathNode {
  /** The name or wildcard that leads here; empty at the root. */
  readonly name: string;
  /** The fields whose paths end here. */
  readonly ending: MaskedField[];
  readonly children: Map<string, PathNode>;
}

export function pathTreeOf(fields: readonly MaskedField[], spelling: (name: string) => string = comparable): PathNode {
  const nodeOf = (name: string): PathNode => ({ name, ending: [], children: new Map() });
  const root = nodeOf("");
  for (const field of fields) {
    const names = field.path.split(".").slice(1).map(spelling);
    names.reduce((node, name) => node.children.getOrInsertComputed(name, nodeOf), root).ending.push(field);
  }
  return root;
}

/** Undefined if the value is removed. `nodes` are those that the value's place matches. */
export function maskJson(value: JsonValue, nodes: readonly PathNode[]): JsonValue | undefined {
  if (nodes.length === 0) return value;
  const ending = nodes.flatMap((node) => node.ending);
  const deeper = nodes.filter(({ children }) => children.size > 0);
  const masked = maskMembers(value, deeper);
  return ending.length === 0 ? masked : hide(masked, ending);
}

/** Of several actions for one field, the one that shows least counts. */
export function hide(value: JsonValue, fields: readonly MaskedField[]): JsonValue | undefined {
  if (fields.some(({ remove }) => remove)) return undefined;
  const replacement = fields.find(({ replace }) => replace !== undefined)?.replace;
  return replacement ?? lastCharacters(value, Math.min(...fields.map(({ keepLast = 0 }) => keepLast)));
}

function lastCharacters(value: JsonValue, count: number): JsonValue {
  if (Array.isArray(value)) return value.map((each) => lastCharacters(each, count));
  const text = typeof value === "string" ? value : isNumber(value) ? jsonText(value) : "";
  const tail = [...text.slice(-2 * count - 2)];
  // A value that is no longer than the kept part would be shown whole.
  return tail.length > count ? STARS + tail.slice(-count).join("") : STARS;
}

const isNamed = ({ name }: PathNode): boolean => name !== "" && name !== "*" && name !== "**";

function maskMembers(value: JsonValue, nodes: readonly PathNode[]): JsonValue {
  if (nodes.length === 0) return value;
  if (Array.isArray(value)) return value.map((each) => maskMembers(each, nodes));
  if (!isObject(value)) {
    // The path expects an object here. This may be the field in an older form, or JSON within a string.
    return (typeof value === "string" || isNumber(value)) && nodes.some(isNamed) ? STARS : value;
  }
  const result: JsonObject = {};
  // A path may name the branch of a union, but need not: a schema can gain a second branch after the rule is written.
  const passing = namedBranches.has(value) ? nodes.map(withoutEnding) : [];
  for (const [name, member] of Object.entries(value)) {
    const masked = maskJson(member, [...below(nodes, name), ...passing]);
    if (masked !== undefined) setMember(result, name, masked);
  }
  return result;
}

const withoutEnding = (node: PathNode): PathNode => (node.ending.length === 0 ? node : { ...node, ending: [] });

/**
 * A name with dots, as in a flattened record, counts both as one name and as several. Brackets do not count, as in
 * `items[0].card` or the Protobuf extension `[shop.card]`.
 */
function below(nodes: readonly PathNode[], name: string): PathNode[] {
  const whole = comparable(name).replace(/\[\d+\]|[[\]]/g, "");
  const asOne = step(nodes, whole);
  if (!whole.includes(".")) return asOne;
  // A path that ends at one of the parts covers the whole member.
  const stepOver = (from: readonly PathNode[], part: string): PathNode[] => [
    ...new Set([...step(from, part), ...from.filter(({ ending }) => ending.length > 0).map(onlyEnding)]),
  ];
  const [first = "", ...others] = whole.split(".");
  return [...asOne, ...others.reduce(stepOver, step(nodes, first))];
}

const onlyEnding = (node: PathNode): PathNode => (node.children.size === 0 ? node : { ...node, children: new Map() });

/** The nodes that a member of this name matches. */
export function step(nodes: readonly PathNode[], name: string): PathNode[] {
  const result = new Set<PathNode>();
  const advance = (node: PathNode): void => {
    if (node.name === "**") result.add(node);
    for (const child of [node.children.get(name), node.children.get("*")]) if (child) result.add(child);
    const anyDepth = node.children.get("**");
    if (anyDepth) advance(anyDepth);
  };
  nodes.forEach(advance);
  return [...result];
}
