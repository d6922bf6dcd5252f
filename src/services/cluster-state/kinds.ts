/**
 * Every kind of state that a cluster has besides its records, and whether mirrors, backups and `export` carry it
 * (ADR 75). metadata-parts.ts assigns a kind to each part of the metadata.
 */

export type MirrorFlag = "acls" | "users" | "quotas" | "policies";

/** Any value besides "always" and "never" is the option that asks for the kind. */
type Travel = {
  readonly plural: string;
  readonly backup: "always" | "users" | "broker-settings" | "never";
  readonly export: "always" | "never";
} & (
  | { readonly grantsAccess: true; readonly mirror: MirrorFlag | "never" }
  | { readonly grantsAccess: false; readonly mirror: MirrorFlag | "always" | "never" }
);

// biome-ignore format: one kind on each line
const table = {
  topic: { plural: "topics", grantsAccess: false, mirror: "always", backup: "always", export: "always" },
  topicSetting: { plural: "topic settings", grantsAccess: false, mirror: "always", backup: "always", export: "always" },
  offsets: { plural: "group offsets", grantsAccess: false, mirror: "always", backup: "always", export: "never" },
  groupConfig: { plural: "group configs", grantsAccess: false, mirror: "always", backup: "always", export: "never" },
  acl: { plural: "ACLs", grantsAccess: true, mirror: "acls", backup: "always", export: "always" },
  membership: { plural: "memberships", grantsAccess: true, mirror: "users", backup: "always", export: "never" },
  user: { plural: "users", grantsAccess: true, mirror: "users", backup: "users", export: "always" },
  quota: { plural: "quotas", grantsAccess: false, mirror: "quotas", backup: "always", export: "always" },
  topicPolicy: { plural: "topic policies", grantsAccess: false, mirror: "policies", backup: "always", export: "always" },
  maskingRule: { plural: "masking rules", grantsAccess: true, mirror: "policies", backup: "always", export: "always" },
  brokerSetting: { plural: "broker settings", grantsAccess: false, mirror: "never", backup: "broker-settings", export: "never" },
  subscription: { plural: "client metrics subscriptions", grantsAccess: false, mirror: "never", backup: "broker-settings", export: "never" },
  token: { plural: "delegation tokens", grantsAccess: true, mirror: "never", backup: "never", export: "never" },
} as const satisfies Record<string, Travel>;

export type KindName = keyof typeof table;
export const stateKinds: Readonly<Record<KindName, Travel>> = table;
export const KIND_NAMES = Object.keys(table) as readonly KindName[];

/** The kinds that a mirror or a backup carries, always or on request. */
export type CarriedBy<Carrier extends "mirror" | "backup"> = {
  [Name in KindName]: (typeof table)[Name][Carrier] extends "never" ? never : Name;
}[KindName];

export function isMirrored(kind: KindName, flags: Readonly<Record<MirrorFlag, boolean>>): boolean {
  const { mirror } = stateKinds[kind];
  return mirror === "always" || (mirror !== "never" && flags[mirror]);
}
