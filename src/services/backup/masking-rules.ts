/** Masking rules in a backup. It has all of them or none, because a missing rule would unmask its fields. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { MaskingRule } from "../../broker/config/policies/masking-rule.ts";
import type { Client } from "../../client/client.ts";
import {
  HIDDEN_REASON,
  readableRules,
  readMaskingRules,
  reasonOfRejection,
  writeMaskingRules,
} from "../masking/store.ts";
import { masksTopic } from "../masking/views.ts";
import type { Manifest } from "./archive/format.ts";

export async function backUpMaskingRules(client: Client, problems: string[]): Promise<Pick<Manifest, "maskingRules">> {
  const stored = await readMaskingRules(client).catch((failure) => {
    // The backup of the topic policies reports this for both.
    if (failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED") return [];
    throw failure;
  });
  const maskingRules: { name: string; text: string }[] = [];
  for (const [name, text] of stored) {
    if (text === null) {
      problems.push(`The masking rules are missing, because ${name} is hidden: ${HIDDEN_REASON}.`);
      return {};
    }
    maskingRules.push({ name, text });
  }
  return maskingRules.length === 0 ? {} : { maskingRules };
}

/** A rule that the cluster has stays. */
export async function restoreMaskingRules(
  client: Client,
  { maskingRules = [] }: Manifest,
  problems: string[],
): Promise<void> {
  if (maskingRules.length === 0) return;
  try {
    const existing = await readMaskingRules(client);
    const missing = maskingRules.filter(({ name }) => !existing.has(name));
    if (missing.length > 0) await writeMaskingRules(client, new Map(missing.map(({ name, text }) => [name, text])));
  } catch (failure) {
    problems.push(`The masking rules were not restored. ${reasonOfRejection(failure)}`);
  }
}

/** Rules and ACLs go by name, so a renamed topic, or one without its rules, can show more than the original. */
export async function unmaskingWarnings(
  client: Client,
  { maskingRules = [] }: Manifest,
  topics: readonly { readonly name: string; readonly target: string }[],
  restoresRules: boolean,
): Promise<string[]> {
  if (maskingRules.length === 0 && topics.every(({ name, target }) => name === target)) return [];
  const stored = await readMaskingRules(client).catch((failure) => {
    if (failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED") return null;
    throw failure;
  });
  if (stored === null)
    return ["Cannot check whether the restored topics are masked: that needs DescribeConfigs on the cluster."];
  const [existing, backedUp] = [
    readableRules(stored),
    readableRules(maskingRules.map(({ name, text }) => [name, text])),
  ];
  const afterwards = [...existing, ...backedUp.filter(({ name }) => restoresRules && !stored.has(name))];
  return topics.flatMap(({ name, target }) => {
    const before = namesOfRules([...existing, ...backedUp], name);
    const lost = [...before.difference(namesOfRules(afterwards, target))];
    if (before.size === 0 || (lost.length === 0 && name === target)) return [];
    const without = lost.length === 0 ? "" : `, without masking rule ${lost.join(", ")}`;
    return `Topic ${target} gets the records of the masked topic ${name}${without}. Check who may read or view it.`;
  });
}

const namesOfRules = (rules: readonly MaskingRule[], topic: string): Set<string> =>
  new Set(rules.filter((rule) => masksTopic(rule, topic)).map(({ name }) => name));
