/** Plans all kinds against a cluster, runs a plan, and waits until the cluster shows its result. */

import type { Client } from "../../client/client.ts";
import type { RegistryClient } from "../../common/schemas/codec/registry-client.ts";
import type { Workers } from "../http/connect/workers.ts";
import type { Declarations, Declared, Kind } from "./documents.ts";
import { planMaskingRules } from "./masking.ts";
import { ApplyFailed, PHASES, type Phase, Plan, type PlanOptions } from "./plan.ts";
import { judgeTopics, planPolicies } from "./policies.ts";
import { planTopics } from "./topics.ts";
import { type Passwords, planUsers } from "./users.ts";

export interface Endpoints {
  readonly client: Client;
  /** Null if the user has named none. */
  readonly registry: RegistryClient | null;
  readonly workers: Workers | null;
}

export interface Target extends Endpoints {
  readonly passwords: Passwords;
}

/** Changes nothing. The caller must not run a plan that has problems. */
export async function planAll(target: Target, declarations: Declarations, options: PlanOptions): Promise<Plan> {
  const { client, registry, workers, passwords } = target;
  const plan = new Plan(options);
  const isNeeded = (kind: Kind): boolean => declarations[kind].length > 0 || options.prunedKinds.has(kind);
  const needs = (kind: Kind, flag: string): void =>
    void plan.problems.push(`${declarations[kind][0]?.at() ?? "--scope"}: A ${kind} needs ${flag}.`);
  if (isNeeded("Schema")) {
    if (registry === null) needs("Schema", "--schema-registry-url");
    else await (await import("./schemas.ts")).planSchemas(registry, declarations.Schema, plan);
  }
  const policies = await planPolicies(client, declarations.TopicPolicy, plan);
  await planTopics(client, declarations.KafkaTopic, plan);
  await judgeTopics(client, policies, declarations.KafkaTopic, plan);
  if (isNeeded("MaskingRule")) await planMaskingRules(client, declarations.MaskingRule, plan);
  await planUsers(client, declarations.KafkaUser, passwords, plan);
  if (isNeeded("KafkaConnector")) {
    if (workers === null) needs("KafkaConnector", "--connect-url");
    else await (await import("./connectors.ts")).planConnectors(workers, declarations.KafkaConnector, plan);
  }
  return plan;
}

/** Every step is safe to repeat, and the next plan finds those that are missing, so a run may end at any point. */
export async function runPlan(
  plan: Plan,
  onProgress: (phase: Phase, done: number, all: number) => void,
): Promise<void> {
  for (const phase of PHASES) {
    const steps = plan.steps.filter((step) => step.phase === phase);
    const all = steps.reduce((sum, { size }) => sum + size, 0);
    let done = 0;
    for (const step of steps) {
      await step.run();
      done += step.size;
      onProgress(phase, done, all);
    }
  }
}

class StillDifferent extends ApplyFailed {}

/**
 * Brokers learn of a change after the controller has responded. With thousands of topics that can take longer than the
 * client's timeout, so the wait goes on while the differences become fewer.
 * @throws ApplyFailed if a difference stays
 */
export async function awaitResult(target: Target, declarations: Declarations, plan: Plan): Promise<void> {
  const touched = new Set(plan.changes.map(({ kind, name }) => `${kind}/${name}`));
  const only = <K extends Kind>(kind: K): Declared<K>[] =>
    declarations[kind].filter(({ name }) => touched.has(`${kind}/${name}`));
  const changed: Declarations = {
    KafkaTopic: only("KafkaTopic"),
    // Whether the password of NAME ends with the user CN=NAME depends on the document of NAME.
    KafkaUser: declarations.KafkaUser.filter(({ name }) =>
      [name, `CN=${name}`].some((each) => touched.has(`KafkaUser/${each}`)),
    ),
    KafkaConnector: only("KafkaConnector"),
    TopicPolicy: only("TopicPolicy"),
    MaskingRule: only("MaskingRule"),
    // They refer to each other.
    Schema: only("Schema").length === 0 ? [] : declarations.Schema,
  };
  const options: PlanOptions = {
    ...plan.options,
    isPruned: (kind, name) => touched.has(`${kind}/${name}`) && plan.options.isPruned(kind, name),
    passwords: "keep",
  };
  let fewestLeft = plan.changes.length;
  /** Resolves, which starts the timeout again, when fewer differences are left than ever before. */
  const compare = async (): Promise<void> => {
    const { problems, changes } = await planAll(target, changed, options);
    const left = [...problems, ...changes.map(({ kind, name, details }) => `${kind} ${name} ${details.join("; ")}`)];
    if (left.length >= fewestLeft) throw new StillDifferent(`The cluster still differs from the files: ${left[0]}`);
    fewestLeft = left.length;
  };
  while (fewestLeft > 0) await target.client.retry(compare, { when: (failure) => failure instanceof StillDifferent });
}
