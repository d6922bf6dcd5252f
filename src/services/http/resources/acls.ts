/** /api/v1/acls: list, create and delete ACLs. */

import { grantsOf, presetNames } from "../../../../protocol/acl-presets.ts";
import { ANY, nameIn, operations, patternTypes, permissionTypes, resourceTypes } from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { describeAcls } from "../../../broker/apis/29-describe-acls.ts";
import { createAcls } from "../../../broker/apis/30-create-acls.ts";
import { deleteAcls } from "../../../broker/apis/31-delete-acls.ts";
import type { AclImage } from "../../../broker/metadata/image.ts";
import { badRequest, checked } from "../../../common/http/errors.ts";
import type { Acl } from "../api-types.ts";
import type { Session } from "../kafka/session.ts";
import { matchableAcl, matchablePrincipal, matchableResource } from "../requests/matchable.ts";
import { name, object, oneOf } from "../requests/schemas.ts";
import { pageOf, type Resource, route, searchQuery } from "./route.ts";

const fields = {
  resourceType: oneOf(...Object.keys(resourceTypes)),
  resourceName: name,
  patternType: oneOf("LITERAL", "PREFIXED"),
  principal: name,
  host: name,
  operation: oneOf(...Object.keys(operations)),
  permission: oneOf(...Object.keys(permissionTypes)),
};
const required = Object.keys(fields);

const everything = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};

/** Null asks for those of all principals. */
async function aclsOf(session: Session, principalFilter: string | null): Promise<Acl[]> {
  const { resources } = checked(await session.call(describeAcls, { ...everything, principalFilter }));
  return resources.flatMap((resource) => resource.acls.map((entry) => decodedAcl({ ...resource, ...entry })));
}

export const acls: Resource = async (app) => {
  route(app, "GET /api/v1/acls", { summary: "List ACLs", query: searchQuery }, async ({ session, query }) =>
    pageOf(await aclsOf(session, null), query, (acl) => Object.values(acl).join(" ")),
  );

  const create = {
    summary: "Create an ACL",
    body: object(fields, required),
    authorize: (session: Session) => session.require("ALTER", "CLUSTER"),
    status: 201,
  } as const;
  route(app, "POST /api/v1/acls", create, async ({ session, body }) => {
    const acl = matchableAcl(body);
    checked((await session.call(createAcls, { creations: [encoded(acl)] })).results[0]);
    return acl;
  });

  const grant = {
    ...create,
    summary: "Create the ACLs of a preset; without a prefix, operator is full control",
    body: object({ principal: name, preset: oneOf(...presetNames), prefix: name }, ["principal", "preset"]),
  };
  route(app, "POST /api/v1/acls/preset", grant, async ({ session, body }) => {
    const entry = { principal: matchablePrincipal(body.principal), host: "*", permission: "ALLOW" };
    // Without a prefix the preset covers all names, so one of only whitespace must not become none.
    if (body.prefix && body.prefix.trim() === "") throw badRequest("The prefix is only whitespace.");
    const prefix = matchableResource("TOPIC", body.prefix ?? "", true);
    const acls = grantsOf(body.preset, prefix).map((each) => ({ ...each, ...entry }));
    const before = session.may("DESCRIBE", "CLUSTER") ? await aclsOf(session, entry.principal) : [];
    (await session.call(createAcls, { creations: acls.map(encoded) })).results.forEach(checked);
    const existing = new Set(before.map((acl) => JSON.stringify(encoded(acl))));
    return { acls, isChanged: acls.some((acl) => !existing.has(JSON.stringify(encoded(acl)))) };
  });

  const remove = { summary: "Delete one ACL", query: fields, requiredQuery: required, status: 204 } as const;
  route(app, "DELETE /api/v1/acls", remove, async ({ session, query }) => {
    const { resourceType, resourceName, resourcePatternType, principal, host, operation, permissionType } =
      encoded(query);
    const filter = {
      resourceTypeFilter: resourceType,
      resourceNameFilter: resourceName,
      patternTypeFilter: resourcePatternType,
      principalFilter: principal,
      hostFilter: host,
      operation,
      permissionType,
    };
    const { matchingAcls } = checked((await session.call(deleteAcls, { filters: [filter] })).filterResults[0]);
    if (matchingAcls.length === 0) throw new KafkaError("RESOURCE_NOT_FOUND", "There is no such ACL.");
    matchingAcls.forEach(checked);
    return null;
  });
};

export function decodedAcl(acl: Omit<AclImage, "id">): Acl {
  return {
    resourceType: nameIn(resourceTypes, acl.resourceType),
    resourceName: acl.resourceName,
    patternType: nameIn(patternTypes, acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: nameIn(operations, acl.operation),
    permission: nameIn(permissionTypes, acl.permissionType),
  };
}

/** The schema has checked the names. */
function encoded({ resourceType, resourceName, patternType, principal, host, operation, permission }: Acl) {
  const numberIn = (table: Readonly<Record<string, number>>, key: string): number => table[key] as number;
  return {
    resourceName,
    principal,
    host,
    resourceType: numberIn(resourceTypes, resourceType),
    resourcePatternType: numberIn(patternTypes, patternType),
    operation: numberIn(operations, operation),
    permissionType: numberIn(permissionTypes, permission),
  };
}
