/** Checks masking rules against a cluster's topics, schemas, recent records and ACLs, for `apply` and `doctor`. */
import type { MaskingRule } from "../../../broker/config/policies/masking-rule.ts";
import type { TopicDescription } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { sourcesOfRetryTopic } from "../../../client/retry-topic-names.ts";
import { shownKey } from "../../../common/files/shown-key.ts";
import { compilePattern } from "../../../common/regex/patterns.ts";
import { copyWarning, type TopicCopy } from "../copies.ts";
import { masksTopic } from "../views.ts";
import { judgePath } from "./judge-path.ts";
import { FieldReader, type TopicFields } from "./topic-fields.ts";
import { pathsOf, type RulePath } from "./typing-mistakes.ts";

export interface RuleFinding {
  /** `leak`: viewers probably see what the rule was meant to hide. `copy`: another topic shows more. */
  readonly kind: "leak" | "unmatched" | "copy" | "unchecked";
  readonly message: string;
  readonly rule?: string;
  readonly at?: RulePath["at"];
}

export interface RuleCheck {
  /** All that the cluster has, or is about to have. */
  readonly rules: readonly MaskingRule[];
  readonly checked: readonly MaskingRule[];
  readonly topics: readonly TopicDescription[];
  /** Topics that are about to be created. */
  readonly newTopics?: readonly string[];
  /** Besides the retry and dead-letter topics that are found by their names. */
  readonly copies?: readonly TopicCopy[];
}

/** Of one rule. Each costs a few requests. */
const TOPICS_MAX = 50;
/** Only its application knows a dead-letter topic, and to read every topic would take too long. */
const DEAD_LETTER_NAME = /dlq|dlt|dead|error|fail|reject/i;

export async function checkRules(
  client: Client,
  { rules, checked, topics, newTopics = [], copies = [] }: RuleCheck,
): Promise<RuleFinding[]> {
  const { brokers } = await client.retry(() => client.metadata([]));
  const reader = new FieldReader(client, brokers[0]?.nodeId ?? -1);
  const names = new Set([...topics.map(({ name }) => name), ...newTopics]);
  const read = new Map<TopicDescription, Promise<TopicFields>>();
  const findings: RuleFinding[] = [];
  for (const rule of checked) {
    const add = (kind: RuleFinding["kind"], message: string, at: RulePath["at"] = ["topics"]): void =>
      void findings.push({ kind, at, rule: rule.name, message: `Masking rule ${rule.name}: ${message}` });
    for (const pattern of unmatchedPatterns(rule, [...names]))
      add("unmatched", `The pattern ${shownKey(pattern)} matches no topic.`);
    const covered = topics.filter(({ name, isInternal }) => !isInternal && rule.topics.matches(name));
    if (covered.length > TOPICS_MAX)
      add("unchecked", `Only the first ${TOPICS_MAX} of its ${covered.length} topics were checked.`);
    const fields: TopicFields[] = [];
    for (const topic of covered.slice(0, TOPICS_MAX))
      fields.push(await read.getOrInsertComputed(topic, () => reader.fieldsOf(topic)));
    if (!fields.some(({ recordCount, ofSchemas }) => recordCount + ofSchemas.key.length + ofSchemas.value.length > 0)) {
      add(
        "unchecked",
        "No schema or record was found to check its paths against. Run odradek doctor when there are some.",
      );
      continue;
    }
    for (const path of pathsOf(rule.spec)) {
      const verdict = judgePath(path, fields, rules);
      if (verdict !== null) add(verdict.isLeak ? "leak" : "unmatched", verdict.message, path.at);
    }
  }
  const retries = [...names].flatMap((copy) =>
    sourcesOfRetryTopic(copy).flatMap((original) => (names.has(original) ? { original, copy, namesOrigin: true } : [])),
  );
  for (const each of [...copies, ...retries, ...(await deadLettersAmong(topics, names, reader))]) {
    if (!rules.some((rule) => masksTopic(rule, each.original))) continue;
    const message = copyWarning(rules, each, await reader.readersOfCopyOnly(each.original, each.copy));
    if (message !== null && !findings.some((other) => other.message === message))
      findings.push({ kind: "copy", message });
  }
  return [...findings, ...[...reader.gaps].map((message): RuleFinding => ({ kind: "unchecked", message }))];
}

async function deadLettersAmong(
  topics: readonly TopicDescription[],
  names: ReadonlySet<string>,
  reader: FieldReader,
): Promise<TopicCopy[]> {
  const likely = topics.filter(({ name }) => DEAD_LETTER_NAME.test(name));
  if (likely.length > TOPICS_MAX)
    reader.gaps.add(
      `Only the first ${TOPICS_MAX} of ${likely.length} dead-letter topics were checked for copies of masked topics.`,
    );
  const copies: TopicCopy[] = [];
  for (const topic of likely.slice(0, TOPICS_MAX))
    for (const original of await reader.originsOf(topic))
      if (names.has(original)) copies.push({ original, copy: topic.name, namesOrigin: true });
  return copies;
}

/** Each alternative of `orders|payments` or `shop[.](orders|payments)` counts alone. */
function unmatchedPatterns({ spec, topics }: MaskingRule, names: readonly string[]): string[] {
  if (!names.some((name) => topics.matches(name))) return [spec.topics];
  const [, before = "", list = spec.topics, after = ""] =
    /^([^()|]*\((?:\?:)?)([^()]*)(\)[^()|]*)$/.exec(spec.topics) ?? [];
  const alternatives = /[()]/.test(list) ? [] : list.split("|").map((each) => before + each + after);
  return alternatives.filter((text) => {
    const pattern = compilePattern(text);
    return typeof pattern !== "string" && !names.some((name) => pattern.matches(name));
  });
}
