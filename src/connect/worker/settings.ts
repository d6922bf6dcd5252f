/** The settings of a worker that concern its tasks. */
import { hasOwnSecurityPrefix } from "../../common/config/fail-closed.ts";
import { shownKey } from "../../common/files/shown-key.ts";
import { ConfigError } from "../api/errors.ts";
import type { ConfigOf, RawConfig, Settings } from "../api/settings.ts";
import { parseSettings } from "../settings/parse-settings.ts";

export type WorkerMode = "standalone" | "distributed";

export const ALLOWED_PATHS = "odradek.connect.allowed.paths";
export const OVERRIDE_POLICY = "connector.client.config.override.policy";

export const workerSettings = {
  "bootstrap.servers": { type: "string", default: "localhost:9092", doc: "The brokers to connect to first." },
  "key.converter": { type: "string", doc: "The converter of keys, unless a connector names its own." },
  "value.converter": { type: "string", doc: "The converter of values, unless a connector names its own." },
  "header.converter": {
    type: "string",
    default: "org.apache.kafka.connect.storage.SimpleHeaderConverter",
    doc: "The converter of headers, unless a connector names its own.",
  },
  "offset.flush.interval.ms": { type: "long", default: 60_000, min: 0, doc: "How often a sink commits its offsets." },
  "offset.flush.timeout.ms": { type: "long", default: 5_000, min: 0, doc: "How long a sink's commit may take." },
  "offset.storage.file.filename": { type: "string", default: null, doc: "The source offsets of a standalone worker." },
  "offset.storage.topic": { type: "string", default: null, doc: "The source offsets of distributed workers." },
  "group.id": { type: "string", default: null, doc: "The group of distributed workers." },
  "task.shutdown.graceful.timeout.ms": { type: "long", default: 5_000, min: 0, doc: "How long a task has to stop." },
  "topic.creation.enable": { type: "boolean", default: true, doc: "Whether sources may use topic.creation.*." },
  "exactly.once.source.support": {
    type: "string",
    default: "disabled",
    oneOf: ["disabled", "preparing", "enabled"],
    doc: "Whether sources write their records and offsets in transactions.",
  },
  [OVERRIDE_POLICY]: { type: "string", default: "All", doc: "The client settings that a connector may override." },
  "connector.client.config.override.allowlist": { type: "list", default: [], doc: "Those of the policy Allowlist." },
  "plugin.path": { type: "list", default: [], doc: "The directories with connector modules." },
  [ALLOWED_PATHS]: { type: "list", default: [], doc: "The directories that connectors of the REST API may use." },
} as const satisfies Settings;

export type WorkerConfig = ConfigOf<typeof workerSettings>;

/** @throws ConfigError */
export function parseWorkerConfig(properties: RawConfig, mode: WorkerMode): WorkerConfig {
  const config = parseSettings(workerSettings, properties);
  const unknown = Object.keys(properties).find((name) => hasOwnSecurityPrefix(name) && name !== "odradek.audit.enable");
  if (unknown !== undefined)
    throw new ConfigError(
      unknown,
      `A worker has no setting ${shownKey(unknown)}. Refusing to start, because it affects security.`,
    );
  const required =
    mode === "standalone"
      ? (["offset.storage.file.filename"] as const)
      : (["group.id", "offset.storage.topic"] as const);
  for (const name of required) {
    if (config[name]) continue;
    throw new ConfigError(name, `Missing required configuration "${name}" which has no default value.`);
  }
  if (mode === "standalone" && config["exactly.once.source.support"] === "enabled") {
    throw new ConfigError("exactly.once.source.support", "exactly.once.source.support needs a distributed worker.");
  }
  return config;
}
