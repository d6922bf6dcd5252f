/** Reads and writes the keys of one serde. It chooses the schemas that give a key one encoding (key-encoding.ts). */
import { messageNames } from "../../common/schemas/codec/hidden-member.ts";
import type { JsonValue } from "../../common/schemas/codec/json-value.ts";
import { int32 } from "../bytes.ts";
import { Derived } from "./derived.ts";
import { KeyEncoding, valueKeyEncoder, withLaterFields } from "./key-encoding.ts";
import { originOf } from "./origins.ts";
import type { RegistryValues } from "./registry-values.ts";
import { type KeyEncoder, refusingRenamed } from "./renamed-fields.ts";
import type { SchemaVersion } from "./schema-version.ts";
import { includesId, type Output, subjectOf, type TopicSchemas } from "./topic-schemas.ts";

export class RegistryKeys {
  readonly #topics: TopicSchemas;
  readonly #values: RegistryValues<unknown>;
  /** By topic that the serde writes. */
  readonly #encoders = new Derived<(key: JsonValue) => Uint8Array | null>();
  /** By topic that the serde reads. */
  readonly #stableEncodings = new Derived<KeyEncoder | null>();
  /** By internal topic: the versions of each subject that its keys may come from. */
  readonly #lineages = new Derived<SchemaVersion[][]>();
  /** By subject of an internal topic, or of a table's topic: the versions in which keys have been encoded, by id. */
  readonly #usedVersions = new Map<string, Map<number, SchemaVersion>>();

  constructor(topics: TopicSchemas, values: RegistryValues<unknown>) {
    this.#topics = topics;
    this.#values = values;
  }

  serializeKey(key: JsonValue, topic: string): Uint8Array {
    const output = this.#topics.outputs.key.get(topic);
    if (output === undefined) return this.#values.serializeInput(key, topic, true);
    const usual = output.versions[0] as SchemaVersion;
    const origin = originOf(key);
    const read = origin?.version.schema.schemaType === "PROTOBUF" ? origin.version : null;
    const isOther = read !== null && read.name !== usual.name;
    if (read !== null && !output.isInternal) {
      // Not after a join, whose result needs one encoding for a key, whichever input has changed.
      if (isOther && output.hasOneInput && shareFile(read, usual)) return this.#values.write(output, key, "key");
      if (isOther || origin?.isStoredKey) this.#checkKeyMessage(usual);
    }
    const bytes = this.#encoders.get(topic, () => this.#keyEncoder(output))(key);
    if (bytes !== null) {
      // A key that does not fit the topic's schema gets that of an input.
      const written = isOther && !output.isInternal ? this.#topics.writerOf(bytes, topic).withMessageOf(bytes) : null;
      if (written !== null && written.name !== read?.name) this.#checkKeyMessage(written);
      return bytes;
    }
    // Stored as its own message, it would not meet an equal key of another input.
    const own = read?.name ?? messageNames.get(key);
    if (output.isInternal && own !== undefined && own !== usual.name)
      throw new TypeError(
        `It was read as ${own}, and does not fit ${usual.name} of schema id ${usual.id}. ${remedy(own)}.`,
      );
    return this.#values.write(output, key, "key");
  }

  /** Stores, internal topics and joins have every key as the serde's message, so there a key loses its own. */
  #checkKeyMessage(usual: SchemaVersion): void {
    if (this.#topics.options.message !== undefined) return;
    const read = this.#topics.relatives().flatMap((each) => [...each.keyMessages]);
    const other = read.find((name) => name !== usual.name && usual.withMessage(name) !== null);
    if (other === undefined) return;
    throw new TypeError(
      `It may have been read as ${other}, but would be written as ${usual.name}, the first message of schema id ${usual.id}. ` +
        `${remedy(other)}, or the message that this topic's keys should have, and reset the application.`,
    );
  }

