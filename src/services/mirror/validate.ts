/** Checks a command, which arrives as any JSON. No message quotes a value of the source's properties. */

import { KafkaError } from "../../../protocol/errors.ts";
import { droppedJaasOptions } from "../../common/config/jaas-options.ts";
import { mskRegionOf, usesMskIam } from "../../common/config/msk-iam.ts";
import { providersIn } from "../../common/config/providers.ts";
import { compilePattern, type Pattern } from "../../common/regex/patterns.ts";
import type { PointScope } from "./recovery-points/point.ts";
import type { MirrorCommand, SourceConfig } from "./types.ts";

/** A JVM's `cacerts` takes about 250,000 characters. */
const SOURCE_LENGTH_MAX = 750_000;
export const TIMEOUT_MS_MAX = 3_600_000;

export const invalid = (message: string): KafkaError => new KafkaError("INVALID_REQUEST", message);

export function patternOf(text: string, field = "topics"): Pattern {
  const pattern = compilePattern(text);
  if (typeof pattern === "string") throw invalid(`${field} is not a valid regular expression: ${pattern}.`);
  return pattern;
}

type Check = (value: unknown, field: string) => void;

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const isTexts = (value: unknown): value is Record<string, string> =>
  isObject(value) && Object.values(value).every((each) => typeof each === "string");

const flag: Check = (value, field) => {
  if (typeof value !== "boolean") throw invalid(`${field} must be true or false.`);
};

const pattern: Check = (value, field) => {
  if (typeof value !== "string") throw invalid(`${field} must be a regular expression.`);
  patternOf(value, field);
};

const integer =
  (min: number, max: number): Check =>
  (value, field) => {
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return;
    throw invalid(`${field} must be an integer from ${min} to ${max}.`);
  };

const name: Check = (value) => {
  if (typeof value === "string" && /^[a-zA-Z0-9][\w.-]{0,63}$/.test(value)) return;
  throw invalid("A mirror's name has 1 to 64 letters, digits, '.', '_' and '-', and begins with a letter or digit.");
};

export const checkSource: Check = (value) => {
  const { properties, files = {}, ...rest } = isObject(value) ? value : ({} as Record<string, unknown>);
  if (!isTexts(properties) || !isTexts(files) || Object.keys(rest).length > 0) {
    throw invalid("source must have properties, and may have files: both are objects of strings.");
  }
  if (!properties["bootstrap.servers"]?.trim()) throw invalid("The source's properties need bootstrap.servers.");
  if (JSON.stringify(value).length > SOURCE_LENGTH_MAX) {
    const hint = "a trust store needs only the source's CA";
    throw invalid(`The source's properties and key stores exceed ${SOURCE_LENGTH_MAX} characters; ${hint}.`);
  }
  for (const [key, text] of Object.entries(properties)) {
    // A broker would send the file's content to the source as a token.
    const isUrl = key.endsWith(".url") && text.trim() !== "";
    if (isUrl && !/^https?:/i.test(text.trim())) throw invalid(`${key} must be an http or https URL.`);
    if (key.endsWith(".url") && providersIn(text).length > 0) throw invalid(`${key} cannot have a placeholder.`);
    if (key.startsWith("sasl.") && key.endsWith(".file"))
      throw invalid(`${key} names a file, which a mirror cannot use.`);
  }
  if (usesMskIam(new Map(Object.entries(properties)))) checkMskSource(properties);
  const hasCredentials = Object.keys(properties).some((key) => /^(sasl|ssl)\./.test(key));
  if (hasCredentials && properties["security.protocol"] === undefined) {
    throw invalid("The source's properties have sasl.* or ssl.* settings, but no security.protocol.");
  }
};

/** The login sends a token of the broker's own AWS identity, so only MSK may receive it. */
function checkMskSource(properties: Readonly<Record<string, string>>): void {
  const hosts = (properties["bootstrap.servers"] ?? "").split(",").map((each) => each.trim().replace(/:\d+$/, ""));
  const isMsk = hosts.every((host) => /^[\w.-]+$/.test(host) && mskRegionOf(host) !== undefined);
  if (isMsk && properties["security.protocol"]?.trim().toUpperCase() === "SASL_SSL") return;
  throw invalid("A source with MSK IAM needs security.protocol=SASL_SSL, and MSK's host names in bootstrap.servers.");
}

/** Not for a stored source: a mirror that an earlier release accepted keeps running. */
const newSource: Check = (value, field) => {
  checkSource(value, field);
  const dropped = droppedJaasOptions(new Map(Object.entries((value as SourceConfig).properties)));
  if (dropped !== null) throw invalid(`${dropped} Remove them.`);
};

const onGap: Check = (value, field) => {
  if (value !== "continue" && value !== "pause") throw invalid(`${field} must be continue or pause.`);
};

