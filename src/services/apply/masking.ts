/** MaskingRule: plans the changes to masking rules, and exports them. */

import { type MaskingSpec, maskingRuleOf } from "../../broker/config/policies/masking-rule.ts";
import { policyText } from "../../broker/config/policies/policy.ts";
import type { Client } from "../../client/client.ts";
import { typingMistakesOf } from "../masking/check/typing-mistakes.ts";
import { parseStoredRule, readMaskingRules, reasonOfRejection, writeMaskingRules } from "../masking/store.ts";
import type { Declared, Exported } from "./documents.ts";
import { type Plan, sentence } from "./plan.ts";

const kind = "MaskingRule";

export async function planMaskingRules(
  client: Client,
  declared: readonly Declared<"MaskingRule">[],
  plan: Plan,
): Promise<void> {
  const stored = await readMaskingRules(client);
  const writes = new Map<string, string | null>();
  for (const name of stored.keys().filter((each) => plan.options.isPruned(kind, each))) {
    writes.set(name, null);
    plan.add({ action: "delete", kind, name, details: [] });
  }
  for (const { name, spec, at } of declared) {
    const [text, wanted] = [stored.get(name), maskingRuleOf(name, spec)];
    for (const mistake of typingMistakesOf(wanted.spec)) plan.problems.push(`${at(...mistake.at)}: ${mistake.message}`);
    const current = text === undefined ? undefined : parseStoredRule(name, text);
    if (typeof current === "object" && policyText(current) === policyText(wanted)) continue;
    writes.set(name, policyText(wanted));
    const [before, after] = [
      typeof current === "object" ? linesOf(current.spec) : new Set<string>(),
      linesOf(wanted.spec),
    ];
    const details = [
      ...[...after.difference(before)].map((line) => `+ ${line}`),
      ...[...before.difference(after)].map((line) => `- ${line}`),
    ];
    plan.add({
      action: current === undefined ? "create" : "update",
      kind,
      name,
      details: details.length > 0 ? details : ["~ the order"],
    });
  }
  if (writes.size === 0) return;
  await writeMaskingRules(client, writes, true).catch((failure) => {
    plan.problems.push(`${declared[0]?.at() ?? "--scope"}: ${sentence(reasonOfRejection(failure))}`);
  });
  plan.addSteps("Setting masking rules", [[...writes]], (batch) => writeMaskingRules(client, new Map(batch)));
}

function linesOf({ topics, viewers, show, fields }: MaskingSpec): Set<string> {
  return new Set([
    `topics: ${topics}`,
    ...viewers.map((viewer) => `viewer: ${viewer}`),
    ...(show === undefined ? [] : ["hide what is not listed", ...show.map((path) => `show: ${path}`)]),
    ...fields.map(({ path, remove, replace, keepLast }) => {
      return `${path}: ${remove ? "remove" : keepLast ? `keepLast ${keepLast}` : `replace ${JSON.stringify(replace)}`}`;
    }),
  ]);
}

export async function exportMaskingRules(client: Client, leaveOut: (what: string) => void): Promise<Exported[]> {
  const rules: Exported[] = [];
  for (const [name, text] of await readMaskingRules(client)) {
    const rule = parseStoredRule(name, text);
    if (typeof rule === "string") {
      // The others alone could give a view without the fields of this one masked.
      leaveOut(`masking rules, because ${name} cannot be read. ${rule.replace(/\.$/, "")}`);
      return [];
    }
    rules.push({ kind, metadata: { name }, spec: rule.spec });
  }
  return rules;
}
