/**
 * A share consumer's `fromBeginning`. The protocol has no such choice for a member, so it sets a config of the group.
 */
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { DescribeConfigs } from "../../../../protocol/generated/describe-configs.ts";
import { alterConfigs } from "../../admin/configs.ts";
import { shareGroupOffsets } from "../../admin/share-groups.ts";
import type { Client } from "../../client.ts";
import { isError } from "../../consumer/membership.ts";
import { check } from "../../errors.ts";

const RESET = "share.auto.offset.reset";

/**
 * `partitionCounts` is by topic. Resolves when every broker has the config, because each leader applies its own copy.
 */
export async function startAtBeginning(
  client: Client,
  groupId: string,
  partitionCounts: ReadonlyMap<string, number>,
): Promise<void> {
  try {
    if ((await client.retry(() => brokersWithoutConfig(client, groupId))).length === 0) return;
    await alterConfigs(client, "group", groupId, [[RESET, "earliest"]]);
    await client.retry(async () => {
      const [nodeId] = await brokersWithoutConfig(client, groupId);
      if (nodeId !== undefined)
        throw new KafkaError("REQUEST_TIMED_OUT", `Broker ${nodeId} has not applied ${RESET} of group ${groupId}.`);
    });
  } catch (failure) {
    if (!isError(failure, "GROUP_AUTHORIZATION_FAILED")) throw failure;
    const started = (await shareGroupOffsets(client, groupId)).filter(({ startOffset }) => startOffset !== null);
    const startedCount = (topic: string): number => started.filter((each) => each.topic === topic).length;
    if ([...partitionCounts].every(([topic, count]) => startedCount(topic) >= count)) return;
    throw new KafkaError(
      "GROUP_AUTHORIZATION_FAILED",
      `fromBeginning needs the ACL AlterConfigs on group ${groupId}. Or leave it out, and have an operator set the group's ${RESET}=earliest.`,
    );
  }
}

async function brokersWithoutConfig(client: Client, groupId: string): Promise<number[]> {
  const resources = [{ resourceType: configResourceTypes.group, resourceName: groupId, configurationKeys: [RESET] }];
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  const checks = (await client.metadata([])).brokers.map(async ({ nodeId }) => {
    const { results } = await client.send(nodeId, DescribeConfigs, request);
    results.forEach(check);
    return results[0]?.configs.find(({ name }) => name === RESET)?.value === "earliest" ? [] : [nodeId];
  });
  return (await Promise.all(checks)).flat();
}
