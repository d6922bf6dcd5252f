/**
 * The config and mode that apply to a subject: its own, else its context's, else those of the context `.__GLOBAL`.
 * What the API calls the global settings are those of the default context.
 */
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from "../../common/schemas/compatibility.ts";
import { contractIn } from "./contract-shapes.ts";
import { RegistryError } from "./errors.ts";
import type { JsonObject } from "./records.ts";
import type { RegistryState } from "./state.ts";
import { contextOf, joinSubject, qualified } from "./subjects.ts";

const ALL_CONTEXTS = ":.__GLOBAL:";
const MODES = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;
const POLICIES = ["STRICT", "LENIENT"] as const;

export type Mode = (typeof MODES)[number];

export interface Config extends JsonObject {
  readonly compatibilityLevel: CompatibilityLevel;
  readonly compatibilityPolicy?: (typeof POLICIES)[number];
  /** The name of a metadata property. Only versions with the same value are compared. */
  readonly compatibilityGroup?: string;
  readonly normalize?: boolean;
}

/** From the widest to the narrowest. */
const scopesOf = (scope: string): string[] => [
  ALL_CONTEXTS,
  joinSubject({ context: contextOf(scope), name: "" }),
  scope,
];

export function configOf(state: RegistryState, scope: string): Config {
  const entries = scopesOf(scope).flatMap((each) => Object.entries(state.configs.get(each) ?? {}));
  return { compatibilityLevel: "BACKWARD", ...Object.fromEntries(entries.filter(([, value]) => value !== null)) };
}

export function modeOf(state: RegistryState, scope: string): string {
  const modes = scopesOf(scope).flatMap((each) => state.modes.get(each)?.mode ?? []);
  return modes.includes("READONLY_OVERRIDE") ? "READONLY_OVERRIDE" : String(modes.at(-1) ?? "READWRITE");
}

/** The subject that requests for this one go to. An alias of an alias is not followed. */
export function withoutAlias(state: RegistryState, subject: string): string {
  return aliasTarget(subject, state.configs.get(subject)?.alias);
}

/** The subject that requests for this one would go to, with this value of the config's `alias`. */
export function aliasTarget(subject: string, alias: unknown): string {
  return typeof alias === "string" && alias !== "" ? qualified(alias, contextOf(subject)) : subject;
}

/** A mode that only another registry knows counts as read-only. @throws RegistryError */
export function requireWritable(state: RegistryState, scope: string): void {
  const mode = modeOf(state, scope);
  if (mode === "READWRITE" || mode === "IMPORT") return;
  const what = scope === "" ? "The registry" : `Subject ${scope}`;
  throw new RegistryError("notPermitted", `${what} is in read-only mode (${mode}).`);
}

const isBoolean = (value: unknown): boolean => typeof value === "boolean";
const isString = (value: unknown): boolean => typeof value === "string";

const configTypes: Readonly<Record<string, readonly [fits: (value: unknown) => boolean, name: string]>> = {
  alias: [isString, "a string"],
  normalize: [isBoolean, "true or false"],
  compatibilityGroup: [isString, "a string"],
};

const contractMembers = ["defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"] as const;
/** Checks of Confluent's registry, which can only be turned off. */
const unsupportedChecks = ["validateFields", "validateNewSchemas", "validateRules"];

const invalidConfig = (problem: string): RegistryError =>
  new RegistryError("invalidConfig", `Invalid config: ${problem}`);

/** The members of a `PUT /config` under their stored names. Null clears one. @throws RegistryError */
export function configChanges(body: JsonObject): JsonObject {
  const { compatibility, ...others } = body;
  const compatibilityLevel = compatibility ?? others.compatibilityLevel ?? null;
  const members = compatibility === undefined ? others : { ...others, compatibilityLevel };
  const changes = Object.entries(members).map(([name, value]) => [
    name,
    value === null ? null : memberOf(members, name),
  ]);
  if (changes.length > 0) return Object.fromEntries(changes);
  throw invalidConfig('it sets nothing. Send {"compatibility": "BACKWARD"}.');
}

function memberOf(body: JsonObject, name: string): unknown {
  const value = body[name];
  if (name === "compatibilityLevel") return oneOf(COMPATIBILITY_LEVELS, value, "compatibility level");
  if (name === "compatibilityPolicy") return oneOf(POLICIES, value, "compatibility policy");
  const contract = contractMembers.find((each) => each === name);
  if (contract !== undefined) return contractIn(body, contract, invalidConfig);
  if (unsupportedChecks.includes(name) && value === false) return value;
  const type = Object.hasOwn(configTypes, name) ? configTypes[name] : undefined;
  if (type === undefined) throw invalidConfig(`${name.slice(0, 100)} is not supported.`);
  const [fits, expected] = type;
  if (fits(value)) return value;
  throw invalidConfig(`${name} must be ${expected}.`);
}

/** @throws RegistryError */
export const modeIn = (body: JsonObject): Mode => oneOf(MODES, body.mode, "mode");

function oneOf<Name extends string>(names: readonly Name[], value: unknown, what: string): Name {
  const name = names.find((each) => typeof value === "string" && each === value.toUpperCase());
  if (name !== undefined) return name;
  const code = what === "mode" ? "invalidMode" : "invalidConfig";
  throw new RegistryError(code, `Invalid ${what}. Valid values are ${names.join(", ")}.`);
}
