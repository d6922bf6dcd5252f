/** The little that the verdict must remember of the metadata's past. It runs on every node, from startup. */
import type { MetadataImage } from "../../../broker/metadata/image.ts";

/** The fields of the image that nodes compare, with their names in a finding. */
export const comparedParts = {
  topicsById: "topics",
  configs: "settings",
  acls: "ACLs",
  scramCredentials: "users",
  clientQuotas: "quotas",
  features: "features",
} as const;

export type ComparedPart = keyof typeof comparedParts;

export const comparedFields = Object.keys(comparedParts) as readonly ComparedPart[];

export class MetadataHistory {
  /** By broker id. A broker that was already fenced when this node started is missing. */
  readonly fencedSinceMs = new Map<number, number>();
  /** The offset of the first image that had the part's present content. */
  readonly unchangedFrom = new Map<ComparedPart, number>();

  changed(before: MetadataImage, after: MetadataImage): void {
    const { offset, timestampMs } = after.provenance;
    for (const part of comparedFields) {
      if (before[part] !== after[part] || !this.unchangedFrom.has(part)) this.unchangedFrom.set(part, offset);
    }
    if (before.brokers === after.brokers) return;
    for (const { id, fenced } of before.brokers.values()) {
      if (after.brokers.get(id)?.fenced !== true) this.fencedSinceMs.delete(id);
      else if (!fenced) this.fencedSinceMs.set(id, timestampMs);
    }
  }
}
