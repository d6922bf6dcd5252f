/**
 * An update may keep a stored secret: by sending it back hidden, or by leaving it out of a PATCH. The caller does not
 * know that secret, so the update must not change where or how the secret is sent.
 */

import type { RawConfig, Setting } from "../api/settings.ts";
import type { Plugins } from "../plugins/plugins.ts";
import { isPlainRequest } from "../settings/reread-requests.ts";
import type { TaskRunner } from "../worker/types.ts";
import type { ConfigChanges } from "./bodies.ts";
import { RestError } from "./routes.ts";
import { HIDDEN, Secrets } from "./secrets.ts";

export interface SecretParts {
  readonly worker: Pick<TaskRunner, "secretNames">;
  readonly plugins: Plugins;
}

/** Settings that choose, shape and pace the data. Any setting of a plugin that is free text may name a host. */
const DATA_SETTINGS: readonly RegExp[] = [
  /^(name|tasks\.max|pk\.fields|(key|value)\.converter\.schemas\.enable)$/,
  /^(topics?|transforms|predicates|errors|fields)($|\.)/,
  /^(table|column|schema)\.(name|include|exclude)/,
  /^(column\.(mask|truncate)\.|message\.key\.columns$|odradek\.checked\.tables$)/,
  /^(consumer|producer)\.override\.(max|fetch|auto|batch|linger|compression|buffer)\./,
];
const CONNECTION_WORD =
  /host|(?<![a-z])port|url|uri|endpoint|server|address|proxy|redirect|region|ssl|tls|secur|auth|verif/i;

function isHarmless(name: string, setting: Setting | undefined): boolean {
  if (CONNECTION_WORD.test(name)) return false;
  if (DATA_SETTINGS.some((pattern) => pattern.test(name))) return true;
  return (
    setting !== undefined && (setting.oneOf !== undefined || !["string", "list", "password"].includes(setting.type))
  );
}

/** Returns `stored` with the changes, in which a value that is as a response showed it is no change. @throws RestError */
export async function applyChanges(parts: SecretParts, stored: RawConfig, changes: ConfigChanges): Promise<RawConfig> {
  const { shown } = await Secrets.of(parts.worker, stored);
  const config = new Map(Object.entries(stored));
  // A secret that is sent counts as changed even if it is the stored one, so that a response confirms no guess.
  const changed = Object.keys(changes).filter(
    (name) => changes[name] !== (Object.hasOwn(shown, name) ? shown[name] : null),
  );
  for (const name of changed) {
    const value = changes[name] as string | null;
    if (value?.includes(HIDDEN)) {
      throw new RestError(
        400,
        `The value of ${name} has ${HIDDEN}, but is not the stored value. Send the secret itself.`,
      );
    }
    if (value === null) config.delete(name);
    else config.set(name, value);
  }
  const result = Object.fromEntries(config);
  const kept = Object.keys(stored).filter((name) => shown[name] !== stored[name] && !changed.includes(name));
  if (kept.length === 0) return result;

  const connector = await parts.plugins.find("connector", stored["connector.class"]?.trim() ?? "");
  const risky = changed.filter(
    (name) => !isPlainRequest(name, changes[name]) && !isHarmless(name, connector?.plugin.settings[name]),
  );
  // A setting is a secret by the declaration of its plugin, which a change of a transform's type replaces.
  const after = (await Secrets.of(parts.worker, result)).shown;
  if (risky.length === 0 && kept.every((name) => after[name] === shown[name])) return result;
  throw new RestError(
    400,
    `A change of ${(risky.length > 0 ? risky : changed).join(", ")} could send a stored secret elsewhere. ` +
      `Send the value of ${kept.join(", ")} with it.`,
  );
}

/** Returns `config` with the stored values in place of the hidden ones. @throws RestError */
export async function restoreSecrets(
  parts: SecretParts,
  config: RawConfig,
  readStored: () => Promise<RawConfig>,
): Promise<RawConfig> {
  if (!Object.values(config).some((value) => value.includes(HIDDEN))) return config;
  const stored = await readStored();
  const removed = Object.fromEntries(Object.keys(stored).map((name) => [name, null]));
  return applyChanges(parts, stored, { ...removed, ...config });
}
