/** The effect of ACLs and masking rules: "Check access" for a named user, and what applies to a topic. */
import { isIP } from "node:net";
import { compareText } from "../../../../base/compare-text.ts";
import { EXCEPT_INTERNAL } from "../../../../protocol/acl-presets.ts";
import {
  type Operation,
  operations,
  patternTypes,
  type ResourceType,
  resourceTypes,
  WILDCARD,
} from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { isGroup } from "../../../../protocol/principals.ts";
import { EVERY_GROUP } from "../../../broker/metadata/acl-groups.ts";
import type { AclImage } from "../../../broker/metadata/image.ts";
import { isStateTopic } from "../../../broker/metadata/state-topics.ts";
import { actorOf } from "../../../broker/security/acl/access-log.ts";
import type { Verdict } from "../../../broker/security/acl/acl-rules.ts";
import { javaHostText } from "../../../broker/server/host-text.ts";
import { OK } from "../../../common/audit/event.ts";
import { badRequest } from "../../../common/http/errors.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { masksTopic, readsMasked, rulesOf } from "../../masking/views.ts";
import type { Access, AccessQuestion, TopicAccess } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";
import { matchablePrincipal, matchableResource } from "../requests/matchable.ts";
import { name, oneOf } from "../requests/schemas.ts";
import { decodedAcl } from "./acls.ts";
import { checkedUser } from "./checked-user.ts";
import { type Resource, route } from "./route.ts";

const CHECK_ROUTE = "GET /api/v1/acls/check";

export const access: Resource = async (app) => {
  const check = {
    summary: "Whether a principal may do an operation, by which ACL, and its masked view of a topic",
    query: {
      principal: name,
      operation: oneOf(...Object.keys(operations)),
      resourceType: oneOf(...Object.keys(resourceTypes)),
      resourceName: name,
      host: name,
      groups: name,
    },
    requiredQuery: ["principal", "operation", "resourceType", "resourceName"],
  };
  route(app, CHECK_ROUTE, check, async ({ session, work, query: typed }) => {
    session.require("DESCRIBE", "CLUSTER");
    const query = {
      ...typed,
      principal: matchablePrincipal(typed.principal),
      resourceName: matchableResource(typed.resourceType, typed.resourceName, false),
    };
    const result = await accessOf(session, work, query);
    session.services.audit?.noted({
      ...actorOf(session.caller),
      category: "read",
      action: CHECK_ROUTE,
      resourceType: query.resourceType.toLowerCase(),
      resource: query.resourceName,
      details: `${query.operation} as ${query.principal}${result.maskedView?.sample ? ", with a masked record" : ""}`,
      result: OK,
    });
    return { ...(query.principal !== typed.principal && { principal: query.principal }), ...result };
  });

  const list = { summary: "The ACLs and masking rules that apply to a topic" };
  route(app, "GET /api/v1/topics/:topic/access", list, async (call) => topicAccessOf(call.session, call.name));
};

/** By this node's authorizer, as for a request. @throws KafkaError */
async function accessOf(session: Session, work: RequestWork, question: AccessQuestion): Promise<Access> {
  const { operation, resourceType, resourceName } = question;
  const host = question.host?.trim();
  const { services } = session;
  const { authorizer } = services;
  if (authorizer === null)
    throw new KafkaError("SECURITY_DISABLED", "No authorizer is configured: everything is allowed.");
  if (host !== undefined && isIP(host) === 0) throw badRequest("The host must be an IP address.");
  if (operation === "ALL") throw badRequest("Name one operation: no request asks for ALL.");
  const { principal, tokenGroups, isFromDirectory, caveat } = await checkedUser(session, question);
  const caller = { principal, tokenGroups, clientHost: host === undefined ? "" : javaHostText(host) };
  const verdict = authorizer.explain(caller, operation as Operation, resourceType as ResourceType, resourceName);
  if (verdict === null) return { allowed: true, reason: "super-user", acl: null };
  const listed = authorizer.listedGroupsOf(principal);
  const groups = [...new Set([...(tokenGroups ?? []).filter(isGroup), ...listed])];
  const deciding = verdict.by?.principal ?? principal;
  const isListed = deciding === EVERY_GROUP ? listed.length > 0 : listed.includes(deciding);
  const isMember = deciding === EVERY_GROUP ? groups.length > 0 : groups.includes(deciding);
  const isMasked = operation === "READ" && resourceType === "TOPIC" && readsMasked({ services, caller }, resourceName);
  return {
    ...decisionOf(verdict),
    ...(isMember && { membership: isListed ? "list" : isFromDirectory ? "directory" : "token" }),
    ...(isFromDirectory && { principal }),
    ...(groups.length > 0 && { groups }),
    ...(caveat && { caveat }),
    ...(isMasked && {
      maskedView: await (await import("../records/masked-sample.ts")).maskedViewOf(session, work, resourceName),
    }),
  };
}

function decisionOf({ isAllowed: allowed, by, isResourceKnown }: Verdict): Access {
  if (by !== null) return { allowed, reason: "acl", acl: decodedAcl(by) };
  return { allowed, reason: isResourceKnown ? "no-matching-acl" : "no-acl", acl: null };
}

/** Each list needs the right that shows it elsewhere. @throws KafkaError */
function topicAccessOf(session: Session, topic: string): TopicAccess {
  session.require("DESCRIBE", "TOPIC", topic);
  const isOwn = isStateTopic(session.image, topic);
  const literals = [topic, WILDCARD, ...(isOwn ? [EXCEPT_INTERNAL] : [])];
  const applies = ({ resourceType, patternType, resourceName }: AclImage): boolean =>
    resourceType === resourceTypes.TOPIC &&
    (patternType === patternTypes.PREFIXED ? topic.startsWith(resourceName) : literals.includes(resourceName));
  const rules = isOwn ? [] : rulesOf(session.services).filter((rule) => masksTopic(rule, topic));
  const acls = session.may("DESCRIBE", "CLUSTER") ? [...session.image.acls.values()].filter(applies) : null;
  return {
    isMasked: rules.length > 0,
    acls:
      acls?.sort((a, b) => compareText(a.principal, b.principal) || a.operation - b.operation).map(decodedAcl) ?? null,
    maskingRules: session.may("DESCRIBE_CONFIGS", "CLUSTER")
      ? rules.map(({ name, topics, spec }) => ({ name, ...spec, viewers: topics.matches(topic) ? spec.viewers : [] }))
      : null,
  };
}
