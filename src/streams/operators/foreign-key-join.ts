/**
 * The join of a table with another by a key in its values (KIP-213). The primary table subscribes, through a topic, at
 * the task that has the foreign key. That task responds now and at each change of the key, through a second topic. A
 * response counts only if the primary value is still the one that it was requested for.
 */
import { compareBytes, concat, int32, int32Bytes } from "../bytes.ts";
import { syncResult } from "../errors.ts";
import { hooksOf } from "../serde-hooks.ts";
import type { SerdePair } from "../serdes.ts";
import type { StateStore } from "../state/state-store.ts";
import type { Change, NodeContext, ProcessorSpec, StoreSpec, StreamRecord, TaskServices } from "../topology/specs.ts";
import { murmur3 } from "./murmur3.ts";
import { instructions, primaryKeyTopic, type Response, type Subscription, valueHashTopic } from "./subscriptions.ts";
import type { Lookup, TableView } from "./table.ts";
import type { Joiner } from "./table-join.ts";

export interface ForeignKeyJoin {
  readonly isLeft: boolean;
  readonly foreignKeyOf: (value: unknown, key: unknown) => unknown;
  readonly joiner: Joiner;
  readonly primary: SerdePair;
  readonly foreign: SerdePair;
  /** Without the application id. */
  readonly subscriptionTopic: string;
  /** By foreign key length (4) | foreign key | primary key. */
  readonly subscriptions: StoreSpec;
  /** By task: asks for a response to the record's key with this value. False if the value has no foreign key. */
  readonly requests: WeakMap<TaskServices, (record: StreamRecord, value: unknown) => boolean>;
}

type Create = ProcessorSpec["create"];

const topicOf = (join: ForeignKeyJoin, { task }: NodeContext): string =>
  `${task.applicationId}-${join.subscriptionTopic}`;

const isSame = (left: Uint8Array | null, right: Uint8Array | null): boolean =>
  left === null || right === null ? left === right : compareBytes(left, right) === 0;

function hasher(join: ForeignKeyJoin, context: NodeContext): (value: unknown) => Uint8Array | null {
  const topic = valueHashTopic(topicOf(join, context));
  return (value) => (value === null ? null : murmur3(join.primary.valueSerde.serialize(value, topic)));
}

/**
 * A cache can drop a change without forwarding it, as when a row is written and deleted again. A response that was
 * built from that change, or dropped for it, would never be corrected. So a key's change is forwarded before a read.
 */
function openForwarded(view: TableView, context: NodeContext): Lookup {
  const lookUp = view.open(context);
  const cached = view.stores.map(({ name }) => context.task.store(name)).filter(({ isCached }) => isCached);
  return (key) => {
    for (const store of cached) store.flushKey(key);
    return lookUp(key);
  };
}

/** Gets the changes of the primary table. */
export const sendSubscriptions =
  (join: ForeignKeyJoin): Create =>
  (context) => {
    const hashOf = hasher(join, context);
    const topic = topicOf(join, context);
    const bytesOf = (key: unknown): Uint8Array | null =>
      key === null ? null : join.foreign.keySerde.serialize(key, topic);
    const foreignKeyOf = (value: unknown, key: unknown): unknown =>
      value === null ? null : (syncResult("join", join.foreignKeyOf(value, key)) ?? null);
    const subscription = (primaryKey: unknown, hash: Uint8Array | null, instruction: number): Subscription => ({
      hash,
      primaryKey,
      primaryPartition: context.task.partition,
      instruction,
    });
    join.requests.set(context.task, (record, value) => {
      const key = foreignKeyOf(value, record.key);
      if (key === null) return false;
      context.forward({ ...record, key, value: subscription(record.key, hashOf(value), instructions.respond) });
      return true;
    });
    return (record) => {
      const { newValue, oldValue, isOutdated } = record.value as Change;
      if (isOutdated === true) return context.drop("its table has a later version");
      if (newValue === null && oldValue === null) return;
      const [oldKey, newKey] = [oldValue, newValue].map((value) => foreignKeyOf(value, record.key));
      const hash = hashOf(newValue);
      const send = (key: unknown, instruction: number): void =>
        context.forward({ ...record, key, value: subscription(record.key, hash, instruction) });
      const hasMoved = oldKey !== null && !isSame(bytesOf(oldKey), bytesOf(newKey));
      if (join.isLeft || (hasMoved && newKey !== null)) {
        if (hasMoved) send(oldKey, instructions.unsubscribe);
        send(newKey, instructions.respond);
      } else if (newKey !== null) send(newKey, instructions.respondIfFound);
      else if (oldKey !== null) send(oldKey, instructions.unsubscribeAndRespond);
      else if (newValue !== null) context.drop("its foreign key is null");
    };
  };

