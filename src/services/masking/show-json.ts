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

/**
 * Undefined if nothing of the value is shown. A path that ends at an object shows none of its members, because they may
 * be newer than the rule. A hidden member is left out with its name, which in a map is data too.
 */
export function showJson(value: JsonValue, nodes: readonly PathNode[]): JsonValue | undefined {
  if (nodes.length === 0) return undefined;
  const isListed = nodes.some(({ ending }) => ending.length > 0);
  if (Array.isArray(value)) {
    const items = value.map((each) => showJson(each, nodes)).filter((each) => each !== undefined);
    return items.length > 0 || (isListed && value.length === 0) ? items : undefined;
  }
  if (!isObject(value)) return isListed ? value : undefined;
  const isBranch = namedBranches.has(value);
  let result: JsonObject | undefined;
  for (const [name, member] of Object.entries(value)) {
    const matched = step(nodes, name);
    if (name.includes(".")) matched.push(...name.split(".").reduce(step, nodes));
    const shown = showJson(member, isBranch ? [...new Set([...matched, ...nodes])] : matched);
    if (shown === undefined) continue;
    result ??= {};
    setMember(result, name, shown);
  }
  if (isBranch && result !== undefined) namedBranches.add(result);
  return result;
}
