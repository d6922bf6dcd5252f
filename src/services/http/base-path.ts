/** The path under which a proxy serves the gateway. The proxy may pass that path on, or remove it. */
import { ConfigError } from "../../common/files/config-error.ts";

/** The first segments of the gateway's own paths. Under one of them, a URL could mean two routes. */
const OWN_SEGMENTS: ReadonlySet<string> = new Set(
  `acls api assets associations audit auth balance brokers clients compatibility config connectors consumers contexts
  groups healthz metrics mirrors mode openapi.json quotas readyz registry schemas subjects topics transactions users v1
  v3`.split(/\s+/),
);

/** Returns "" or a path such as `/kafka`. @throws ConfigError */
export function parseBasePath(setting: string, text: string): string {
  const segments = text.split("/").filter((segment) => segment !== "");
  if (!segments.every((segment) => /^[\w~-][\w.~-]*$/.test(segment))) {
    throw new ConfigError(
      `The path in ${setting} may have only letters, digits, '.', '_', '~' and '-', as /kafka has.`,
    );
  }
  if (OWN_SEGMENTS.has(segments[0] ?? "")) {
    throw new ConfigError(
      `The path in ${setting} cannot begin with /${segments[0]}, which is one of the gateway's own.`,
    );
  }
  return segments.map((segment) => `/${segment}`).join("");
}

export function withoutBasePath(basePath: string, url: string): string {
  if (basePath === "" || !url.startsWith(basePath)) return url;
  const rest = url.slice(basePath.length);
  return rest === "" || rest.startsWith("?") ? `/${rest}` : rest.startsWith("/") ? rest : url;
}

/**
 * The console's root, for a link from the page at `url`. Without a configured path it is relative to the page, which is
 * also right behind a proxy that removes a path of its own.
 */
export function rootOf(url: string, basePath: string): string {
  const depth = (url.split("?", 1)[0] as string).split("/").length - 2;
  return basePath || `.${"/..".repeat(Math.max(0, depth))}`;
}
