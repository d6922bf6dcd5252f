/**
 * What `odradek delete-key` and the console share. Clients hash keys differently, and added partitions move them, so a
 * search finds where a key is. No I/O.
 */
import type { SearchQuery, SearchSummary } from "./types.ts";

/** By name. */
export type TopicConfigs = Readonly<Record<string, string | null | undefined>>;

export interface KeyPlace {
  readonly partition: number;
  /** In base64. A decoded key can have several encodings, as with two schema ids. */
  readonly key: string;
  /** Those with a value. */
  records: number;
}

/** A longer time counts as no limit. */
const CENTURY_MS = 36_500 * 86_400_000;

/** The filters for a key of any bytes. They also match its text in UTF-8, so compare the bytes of the matches. */
export const filtersForBytes = (base64: string): Pick<SearchQuery, "exactKey" | "keyAs"> => ({
  exactKey: atob(base64),
  keyAs: "latin1",
});

export class KeyPlaces {
  readonly #places = new Map<string, KeyPlace>();
  readonly #onlyKey: string | undefined;

  constructor(onlyKey?: string) {
    this.#onlyKey = onlyKey;
  }

  /** A match in the format base64. A value behind a tombstone counts too, because it is still on the disk. */
  add({ partition, key, value }: { readonly partition: number; readonly key: unknown; readonly value: unknown }): void {
    if (typeof key !== "string" || value === null || key !== (this.#onlyKey ?? key)) return;
    const place = this.#places.get(`${partition} ${key}`) ?? { partition, key, records: 0 };
    place.records++;
    this.#places.set(`${partition} ${key}`, place);
  }

  get all(): KeyPlace[] {
    return [...this.#places.values()].sort((a, b) => a.partition - b.partition);
  }
}

/** Null if the search has examined every record. */
export function incompleteSearch({ stopped, unread: [unread], skipped }: SearchSummary): string | null {
  if (stopped === "end") return null;
  const reason = unread
    ? `Partition ${unread.partition} was not read: ${unread.message}`
    : (skipped?.reason ?? "It was stopped.");
  return `Nothing was deleted, because the search for the key is incomplete. ${reason}`;
}

/** Null if the topic is compacted. */
export function notCompacted(topic: string, { "cleanup.policy": policy }: TopicConfigs): string | null {
  return policy?.includes("compact")
    ? null
    : `Topic ${topic} is not compacted (cleanup.policy=${policy}), so a tombstone would delete nothing.`;
}

/** When the records of a key that is deleted now will be gone from the disk, as sentences. */
export function erasureNotice(configs: TopicConfigs, nowMs: number): string[] {
  const numberOf = (name: string): number => Number(configs[name]);
  const after = (ms: number): string =>
    ms < CENTURY_MS ? new Date(nowMs + ms + 999).toISOString().replace(/\.\d+/, "") : "more than a century";
  const lagMs = numberOf("max.compaction.lag.ms");
  const deadline =
    lagMs < CENTURY_MS
      ? [
          `Compaction removes the values from the disk soon after ${after(lagMs)} (max.compaction.lag.ms), once each of these partitions gets another record.`,
          "Delete the key again after that time: that is such a record, and it shows whether any value is left.",
        ]
      : [
          `The values stay on the disk without a deadline. Compaction waits until their segment is full, or a record arrives after ${after(numberOf("segment.ms"))} (segment.ms), and until ${Math.round(100 * numberOf("min.cleanable.dirty.ratio"))} % of the log is new.`,
          "For a deadline, set the topic's max.compaction.lag.ms.",
        ];
  return [
    ...deadline,
    `A tombstone has the key itself, and stays for at least delete.retention.ms (${configs["delete.retention.ms"]}) after that compaction. Backups keep their copies.`,
  ];
}
