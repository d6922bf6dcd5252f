/**
 * Chooses the partitions of records that are produced again. The broker hashes a key as Java does, but librdkafka and
 * Sarama do not, so a key that the topic has already must go where it is.
 */
import type { StoredRecord, TopicSummary } from "../../../src/services/http/api-types.ts";
import { filtersForBytes } from "../../../src/services/search/key-deletion.ts";
import { hasCode } from "../../lib/api.ts";
import { plural } from "../../lib/format.ts";
import { formerPartition, type Replayed } from "../../lib/record-file.ts";
import { search } from "../../lib/search.ts";
import { RECORDS_MAX, type Work } from "./collect.ts";
import { scannedText } from "./search-status.tsx";

/** So many keys get a search of the whole topic each, if they are not among its newest records. */
const SINGLE_SEARCHES_MAX = 10;

export interface Placement {
  /** For each record; undefined leaves it to the hash of its key. */
  readonly partitions: readonly (number | undefined)[];
  /** For the end of the dialog's result. */
  readonly note: string;
}

export async function placeRecords(target: TopicSummary, records: readonly Replayed[], work: Work): Promise<Placement> {
  const former = records.map((record) => formerPartition(record, target.name));
  // Otherwise the records are from an earlier or another topic of this name.
  const known = former.every((partition = 0) => partition < target.partitions) ? former : [];
  const missing = new Set(records.flatMap(({ key }, at) => (key === null || known[at] !== undefined ? [] : key)));
  const found = new Map<string | null, number>();
  const isComplete =
    target.partitions === 1 || missing.size === 0 || (await findKeys(target.name, missing, found, work));
  return {
    partitions: records.map(({ key }, at) => known[at] ?? found.get(key)),
    note: isComplete
      ? ""
      : `; ${plural(missing.size, "key")} went by Java's hash, because not all of the topic was searched`,
  };
}

/**
 * Moves keys from `missing` to `found`, with the partition of their newest record. False if the topic may have more of
 * them.
 */
async function findKeys(
  topic: string,
  missing: Set<string>,
  found: Map<string | null, number>,
  work: Work,
): Promise<boolean> {
  // Longer than every wanted key, so that a cut key equals none of them.
  const truncate = [...missing].reduce((most, key) => Math.max(most, key.length), 0) + 1;
  const scan = async (filters: object, isDone: () => boolean): Promise<boolean> => {
    const done = new AbortController();
    const onRecord = ({ key, partition }: StoredRecord): void => {
      if (missing.delete(key as string)) found.set(key as string, partition);
      if (isDone()) done.abort();
    };
    try {
      const query = { ...filters, direction: "backward", format: "base64", truncate, limit: RECORDS_MAX };
      const { stopped } = await search(topic, query, {
        signal: AbortSignal.any([work.signal, done.signal]),
        onRecord,
        onProgress: (progress) => work.setStatus(`Looking for the keys in ${topic}: ${scannedText(progress)}`),
      });
      return stopped === "end" || isDone();
    } catch (failure) {
      if (isDone() || hasCode(failure as Error, "TOPIC_AUTHORIZATION_FAILED")) return isDone();
      throw failure;
    }
  };
  if (await scan({}, () => missing.size === 0)) return true;
  if (missing.size > SINGLE_SEARCHES_MAX) return false;
  for (const key of missing) if (!(await scan(filtersForBytes(key), () => !missing.has(key)))) return false;
  return true;
}
