/** Records on a restored topic which topic it was, for the sinks that keep their offsets outside the cluster. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { ownerOf } from "../../../broker/config/own-topics.ts";
import { alterConfigs } from "../../../client/admin/configs.ts";
import type { Client } from "../../../client/client.ts";
import { formatRestoredFrom, RESTORED_FROM_SETTING } from "../../../common/config/restored-from.ts";
import type { TopicPlan } from "./plan.ts";

/** Call it after the partitions are sealed. Without the setting the restore is complete, and such a sink stops. */
export async function recordOrigin(client: Client, topic: TopicPlan, notice: (text: string) => void): Promise<void> {
  const { name, topicId, partitions } = topic;
  // The cluster's own topics take no further setting, and no sink reads them.
  if (ownerOf(name, new Map(Object.entries(topic.settings))) !== null) return;
  const ends = partitions.toSorted((a, b) => a.partition - b.partition).map(({ endOffset }) => endOffset);
  try {
    await alterConfigs(client, "topic", name, [[RESTORED_FROM_SETTING, formatRestoredFrom({ topicId, ends })]]);
  } catch (failure) {
    if (!(failure instanceof KafkaError)) throw failure;
    notice(
      `An Iceberg sink of ${name} will need a new table, as ${RESTORED_FROM_SETTING} is not set: ${failure.message}`,
    );
  }
}
