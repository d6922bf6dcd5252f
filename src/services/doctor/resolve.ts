/** Resolves a host name as the client's connections do, for the probes that use node:net and node:tls. */
import { lookup } from "node:dns/promises";

/** Null if the name is not known. One under .localhost is loopback (RFC 6761), also if the system does not know it. */
export async function connectableHost(host: string): Promise<string | null> {
  if (await lookup(host).catch(() => null)) return host;
  return /\.localhost\.?$/i.test(host) ? "localhost" : null;
}
