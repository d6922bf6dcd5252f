/** Keeps only the listed members of a decoded key or value. Where a path is ambiguous, it shows less. No I/O. */
import { isObject, type JsonObject, type JsonValue, setMember } from "../../common/schemas/codec/json-value.ts";
import { namedBranches } from "../../common/schemas/codec/named-branches.ts";
import { type PathNode, pathTreeOf, step } from "./mask-json.ts";

/** Names are compared exactly: `value.id` must not show a new field `_id`. */
export const shownTreeOf = (paths: readonly string[]): PathNode =>
  pathTreeOf(
    paths.map((path) => ({ path })),
    (name) => name,
  );

/** A place within a value. The items of a list share their places, so the rules are matched once for all of them. */
interface Place {
  /** For each tree, the nodes that match here. */
  readonly matches: readonly (readonly PathNode[])[];
  readonly isHidden: boolean;
  readonly isListed: boolean;
  members?: Map<string, Place>;
}

/** In a map, the names are data, and may never repeat. */
const PLACES_KEPT_MAX = 2_000;

const placeOf = (matches: Place["matches"]): Place => ({
  matches,
  isHidden: matches.some((nodes) => nodes.length === 0),
  isListed: matches.every((nodes) => nodes.some(({ ending }) => ending.length > 0)),
});

function below(nodes: readonly PathNode[], name: string, isBranch: boolean): PathNode[] {
  const matched = step(nodes, name);
  if (name.includes(".")) matched.push(...name.split(".").reduce(step, nodes));
  return isBranch ? [...new Set([...matched, ...nodes])] : matched;
}

/**
 * What all of the trees show; undefined if that is nothing. A path that ends at an object shows none of its members,
 * because they may be newer than the rule. A hidden member is left out with its name, which in a map is data too.
 */
export function showJson(whole: JsonValue, trees: readonly PathNode[]): JsonValue | undefined {
  let keptCount = 0;
  const memberOf = (place: Place, name: string, isBranch: boolean): Place => {
    const known = isBranch ? undefined : place.members?.get(name);
    if (known !== undefined) return known;
    const member = placeOf(place.matches.map((nodes) => below(nodes, name, isBranch)));
    if (!isBranch && keptCount++ < PLACES_KEPT_MAX) place.members = (place.members ?? new Map()).set(name, member);
    return member;
  };
  const show = (value: JsonValue, place: Place): JsonValue | undefined => {
    if (place.isHidden) return undefined;
    if (Array.isArray(value)) {
      const items = value.map((each) => show(each, place)).filter((each) => each !== undefined);
      return items.length > 0 || (place.isListed && value.length === 0) ? items : undefined;
    }
    if (!isObject(value)) return place.isListed ? value : undefined;
    const isBranch = namedBranches.has(value);
    let result: JsonObject | undefined;
    for (const [name, member] of Object.entries(value)) {
      const shown = show(member, memberOf(place, name, isBranch));
      if (shown === undefined) continue;
      result ??= {};
      setMember(result, name, shown);
    }
    if (isBranch && result !== undefined) namedBranches.add(result);
    return result;
  };
  return trees.length === 0 ? undefined : show(whole, placeOf(trees.map((tree) => [tree])));
}
