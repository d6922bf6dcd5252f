/** Has each broker test its LDAP settings against every server of the directory. */
import { UNKNOWN_GROUPS } from "../../../protocol/principals.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import {
  CheckDirectory,
  type CheckDirectoryRequest,
  type LdapStep,
  type ServerCheck,
} from "../../client/network/check-directory.ts";
import { selfReportOf } from "./event-loop.ts";
import { type Finding, isRequestFailure, problem } from "./finding.ts";

const fixes: Readonly<Record<LdapStep, string>> = {
  connect: "Check odradek.ldap.urls, and that the broker can reach that host and port.",
  TLS: "Set odradek.ldap.ca.location to the CA of the server's certificate, which must name the URL's host. Port 636 needs ldaps://, and port 389 ldap://. If the server requires a client certificate, set odradek.ldap.certificate.location and odradek.ldap.key.location.",
  "search account": "Check odradek.ldap.bind.dn and odradek.ldap.bind.password.",
  "user search":
    "Check odradek.ldap.user.base.dn, odradek.ldap.user.attribute and odradek.ldap.user.filter, and that odradek.ldap.bind.dn may read the users.",
  "user bind": "Check the directory's log.",
  "group search":
    "Check odradek.ldap.group.base.dn and odradek.ldap.group.attribute, and that odradek.ldap.bind.dn may read the groups.",
};

export async function checkDirectory(
  client: Client,
  brokerIds: readonly number[],
  request: CheckDirectoryRequest,
): Promise<Finding[]> {
  // The other checks report a broker that does not respond.
  const hasDirectory = (id: number): Promise<boolean | undefined> =>
    selfReportOf(client, id).then(
      (report) => report?.hasDirectory ?? false,
      (failure) => (isRequestFailure(failure) && request.user === null ? undefined : Promise.reject(failure)),
    );
  const has = await Promise.all(brokerIds.map(hasDirectory));
  if (!has.includes(true) && request.user === null) return [];
  const findings = brokerIds.map(async (id, index): Promise<Finding[]> => {
    if (has[index] === undefined) return [];
    if (!has[index])
      return [
        problem(
          "ldap-off",
          `Broker ${id} has no LDAP directory.`,
          "Give every broker the same odradek.ldap.* settings.",
        ),
      ];
    const response = await client.send(id, CheckDirectory, request);
    check(response);
    return response.servers.map((server) => findingOf(id, server));
  });
  return (await Promise.all(findings)).flat();
}

function findingOf(id: number, { url, failure, user }: ServerCheck): Finding {
  if (failure !== undefined) {
    const message = `Broker ${id} fails at step "${failure.step}" with the directory ${url}: ${failure.reason.replace(/\.$/, "")}.`;
    return problem(`ldap-${failure.step.toLowerCase().replace(" ", "-")}`, message, fixes[failure.step]);
  }
  if (user === undefined)
    return { status: "ok", code: "ldap", message: `Broker ${id} can search the directory ${url}.` };
  const groups = user.groups.map((each) => (each === UNKNOWN_GROUPS ? "groups that cannot be read" : each)).join(", ");
  const found = `Broker ${id} finds ${user.dn} at ${url}. It is User:${user.name}`;
  if (groups !== "") return { status: "ok", code: "ldap", message: `${found}, in ${groups}.` };
  return {
    status: "note",
    code: "ldap-no-groups",
    message: `${found}, in no group.`,
    fix: "If it has groups, check odradek.ldap.group.base.dn and odradek.ldap.group.filter.",
  };
}