const startAt: Check = (value, field) => {
  if (value === "earliest" || value === "latest" || (Number.isSafeInteger(value) && (value as number) >= 0)) return;
  throw invalid(`${field} must be earliest, latest or a time in milliseconds since 1970.`);
};

const text: Check = (value, field) => {
  if (typeof value !== "string") throw invalid(`${field} must be a string.`);
};

const texts: Check = (value, field) => {
  if (!Array.isArray(value)) throw invalid(`${field} must be a list.`);
  for (const each of value) text(each, field);
};

const settingChecks = {
  topics: pattern,
  groups: pattern,
  acls: flag,
  users: flag,
  quotas: flag,
  policies: flag,
  onGap,
  throttle: integer(0, Number.MAX_SAFE_INTEGER),
  replicationFactor: integer(1, 32_767),
};

const deleteDelayMs = integer(0, Number.MAX_SAFE_INTEGER);

const settings: Check = (value) => {
  const given: Record<string, unknown> = isObject(value) ? value : {};
  for (const [field, check] of Object.entries(settingChecks)) check(given[field], field);
  deleteDelayMs(given.deleteDelayMs ?? 0, "deleteDelayMs");
  flag(given.otherRegistry ?? false, "otherRegistry");
};

const before: Check = (value, field) => {
  if (value !== "switch" && value !== "failover" && value !== "failback")
    throw invalid(`${field} must be switch, failover or failback.`);
};

const attempt = integer(0, Number.MAX_SAFE_INTEGER);
const changes = {
  name,
  source: newSource,
  failback: flag,
  startAt,
  deleteDelayMs,
  otherRegistry: flag,
  ...settingChecks,
};
const timeoutMs = integer(1, TIMEOUT_MS_MAX);

const fields: Readonly<Record<MirrorCommand["action"], Readonly<Record<string, Check>>>> = {
  list: {},
  describe: { name },
  copySchemas: { name },
  create: changes,
  alter: changes,
  pause: { name, topics: pattern },
  resume: { name, topics: pattern, truncate: flag, force: flag },
  promote: { name, topics: pattern, force: flag, timeoutMs },
  failover: { name, topics: pattern, consistent: flag, timeoutMs },
  delete: { name, force: flag },
  switch: { name, reverse: newSource, source: newSource, timeoutMs },
  demote: { name, source: newSource, sourceClusterId: text, settings, topicNames: texts, timeoutMs, attempt },
  undemote: { name, sourceClusterId: text, attempt },
  handover: { name, sourceClusterId: text, topics: pattern },
  cancel: { name, source: newSource },
  check: { ...changes, before },
  reverse: { name, topicNames: texts },
  starts: {},
};

/** Any other command needs only a name. */
const requiredFields: Readonly<Record<string, readonly string[]>> = {
  list: [],
  starts: [],
  create: ["name", "source", "topics"],
  switch: ["name", "reverse"],
  demote: Object.keys(fields.demote),
  undemote: Object.keys(fields.undemote),
  handover: Object.keys(fields.handover),
  check: ["name", "before"],
  reverse: Object.keys(fields.reverse),
};

/** @throws INVALID_REQUEST */
export function validated(command: unknown): MirrorCommand {
  const { action, ...given } = isObject(command) ? command : ({} as Record<string, unknown>);
  if (typeof action !== "string" || !Object.hasOwn(fields, action)) throw invalid("Unknown mirror command.");
  const checks = fields[action as MirrorCommand["action"]];
  const required = requiredFields[action === "check" && given.before === "failback" ? "create" : action] ?? ["name"];
  for (const field of required) if (given[field] === undefined) throw invalid(`${field} is required.`);
  for (const [field, value] of Object.entries(given)) {
    if (!Object.hasOwn(checks, field)) throw invalid(`${action} has no field ${JSON.stringify(field.slice(0, 64))}.`);
    if (value !== undefined) checks[field]?.(value, field);
  }
  if (given.truncate === true && given.force === true) throw invalid("Give either truncate or force, not both.");
  if (given.consistent === true && given.topics !== undefined)
    throw invalid("A recovery point is of the whole mirror, so consistent cannot be given with topics.");
  if (action === "alter" && given.startAt !== undefined && given.topics === undefined)
    throw invalid("startAt applies to the topics that a command adds, so it needs topics.");
  return command as MirrorCommand;
}

/** Whether the mirror that a command names must exist. */
export const needsMirror = (command: MirrorCommand): boolean =>
  command.action === "check"
    ? command.before !== "failback"
    : !["create", "demote", "undemote"].includes(command.action);

/** For the request for a recovery point. @throws INVALID_REQUEST */
export function checkedScope(request: unknown): PointScope {
  const { topics, topicNames, groups } = request as PointScope;
  pattern(topics, "topics");
  texts(topicNames, "topicNames");
  pattern(groups, "groups");
  return { topics, topicNames, groups };
}
