/** Whether the topic policies are enforced, and which existing topics break them. */
import type { TopicPolicy } from "../../broker/config/policies/policy.ts";
import type { Client } from "../../client/client.ts";
import { brokerDefaults, existingFacts, listViolations } from "../topic-policies/facts.ts";
import { isEnforced, NOT_ENFORCED_REASON, parseStored, readPolicies } from "../topic-policies/store.ts";
import { type Finding, isUnavailableToUser, problem } from "./finding.ts";

const orNullIfDenied = (failure: unknown): Promise<null> =>
  isUnavailableToUser(failure) ? Promise.resolve(null) : Promise.reject(failure);

/** Empty for a cluster without policies, and for a user who may not see them. */
export async function checkTopicPolicies(client: Client): Promise<Finding[]> {
  const stored = await readPolicies(client).catch(orNullIfDenied);
  if (stored === null || stored.size === 0) return [];
  const findings: Finding[] = [];
  if ((await isEnforced(client).catch(orNullIfDenied)) === false) {
    const fix = "Run Odradek 0.5 or later on all nodes, or remove the policies.";
    findings.push(problem("policies-not-enforced", `The cluster has topic policies, but ${NOT_ENFORCED_REASON}.`, fix));
  }
  const policies: TopicPolicy[] = [];
  for (const [name, text] of stored) {
    const policy = parseStored(name, text);
    if (typeof policy !== "string") policies.push(policy);
    else {
      const fix = `Replace it with odradek apply, or remove it with --prune --scope policy:${name}.`;
      const message = `Topic policy ${name} cannot be read. ${policy}`;
      findings.push(
        text === null ? { status: "skipped", code: "policies", message } : problem("policy-invalid", message, fix),
      );
    }
  }
  if (policies.length === 0) return findings;
  const violations = listViolations(policies, await existingFacts(client, policies, await brokerDefaults(client)));
  for (const message of violations) findings.push({ status: "note", code: "policy-violated", message });
  if (findings.length > 0) return findings;
  return [{ status: "ok", code: "policies", message: "All topics keep to the topic policies." }];
}
