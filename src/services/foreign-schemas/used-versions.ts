/**
 * Finds the schemas that a topic's records use although they are in none of its subjects, as in a copy, in a
 * dead-letter topic or under the record name strategy.
 */
import type { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { type FramedRecord, schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { RecordDecoder } from "../../common/schemas/codec/record-decoder.ts";
import { type RegistryState, representative, type StoredVersion } from "../registry/state.ts";
import { isEvidence, isOwnSubject } from "./evidence.ts";
import { RECORD_PARTS, type SchemaKey } from "./exported-schema.ts";
import type { Base64Record } from "./prefixes.ts";
import { wholeOfStored } from "./same-ids.ts";

/** Other binary data can begin like a schema id. After so many records that do not decode, an id counts as unused. */
const DECODE_ATTEMPTS = 20;

const inBase64 = ({ key, value, headers = [] }: FramedRecord): Base64Record => ({
  key: key?.toBase64() ?? null,
  value: value?.toBase64() ?? null,
  headers: headers.map((header) => ({ key: header.key, value: header.value?.toBase64() ?? null })),
});

export class UsedVersions {
  readonly found: StoredVersion[] = [];
  readonly #source: RegistryState;
  readonly #decoder: RecordDecoder;
  readonly #attemptsLeft: Map<SchemaKey, number>;

  /** `known`: the versions that need not be found. */
  constructor(source: RegistryState, known: readonly StoredVersion[]) {
    this.#source = source;
    this.#attemptsLeft = new Map(known.flatMap(({ id, guid }) => [id, guid].map((key) => [key, 0])));
    this.#decoder = new RecordDecoder({
      find: async (key) => {
        const stored = representative(this.#versionsOf(key));
        return stored === undefined ? null : { id: stored.id, ...wholeOfStored(source, stored) };
      },
    });
  }

  /** @throws KafkaError for a batch that cannot be read */
  async scan(fetched: FetchedRecords): Promise<void> {
    while (!fetched.isExhausted) {
      for (const record of fetched.read(Infinity)) {
        for (const part of RECORD_PARTS) {
          const key = schemaKeyOf(record, part);
          if (key === null) continue;
          const left = this.#attemptsLeft.get(key) ?? DECODE_ATTEMPTS;
          const versions = left === 0 ? [] : this.#versionsOf(key);
          if (versions.length === 0) continue;
          // The versions of the topic's own subjects are known already, so its name is not needed.
          const content = { ...inBase64(record), topic: "" };
          const stored =
            representative(versions.filter((each) => isOwnSubject(each, content, part))) ??
            representative(versions.filter((each) => isEvidence(each, content, part, key)));
          if (stored === undefined) continue;
          await this.#decoder.prepare(record, [part]);
          const fits = this.#decoder.decode(record, part)?.error === null;
          this.#attemptsLeft.set(key, fits ? 0 : left - 1);
          if (fits) this.found.push(stored);
        }
      }
    }
  }

  #versionsOf(key: SchemaKey): readonly StoredVersion[] {
    return typeof key === "number" ? this.#source.versionsOfId(key) : this.#source.versionsOfGuid(key);
  }
}
