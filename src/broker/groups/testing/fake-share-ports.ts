/** An in-memory share coordinator, and partitions that all have the same end offset. */
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { SharePersister } from "../../share/persister.ts";
import type { EndOffset, ShareGroupPorts } from "../share/share-groups.ts";

interface StateRequest<PartitionData> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly PartitionData[] }[];
}

export class FakeSharePorts implements ShareGroupPorts {
  /** Start offsets by "group topic id partition". */
  readonly offsets = new Map<string, number>();
  /** The error code returned for every partition. */
  errorCode = 0;
  startOffset = 0;
  endOffset = 100;
  lookupError: EndOffset["error"] = "NONE";
  /** The partition count of each initialize request. */
  readonly initializations: number[] = [];
  /** The partitions whose summary was requested. */
  readonly requested: number[] = [];
  /** If set, responses wait for this promise. */
  gate: Promise<void> | null = null;

  readonly persister: SharePersister = {
    initialize: (request) => {
      this.initializations.push(request.topics.reduce((sum, { partitions }) => sum + partitions.length, 0));
      return this.respond(request, (key, { startOffset }) => this.offsets.set(key, startOffset));
    },
    delete: (request) => this.respond(request, (key) => this.offsets.delete(key)),
    readSummary: async (request) => {
      this.requested.push(...request.topics.flatMap(({ partitions }) => partitions.map(({ partition }) => partition)));
      const { results } = await this.respond(request, () => undefined);
      const withState = (topicId: string) => (each: { partition: number; errorCode: number; errorMessage: null }) => {
        const startOffset = this.offsets.get(keyOf(request.groupId, topicId, each.partition)) ?? -1;
        return { ...each, stateEpoch: 1, leaderEpoch: 2, startOffset, deliveryCompleteCount: 3 };
      };
      return {
        results: results.map(({ topicId, partitions }) => ({
          topicId,
          partitions: partitions.map(withState(topicId)),
        })),
      };
    },
    read: () => Promise.reject(new Error("groups do not read records")),
    write: () => Promise.reject(new Error("groups do not write records")),
  };

  readonly endOffsets = async (partitions: readonly TopicPartition[], which = "end"): Promise<EndOffset[]> =>
    partitions.map(() => ({ error: this.lookupError, offset: which === "end" ? this.endOffset : this.startOffset }));

  close(): void {}

  private async respond<PartitionData extends { readonly partition: number }>(
    { groupId, topics }: StateRequest<PartitionData>,
    act: (key: string, data: PartitionData) => unknown,
  ) {
    if (this.gate !== null) await this.gate;
    const { errorCode } = this;
    return {
      results: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map((data) => {
          if (errorCode === 0) act(keyOf(groupId, topicId, data.partition), data);
          return { partition: data.partition, errorCode, errorMessage: null };
        }),
      })),
    };
  }
}

const keyOf = (groupId: string, topicId: string, partition: number): string => `${groupId} ${topicId} ${partition}`;
