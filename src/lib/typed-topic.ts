/** A topic with the serdes of its keys and values, which are those of `odradek/streams`. */
import type { Message } from "../client/api/types/producer.ts";
import { type Encoding, encodings, watchTopic } from "../client/typed-encodings.ts";
import { partOfHeader, withoutSchemaHeaders } from "../streams/schema-headers.ts";
import { hooksOf } from "../streams/serde-hooks.ts";
import {
  deserialize,
  loadRecord,
  openPair,
  type Serde,
  type SerdePair,
  serialize,
  stringSerde,
} from "../streams/serdes.ts";

const isRenewable = <T>(serde: Serde<T>): boolean => hooksOf(serde).renew !== undefined;
const renewed = <T>(serde: Serde<T>): Serde<T> => hooksOf(serde).renew?.() ?? serde;

/** A message to send, with a key and a value that are not yet encoded. */
export type TypedMessage<Key, Value> = Omit<Message, "key" | "value"> & {
  key?: Key | null | undefined;
  value: Value | null;
};

/** A message with its key and value as bytes. */
export type EncodedMessage = Omit<Message, "key" | "value"> & { key: Uint8Array | null; value: Uint8Array | null };

/** A received message, from a consumer or from the test broker. */
export interface ReceivedMessage extends Pick<EncodedMessage, "key" | "value"> {
  /** They may have the schema ids of the key and the value. */
  readonly headers?: Readonly<Record<string, unknown>> | undefined;
}

/** A topic with the serdes of its keys and values. Create one with `typedTopic`. */
export interface TypedTopic<Key, Value> {
  /** The topic's name. */
  readonly name: string;
  /** Encodes messages, and returns the argument of `send` or an entry of `sendBatch`. */
  encode(messages: readonly TypedMessage<Key, Value>[]): Promise<{ topic: string; messages: EncodedMessage[] }>;
  /** Decodes the key and value of a received message. */
  decode(message: ReceivedMessage): Promise<{ key: Key | null; value: Value | null }>;
}

/** Pairs a topic with its serdes. Keys and values are strings unless a serde says otherwise. */
export function typedTopic<Key = string, Value = string>(
  topic: string,
  serdes: { readonly key?: Serde<Key>; readonly value?: Serde<Value> } = {},
): TypedTopic<Key, Value> {
  const keySerde = serdes.key ?? (stringSerde as Serde<unknown> as Serde<Key>);
  const valueSerde = serdes.value ?? (stringSerde as Serde<unknown> as Serde<Value>);
  let current = withSerdes(topic, keySerde, valueSerde);
  if (!isRenewable(keySerde) && !isRenewable(valueSerde)) return current;
  const watch = watchTopic(topic);
  let { era } = watch;
  const follow = (): TypedTopic<Key, Value> => {
    if (era.isOver) [era, current] = [watch.era, withSerdes(topic, renewed(keySerde), renewed(valueSerde))];
    return current;
  };
  /** `earlier` is the result of a call whose schema ids are outdated. It gets the new keys and values. */
  const encode = async (typed: readonly TypedMessage<Key, Value>[], earlier?: readonly EncodedMessage[]) => {
    const pending = follow().encode(typed);
    const ownEra = era;
    const record = await pending;
    // The application may add headers to the messages, or remove some from the array.
    const messages = earlier ?? [...record.messages];
    if (earlier !== undefined)
      for (const [at, { key, value }] of record.messages.entries())
        Object.assign(earlier[at] as object, { key, value });
    const given = earlier === undefined ? [...typed] : typed;
    const encoding: Encoding = { era: ownEra, repeat: async () => (await encode(given, messages)).encoding };
    return { record, encoding };
  };
  return {
    name: topic,
    async encode(typed) {
      const { record, encoding } = await encode(typed);
      encodings.set(record.messages, encoding);
      return record;
    },
    decode: (message) => follow().decode(message),
  };
}

/** Puts the schema id of a header before its key or value. */
function framed(pair: SerdePair, message: ReceivedMessage): Pick<EncodedMessage, "key" | "value"> {
  const { key, value, headers } = message;
  if (headers?.__key_schema_id === undefined && headers?.__value_schema_id === undefined) return message;
  const listed = Object.entries(headers).flatMap(([name, all]) =>
    [all].flat().map((each) => ({ key: name, value: ArrayBuffer.isView(each) ? (each as Uint8Array) : null })),
  );
  return withoutSchemaHeaders(pair, { key, value, headers: listed });
}

/** The application may pass on the headers of a received message. */
function dropSchemaHeaders(pair: SerdePair, message: EncodedMessage): void {
  const { headers } = message;
  if (headers?.__key_schema_id === undefined && headers?.__value_schema_id === undefined) return;
  message.headers = Object.fromEntries(Object.entries(headers).filter(([name]) => partOfHeader(pair, name) === null));
}

function withSerdes<Key, Value>(topic: string, keySerde: Serde<Key>, valueSerde: Serde<Value>): TypedTopic<Key, Value> {
  const pair: SerdePair = { keySerde, valueSerde };
  /** Opens the serdes once. After a failure, such as an unreachable registry, the next call tries again. */
  const opener = (isWritten: boolean): (() => Promise<void> | undefined) => {
    let opened: Promise<void> | null = null;
    let isOpen = false;
    return () => {
      if (isOpen) return undefined;
      opened ??= openPair(pair, { topic, isWritten, isInternal: false }).then(
        () => {
          isOpen = true;
        },
        (failure: unknown) => {
          opened = null;
          throw failure;
        },
      );
      return opened;
    };
  };
  const [openToRead, openToWrite] = [opener(false), opener(true)];
  return {
    name: topic,
    async encode(typed) {
      // An `await` costs as much as a small value, even if there is nothing to wait for.
      const opening = openToWrite();
      if (opening !== undefined) await opening;
      const messages = typed.map((each) => {
        // Node takes a microsecond to add a missing `key` after a spread.
        const message = { key: null, ...each } as EncodedMessage;
        message.key = serialize(keySerde, each.key, topic);
        message.value = serialize(valueSerde, each.value, topic);
        if (each.headers !== undefined) dropSchemaHeaders(pair, message);
        return message;
      });
      return { topic, messages };
    },
    async decode(message) {
      const { key, value } = framed(pair, message);
      const opening = openToRead();
      if (opening !== undefined) await opening;
      const loading = loadRecord(pair, topic, key, value);
      if (loading !== undefined) await loading;
      return { key: deserialize(keySerde, key, topic), value: deserialize(valueSerde, value, topic) };
    },
  };
}
