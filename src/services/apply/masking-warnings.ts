/** Warns of declared masking rules that match nothing, and of declared sinks whose dead letters get around a rule. */
import { printable } from "../../../base/printable.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { maskingRuleOf } from "../../broker/config/policies/masking-rule.ts";
import { listTopics } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { type ConnectorSettings, deadLetterCopies } from "../http/connect/topics.ts";
import { readableRules, readMaskingRules } from "../masking/store.ts";
import type { Declarations } from "./documents.ts";
import type { Plan } from "./plan.ts";

/** It reads records, so it is no part of the planning, which is repeated until the cluster shows the result. */
export async function maskingWarnings(client: Client, declarations: Declarations, plan: Plan): Promise<string[]> {
  const declared = new Map(declarations.MaskingRule.map((each) => [each.name, each]));
  const sinks = declarations.KafkaConnector.map(
    ({ spec }): ConnectorSettings =>
      Object.fromEntries(Object.entries(spec.config ?? {}).map(([name, value]) => [name, String(value)])),
  ).filter((config) => config["errors.deadletterqueue.topic.name"]);
  if (declared.size === 0 && sinks.length === 0) return [];
  const stored = await readMaskingRules(client).catch((failure) => {
    if (failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED") return null;
    throw failure;
  });
  if (stored === null)
    return ["Cannot check whether dead letters get around a masking rule: that needs DescribeConfigs on the cluster."];
  const checked = declarations.MaskingRule.map(({ name, spec }) => maskingRuleOf(name, spec));
  const kept = readableRules(stored).filter(
    ({ name }) => !declared.has(name) && !plan.options.isPruned("MaskingRule", name),
  );
  const rules = [...checked, ...kept];
  if (rules.length === 0) return [];
  const topics = await listTopics(client);
  const newTopics = declarations.KafkaTopic.map(({ name }) => name);
  const names = [...new Set([...topics.map(({ name }) => name), ...newTopics])];
  const copies = sinks.flatMap((config) => deadLetterCopies(config, names));
  const { checkRules } = await import("../masking/check/check-rules.ts");
  return (await checkRules(client, { rules, checked, topics, newTopics, copies })).map(
    ({ rule = "", at = [], message }) => {
      const place = declared.get(rule)?.at(...at);
      return printable(place === undefined ? message : `${place}: ${message}`);
    },
  );
}
