/** Topic policies in a backup: their JSON by name, as the cluster stores it. */

import { KafkaError } from "../../../protocol/errors.ts";
import { isPolicyMessage } from "../../broker/config/policies/violations.ts";
import type { Client } from "../../client/client.ts";
import { topicPolicyKind } from "../cluster-state/configs.ts";
import { compareEntries, isDenied, through } from "../cluster-state/entries.ts";
import { brokerDefaults, existingFacts, listViolations } from "../topic-policies/facts.ts";
import { HIDDEN_REASON, isEnforced, NOT_ENFORCED_REASON, parseStored, readPolicies } from "../topic-policies/store.ts";
import type { Manifest } from "./archive/format.ts";

export async function backUpPolicies(client: Client, problems: string[]): Promise<Pick<Manifest, "topicPolicies">> {
  const stored = await topicPolicyKind.read(client).catch((failure) => {
    if (!isDenied(failure)) throw failure;
    problems.push(
      "The topic policies and masking rules are missing: reading them needs DescribeConfigs on the cluster.",
    );
    return [];
  });
  const topicPolicies: { name: string; text: string }[] = [];
  for (const { name, text } of stored) {
    if (text === null) problems.push(`Topic policy ${name} is missing: ${HIDDEN_REASON}.`);
    else topicPolicies.push({ name, text });
  }
  return topicPolicies.length === 0 ? {} : { topicPolicies };
}

/** Call it after the topics are created, which may be older than a policy. A policy that the cluster has stays. */
export async function restorePolicies(
  client: Client,
  { topicPolicies = [] }: Manifest,
  problems: string[],
): Promise<void> {
  if (topicPolicies.length === 0) return;
  const notRestored = (name: string, reason: string): void =>
    void problems.push(`Topic policy ${name} was not restored: ${reason.replace(/\.$/, "")}.`);
  const changes = compareEntries(topicPolicyKind, await topicPolicyKind.read(client), topicPolicies);
  for (const change of changes.filter(({ own }) => own === undefined)) {
    const name = change.id;
    try {
      if (await isEnforced(client)) await topicPolicyKind.apply(through(client), [change]);
      else notRestored(name, NOT_ENFORCED_REASON);
    } catch (failure) {
      if (!isDenied(failure) && !(failure instanceof KafkaError && failure.error === "INVALID_CONFIG")) throw failure;
      notRestored(name, (failure as KafkaError).message);
    }
  }
}

/** For a failure to set a restored topic's retention. The topic then keeps all its records, and is still released. */
export function reportIfForbidden(failure: unknown, topic: string, problems: string[]): void {
  if (!(failure instanceof KafkaError && isPolicyMessage(failure.message))) throw failure;
  problems.push(`Retention of ${topic} is off, because it cannot be set as in the backup. ${failure.message}`);
}

/** Policies do not stop a restore from creating a topic. These are the rules that the restored topics break. */
export async function violationsAmong(client: Client, topics: ReadonlySet<string>): Promise<string[]> {
  try {
    const stored = [...(await readPolicies(client))].map(([name, text]) => parseStored(name, text));
    const policies = stored.filter((policy) => typeof policy !== "string");
    if (policies.length === 0) return [];
    const facts = await existingFacts(client, policies, await brokerDefaults(client));
    const restored = facts.filter(({ name }) => topics.has(name));
    return listViolations(policies, restored);
  } catch (failure) {
    if (failure instanceof KafkaError && failure.error.endsWith("_AUTHORIZATION_FAILED")) return [];
    throw failure;
  }
}
