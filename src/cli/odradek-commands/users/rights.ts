/** Translates between presets and a user's ACLs. */
import { definingGrants, type Grant, grantsOf, type Preset, presetNames } from "../../../../protocol/acl-presets.ts";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../../protocol/acls.ts";
import type { Acl } from "../../../client/admin/acls.ts";
import { aclText } from "../../../services/cluster-state/acls.ts";

export function aclsOf(user: string, grants: readonly Grant[]): Acl[] {
  return grants.map(({ resourceType, resourceName, patternType, operation }) => ({
    resourceType: resourceTypes[resourceType],
    resourceName,
    patternType: patternTypes[patternType],
    principal: `User:${user}`,
    host: "*",
    operation: operations[operation],
    permissionType: permissionTypes.ALLOW,
  }));
}

interface HeldPreset {
  readonly preset: Preset;
  readonly prefix: string;
  /** Those that were deleted, or that the preset did not have when it was granted. */
  readonly missingAcls?: readonly string[];
}

export interface UserRights {
  /** Without those that a larger one includes. The prefix "" stands for all names. */
  readonly presets: readonly HeldPreset[];
  readonly otherAcls: readonly string[];
}

/** `acls` are those of one user. */
export function rightsIn(acls: readonly Acl[]): UserRights {
  const held = new Set(acls.map(aclText));
  const unexplained = new Set(held);
  const textsOf = (grants: readonly Grant[]): string[] => aclsOf("", grants).map(aclText);
  const prefixes = acls.map((acl) => (acl.patternType === patternTypes.PREFIXED ? acl.resourceName : ""));
  const presets: HeldPreset[] = [];
  for (const prefix of new Set(prefixes.sort())) {
    for (const preset of presetNames.toSorted(
      (a, b) => definingGrants(b, prefix).length - definingGrants(a, prefix).length,
    )) {
      const needed = textsOf(definingGrants(preset, prefix));
      if (!needed.every((each) => held.has(each)) || !needed.some((each) => unexplained.has(each))) continue;
      const all = textsOf(grantsOf(preset, prefix));
      const missingAcls = all.filter((each) => !held.has(each));
      presets.push({ preset, prefix, ...(missingAcls.length > 0 && { missingAcls }) });
      for (const each of all) unexplained.delete(each);
    }
  }
  return { presets, otherAcls: [...unexplained] };
}
