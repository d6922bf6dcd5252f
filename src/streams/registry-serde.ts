/**
 * Avro, Protobuf and JSON Schema in Confluent's framing. The subject of a topic is TOPIC-key or TOPIC-value.
 *
 * What the application reads back must mean what it wrote. So a value in an internal topic keeps the schema that it
 * was read with, any value keeps its type (registry/origins.ts), and a key has one encoding whatever its version
 * (registry/key-encoding.ts).
 */

import type { JsonValue } from "../common/schemas/codec/json-value.ts";
import { RegistryKeys } from "./registry/registry-keys.ts";
import { RegistryValues } from "./registry/registry-values.ts";
import type { RegistrySerdeOptions } from "./registry/serde-options.ts";
import { TopicSchemas } from "./registry/topic-schemas.ts";
import { withHooks } from "./serde-hooks.ts";
import type { Serde, SerdeUse } from "./serdes.ts";

export class RegistrySerde<T> implements Serde<T> {
  readonly #topics: TopicSchemas;
  readonly #values: RegistryValues<T>;
  #keySerde: Serde<T> | null = null;

  constructor(options: RegistrySerdeOptions) {
    this.#topics = new TopicSchemas(options);
    this.#values = new RegistryValues(this.#topics);
    withHooks<T>(this, {
      join: (peers) => this.#topics.join(peers),
      forKeys: () => (this.#keySerde ??= this.#createKeySerde()),
      renew: () => new RegistrySerde(options),
      encodings: (value, topic) => this.#values.encodings(value, topic),
      readsSchemaHeader: true,
    });
  }

  open(use: SerdeUse): Promise<void> {
    return this.#topics.open(use);
  }

  load(bytes: Uint8Array): Promise<void> | undefined {
    return this.#topics.load(bytes);
  }

  serialize(value: T, topic: string): Uint8Array {
    return this.#values.serialize(value, topic);
  }

  deserialize(bytes: Uint8Array, topic: string): T {
    return this.#values.deserialize(bytes, topic);
  }

  /** One serde may be given for both the keys and the values of a topic, and its methods are not told which. */
  #createKeySerde(): Serde<T> {
    const topics = this.#topics;
    const keys = new RegistryKeys(topics, this.#values);
    return withHooks<T>(
      {
        open: (use) => this.open(use),
        load: (bytes, topic) => topics.loadKey(bytes, topic),
        serialize: (key, topic) => keys.serializeKey(key as JsonValue, topic),
        deserialize: (bytes, topic) => keys.deserializeKey(bytes, topic) as T,
      },
      {
        join: (peers) => topics.join(peers),
        stableSchemaId: (topic) => topics.producersSchema(topic)?.id ?? -1,
        stableKey: (key, topic) => keys.stableKey(key as JsonValue, topic),
        readsSchemaHeader: true,
      },
    );
  }
}
