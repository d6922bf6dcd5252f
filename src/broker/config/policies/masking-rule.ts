/** Parses a masking rule: the topics that it covers, who gets a masked view of them, and what it shows or hides. */
import type { Pattern } from "../../../common/regex/patterns.ts";
import { fieldsOf, isPolicyName, jsonOf, POLICY_NAME_RULE, PolicyError, patternOf } from "./policy.ts";

export const MASKING_RULES_MAX = 100;
const FIELDS_MAX = 200;
const KEPT_MAX = 16;
const TEXT_LENGTH_MAX = 255;

/** It has exactly one of the three actions. */
export interface MaskedField {
  /** `key` or `value`, alone or with member names after dots; or `headers.NAME`. */
  readonly path: string;
  readonly remove?: true;
  readonly replace?: string;
  readonly keepLast?: number;
}

export interface MaskingSpec {
  /** A regular expression for whole topic names. */
  readonly topics: string;
  /** Principals. */
  readonly viewers: readonly string[];
  /** Paths. If it is set, everything else is hidden, except for what `fields` leaves of its own paths. */
  readonly show?: readonly string[];
  readonly fields: readonly MaskedField[];
}

export interface MaskingRule {
  readonly name: string;
  readonly spec: MaskingSpec;
  readonly topics: Pattern;
}

/** `value` is parsed JSON or YAML. An unknown field is an error: it may hide more in a later release. @throws PolicyError */
export function maskingRuleOf(name: string, value: unknown): MaskingRule {
  if (!isPolicyName(name)) throw new PolicyError([], `needs a name of ${POLICY_NAME_RULE}`);
  const given = fieldsOf(value, [], ["topics", "viewers", "show", "fields"]);
  const topics = patternOf(given.topics, "topics");
  const { viewers = [], show, fields = [] } = given;
  if (!Array.isArray(viewers) || !viewers.every((each) => typeof each === "string" && /^(User|Group):./.test(each)))
    throw new PolicyError(["viewers"], "must be a list of principals, such as [Group:support, User:sam]");
  // Without this, a `show:` whose entries were all deleted would count as absent, and so show everything.
  const shown = Object.hasOwn(value as object, "show") ? { show: shownPathsOf(show) } : null;
  if (!Array.isArray(fields) || (fields.length === 0 && shown === null) || fields.length > FIELDS_MAX)
    throw new PolicyError(["fields"], `must be a list of 1 to ${FIELDS_MAX} fields, unless the rule has only show`);
  const spec = { topics: given.topics as string, viewers, ...shown, fields: fields.map(maskedFieldOf) };
  return { name, topics, spec };
}

/** A path in another syntax, such as items[0] or card*, would match nothing. */
const isPath = (path: unknown): path is string =>
  typeof path === "string" &&
  path.length <= TEXT_LENGTH_MAX &&
  /^((key|value)(\.(\*\*?|[^.*[\]]+))*|headers\.(\*|[^*]+))$/.test(path);

const PATH_RULE =
  "must be a path such as value.card.number, value.**.email, key or headers.token; a list needs no index";

function shownPathsOf(show: unknown): string[] {
  if (!Array.isArray(show) || show.length > FIELDS_MAX)
    throw new PolicyError(["show"], `must be a list of at most ${FIELDS_MAX} paths, such as [key, value.id]`);
  const invalid = show.findIndex((path) => !isPath(path));
  if (invalid >= 0) throw new PolicyError(["show", String(invalid)], PATH_RULE);
  return show;
}

/** @throws PolicyError */
export const parseMaskingRule = (name: string, text: string): MaskingRule => maskingRuleOf(name, jsonOf(text));

function maskedFieldOf(value: unknown, index: number): MaskedField {
  const at = ["fields", String(index)];
  const { path, ...actions } = fieldsOf(value, at, ["path", "remove", "replace", "keepLast"]);
  if (!isPath(path) || path.endsWith(".**")) throw new PolicyError([...at, "path"], PATH_RULE);
  if (Object.keys(actions).length !== 1) throw new PolicyError(at, "needs exactly one of remove, replace and keepLast");
  const { remove, replace, keepLast } = actions;
  if (remove !== undefined) {
    if (remove !== true) throw new PolicyError([...at, "remove"], "must be true");
    return { path, remove };
  }
  if (replace !== undefined) {
    if (typeof replace !== "string" || replace.length > TEXT_LENGTH_MAX)
      throw new PolicyError([...at, "replace"], `must be a string of at most ${TEXT_LENGTH_MAX} characters`);
    return { path, replace };
  }
  const count = typeof keepLast === "bigint" ? Number(keepLast) : keepLast;
  if (typeof count !== "number" || !Number.isInteger(count) || count < 1 || count > KEPT_MAX)
    throw new PolicyError([...at, "keepLast"], `must be an integer from 1 to ${KEPT_MAX}`);
  return { path, keepLast: count };
}