function prefixOf(join: ForeignKeyJoin, store: StateStore, foreignKey: unknown): Uint8Array {
  const bytes = join.foreign.keySerde.serialize(foreignKey, store.topic);
  return concat(int32Bytes(bytes.length), bytes);
}

export const adoptSubscription =
  (primary: SerdePair, foreign: SerdePair): NonNullable<StoreSpec["adopt"]> =>
  (row, { store, stableKey }) => {
    const end = 4 + int32(row.key, 0);
    const [oldForeign, oldPrimary] = [row.key.subarray(4, end), row.key.subarray(end)];
    const foreignKey = stableKey(foreign.keySerde, store.topic, oldForeign);
    const primaryKey = stableKey(primary.keySerde, primaryKeyTopic(store.topic), oldPrimary);
    if (foreignKey === oldForeign && primaryKey === oldPrimary) return null;
    return [{ ...row, key: concat(int32Bytes(foreignKey.length), foreignKey, primaryKey) }];
  };

export const storeSubscriptions =
  (join: ForeignKeyJoin): Create =>
  (context) => {
    const store = context.task.store(join.subscriptions.name);
    return (record) => {
      const subscription = record.value as Subscription;
      if (record.key !== null) {
        const primaryKey = join.primary.keySerde.serialize(subscription.primaryKey, primaryKeyTopic(store.topic));
        const stays = subscription.instruction >= instructions.respond;
        store.put(concat(prefixOf(join, store, record.key), primaryKey), stays ? subscription : null, record.timestamp);
      }
      context.forward(record);
    };
  };

export const respondToSubscriptions =
  (foreignTable: TableView): Create =>
  (context) => {
    const lookUp = openForwarded(foreignTable, context);
    return ({ key, value, timestamp, headers }) => {
      const { instruction, hash, primaryKey, primaryPartition } = value as Subscription;
      if (instruction === instructions.unsubscribe) return;
      const found = key === null ? null : lookUp(key);
      if (found === null && instruction === instructions.respondIfFound) return;
      const foreignValue = instruction === instructions.unsubscribeAndRespond ? null : (found?.value ?? null);
      const response: Response = { hash, foreignValue, primaryPartition };
      context.forward({
        key: primaryKey,
        value: response,
        timestamp: Math.max(timestamp, found?.timestamp ?? -1),
        headers,
      });
    };
  };

/** Gets the changes of the foreign table. */
export const notifySubscribers =
  (join: ForeignKeyJoin): Create =>
  (context) => {
    const store = context.task.store(join.subscriptions.name);
    return (record) => {
      const { newValue: foreignValue, isOutdated } = record.value as Change;
      if (isOutdated === true) return context.drop("its table has a later version");
      for (const row of store.bytes.withPrefix(prefixOf(join, store, record.key))) {
        const { hash, primaryKey, primaryPartition } = store.valueOf(row.value) as Subscription;
        context.forward({
          ...record,
          key: primaryKey,
          value: { hash, foreignValue, primaryPartition } satisfies Response,
        });
      }
    };
  };

export const resolveResponses =
  (join: ForeignKeyJoin, primaryTable: TableView): Create =>
  (context) => {
    const lookUp = openForwarded(primaryTable, context);
    const hashOf = hasher(join, context);
    const topic = valueHashTopic(topicOf(join, context));
    // A subscription can be years old. Its hash is of the bytes that the serde wrote then, maybe with another schema.
    const hadHash = (found: ReturnType<Lookup>, hash: Uint8Array | null): boolean => {
      if (found === null || found.value === null || hash === null) return false;
      if (found.bytes !== undefined && isSame(hash, murmur3(found.bytes))) return true;
      for (const bytes of hooksOf(join.primary.valueSerde).encodings?.(found.value, topic) ?? []) {
        if (isSame(hash, murmur3(bytes))) return true;
      }
      return false;
    };
    return (record) => {
      const { hash, foreignValue } = record.value as Response;
      const found = lookUp(record.key);
      const value = found?.value ?? null;
      if (!isSame(hash, hashOf(value)) && !hadHash(found, hash)) {
        // The newer value has sent its own subscription. In an inner join, that gets no response without a partner, so
        // the result that this response would have deleted could stay.
        if (join.isLeft || foreignValue !== null || join.requests.get(context.task)?.(record, value)) return;
        return context.forward({ ...record, value: null });
      }
      const hasResult = value !== null && (foreignValue !== null || join.isLeft);
      context.forward({ ...record, value: hasResult ? (join.joiner(value, foreignValue, record.key) ?? null) : null });
    };
  };
