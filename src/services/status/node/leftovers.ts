/** Finds the temporary settings of procedures in the metadata. */

import type { Steps } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { FACTOR_FLOOR_SETTING, GROWTH_SETTING } from "../../../broker/config/replication-defaults.ts";
import { REPLICATION_RATES, THROTTLED_REPLICAS } from "../../../broker/config/throttle-names.ts";
import { configOf, type MetadataImage } from "../../../broker/metadata/image.ts";
import { CORDONED } from "../../balancer/cluster/configs.ts";
import { statusIn } from "../../balancer/exchange.ts";
import type { LeftoverFacts } from "../verdict/facts.ts";

/** Undefined while partitions are moving, because the settings are then in use. */
export function* leftoversIn(image: MetadataImage): Steps<LeftoverFacts | undefined> {
  const ofBroker = (name: string) => configOf(image, configResourceTypes.broker, name);
  const defaults = ofBroker("");
  if (statusIn(defaults).job?.state === "running") return undefined;
  const throttledTopics: string[] = [];
  const withReplicas = new Set<number>();
  // "*" throttles every replica that is out of sync. An operator sets that for good, together with the rates.
  let isThrottledForGood = false;
  for (const { name, partitions } of image.topicsByName.values()) {
    const settings = configOf(image, configResourceTypes.topic, name);
    const lists = THROTTLED_REPLICAS.flatMap((list) => settings.get(list)?.trim() || []);
    if (lists.includes("*")) isThrottledForGood = true;
    else if (lists.length > 0) throttledTopics.push(name);
    for (const { replicas, addingReplicas, removingReplicas } of partitions.values()) {
      if (addingReplicas.length + removingReplicas.length > 0) return undefined;
      for (const id of replicas) withReplicas.add(id);
      yield;
    }
  }
  const brokers = [...image.brokers.keys()].sort((a, b) => a - b);
  const hasRate = (id: number): boolean => REPLICATION_RATES.some((rate) => ofBroker(`${id}`).has(rate));
  return {
    throttledTopics: throttledTopics.sort(),
    throttledBrokers: isThrottledForGood ? [] : brokers.filter(hasRate),
    cordonedBrokers: brokers.filter((id) => withReplicas.has(id) && ofBroker(`${id}`).get(CORDONED) === "*"),
    hasUnfinishedShrink: defaults.get(GROWTH_SETTING) === "false" && defaults.has(FACTOR_FLOOR_SETTING),
  };
}
