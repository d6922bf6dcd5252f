/** The settings with which `odradek reread` asks a source to read a table again. */
import { REREAD_REQUEST } from "../../common/config/reread-request.ts";
import type { RawConfig } from "../api/settings.ts";

export { REREAD_REQUEST };

/**
 * Such a setting is only compared with its earlier value. It has no variable, so it cannot reach a secret or a file.
 */
export const isPlainRequest = (name: string, value: string | null | undefined): boolean =>
  name.startsWith(REREAD_REQUEST) && /^[\w.:-]{0,100}$/.test(value ?? "");

export const isCaptureSource = (config: RawConfig): boolean =>
  /(^|\.)(Postgres|MySql|MariaDb)(Connector)?$/.test(config["connector.class"] ?? "");

/** The aliases of the connector's RegexRouter transforms, in their order. */
export const routersOf = (config: RawConfig): string[] =>
  (config.transforms ?? "")
    .split(",")
    .map((alias) => alias.trim())
    .filter((alias) => config[`transforms.${alias}.type`]?.trim().endsWith("RegexRouter"));

/** Whether the connector is a change capture source, and the topic has its prefix. */
export function mayWriteTopic(config: RawConfig, topic: string): boolean {
  const prefix = (config["topic.prefix"] ?? config["database.server.name"]) + (config["topic.delimiter"] ?? ".");
  return isCaptureSource(config) && topic.startsWith(prefix);
}
