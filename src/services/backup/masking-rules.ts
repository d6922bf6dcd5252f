/** Masking rules in a backup. It has all of them or none, because a missing rule would unmask its fields. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Client } from "../../client/client.ts";
import { HIDDEN_REASON, readMaskingRules, reasonOfRejection, writeMaskingRules } from "../masking/store.ts";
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
