/** Reads the `odradek.http.*` settings, which also apply to the schema registry's own listener. */

import type { Address } from "../../../base/ports.ts";
import { authenticates } from "../../broker/config/listener-config.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { type Endpoint, isLoopback } from "../../common/config/endpoints.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { parseBasePath } from "./base-path.ts";
import { type SsoSettings, ssoSettings } from "./sso/settings.ts";

export interface HttpSettings {
  readonly address: Address;
  /** The address is the default: any free port will do. */
  readonly isDefault: boolean;
  /** The Kafka listener whose TLS and SASL settings apply. */
  readonly listener: Endpoint;
  readonly authenticates: boolean;
  readonly allowedHosts: readonly string[];
  /** Of the other sites whose pages may call the listener, as browsers write them. */
  readonly allowedOrigins: ReadonlySet<string>;
  /** Under which a proxy serves the console: "" or a path such as `/kafka`. */
  readonly basePath: string;
  readonly hasConsole: boolean;
  /** Null for a listener without the console. */
  readonly sso: SsoSettings | null;
}

const DEFAULT_ADDRESS = "localhost:8092";

/** Null if the listener is off. @throws ConfigError */
export function httpSettings(config: StaticConfig, isOnByDefault: boolean): HttpSettings | null {
  checkConnectUrls(config.values.get("odradek.connect.urls")?.text?.trim() ?? "");
  const isDefault = isOnByDefault && config.isBroker && !config.originals.has("odradek.http.listener");
  const text = isDefault ? DEFAULT_ADDRESS : config.values.get("odradek.http.listener")?.text;
  return listenerSettings(config, "odradek.http.listener", text?.trim() ?? "", isDefault);
}

/** DescribeConfigs shows the setting, so it must hold no password. @throws ConfigError */
function checkConnectUrls(text: string): void {
  if (text === "" || text.split(/\s*,\s*/).every((url) => /^https?:\/\/[^@?#]+$/.test(url) && URL.canParse(url)))
    return;
  throw new ConfigError(
    "odradek.connect.urls must be URLs such as http://localhost:8083. Put credentials in odradek.connect.user.info.",
  );
}

/** Null unless a broker serves the schema registry on a port of its own. @throws ConfigError */
export function registrySettings(config: StaticConfig): HttpSettings | null {
  const text = config.values.get("odradek.schema.registry.listener")?.text?.trim() ?? "";
  return config.isBroker ? listenerSettings(config, "odradek.schema.registry.listener", text, false) : null;
}

function listenerSettings(
  config: StaticConfig,
  setting: string,
  text: string,
  isDefault: boolean,
): HttpSettings | null {
  const get = (name: string): string => (config.values.get(name)?.text ?? "").trim();
  if (text === "") return null;
  const [, bracketed, plain, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]*)):(\d{1,5})$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535) {
    throw new ConfigError(`Invalid value ${text} for configuration ${setting}: expected HOST:PORT.`);
  }
  const host = bracketed ?? plain ?? "";
  const listener = securityListener(config, get("odradek.http.security.listener").toUpperCase(), host);
  if (!authenticates(config, listener) && !isAsReachable(listener, host)) {
    throw new ConfigError(
      `Invalid value ${text} for configuration ${setting}: it would be more open than listener ${listener.name}, which requires no authentication and binds only ${listener.host}. Use that host, or require authentication.`,
    );
  }
  const hasConsole = config.isBroker && setting === "odradek.http.listener";
  const sso = hasConsole ? ssoSettings(config, listener) : null;
  return {
    address: { host, port: Number(port) },
    isDefault,
    listener,
    authenticates: authenticates(config, listener),
    basePath: hasConsole ? basePathOf(get("odradek.http.base.path"), sso) : "",
    hasConsole,
    sso,
    allowedHosts: get("odradek.http.allowed.hosts").split(/\s*,\s*/),
    allowedOrigins: new Set(
      get("odradek.http.allowed.origins")
        .split(/\s*,\s*/)
        .filter(Boolean)
        .map(parseOrigin),
    ),
  };
}

/** Browsers write an origin in lower case, and without the scheme's default port. @throws ConfigError */
function parseOrigin(text: string): string {
  const url = /^https?:\/\/[^/\\*@?#\s]+\/?$/i.test(text) ? URL.parse(text) : null;
  if (url !== null) return url.origin;
  throw new ConfigError(
    `Invalid value ${text} for configuration odradek.http.allowed.origins: expected an origin such as https://app.example.org, without a path or a wildcard.`,
  );
}

/** @throws ConfigError */
function basePathOf(text: string, sso: SsoSettings | null): string {
  const given = parseBasePath("odradek.http.base.path", text);
  const ofConsoleUrl = sso?.consoleUrl.pathname.slice(0, -1) ?? given;
  if (given === "" || given === ofConsoleUrl) return ofConsoleUrl;
  throw new ConfigError(`odradek.http.base.path is ${given}, but odradek.sso.console.url has another path.`);
}

/** Whether every client that can connect to the HTTP host can also connect to the Kafka listener. */
function isAsReachable({ host }: Endpoint, httpHost: string): boolean {
  return isLoopback(httpHost) || ["", "0.0.0.0", "::", httpHost].includes(host);
}

function securityListener(config: StaticConfig, name: string, httpHost: string): Endpoint {
  const candidates = config.isBroker ? config.brokerListeners : config.listeners;
  const strictness = (each: Endpoint): number =>
    (authenticates(config, each) ? 16 : 0) +
    (authenticates(config, each) && each.protocol.endsWith("SSL") ? 8 : 0) + // credentials never travel in the clear
    (isAsReachable(each, httpHost) ? 4 : 0) +
    (each.name === config.interBrokerListenerName ? 0 : 2) +
    (each.protocol.endsWith("SSL") ? 1 : 0);
  const found = candidates
    .toSorted((a, b) => strictness(b) - strictness(a))
    .find((each) => name === "" || each.name === name);
  if (found !== undefined) return found;
  const names = candidates.map((each) => each.name).join(", ");
  throw new ConfigError(
    `Invalid value ${name} for configuration odradek.http.security.listener: expected one of ${names}.`,
  );
}
