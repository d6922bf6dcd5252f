/** Names on the container's network. */
import { lookup, Resolver } from "node:dns/promises";
import { hostname, networkInterfaces } from "node:os";
import { type ContainerHost, fileValue, firstExisting } from "../host.ts";
import type { FindOwnName } from "./detect.ts";

/** Docker's server on the networks of Compose. No other server is asked. */
const DOCKER_DNS = "127.0.0.11";
/** Docker responds at once for its own names, and forwards the others to a server that may be out of reach. */
const TIMEOUT_MS = 300;

/** A container is not told the name of its Compose service, but the engine's DNS server resolves that name to it. */
export function ownNameFinder(host: ContainerHost): FindOwnName {
  const linesOf = (path: string): string[][] =>
    (firstExisting(host, [path]) === undefined ? "" : fileValue(host, path, path))
      .split("\n")
      .map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  return async (names) => {
    if (names.includes(hostname())) return hostname();
    const own = Object.values(networkInterfaces())
      .flatMap((addresses) => addresses ?? [])
      .filter(({ internal }) => !internal)
      .map(({ address }) => address);
    // Podman writes a container's own names into this file.
    const listed = linesOf("/etc/hosts").flatMap(([address = "", ...rest]) => (own.includes(address) ? rest : []));
    const name = names.find((each) => listed.includes(each));
    if (name !== undefined) return name;
    const hasDocker = linesOf("/etc/resolv.conf").some(([key, value]) => key === "nameserver" && value === DOCKER_DNS);
    if (!hasDocker) return null;
    const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
    resolver.setServers([DOCKER_DNS]);
    const found = await Promise.all(names.map((each) => resolver.resolve4(each).catch(() => [])));
    return names.find((_, at) => found[at]?.some((address) => own.includes(address))) ?? null;
  };
}

export const isKnownHost = (host: string): Promise<boolean> =>
  lookup(host).then(
    () => true,
    () => false,
  );
