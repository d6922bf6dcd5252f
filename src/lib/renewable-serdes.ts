/** The client's serdes. A typed topic can replace one that remembers a registry's schema ids with a fresh one. */
import { type Serde, Serdes as StreamsSerdes } from "../streams/serdes.ts";

const factories = new WeakMap<object, () => Serde<unknown>>();

/**
 * The built-in serdes, which convert keys and values to bytes and back: `String`, `Long`, `BigInt`, `Integer`,
 * `Double`, `ByteArray`, `Json` and `SchemaRegistry`. The reference of `odradek/streams` describes each.
 */
export const Serdes: typeof StreamsSerdes = {
  ...StreamsSerdes,
  /** Avro, Protobuf or JSON Schema. Values are plain objects, which may hold a bigint, Date, Decimal or Buffer. */
  SchemaRegistry<T>(options: Parameters<typeof StreamsSerdes.SchemaRegistry>[0]): Serde<T> {
    const serde = StreamsSerdes.SchemaRegistry<T>(options);
    factories.set(serde, () => StreamsSerdes.SchemaRegistry(options));
    return serde;
  },
};

export const isRenewable = (serde: Serde<unknown>): boolean => factories.has(serde);

/** Any other serde is returned as it is. */
export const renewed = <T>(serde: Serde<T>): Serde<T> => (factories.get(serde)?.() as Serde<T> | undefined) ?? serde;
