/** Masking rules in a backup. It has all of them or none, because a missing rule would unmask its fields. */

import type { Client } from "../../client/client.ts";
import { readAllAcls } from "../cluster-state/acls.ts";
import { maskingRuleKind } from "../cluster-state/configs.ts";
import { isDenied, missingEntries } from "../cluster-state/entries.ts";
import { maskWarnings } from "../cluster-state/visibility.ts";
import { HIDDEN_REASON, reasonOfRejection, writeMaskingRules } from "../masking/store.ts";
import type { Manifest } from "./archive/format.ts";

export async function backUpMaskingRules(client: Client, problems: string[]): Promise<Pick<Manifest, "maskingRules">> {
  const stored = await maskingRuleKind.read(client).catch((failure) => {
    // The backup of the topic policies reports this for both.
    if (isDenied(failure)) return [];
    throw failure;
  });
  const maskingRules: { name: string; text: string }[] = [];
  for (const { name, text } of stored) {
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
    const missing = missingEntries(maskingRuleKind, await maskingRuleKind.read(client), maskingRules);
    if (missing.length > 0) await writeMaskingRules(client, new Map(missing.map(({ name, text }) => [name, text])));
  } catch (failure) {
    problems.push(`The masking rules were not restored. ${reasonOfRejection(failure)}`);
  }
}

/**
 * Warns about restored topics that may show more than their masked originals. The original is the backup's topic, and
 * for a renamed one also this cluster's, whose rule may be newer than the backup.
 */
export async function restoredMaskWarnings(
  client: Client,
  { maskingRules = [], acls }: Manifest,
  copies: readonly (readonly [original: string, copy: string])[],
  restoresAccess: boolean,
): Promise<string[]> {
  const renamed = copies.filter(([original, copy]) => original !== copy);
  if (maskingRules.length + renamed.length === 0) return [];
  const own = await maskingRuleKind.read(client).catch((cause) => (isDenied(cause) ? null : Promise.reject(cause)));
  if (own === null)
    return [
      "The copy of a masked topic may show more than the original. Checking that needs DescribeConfigs on the cluster.",
    ];
  const now = { rules: own, acls: await readAllAcls(client) };
  const rules = [...now.rules, ...missingEntries(maskingRuleKind, now.rules, maskingRules)];
  const after = restoresAccess ? { rules, acls: now.acls && [...now.acls, ...acls] } : now;
  return [
    ...new Set([...maskWarnings(copies, { rules: maskingRules, acls }, after), ...maskWarnings(renamed, now, after)]),
  ];
}
