/** The sample users, ACLs and quotas of the demo. No listener authenticates the users, whose passwords are random. */
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../../protocol/acls.ts";
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { createAcls } from "../../../client/admin/acls.ts";
import { askAny } from "../../../client/admin/cluster.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { alterCredentials } from "../../kafka-scripts/configs/scram.ts";

const users = ["checkout", "fulfillment", "analytics"];

const acls = [
  ["checkout", "ALLOW", "WRITE", "TOPIC", "LITERAL", "orders"],
  ["checkout", "ALLOW", "WRITE", "TOPIC", "LITERAL", "payments"],
  ["checkout", "ALLOW", "WRITE", "TRANSACTIONAL_ID", "PREFIXED", "payments-"],
  ["fulfillment", "ALLOW", "READ", "TOPIC", "LITERAL", "orders"],
  ["fulfillment", "ALLOW", "READ", "GROUP", "LITERAL", "fulfillment"],
  ["analytics", "ALLOW", "READ", "TOPIC", "LITERAL", "*"],
  ["analytics", "DENY", "READ", "TOPIC", "LITERAL", "customers"],
  ["analytics", "ALLOW", "READ", "GROUP", "PREFIXED", "analytics"],
] as const;

/** None of them slows down a client that is pointed at the demo. */
const quotas = [
  ["user", "checkout", { producer_byte_rate: 5 << 20, request_percentage: 50 }],
  ["user", "analytics", { consumer_byte_rate: 20 << 20 }],
  ["client-id", "page-views-producer", { producer_byte_rate: 1 << 20 }],
] as const;

export async function createSecuritySamples(admin: Client): Promise<void> {
  for (const user of users) await alterCredentials(admin, user, [["SCRAM-SHA-512", `password=${crypto.randomUUID()}`]]);
  for (const [user, permission, operation, type, pattern, resourceName] of acls) {
    const resource = { resourceType: resourceTypes[type], patternType: patternTypes[pattern], resourceName };
    const entry = { operation: operations[operation], permissionType: permissionTypes[permission] };
    await createAcls(admin, resource, [{ principal: `User:${user}`, host: "*", ...entry }]);
  }
  const entries = quotas.map(([entityType, entityName, values]) => ({
    entity: [{ entityType, entityName }],
    ops: Object.entries(values).map(([key, value]) => ({ key, value, remove: false })),
  }));
  (await askAny(admin, AlterClientQuotas, { entries, validateOnly: false })).entries.forEach(check);
}
