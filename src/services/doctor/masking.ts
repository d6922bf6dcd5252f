/** Repeats the check of `odradek apply` for the stored masking rules, because schemas and records change. */
import type { MaskingRule } from "../../broker/config/policies/masking-rule.ts";
import { listTopics } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import type { RuleFinding } from "../masking/check/check-rules.ts";
import { typingMistakesOf } from "../masking/check/typing-mistakes.ts";
import { parseStoredRule, readMaskingRules } from "../masking/store.ts";
import { type Finding, isUnavailableToUser, problem } from "./finding.ts";

const FIX = "Correct the rule with odradek apply. If it lists what to show, a mistake hides more rather than less.";

const findingsByKind: Readonly<Record<RuleFinding["kind"], Omit<Finding, "message">>> = {
  leak: { status: "problem", code: "masking-leak", fix: FIX },
  unmatched: { status: "note", code: "masking-unmatched" },
  copy: { status: "problem", code: "masking-copy", fix: "Give Read on the copy only to readers of the original." },
  unchecked: { status: "skipped", code: "masking" },
};

/** Empty for a cluster without rules, and for a user who may not see them. */
export async function checkMasking(client: Client, reachesAllBrokers: boolean): Promise<Finding[]> {
  const stored = await readMaskingRules(client).catch((failure) =>
    isUnavailableToUser(failure) ? [] : Promise.reject(failure),
  );
  const findings: Finding[] = [];
  const rules: MaskingRule[] = [];
  for (const [name, text] of stored) {
    const rule = parseStoredRule(name, text);
    if (typeof rule === "string") {
      const message = `Masking rule ${name} cannot be read, so there are no masked views. ${rule}`;
      findings.push(
        text === null ? { ...findingsByKind.unchecked, message } : problem("masking-invalid", message, FIX),
      );
      continue;
    }
    rules.push(rule);
    for (const { message } of typingMistakesOf(rule.spec))
      findings.push(problem("masking-invalid", `Masking rule ${name}: ${message}`, FIX));
  }
  if (rules.length === 0) return findings;
  if (!reachesAllBrokers) {
    const message = "Cannot check the masking rules against the topics: a broker cannot be reached.";
    return [...findings, { ...findingsByKind.unchecked, message }];
  }
  const { checkRules } = await import("../masking/check/check-rules.ts");
  for (const { kind, message } of await checkRules(client, { rules, checked: rules, topics: await listTopics(client) }))
    findings.push({ ...findingsByKind[kind], message });
  if (findings.length > 0) return findings;
  return [{ status: "ok", code: "masking", message: "Every path of the masking rules matches a field." }];
}
