/** The variables of Confluent's and Debezium's images of a Connect worker, as the worker's properties. */
import { isIPv4 } from "node:net";
import { ConfigError } from "../../../common/files/config-error.ts";
import { parseProperties } from "../../../common/files/properties.ts";
import { type ContainerHost, firstExisting } from "../host.ts";
import { MONITORING_INTERCEPTOR, ownVariables, unsupportedSecurity, withoutEffect, withPrefix } from "./variables.ts";

const JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter";

/** In Debezium's image these replace the CONNECT_ variables of the same settings. */
const debeziumNames: Readonly<Record<string, string>> = {
  BOOTSTRAP_SERVERS: "bootstrap.servers",
  GROUP_ID: "group.id",
  CONFIG_STORAGE_TOPIC: "config.storage.topic",
  OFFSET_STORAGE_TOPIC: "offset.storage.topic",
  STATUS_STORAGE_TOPIC: "status.storage.topic",
  KEY_CONVERTER: "key.converter",
  VALUE_CONVERTER: "value.converter",
  OFFSET_FLUSH_INTERVAL_MS: "offset.flush.interval.ms",
  OFFSET_FLUSH_TIMEOUT_MS: "offset.flush.timeout.ms",
  SHUTDOWN_TIMEOUT: "task.shutdown.graceful.timeout.ms",
  REST_HOST_NAME: "rest.host.name",
  REST_PORT: "rest.port",
  ADVERTISED_HOST_NAME: "rest.advertised.host.name",
  ADVERTISED_PORT: "rest.advertised.port",
};

const debeziumDefaults: Readonly<Record<string, string>> = {
  "group.id": "1",
  "status.storage.topic": "connect-status",
  "config.storage.replication.factor": "1",
  "offset.storage.replication.factor": "1",
  "status.storage.replication.factor": "1",
  "key.converter": JSON_CONVERTER,
  "value.converter": JSON_CONVERTER,
  "task.shutdown.graceful.timeout.ms": "10000",
};

const DEBEZIUM_FILE = "/kafka/config/connect-distributed.properties";
const required = ["bootstrap.servers", "group.id", "config.storage.topic", "offset.storage.topic"];
/** Confluent's worker installs its authentication with this setting, which Apache's does not have. */
const SERVLET_INITIALIZERS = "rest.servlet.initializor.classes";

export interface WorkerInput {
  readonly properties: Readonly<Record<string, string>>;
  readonly warnings: readonly string[];
}

/** @throws ConfigError */
export function workerFromVariables(host: ContainerHost): WorkerInput {
  const variables = ownVariables(host.environment);
  const isDebezium = variables.has("CONFIG_STORAGE_TOPIC") || variables.has("OFFSET_STORAGE_TOPIC");
  const file = isDebezium ? firstExisting(host, [DEBEZIUM_FILE]) : undefined;
  const settings = new Map([
    ...(isDebezium ? Object.entries(debeziumDefaults) : []),
    ...(file === undefined ? [] : parseProperties(host.readFile(file))),
  ]);
  const ignored: string[] = [];
  for (const { variable, name, value } of withPrefix(host.environment, "CONNECT_")) {
    if (name === SERVLET_INITIALIZERS) throw unsupportedSecurity(variable, "this worker runs no Java classes");
    if (name.endsWith("interceptor.classes") && MONITORING_INTERCEPTOR.test(value)) ignored.push(variable);
    else if (!name.startsWith("log4j.")) settings.set(name, value);
  }
  // The default of REST_HOST_NAME. A service's name is not bound, so that a health check still reaches localhost.
  const hostName = variables.get("HOST_NAME") ?? "";
  if (isDebezium && (hostName === "localhost" || isIPv4(hostName))) settings.set("rest.host.name", hostName);
  for (const [variable, name] of isDebezium ? Object.entries(debeziumNames) : []) {
    const value = variables.get(variable);
    if (value !== undefined) settings.set(name, value);
  }
  if (isDebezium && variables.has("SCHEMA_REGISTRY")) {
    throw new ConfigError("SCHEMA_REGISTRY chooses Apicurio's converters, and this worker runs no Java classes.");
  }
  const missing = required.find((name) => !settings.has(name));
  if (missing !== undefined) {
    const variable = `${isDebezium ? "" : "CONNECT_"}${missing.toUpperCase().replaceAll(".", "_")}`;
    throw new ConfigError(`A Connect worker needs the variable ${variable}.`);
  }
  if (!settings.has("listeners")) {
    settings.set("listeners", `http://${settings.get("rest.host.name") ?? ""}:${settings.get("rest.port") ?? 8083}`);
  }
  const opened = openProviders(settings);
  return { properties: Object.fromEntries(settings), warnings: [...opened, ...withoutEffect(ignored)] };
}

/**
 * In the replaced images, a declared config provider without a limit serves every connector. `odradek connect` would
 * give it to none that comes from the REST API. Returns a warning for each such provider.
 */
function openProviders(settings: Map<string, string>): string[] {
  return (settings.get("config.providers") ?? "").split(",").flatMap((alias) => {
    const prefix = `config.providers.${alias.trim()}`;
    const provider = settings.get(`${prefix}.class`);
    const isEnvironment = provider?.trim().endsWith(".EnvVarConfigProvider");
    const limit = `${prefix}.param.${isEnvironment ? "allowlist.pattern" : "allowed.paths"}`;
    if (provider === undefined || settings.get(limit)?.trim()) return [];
    settings.set(limit, isEnvironment ? ".*" : "/");
    return [
      `Any caller of the REST API can read this container's ${isEnvironment ? "variables" : "files"}. To limit that, set ${limit}.`,
    ];
  });
}
