/** TopicPolicy: plans the changes to policies, judges the declared topics by them, and exports them. */
import { KafkaError } from "../../../protocol/errors.ts";
import {
  type Allowed,
  type PolicySpec,
  policyOf,
  policyText,
  type TopicPolicy,
} from "../../broker/config/policies/policy.ts";
import {
  allowedText,
  isPolicyMessage,
  protectionMessage,
  type TopicFacts,
  violationsOf,
} from "../../broker/config/policies/violations.ts";
import { covering } from "../../broker/metadata/topic-policies.ts";
import type { Client } from "../../client/client.ts";
import { brokerDefaults, existingFacts, listViolations } from "../topic-policies/facts.ts";
import { isEnforced, NOT_ENFORCED_REASON, parseStored, readPolicies, writePolicies } from "../topic-policies/store.ts";
import type { Declarations, Declared, Exported } from "./documents.ts";
import { changed, type Plan, sentence } from "./plan.ts";

type Policy = Declared<"TopicPolicy">;

const kind = "TopicPolicy";

const changesPolicies = (plan: Plan): boolean => plan.changes.some((change) => change.kind === kind);

const isDenied = (failure: unknown): failure is KafkaError =>
  failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED";

/** The controller validates a topic by its present policies. If the run replaces them, `judgeTopics` decides. */
export const isOutdatedViolation = (message: string, plan: Plan): boolean =>
  isPolicyMessage(message) && changesPolicies(plan);

/** Returns the policies as they will be; null if the run has nothing to do with them. */
export async function planPolicies(
  client: Client,
  declared: readonly Policy[],
  plan: Plan,
): Promise<TopicPolicy[] | null> {
  if (declared.length === 0 && !plan.options.prunedKinds.has(kind)) return null;
  const policies = new Map([...(await readPolicies(client))].map(([name, text]) => [name, parseStored(name, text)]));
  const writes = new Map<string, string | null>();
  for (const name of [...policies.keys()].filter((name) => plan.options.isPruned(kind, name))) {
    policies.delete(name);
    writes.set(name, null);
    plan.add({ action: "delete", kind, name, details: [] });
  }
  for (const { name, spec } of declared) {
    const [current, wanted] = [policies.get(name), policyOf(name, spec)];
    policies.set(name, wanted);
    if (typeof current === "object" && policyText(current) === policyText(wanted)) continue;
    writes.set(name, policyText(wanted));
    const details = differences(typeof current === "object" ? current.spec : null, wanted.spec);
    plan.add({ action: current === undefined ? "create" : "update", kind, name, details });
  }
  for (const [name, policy] of policies) {
    if (typeof policy === "string") plan.problems.push(`The cluster's topic policy ${name} cannot be read. ${policy}`);
  }
  if (writes.size > 0) {
    const problem = await problemOfWrites(client, writes);
    if (problem !== null) plan.problems.push(`${declared[0]?.at() ?? "--scope"}: ${problem}`);
    plan.addSteps("Setting topic policies", [[...writes]], (batch) => writePolicies(client, batch));
  }
  return [...policies.values()].filter((policy) => typeof policy !== "string");
}

async function problemOfWrites(client: Client, writes: ReadonlyMap<string, string | null>): Promise<string | null> {
  try {
    const isDeletion = writes.values().every((text) => text === null);
    if (!isDeletion && !(await isEnforced(client))) return `A ${kind} would have no effect: ${NOT_ENFORCED_REASON}.`;
    await writePolicies(client, writes, true);
    return null;
  } catch (failure) {
    if (isDenied(failure)) return "Changing a topic policy needs Alter and AlterConfigs on the cluster.";
    if (failure instanceof KafkaError && failure.error === "INVALID_CONFIG") return sentence(failure.message);
    throw failure;
  }
}

/** A policy is replaced as a whole, so a rule that its document lacks is removed without `--prune`. */
function differences(current: PolicySpec | null, wanted: PolicySpec): string[] {
  const [before, after] = [current === null ? new Map<string, string>() : linesOf(current), linesOf(wanted)];
  const details = [
    ...[...after].flatMap(([name, text]) => (before.get(name) === text ? [] : changed(name, before.get(name), text))),
    ...[...before].flatMap(([name, text]) => (after.has(name) ? [] : `- ${name}: ${text}`)),
  ];
  return details.length > 0 ? details : ["~ the form of a rule"]; // such as min and max instead of oneOf
}

function linesOf({ config = {}, ...fields }: PolicySpec): Map<string, string> {
  const textOf = (value: string | true | Allowed): string =>
    typeof value === "object" ? allowedText(value) : `${value}`;
  return new Map([...Object.entries(fields), ...Object.entries(config)].map(([name, value]) => [name, textOf(value)]));
}

