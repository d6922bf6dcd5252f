/**
 * Shows each key serde the first key of its source topic. A subject can have versions that no producer uses, so only
 * the records tell which schema has chosen their partitions.
 */
import { feedsStore, homeOfSource } from "../topology/key-homes.ts";
import type { Plan } from "../topology/plan.ts";
import type { RestoreContext } from "./restore.ts";

/** `wait` resolves when a fetch may have ended, and rejects if the instance stops. */
export async function sampleKeys(plan: Plan, context: RestoreContext, wait: () => Promise<void>): Promise<void> {
  const { client, reader } = context;
  for (const source of plan.subtopologies.flatMap(({ sources }) => sources)) {
    const home = source.isInternal ? null : homeOfSource(plan, "", source);
    if (home?.source !== source || !(home.isFollowed || feedsStore(plan, source))) continue;
    const { topic } = home;
    await client.retry(() => reader.metadata.refresh([topic]));
    const count = reader.metadata.topics.get(topic)?.partitions.length ?? 0;
    const key = count > 1 ? await firstKey(context, topic, count, wait) : null;
    if (key !== null) await source.keySerde.load?.(key, topic);
  }
}

/** Of the oldest among the first records of the partitions. */
async function firstKey(
  { reader }: RestoreContext,
  topic: string,
  length: number,
  wait: () => Promise<void>,
): Promise<Uint8Array | null> {
  const waiting = new Set(Array.from({ length }, (_, partition) => reader.add({ topic, partition }, -1, "earliest")));
  let oldest: { readonly key: Uint8Array; readonly timestamp: number } | null = null;
  try {
    for (;;) {
      for (const input of waiting) {
        const record = input.peek();
        if (record === null && input.isBehind) continue;
        if (record?.key && record.timestamp < (oldest?.timestamp ?? Infinity)) {
          oldest = { key: new Uint8Array(record.key), timestamp: record.timestamp };
        }
        waiting.delete(input);
        reader.remove(input);
      }
      if (waiting.size === 0) return oldest?.key ?? null;
      reader.fetch();
      await wait();
    }
  } finally {
    for (const input of waiting) reader.remove(input);
  }
}
