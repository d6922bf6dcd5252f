/** /api/v1/session: who the caller is and what it may do, and the ending of the console's sessions. */

import { deferOrRun } from "../../../../base/cleanup.ts";
import { isGroup } from "../../../../protocol/principals.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { matchableUser } from "../requests/matchable.ts";
import { name, oneOf } from "../requests/schemas.ts";
import { endSessions, signOut } from "../sso/endings.ts";
import { noAccessCause, operationsOn, permissionsOf } from "./permissions.ts";
import { idQuery, type Resource, route } from "./route.ts";

export const session: Resource = async (app, gateway) => {
  route(
    app,
    "GET /api/v1/session",
    { summary: "The caller's principal, groups and permissions" },
    async ({ session, request }) => {
      const { authorizer } = session.services;
      const { principal, tokenGroups = [], authMethod } = session.caller;
      const permissions = permissionsOf(session);
      const hasAny = Object.values(permissions).some((operations) => operations.length > 0);
      const named = tokenGroups.filter(isGroup);
      return {
        principal,
        groups: [...new Set([...named, ...(authorizer?.listedGroupsOf(principal) ?? [])])],
        unlistedGroups: (request.groupCount ?? named.length) - named.length,
        permissions,
        noAccess: hasAny
          ? null
          : noAccessCause(session, request.isSignedIn && !request.hasPassword, request.isFromDirectory),
        clusterName: session.services.config.get("odradek.cluster.name") || null,
        authenticated: authMethod !== "anonymous",
        isSignedIn: request.isSignedIn,
        hasPassword: request.hasPassword,
        hasQuorum: session.services.reachesController(),
        ssoEnabled: gateway.settings.sso !== null,
        aclsEnabled: authorizer !== null,
        auditEnabled: session.services.config.get("odradek.audit.enable"),
      };
    },
  );

  const check = {
    summary: "The operations that the caller may do on a topic, a group or a subject",
    query: { resourceType: oneOf("TOPIC", "GROUP", "SUBJECT"), resourceName: name },
    requiredQuery: ["resourceType", "resourceName"],
  };
  route(app, "GET /api/v1/session/permissions", check, async ({ session, query }) => ({
    operations: operationsOn(session, query),
  }));

  let stopping: AbortController | undefined;
  const leave = {
    summary: "Sign out: end all of the caller's console sessions; 202 if other nodes will learn of it later",
    status: 204,
  } as const;
  route(app, "DELETE /api/v1/session", leave, async ({ session: { services, caller }, request, reply }) => {
    if (!request.isSignedIn) throw badRequest("This request has no session of the console.");
    reply.header("set-cookie", app.authenticator.cookieRemovals);
    if (stopping === undefined) deferOrRun(gateway.cleanup, () => stopping?.abort());
    stopping ??= new AbortController();
    if (!(await signOut(services, caller.principal, stopping.signal))) reply.code(202);
    return null;
  });

  const end = { summary: "End a user's console sessions", query: idQuery, status: 204 } as const;
  route(app, "DELETE /api/v1/users/:user/sessions", end, async ({ session, name }) => {
    session.require("ALTER", "CLUSTER");
    await endSessions(session.services, matchableUser(name));
    return null;
  });
};
