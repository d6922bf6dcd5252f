/** Decides whether a user has a masked view of a topic, by the rules in the metadata. */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { isGroup } from "../../../protocol/principals.ts";
import type { Caller } from "../../broker/apis/handler/local-call.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { type MaskingRule, parseMaskingRule } from "../../broker/config/policies/masking-rule.ts";
import { PolicyError } from "../../broker/config/policies/policy.ts";
import { MASKING_RULE_PREFIX } from "../../broker/config/rows/own.ts";
import { EVERY_GROUP } from "../../broker/metadata/acl-groups.ts";
import { configOf } from "../../broker/metadata/image.ts";
import { isStateTopic } from "../../broker/metadata/state-topics.ts";
import { sourcesOfRetryTopic } from "../../client/retry-topic-names.ts";

type RuleServices = Pick<Services, "image" | "logger">;

export interface Viewer {
  readonly services: Pick<Services, "authorizer" | "image" | "logger">;
  readonly caller: Pick<Caller, "principal" | "tokenGroups" | "clientHost">;
}

/** By the cluster-wide broker settings, which are immutable. */
const parsed = new WeakMap<ReadonlyMap<string, string>, readonly MaskingRule[]>();
const viewerGroups = new WeakMap<readonly MaskingRule[], readonly string[]>();

/** None while a rule cannot be read, because that one might hide a field of any topic. */
export function rulesOf({ image, logger }: RuleServices): readonly MaskingRule[] {
  return parsed.getOrInsertComputed(configOf(image(), configResourceTypes.broker, ""), (settings) => {
    const rules: MaskingRule[] = [];
    for (const setting of [...settings.keys()].filter((name) => name.startsWith(MASKING_RULE_PREFIX)).sort()) {
      try {
        rules.push(parseMaskingRule(setting.slice(MASKING_RULE_PREFIX.length), settings.get(setting) as string));
      } catch (failure) {
        if (!(failure instanceof PolicyError)) throw failure;
        logger.error(`All masked views are closed, because ${setting} cannot be read: ${failure.message}`);
        return [];
      }
    }
    return rules;
  });
}

/** A rule also masks the retry topics of its topics, but gives no view of them. */
export const masksTopic = ({ topics }: MaskingRule, topic: string): boolean =>
  [topic, ...sourcesOfRetryTopic(topic)].some((each) => topics.matches(each));

/**
 * Whether a rule that covers the topic names the user as a viewer, and the user may describe the topic. It does not ask
 * whether the user may read the topic anyway.
 */
export function hasView({ services, caller }: Viewer, topic: string): boolean {
  const { authorizer } = services;
  const rules = rulesOf(services).filter(({ topics }) => topics.matches(topic));
  if (authorizer === null || rules.length === 0 || isStateTopic(services.image(), topic)) return false;
  const groups = [...(caller.tokenGroups ?? []), ...authorizer.listedGroupsOf(caller.principal)].filter(isGroup);
  const names = new Set([caller.principal, "User:*", ...groups, ...(groups.length > 0 ? [EVERY_GROUP] : [])]);
  const isViewer = rules.some(({ spec }) => spec.viewers.some((viewer) => names.has(viewer)));
  return isViewer && authorizer.allows(caller, "DESCRIBE", "TOPIC", topic, true);
}

/** The groups that a rule names as viewers. The same list is returned until a cluster-wide setting changes. */
export function viewerGroupsOf(services: RuleServices): readonly string[] {
  return viewerGroups.getOrInsertComputed(rulesOf(services), (rules) =>
    rules.flatMap(({ spec }) => spec.viewers.filter(isGroup)),
  );
}

/** Whether the user's reads of the topic are masked: it has a view, and no Read. */
export const readsMasked = (viewer: Viewer, topic: string): boolean =>
  viewer.services.authorizer?.allows(viewer.caller, "READ", "TOPIC", topic, true) === false && hasView(viewer, topic);
