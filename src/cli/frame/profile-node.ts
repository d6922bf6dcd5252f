/** The node whose key a command logs in with, if its profile is from `odradek init` or `join`. */
import { formatAddress } from "../../client/errors.ts";

/** In a profile, it names the directory in which the node keeps its list of the cluster's members current. */
export const CERTIFICATES_DIR = "odradek.certificates.dir";

export interface ProfileNode {
  /** Undefined if the node knows that it is locked out. */
  readonly id: number | undefined;
  /** Of all members, with this node first. The profile itself has only those that had joined before it was written. */
  readonly bootstrapServers: string;
}

/** @throws ConfigError or DiskError */
export async function readProfileNode(certificatesDir: string): Promise<ProfileNode> {
  const { LocalTrust } = await import("../../services/trust/local-trust.ts");
  const { portOffsets } = await import("../../services/trust/state.ts");
  const { member, state } = LocalTrust.open(certificatesDir);
  const members = state.members.toSorted((a, b) => Number(b === member) - Number(a === member));
  const addresses = members.map(({ host, port }) => formatAddress({ host, port: port + portOffsets.nodes }));
  return { id: member?.id, bootstrapServers: addresses.join(",") };
}
