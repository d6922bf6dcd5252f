/** A topic policy, and its JSON in the cluster-wide broker setting `odradek.topic.policy.NAME` (ADR 53). */
import { compareText } from "../../../../base/compare-text.ts";
import type { AnyRow } from "../../../common/config/row.ts";
import { nearest } from "../../../common/config/spelling.ts";
import { parseValue } from "../../../common/config/value.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { shownKey } from "../../../common/files/shown-key.ts";
import { compilePattern, type Pattern } from "../../../common/regex/patterns.ts";
import { topicConfigs } from "../table.ts";

export const POLICIES_MAX = 100;

export const POLICY_NAME_RULE = "at most 253 letters, digits, dots, underscores and hyphens";
export const isPolicyName = (name: string): boolean => /^[\w.-]{1,253}$/.test(name);

/** Either bounds or a list. The list has each value as DescribeConfigs shows it. */
export interface Allowed {
  readonly min?: number;
  readonly max?: number;
  readonly oneOf?: readonly string[];
}

/** In a canonical form: equal policies have equal JSON. */
export interface PolicySpec {
  /** A regular expression for the whole names of the topics that the policy covers. */
  readonly topics: string;
  /** A regular expression that those names must also match. */
  readonly namePattern?: string;
  readonly replicas?: Allowed;
  readonly partitions?: Allowed;
  readonly config?: Readonly<Record<string, Allowed>>;
  readonly protect?: true;
}

export interface TopicPolicy {
  readonly name: string;
  readonly spec: PolicySpec;
  readonly topics: Pattern;
  readonly namePattern: Pattern | null;
}

type Path = readonly string[];

export class PolicyError extends ConfigError {
  /** Of the field within the spec. */
  readonly path: Path;
  /** Continues a sentence that begins with the field. */
  readonly problem: string;

  constructor(path: Path, problem: string) {
    super(`${path.length === 0 ? "The policy" : path.map(shownKey).join(".")} ${problem}.`);
    this.path = path;
    this.problem = problem;
  }
}

const SPEC_FIELDS = ["topics", "namePattern", "replicas", "partitions", "config", "protect"];
const NUMERIC_TYPES = ["int", "short", "long", "double"];

/** In these a negative value is not small: it stands for no limit, or for another value. */
export const hasSpecialNegatives = (name: string): boolean =>
  /^((local\.)?retention|remote\.copy\.lag)\.(ms|bytes)$|^compression\.gzip\.level$/.test(name);

/** Reassignments and the balancer set these. */
export const isThrottleSetting = (name: string): boolean => name.endsWith(".replication.throttled.replicas");

/** `value` is parsed JSON or YAML. An unknown field is an error: it may be a rule of a later release. @throws PolicyError */
export function policyOf(name: string, value: unknown): TopicPolicy {
  if (!isPolicyName(name)) throw new PolicyError([], `needs a name of ${POLICY_NAME_RULE}`);
  const given = fieldsOf(value, [], SPEC_FIELDS);
  const topics = patternOf(given.topics, "topics");
  const namePattern = given.namePattern === undefined ? null : patternOf(given.namePattern, "namePattern");
  if (given.protect !== undefined && typeof given.protect !== "boolean") {
    throw new PolicyError(["protect"], "must be true or false");
  }
  const config = Object.entries(fieldsOf(given.config ?? {}, ["config"], null))
    .sort(([a], [b]) => compareText(a, b))
    .map(([setting, rule]) => [setting, settingRule(setting, rule)] as const);
  const spec: PolicySpec = {
    topics: given.topics as string,
    ...(namePattern !== null && { namePattern: given.namePattern as string }),
    ...(given.replicas !== undefined && { replicas: countRule(given.replicas, "replicas") }),
    ...(given.partitions !== undefined && { partitions: countRule(given.partitions, "partitions") }),
    ...(config.length > 0 && { config: Object.fromEntries(config) }),
    ...(given.protect === true && { protect: true }),
  };
  return { name, spec, topics, namePattern };
}

/** @throws PolicyError */
export const parsePolicy = (name: string, text: string): TopicPolicy => policyOf(name, jsonOf(text));

/** @throws PolicyError */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new PolicyError([], "is not valid JSON");
  }
}

/** A `$` is escaped, so that no pattern looks like the placeholder of a config provider. */
export const policyText = ({ spec }: { readonly spec: object }): string =>
  JSON.stringify(spec).replaceAll("$", "\\u0024");

