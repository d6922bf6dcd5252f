/** Hashes the parts of a metadata image. Nodes of different releases compare them, so a hash must never change. */
import type { Steps } from "../../../../base/slices.ts";
import { murmur2 } from "../../../../protocol/partitioner.ts";
import type { MetadataImage } from "../../../broker/metadata/image.ts";
import { uncopiedSettings } from "../../../broker/metadata/records/setting-copies.ts";
import type { MetadataDigest } from "../verdict/facts.ts";
import { type ComparedPart, comparedFields, comparedParts, type MetadataHistory } from "./metadata-history.ts";

const UNCOPIED_MAX = 20;
const encoder = new TextEncoder();

const entries: Readonly<Record<ComparedPart, (image: MetadataImage) => Iterable<unknown[]>>> = {
  *topicsById({ topicsById }) {
    for (const { id, name, partitions } of topicsById.values()) {
      for (const [index, { replicas, isr, leader }] of partitions) yield [id, name, index, replicas, isr, leader];
    }
  },
  *configs({ configs }) {
    for (const [resource, { values }] of configs) for (const setting of values) yield [resource, setting];
  },
  *acls({ acls }) {
    for (const id of acls.keys()) yield [id];
  },
  *scramCredentials({ scramCredentials }) {
    for (const [user, { salt }] of scramCredentials) yield [user, ...salt];
  },
  *clientQuotas({ clientQuotas }) {
    for (const [entity, { quotas }] of clientQuotas) for (const quota of quotas) yield [entity, quota];
  },
  features: ({ features }) => [[features.metadataVersion], ...features.finalized],
};

export class MetadataDigests {
  /** By the part itself, which is immutable. */
  readonly #hashes = new WeakMap<object, number>();

  /** Empty before the node has loaded any metadata. */
  *of(image: MetadataImage, history: MetadataHistory): Steps<MetadataDigest[]> {
    const toOffset = image.provenance.offset;
    const unchangedFrom = new Map(history.unchangedFrom); // the history moves on between two steps
    const digests: MetadataDigest[] = [];
    for (const field of toOffset < 0 ? [] : comparedFields) {
      const hash = this.#hashes.get(image[field]) ?? (yield* sumOfHashes(entries[field](image)));
      this.#hashes.set(image[field], hash);
      const fromOffset = Math.min(unchangedFrom.get(field) ?? toOffset, toOffset);
      const digest = { part: comparedParts[field], hash, fromOffset, toOffset };
      const settings = field === "configs" ? yield* uncopiedSettings(image) : [];
      const uncopied = { count: settings.length, first: settings.slice(0, UNCOPIED_MAX) };
      digests.push(settings.length === 0 ? digest : { ...digest, uncopied });
    }
    return digests;
  }
}

/** A sum does not depend on the order in which a node has stored the entries. */
function* sumOfHashes(all: Iterable<unknown[]>): Steps<number> {
  let sum = 0;
  for (const entry of all) {
    sum = (sum + murmur2(encoder.encode(JSON.stringify(entry)))) | 0;
    yield;
  }
  return sum;
}
