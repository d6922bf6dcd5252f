/** Reads and writes dynamic configs through a `ClusterAccess`. */
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import {
  type AlterConfigsResource,
  IncrementalAlterConfigs,
} from "../../../../protocol/generated/incremental-alter-configs.ts";
import type { ConfigChanges } from "../../../client/admin/configs.ts";
import { failureOf } from "../../../client/errors.ts";
import type { ClusterAccess } from "./access.ts";

export const CORDONED = "cordoned.log.dirs";
export const MIN_ISR = "min.insync.replicas";

const SET = 0;
const DELETE = 1;

/** Returns each of these topics' `min.insync.replicas`; NaN for one that has been deleted. */
export async function minIsrs(access: ClusterAccess, topics: Iterable<string>): Promise<(topic: string) => number> {
  const configs = await access.topicConfigs([...new Set(topics)], [MIN_ISR]);
  return (topic) => Number(configs.get(topic)?.get(MIN_ISR));
}

/** The broker "" is the default of all brokers. */
export function configChange(type: "topic" | "broker", name: string, changes: ConfigChanges): AlterConfigsResource {
  return {
    resourceType: configResourceTypes[type],
    resourceName: name,
    configs: [...changes].map(([key, value]) => ({ name: key, value, configOperation: value === null ? DELETE : SET })),
  };
}

/** Skips a topic that has been deleted. @throws KafkaError */
export async function writeConfigs(
  access: Pick<ClusterAccess, "send">,
  resources: AlterConfigsResource[],
): Promise<void> {
  if (resources.length === 0) return;
  const { responses } = await access.send(IncrementalAlterConfigs, { resources, validateOnly: false });
  for (const failure of responses.map(failureOf)) {
    if (failure !== null && failure.error !== "UNKNOWN_TOPIC_OR_PARTITION") throw failure;
  }
}
