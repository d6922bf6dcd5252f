/** Parses a masking rule: the topics that it covers, who gets a masked view of them, and the fields that it hides. */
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
  const given = fieldsOf(value, [], ["topics", "viewers", "fields"]);
  const topics = patternOf(given.topics, "topics");
  const { viewers = [], fields } = given;
  if (!Array.isArray(viewers) || !viewers.every((each) => typeof each === "string" && /^(User|Group):./.test(each)))
    throw new PolicyError(["viewers"], "must be a list of principals, such as [Group:support, User:sam]");
  if (!Array.isArray(fields) || fields.length === 0 || fields.length > FIELDS_MAX)
    throw new PolicyError(["fields"], `must be a list of 1 to ${FIELDS_MAX} fields`);
  return { name, topics, spec: { topics: given.topics as string, viewers, fields: fields.map(maskedFieldOf) } };
}

/** @throws PolicyError */
export const parseMaskingRule = (name: string, text: string): MaskingRule => maskingRuleOf(name, jsonOf(text));

function maskedFieldOf(value: unknown, index: number): MaskedField {
  const at = ["fields", String(index)];
  const { path, ...actions } = fieldsOf(value, at, ["path", "remove", "replace", "keepLast"]);
  // A path in another syntax, such as items[0] or card*, would match nothing, and so hide nothing.
  const syntax = /^((key|value)(\.(\*\*?|[^.*[\]]+))*|headers\.(\*|[^*]+))$/;
  if (typeof path !== "string" || path.length > TEXT_LENGTH_MAX || !syntax.test(path) || path.endsWith(".**")) {
    throw new PolicyError(
      [...at, "path"],
      "must be a path such as value.card.number, value.**.email, key or headers.token; a list needs no index",
    );
  }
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
