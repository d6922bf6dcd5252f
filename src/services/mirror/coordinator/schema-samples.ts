/**
 * Finds the subjects of the topics that have none of their own for values, from a few of their records: the first ones
 * and the last batch of some partitions.
 */
import { inParallel } from "../../../../base/parallel.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { BoundedReader } from "../../../client/consumer/bounded-read.ts";
import { readRecordsAt } from "../../../client/requests/partition-read.ts";
import type { RegistryComparison } from "../../foreign-schemas/same-ids.ts";
import { UsedVersions } from "../../foreign-schemas/used-versions.ts";
import type { StoredVersion } from "../../registry/state.ts";
import { searchLimits } from "../../search/limits.ts";
import type { SourceTopic } from "./topics.ts";

const PARTITIONS = 3;
const FETCH_BYTES = 32 << 10;
const READS = 4;
/** A topic is sampled again after this time, but only so many topics in one round. */
const INTERVAL_MS = 30_000;
const REPEATS_PER_ROUND = 20;

export class SchemaSamples {
  readonly #byTopic = new Map<string, { readonly subjects: ReadonlySet<string>; readonly timeMs: number }>();
  /** The topics that need a sample, and have none yet. */
  unsampled: ReadonlySet<string> = new Set();

  /** Of the topic's own subjects, and of those that its records were seen to use. */
  versionsOf(comparison: RegistryComparison, topic: string): StoredVersion[] {
    const sampled = [...(this.#byTopic.get(topic)?.subjects ?? [])];
    return [
      ...new Set([comparison.versionsOf(topic), sampled.map((each) => comparison.source.versionsOf(each))].flat(2)),
    ];
  }

  /** A topic that cannot be read is tried again in the next round. */
  async update(client: Client, comparison: RegistryComparison, all: readonly SourceTopic[]): Promise<void> {
    const nowMs = client.ports.clock.ticksMs();
    const needs = ({ name }: SourceTopic): boolean =>
      !comparison.versionsOf(name).some(({ subject }) => subject.endsWith("-value"));
    const topics = comparison.differs ? all.filter(needs) : [];
    const ageOf = ({ name }: SourceTopic): number => nowMs - (this.#byTopic.get(name)?.timeMs ?? nowMs);
    const repeated = topics.filter((topic) => ageOf(topic) >= INTERVAL_MS).sort((a, b) => ageOf(b) - ageOf(a));
    const due = [...topics.filter(({ name }) => !this.#byTopic.has(name)), ...repeated.slice(0, REPEATS_PER_ROUND)];
    const reader = new BoundedReader(client, () => true);
    const partitions = due.flatMap(({ name, partitions: own }) =>
      own.map((_, partition) => ({ topic: name, partition })),
    );
    const bounds = partitions.length === 0 ? [] : await reader.bounds(partitions);
    const byTopic = Map.groupBy(
      partitions.map((each, index) => ({ ...each, range: bounds[index] })),
      ({ topic }) => topic,
    );
    await inParallel([...byTopic], READS, async ([topic, own]) => {
      const ranges = own.flatMap(({ partition, range }) => (Array.isArray(range) ? { partition, range } : []));
      const used = new UsedVersions(comparison.source, this.versionsOf(comparison, topic));
      for (const { partition, range } of ranges.filter((each) => each.range[0] < each.range[1]).slice(0, PARTITIONS)) {
        for (const offset of new Set([range[0], range[1] - 1, Math.max(range[0], range[1] - 2)])) {
          const fetched = await reader.read({ topic, partition }, async (leaderId) => {
            const { records } = await readRecordsAt(
              client,
              leaderId,
              { topic, partition, offset },
              { maxBytes: FETCH_BYTES },
            );
            records.limits = searchLimits;
            await used.scan(records);
            return records;
          });
          if (fetched instanceof KafkaError) return;
        }
      }
      if (ranges.length === 0) return;
      const subjects = [...(this.#byTopic.get(topic)?.subjects ?? []), ...used.found.map(({ subject }) => subject)];
      this.#byTopic.set(topic, { subjects: new Set(subjects), timeMs: nowMs });
    });
    this.unsampled = new Set(topics.flatMap(({ name }) => (this.#byTopic.has(name) ? [] : name)));
  }
}