  /** The function returns null for a key that has no stable encoding in this topic. */
  #keyEncoder({ subject, versions, isInternal, followsInput }: Output): (key: JsonValue) => Uint8Array | null {
    const chosen = versions[0] as SchemaVersion;
    const own = this.#topics.subjects.versionsOf(subject);
    const valueInputs = this.#topics.valueInputs();
    if (!isInternal && !followsInput) {
      // The subjects of the internal topics record which `schema` options the application has had before.
      const earlier = this.#topics.relatives().flatMap((each) => each.internalKeyVersions());
      const allowed = [...own.filter(({ id }) => this.#topics.reader !== null && includesId(earlier, id)), chosen];
      const encoding = this.#keyEncoding(allowed[0] as SchemaVersion, allowed);
      return (key) => {
        const bytes = this.#encodeOrResolve(encoding, key);
        return bytes !== null && includesId(allowed, int32(bytes, 1)) ? bytes : null;
      };
    }
    const inputs = this.#topics.inputVersions();
    const first = own.find((each) => isInternal || inputs.includes(each)) ?? chosen;
    // Where the application groups by a value, the later versions of that value are those of the key.
    const related = valueInputs.filter((all) => includesId(all, first.id) || includesId(all, chosen.id));
    const isResolved = this.#topics.reader !== null && chosen.schema.schemaType === "AVRO";
    const encoding = this.#keyEncoding(first, [chosen, ...own, ...(isResolved ? [] : related.flat())]);
    const encoder = isInternal ? refusingRenamed(encoding, this.#topics, this.#usedIn(subject)) : encoding;
    const encodeAsValue = valueKeyEncoder(valueInputs);
    return (key) => this.#encodeOrResolve(encoder, key) ?? encodeAsValue(key);
  }

  #usedIn(subject: string): Map<number, SchemaVersion> {
    return this.#usedVersions.getOrInsertComputed(subject, () => new Map());
  }

  #encodeOrResolve(encoding: KeyEncoder, key: JsonValue): Uint8Array | null {
    const bytes = encoding.encode(key);
    const resolved = bytes === null ? this.#values.resolveNested(key) : null;
    return resolved === null ? bytes : encoding.encode(resolved);
  }

  #keyEncoding(first: SchemaVersion, others: readonly SchemaVersion[], example?: JsonValue): KeyEncoding {
    const readers = this.#topics.relatives().flatMap((each) => each.reader ?? []);
    return new KeyEncoding(first, [...others, ...this.#topics.keyVersions()], example, readers);
  }

  deserializeKey(given: Uint8Array, topic: string): JsonValue {
    const bytes = this.#topics.subjects.withId(given);
    const writer = this.#topics.writerOf(bytes, topic);
    const resolved = this.#topics.reader?.decodeKey(bytes, writer) ?? null;
    if (resolved !== null) return resolved;
    const output = this.#topics.outputs.key.get(topic);
    const key = this.#values.decode(
      bytes,
      topic,
      null,
      output?.isInternal === true ? "stored key" : "key",
    ) as JsonValue;
    if (output?.isInternal !== true) return key;
    const lineages = this.#lineages.get(topic, () => [
      ...[output.subject, ...output.inputs].map((subject) => this.#topics.versionsOf([subject])),
      ...this.#topics.valueInputs(),
    ]);
    for (const versions of lineages) {
      const next = versions.findIndex(({ id }) => id === writer.id) + 1;
      // An application with a schema of its own knows no later fields.
      const end =
        this.#topics.reader === null
          ? versions.length
          : versions.findIndex(({ id }) => id === output.versions[0]?.id) + 1;
      if (next > 0 && next < end) return withLaterFields(key, writer, versions.slice(next, end));
    }
    return key;
  }

  stableKey(key: JsonValue, topic: string): Uint8Array | null {
    if (this.#topics.outputs.key.get(topic)?.isInternal === true) return this.serializeKey(key, topic);
    const encoding = this.#stableEncodings.get(topic, () => {
      const first = this.#topics.producersSchema(topic);
      if (first === undefined) return null;
      this.#topics.keepProducersSchema(topic, first);
      const used = this.#usedIn(subjectOf(topic, true)).set(first.id, first);
      return refusingRenamed(this.#keyEncoding(first, [], this.#topics.exampleKeys.get(topic)), this.#topics, used);
    });
    return encoding?.encode(key) ?? null;
  }
}

const remedy = (message: string): string => `Pass message: "${message}" to the serde of the keys`;

const hasMessageOf = (version: SchemaVersion, { name }: SchemaVersion): boolean =>
  name !== null && version.withMessage(name) !== null;

/** They are two messages of one Protobuf file, perhaps of different versions of it. */
const shareFile = (one: SchemaVersion, other: SchemaVersion): boolean =>
  hasMessageOf(one, other) || hasMessageOf(other, one);
