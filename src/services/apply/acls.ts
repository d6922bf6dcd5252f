/** Converts between Strimzi's ACL rules and Kafka's ACLs. */

import { CLUSTER_NAME, nameIn, patternTypes, permissionTypes, resourceTypes } from "../../../protocol/acls.ts";
import type { Acl } from "../../client/admin/acls.ts";
import { aclText } from "../cluster-state/acls.ts";
import { type AclRule, aclNames } from "./documents.ts";

/** Each ACL once, by its text. */
export function aclsOf(user: string, rules: readonly AclRule[]): Map<string, Acl> {
  const acls = rules.flatMap(({ type, resource, host, operation, operations: several }) => {
    const isCluster = resource.type === "cluster";
    return (operation === undefined ? several : [operation]).map((name) => ({
      resourceType: aclNames.resources[resource.type],
      resourceName: isCluster ? CLUSTER_NAME : (resource.name as string),
      patternType: aclNames.patterns[isCluster ? "literal" : resource.patternType],
      principal: `User:${user}`,
      host,
      operation: aclNames.operations[name],
      permissionType: aclNames.permissions[type],
    }));
  });
  return new Map(acls.map((acl) => [aclText(acl), acl]));
}

/** Whether a KafkaUser can declare it. */
export function isDeclarable({ principal, resourceType, patternType, operation }: Acl): boolean {
  const isNamed = (table: Readonly<Record<string, number>>, value: number): boolean =>
    Object.values(table).includes(value);
  return (
    principal.startsWith("User:") &&
    isNamed(aclNames.resources, resourceType) &&
    isNamed(aclNames.operations, operation) &&
    (resourceType !== resourceTypes.CLUSTER || patternType === patternTypes.LITERAL)
  );
}

/** The declarable ACLs of one user as rules, in an order that does not depend on the broker. */
export function rulesOf(acls: readonly Acl[]): object[] {
  const groups = Map.groupBy(acls, ({ resourceType, resourceName, patternType, permissionType, host }) =>
    JSON.stringify([resourceType, resourceName, patternType, permissionType, host]),
  );
  return [...groups.keys()].sort().map((key) => {
    const group = groups.get(key) as [Acl, ...Acl[]];
    const [{ resourceType, resourceName, patternType, permissionType, host }] = group;
    const type = nameIn(aclNames.resources, resourceType);
    return {
      type: permissionType === permissionTypes.DENY ? "deny" : undefined,
      resource:
        type === "cluster"
          ? { type }
          : { type, name: resourceName, patternType: nameIn(aclNames.patterns, patternType) },
      host: host === "*" ? undefined : host,
      operations: group.map(({ operation }) => nameIn(aclNames.operations, operation)).sort(),
    };
  });
}
