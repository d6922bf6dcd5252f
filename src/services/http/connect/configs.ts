/** The settings of connectors and their plugins, without secrets. Apache's workers send those in clear. */
import { firstNames } from "../../../../base/text.ts";
import { HIDDEN, hideInline, isSecretName } from "../../../common/config/redaction.ts";
import { badRequest, HttpError } from "../../../common/http/errors.ts";
import type { PluginSetting } from "../connect-types.ts";
import type { Workers } from "./workers.ts";

type Config = Readonly<Record<string, string>>;

interface Definition {
  readonly name: string;
  readonly type: string;
  readonly required: boolean;
  readonly default_value: string | null;
  readonly documentation: string | null;
  readonly group: string | null;
}

/** The placeholder of a config provider says where a secret is, not what it is. */
const PLACEHOLDER = /^\$\{[^}:]+:[^}]+\}$/;

export async function pluginSettings(workers: Workers, segment: string): Promise<PluginSetting[]> {
  const definitions = await workers.call<Definition[]>("GET", `/connector-plugins/${segment}/config`);
  return definitions.map(({ name, type, required, default_value, documentation, group }) => ({
    name,
    type,
    required,
    defaultValue: default_value,
    documentation: documentation ?? "",
    group,
  }));
}

export async function shownConfig(workers: Workers, path: string): Promise<Config> {
  const config = await workers.call<Config>("GET", path);
  const settings = await pluginSettings(workers, encodeURIComponent(config["connector.class"]?.trim() ?? "-")).catch(
    (cause) => {
      if (cause instanceof HttpError && cause.status === 404) return []; // the plugin has been removed
      throw cause;
    },
  );
  const passwords = new Set(settings.filter(({ type }) => type === "PASSWORD").map(({ name }) => name));
  const shown = (name: string, value: string): string =>
    (passwords.has(name) || isSecretName(name)) && value !== "" && !PLACEHOLDER.test(value)
      ? HIDDEN
      : hideInline(value);
  return Object.fromEntries(Object.entries(config).map(([name, value]) => [name, shown(name, value ?? "")]));
}

/** A property replaces a value that is sent back as it was stored. @throws HttpError if both have a new value */
export function merged(config: Config, properties: Config, stored: Config = {}): Config {
  const conflicts = Object.keys(properties).filter((name) => {
    const value = Object.hasOwn(config, name) ? config[name] : undefined;
    return value !== undefined && value !== properties[name] && value !== stored[name] && !value.includes(HIDDEN);
  });
  if (conflicts.length > 0) throw badRequest(`There are two different values for ${conflicts.join(", ")}. Remove one.`);
  return { ...config, ...properties };
}

/** `shown` is what `shownConfig` returned when the caller began to edit. @throws HttpError */
export async function requireUnchanged(workers: Workers, path: string, shown: Config): Promise<void> {
  const now = await shownConfig(workers, path);
  const changed = Object.keys({ ...shown, ...now }).filter((name) => shown[name] !== now[name]);
  if (changed.length === 0) return;
  const message = `The connector was changed elsewhere, in ${firstNames(changed)}. Nothing was saved. Edit it again.`;
  throw new HttpError(409, "INVALID_UPDATE_VERSION", message);
}

/**
 * A hidden value goes only to a worker that has hidden it itself, and so checks that the change cannot send the stored
 * secret elsewhere. Any other worker would store the word.
 */
export async function replaceConfig(workers: Workers, path: string, given: Config, properties: Config): Promise<void> {
  const stored = await workers.call<Config>("GET", path); // fails for an unknown connector, which PUT would create
  const config = merged(given, properties, stored);
  const lost = Object.keys(config).filter((name) => config[name]?.includes(HIDDEN) && config[name] !== stored[name]);
  if (lost.length > 0)
    throw badRequest(`The worker cannot keep the hidden value of ${lost.join(", ")}. Enter it again.`);
  await workers.call("PUT", path, config);
}
