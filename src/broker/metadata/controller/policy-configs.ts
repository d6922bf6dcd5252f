/**
 * Topic policies in one AlterConfigs or IncrementalAlterConfigs request: validates changes of the policies themselves
 * and of masking rules, and judges changes of topic settings and of the brokers' defaults.
 */
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { MASKING_RULES_MAX, parseMaskingRule } from "../../config/policies/masking-rule.ts";
import { isThrottleSetting, POLICIES_MAX, PolicyError, parsePolicy } from "../../config/policies/policy.ts";
import { MASKING_RULE_PREFIX, TOPIC_POLICY_PREFIX } from "../../config/rows/own.ts";
import { applyRecords } from "../apply.ts";
import { configOf, type MetadataImage, type TopicImage } from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { hasPolicies, policiesFor } from "../topic-policies.ts";
import type { Access } from "./access.ts";
import { brokersWithSettings, firstViolations, shapeOf } from "./policy-checks.ts";
import type { TopicConfigRules } from "./state.ts";

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

interface Change {
  readonly name: string;
  readonly value: string | null;
}

/** The documents that are stored as cluster-wide settings. */
const documentKinds = [
  { prefix: TOPIC_POLICY_PREFIX, one: "topic policy", many: "topic policies", max: POLICIES_MAX, parse: parsePolicy },
  {
    prefix: MASKING_RULE_PREFIX,
    one: "masking rule",
    many: "masking rules",
    max: MASKING_RULES_MAX,
    parse: parseMaskingRule,
  },
] as const;

const isPolicySetting = (name: string): boolean => documentKinds.some(({ prefix }) => name.startsWith(prefix));

/**
 * Each resource is judged after those before it in the request. Otherwise one could lower a default while another
 * deletes the override that hid it.
 */
export class PolicyConfigCheck {
  readonly #rules: TopicConfigRules;
  readonly #access: Access;
  #image: MetadataImage;
  /** Admitted, but not applied to `#image`: without policies nothing reads them. */
  #unapplied: MetadataRecord[] = [];

  constructor(image: MetadataImage, rules: TopicConfigRules, access: Access) {
    this.#image = image;
    this.#rules = rules;
    this.#access = access;
  }

  /** `records` are the ConfigRecords of an otherwise valid resource. @throws KafkaError */
  admit(resource: Resource, records: readonly MetadataRecord[]): void {
    const { resourceType, resourceName } = resource;
    const stored = configOf(this.#image, resourceType, resourceName);
    const changes = records
      .flatMap((each): Change[] => (each.type === "ConfigRecord" ? [each.value] : []))
      .filter(({ name, value }) => (stored.get(name) ?? null) !== value);
    const isBroker = resourceType === configResourceTypes.broker;
    const ofPolicies = isBroker ? changes.filter(({ name }) => isPolicySetting(name)) : [];
    if (ofPolicies.length === 0 && !hasPolicies(this.#image)) {
      this.#unapplied.push(...records);
      return;
    }
    const before = this.#unapplied.length === 0 ? this.#image : applyRecords(this.#image, this.#unapplied);
    const after = applyRecords(before, records);
    for (const kind of documentKinds) {
      const own = ofPolicies.filter(({ name }) => name.startsWith(kind.prefix));
      if (own.length > 0) this.#checkDocuments(kind, resourceName, own, after);
    }
    if (isBroker) this.#checkDefaults(resourceName, before, after);
    else if (resourceType === configResourceTypes.topic && !changes.every(({ name }) => isThrottleSetting(name))) {
      const violations = this.#violations(before.topicsByName.get(resourceName) as TopicImage, before, after);
      if (violations !== null) throw new KafkaError("POLICY_VIOLATION", violations);
    }
    this.#image = after;
    this.#unapplied = [];
  }

  #checkDocuments(
    { prefix, one, many, max, parse }: (typeof documentKinds)[number],
    resourceName: string,
    changes: readonly Change[],
    after: MetadataImage,
  ): void {
    // AlterConfigs alone is what changes the defaults that policies limit.
    // A masking rule grants access, as an ACL does.
    if (!this.#access.allows("ALTER", "CLUSTER", CLUSTER_NAME)) {
      throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED", `Changing a ${one} needs Alter on the cluster.`);
    }
    const written = changes.filter(({ value }) => value !== null);
    if (written.length === 0) return;
    if (resourceName !== "") {
      throw new KafkaError("INVALID_CONFIG", `A ${one} is a setting of all brokers, not of one.`);
    }
    if (
      [...configOf(after, configResourceTypes.broker, "").keys()].filter((name) => name.startsWith(prefix)).length > max
    ) {
      throw new KafkaError("INVALID_CONFIG", `A cluster can have at most ${max} ${many}.`);
    }
    for (const { name, value } of written) {
      try {
        parse(name.slice(prefix.length), value as string);
      } catch (failure) {
        if (!(failure instanceof PolicyError)) throw failure;
        throw new KafkaError("INVALID_CONFIG", `Invalid value for configuration ${name}: ${failure.message}`);
      }
    }
  }

  #checkDefaults(resourceName: string, before: MetadataImage, after: MetadataImage): void {
    const changed = (resourceName === "" ? brokersWithSettings(after) : [Number(resourceName)]).filter((brokerId) => {
      const old = this.#rules.defaults(before, brokerId);
      return this.#rules
        .defaults(after, brokerId)
        .entries()
        .some(([name, { text }]) => old.get(name)?.text !== text);
    });
    if (changed.length === 0) return;
    for (const topic of after.topicsByName.values()) {
      const violations = this.#violations(topic, before, after, changed);
      if (violations === null) continue;
      const which = this.#access.allows("DESCRIBE", "TOPIC", topic.name, true) ? `topic ${topic.name}` : "a topic";
      throw new KafkaError("POLICY_VIOLATION", `${violations} The new default would apply to ${which}.`);
    }
  }

  #violations(
    topic: TopicImage,
    before: MetadataImage,
    after: MetadataImage,
    brokers: readonly (number | null)[] = brokersWithSettings(after),
  ): string | null {
    const policies = policiesFor(after, topic.name).filter(({ spec }) => spec.config !== undefined);
    if (policies.length === 0) return null;
    const old = shapeOf(before, topic);
    const changed = shapeOf(after, topic, old.replicas);
    return firstViolations(
      this.#rules,
      policies,
      brokers,
      { image: before, topic: old },
      { image: after, topic: changed },
    );
  }
}
