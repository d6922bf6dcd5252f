/**
 * Fits any number of groups into a session's cookie. Only a group that an ACL, a masking rule or a setting names can
 * matter, so a long list is stored in a form from which those can be recognized again.
 */
import { createHash, createHmac } from "node:crypto";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { isGroup, type TokenGroups, UNKNOWN_GROUPS } from "../../../../protocol/principals.ts";

/** The hash is keyed, so a user who can create groups at the provider cannot search for a collision. */
const HASH_BYTES = 6;
/** Of the names that are kept in any case, to be shown to the user. The first also matches `Group:*`. */
const SAMPLE_LENGTH_MAX = 130;

export interface PackedGroups {
  /** Of all the user's groups. */
  readonly count: number;
  readonly sample: TokenGroups;
  /** A hash of each group. It stays valid when ACLs change. */
  readonly hashes?: string;
  /** For more groups than that can hold: a compressed bit for each named group, valid while `digest` is. */
  readonly bits?: string;
  readonly digest?: string;
}

/** The groups that can matter at one time. */
export class NamedGroups {
  /** Changes when the set of groups does. */
  readonly digest: string;
  readonly #names: readonly string[];
  readonly #key: string;
  #byHash: ReadonlyMap<string, readonly string[]> | undefined;

  constructor(names: Iterable<string>, key: string) {
    this.#names = [...new Set(names)].sort();
    this.#key = key;
    this.digest = createHash("sha256").update(JSON.stringify(this.#names)).digest("base64url");
  }

  /** The forms to try, the most durable first. */
  *pack(groups: TokenGroups): Generator<PackedGroups> {
    const names = groups.filter(isGroup);
    let length = 0;
    const sample = names.filter((name, index) => {
      length += name.length;
      return index === 0 || length <= SAMPLE_LENGTH_MAX;
    });
    const common = { count: names.length, sample: [...sample, ...groups.filter((each) => each === UNKNOWN_GROUPS)] };
    yield { ...common, hashes: names.map((name) => this.#hashOf(name)).join("") };
    const own = new Set(names);
    const bits = Uint8Array.from(this.#names, (name) => Number(own.has(name)));
    const bytes = Uint8Array.from({ length: Math.ceil(bits.length / 8) }, (_, index) =>
      bits.subarray(8 * index, 8 * index + 8).reduce((byte, bit, shift) => byte | (bit << shift), 0),
    );
    yield { ...common, bits: deflateRawSync(bytes).toString("base64url"), digest: this.digest };
  }

  /** The sample and the user's named groups. Null if they cannot be told any more. */
  unpack({ sample, hashes, bits, digest }: PackedGroups): TokenGroups | null {
    if (hashes === undefined && digest !== this.digest) return null;
    const named = hashes === undefined ? this.#namedByBits(bits ?? "") : this.#namedByHashes(hashes);
    return [...new Set([...sample, ...named])].sort();
  }

  #namedByBits(bits: string): string[] {
    const bytes = inflateRawSync(Buffer.from(bits, "base64url"));
    return this.#names.filter((_, index) => ((bytes[index >> 3] ?? 0) >> (index & 7)) & 1);
  }

  #namedByHashes(hashes: string): string[] {
    this.#byHash ??= Map.groupBy(this.#names, (name) => this.#hashOf(name));
    const width = (HASH_BYTES * 4) / 3;
    const own = Array.from({ length: hashes.length / width }, (_, index) =>
      hashes.slice(index * width, (index + 1) * width),
    );
    return own.flatMap((hash) => this.#byHash?.get(hash) ?? []);
  }

  #hashOf(group: string): string {
    return createHmac("sha256", this.#key).update(group).digest().subarray(0, HASH_BYTES).toString("base64url");
  }
}