/** Call it after the topics are planned. Reports what the policies forbid, and the topics that will still break one. */
export async function judgeTopics(
  client: Client,
  policies: readonly TopicPolicy[] | null,
  topics: Declarations["KafkaTopic"],
  plan: Plan,
): Promise<void> {
  const ofTopics = plan.changes.filter((change) => change.kind === "KafkaTopic");
  const namesOf = (action: string): string[] =>
    ofTopics.filter((each) => each.action === action).map(({ name }) => name);
  const deleted = new Set(namesOf("delete"));
  if (deleted.size > 0) checkDeletions(policies ?? (await visiblePolicies(client)), deleted, plan);
  if (policies === null || policies.length === 0 || plan.problems.length > 0) return;

  const brokers = await brokerDefaults(client);
  const declared = new Map(topics.map((topic) => [topic.name, topic]));
  const problems = new Set<string>();
  const judge = (after: TopicFacts, before: TopicFacts | null): TopicFacts => {
    const violations = covering(policies, after.name).flatMap((policy) => violationsOf(policy, after, before));
    for (const each of violations) problems.add(`${declared.get(after.name)?.at()}: Topic ${after.name}: ${each}`);
    return after;
  };
  for (const name of namesOf("create")) {
    const { partitions, replicas, config } = (declared.get(name) as Declared<"KafkaTopic">).spec;
    const overrides = new Map(Object.entries(config));
    for (const broker of brokers) {
      const counts = { partitions: partitions ?? broker.partitions, replicas: replicas ?? broker.replicas };
      judge({ name, ...counts, overrides, defaults: broker.defaults }, null);
    }
  }
  const kept = (await existingFacts(client, policies, brokers)).filter(({ name }) => !deleted.has(name));
  const afterwards = kept.map((before) => {
    const spec = declared.get(before.name)?.spec;
    if (spec === undefined) return before;
    const overrides = new Map([...(plan.options.prunes ? [] : before.overrides), ...Object.entries(spec.config)]);
    return judge({ ...before, partitions: spec.partitions ?? before.partitions, overrides }, before);
  });
  plan.problems.push(...problems);
  plan.warnings.push(...listViolations(policies, afterwards));
}

/** DeleteTopics cannot be validated in advance. */
function checkDeletions(policies: readonly TopicPolicy[], deleted: Iterable<string>, plan: Plan): void {
  for (const name of deleted) {
    const protecting = covering(policies, name).find(({ spec }) => spec.protect);
    if (protecting !== undefined) plan.problems.push(`--scope: ${protectionMessage(protecting, name)}`);
  }
}

/** A user who may only manage topics learns of a protection from the controller, when the topic is to be deleted. */
async function visiblePolicies(client: Client): Promise<TopicPolicy[]> {
  const stored = await readPolicies(client).catch((failure) => (isDenied(failure) ? [] : Promise.reject(failure)));
  return [...stored].map(([name, text]) => parseStored(name, text)).filter((policy) => typeof policy !== "string");
}

/** For a cluster with fewer nodes than a policy demands replicas, whose topics get fewer replicas too. */
export function withinReplicas(policy: Policy, replicasMax: number, warn: (message: string) => void): Policy {
  const { spec } = policyOf(policy.name, policy.spec);
  const lowered = (allowed: Allowed | undefined): Allowed | undefined => {
    const { min = 1, oneOf } = allowed ?? {};
    const least = oneOf === undefined ? min : Math.min(...oneOf.map(Number));
    if (least <= replicasMax) return allowed;
    warn(`${policy.at()}: Lowering a minimum of ${least} replicas in topic policy ${policy.name} to ${replicasMax}.`);
    return oneOf === undefined ? { ...allowed, min: replicasMax } : { oneOf: [...oneOf, String(replicasMax)] };
  };
  const minInsync = lowered(spec.config?.["min.insync.replicas"]);
  const config = { ...spec.config, ...(minInsync && { "min.insync.replicas": minInsync }) };
  return { ...policy, spec: { ...spec, replicas: lowered(spec.replicas), config } };
}

export async function exportPolicies(client: Client, leaveOut: (what: string) => void): Promise<Exported[]> {
  return [...(await readPolicies(client))].flatMap(([name, text]) => {
    const policy = parseStored(name, text);
    if (typeof policy !== "string") return { kind, metadata: { name }, spec: policy.spec };
    leaveOut(`topic policy ${name}. ${policy.replace(/\.$/, "")}`);
    return [];
  });
}