/** As in Kubernetes, a known field without a value counts as absent. With `known` null, any field is allowed. */
export function fieldsOf(value: unknown, path: Path, known: readonly string[] | null): Record<string, unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new PolicyError(path, `must be a mapping${known === null ? "" : ` with some of ${known.join(", ")}`}`);
  }
  if (known === null) return value as Record<string, unknown>;
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new PolicyError(
      [...path, unknown],
      `is not a known field; the nearest is ${nearest(shownKey(unknown), known)}`,
    );
  }
  return Object.fromEntries(Object.entries(value).filter(([, each]) => each !== null));
}

export function patternOf(text: unknown, field: string): Pattern {
  const pattern = typeof text === "string" && text !== "" ? compilePattern(text) : null;
  if (pattern === null) throw new PolicyError([field], 'must be a regular expression, such as "prod[.].*" or ".*"');
  if (typeof pattern === "string") throw new PolicyError([field], `is not a valid regular expression: ${pattern}`);
  return pattern;
}

function countRule(value: unknown, field: string): Allowed {
  const bounds = boundsOf(fieldsOf(value, [field], ["min", "max"]), [field]);
  for (const [end, bound] of Object.entries(bounds)) {
    if (!Number.isInteger(bound) || bound < 1) throw new PolicyError([field, end], "must be an integer of at least 1");
  }
  return bounds;
}

function boundsOf(given: Record<string, unknown>, path: Path): { min?: number; max?: number } {
  const bounds: { min?: number; max?: number } = {};
  for (const end of ["min", "max"] as const) {
    const value = given[end];
    if (value === undefined) continue;
    const isNumber = typeof value !== "object" && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/.test(String(value));
    if (!isNumber) throw new PolicyError([...path, end], "must be a number");
    // Settings of the type long are clamped in the same way.
    bounds[end] = Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER));
  }
  const { min = -Infinity, max = Infinity } = bounds;
  if (Object.keys(bounds).length === 0) throw new PolicyError(path, "allows everything: give it a limit, or remove it");
  if (min > max) throw new PolicyError(path, "has a min above its max");
  return bounds;
}

function settingRule(name: string, value: unknown): Allowed {
  const path = ["config", name];
  const row: AnyRow | undefined = topicConfigs.get(name);
  if (row === undefined) {
    throw new PolicyError(
      path,
      `is not a topic setting; the nearest is ${nearest(shownKey(name), topicConfigs.keys())}`,
    );
  }
  if (row.internal === true || isThrottleSetting(name)) throw new PolicyError(path, "is set by the cluster itself");
  const { oneOf, ...others } = fieldsOf(value, path, ["min", "max", "oneOf"]);
  if (oneOf !== undefined) {
    if (Object.keys(others).length > 0) throw new PolicyError(path, "must have either oneOf, or min and max");
    return { oneOf: choicesOf(row, oneOf, [...path, "oneOf"]) };
  }
  if (!NUMERIC_TYPES.includes(row.type)) throw new PolicyError(path, "is not a number, so it needs oneOf");
  const bounds = boundsOf(others, path);
  if (hasSpecialNegatives(name) && Object.values(bounds).some((bound) => bound < 0)) {
    throw new PolicyError(path, "must not have a negative bound: without max it may be unlimited");
  }
  return bounds;
}

function choicesOf(row: AnyRow, values: unknown, path: Path): string[] {
  const isScalar = (value: unknown): boolean => typeof value !== "object";
  const isChoice = (value: unknown): boolean => isScalar(value) || (Array.isArray(value) && value.every(isScalar));
  if (!Array.isArray(values) || values.length === 0 || !values.every(isChoice)) {
    throw new PolicyError(path, "must be a list of values");
  }
  return values.map((value) => {
    let text: string;
    try {
      text = parseValue(row, String(value)).text ?? "";
    } catch (failure) {
      if (!(failure instanceof ConfigError)) throw failure;
      throw new PolicyError(path, `has a value that the setting cannot have: ${failure.message.replace(/\.$/, "")}`);
    }
    const isUnlimited = text === "-1" && row.name.includes("retention");
    if (hasSpecialNegatives(row.name) && text.startsWith("-") && !isUnlimited) {
      throw new PolicyError(path, `must not have ${text}, which stands for another value: name that value`);
    }
    return text;
  });
}
