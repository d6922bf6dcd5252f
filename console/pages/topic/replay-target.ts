/** The topic that a dialog produces to, over the gateway's routes. */
import type { Page, PartitionInfo, ProduceBody, TopicSummary } from "../../../src/services/http/api-types.ts";
import { formerPartition, type Replayed, replayed } from "../../../src/services/replay/record-file.ts";
import { chunksOf } from "../../../src/services/replay/replay.ts";
import type { DecodedField, ReplayTarget } from "../../../src/services/replay/target.ts";
import { ApiError, hasCode, request, topicPath } from "../../lib/api.ts";
import { mayOnTopic } from "../../lib/permissions.tsx";
import { produce } from "../../lib/produce.ts";
import { visibleSettings } from "../../lib/retention.ts";
import { recordAt, search } from "../../lib/search.ts";
import type { Work } from "./collect.ts";
import { scannedText } from "./search-status.tsx";

/** Of the body of a request that is not for producing. */
const BODY_BYTES_MAX = 1_000_000;

export function replayTarget(topic: TopicSummary, work: Work, purpose: "import" | "replay"): ReplayTarget {
  const { name, partitions } = topic;
  return {
    name,
    partitions,
    ...work,
    async search(query, signal, onRecord) {
      if (!(await mayOnTopic("READ", name))) return false;
      const { stopped } = await search(
        name,
        { ...query },
        {
          signal,
          onRecord,
          onProgress: (progress) => work.setStatus(`Looking for the keys in ${name}: ${scannedText(progress)}`),
        },
      );
      return stopped === "end";
    },
    cleanupPolicy: async () => (await visibleSettings(name))?.["cleanup.policy"] ?? null,
    async recordAt(source, partition, offset) {
      const found = await recordAt(source, partition, offset, { format: "base64" }, { signal: work.signal }).catch(
        (failure: Error) => (hasCode(failure, "UNKNOWN_TOPIC_OR_PARTITION") ? null : Promise.reject(failure)),
      );
      return found && replayed(found);
    },
    registry: async () => ({ request }),
    async checkDecoded(all) {
      const bytesOf = (item: object): number => new TextEncoder().encode(JSON.stringify(item)).length;
      const fitting = all.filter((field) => bytesOf(field) < BODY_BYTES_MAX);
      const path = `${topicPath(name)}/records/validate`;
      for (const fields of chunksOf(fitting, bytesOf)) {
        const { mismatch } = await request<{ mismatch: number | null }>("POST", path, { fields }, work.signal);
        if (mismatch !== null) return { mismatch: all.indexOf(fields[mismatch] as DecodedField), skipped: 0 };
      }
      return { mismatch: null, skipped: all.length - fitting.length };
    },
    async produce(records) {
      const results = await produce(topic, { format: "base64", records } as ProduceBody, purpose);
      return results.map((each) => (each instanceof ApiError ? (each.isUncertain ? each : each.message) : null));
    },
  };
}

/** A replay that stopped halfway could not be repeated without duplicates, so it does not begin. @throws Error */
export async function requireWritable(
  { name, partitions, unhealthyPartitions }: TopicSummary,
  records: readonly Replayed[],
  keepsPartitions: boolean,
): Promise<void> {
  const needs = (partition: number) => (record: Replayed) => {
    const fixed = keepsPartitions ? record.partition : formerPartition(record, name);
    // A key may belong to any partition.
    return fixed === undefined ? record.key !== null : fixed === partition;
  };
  for (let offset = 0; unhealthyPartitions > 0 && offset < partitions; offset += 1000) {
    const { items } = await request<Page<PartitionInfo>>(
      "GET",
      `${topicPath(name)}/partitions?limit=1000&offset=${offset}`,
    );
    for (const { partition, problem } of items) {
      if (problem === null || problem.state === "under-replicated" || !records.some(needs(partition))) continue;
      const state = problem.state === "offline" ? "is offline" : "has too few replicas in sync";
      throw new Error(`Nothing was sent, because partition ${partition} of ${name} ${state}.`);
    }
  }
}
