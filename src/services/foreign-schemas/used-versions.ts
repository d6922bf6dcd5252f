/**
 * Finds the schemas that a topic's records use although they are in none of its subjects, as in a dead-letter topic or
 * under the record name strategy.
 */
import type { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { RecordDecoder } from "../../common/schemas/codec/record-decoder.ts";
import { type RegistryState, representative, type StoredVersion } from "../registry/state.ts";
import { RECORD_PARTS, type SchemaKey } from "./exported-schema.ts";
import { wholeOfStored } from "./same-ids.ts";

/** Other binary data can begin like a schema id. After so many records that do not decode, an id counts as unused. */
const DECODE_ATTEMPTS = 20;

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
        const stored = this.#storedOf(key);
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
          const stored = left === 0 ? undefined : this.#storedOf(key);
          if (stored === undefined) continue;
          await this.#decoder.prepare(record, [part]);
          const fits = this.#decoder.decode(record, part)?.error === null;
          this.#attemptsLeft.set(key, fits ? 0 : left - 1);
          if (fits) this.found.push(stored);
        }
      }
    }
  }

  #storedOf(key: SchemaKey): StoredVersion | undefined {
    return representative(typeof key === "number" ? this.#source.versionsOfId(key) : this.#source.versionsOfGuid(key));
  }
}
