/** Adds the nodes, topics and store of a foreign-key join to the topology. */
import {
  adoptSubscription,
  type ForeignKeyJoin,
  notifySubscribers,
  resolveResponses,
  respondToSubscriptions,
  sendSubscriptions,
  storeSubscriptions,
} from "../operators/foreign-key-join.ts";
import { type Response, responseSerde, subscriptionSerde } from "../operators/subscriptions.ts";
import { sourceTable } from "../operators/table.ts";
import { hooksOf } from "../serde-hooks.ts";
import { bytesSerde } from "../serdes.ts";
import type { StoreSpec, StreamRecord } from "../topology/specs.ts";
import { keyValueSpec, type Materialized, serdesOf, type TableFlow, tableFlow, withSerdes } from "./graph.ts";

export function joinByForeignKey<K, R>(
  primaryFlow: TableFlow,
  foreignFlow: TableFlow,
  functions: Pick<ForeignKeyJoin, "isLeft" | "foreignKeyOf" | "joiner">,
  options: Materialized<K, R>,
): TableFlow {
  const { graph } = primaryFlow;
  const nameOf = (prefix: string, suffix: string): string =>
    graph.name(prefix, options.name && `${options.name}-${suffix}`);
  const own = (prefix: string, suffix: string): string => nameOf(`KTABLE-FK-JOIN-${prefix}`, suffix);
  const [primary, foreign] = [serdesOf(primaryFlow), serdesOf(foreignFlow)];
  foreignFlow.table.sendOldValues(true);
  primaryFlow.table.sendOldValues(true);

  const subscriptionTopic = `${own("SUBSCRIPTION-REGISTRATION", "subscription-registration")}-topic`;
  const sender = own("SUBSCRIPTION-REGISTRATION", "subscription-registration-processor");
  const sink = nameOf("KTABLE-SINK", "subscription-registration-sink");
  const source = nameOf("KTABLE-SOURCE", "subscription-registration-source");
  const content = { keySerde: foreign.keySerde, valueSerde: subscriptionSerde(primary) };
  const name = own("SUBSCRIPTION-STATE-STORE", "subscription-store");
  const subscriptions: StoreSpec = {
    kind: "keyValue",
    name,
    ...content,
    keySerde: bytesSerde,
    content,
    get adopt() {
      // A default serde is known only later.
      const hasStableKeys = [primary, foreign].some(({ keySerde }) => hooksOf(keySerde).stableKey !== undefined);
      return hasStableKeys ? adoptSubscription(primary, foreign) : undefined;
    },
  };
  const join: ForeignKeyJoin = {
    ...functions,
    primary,
    foreign,
    subscriptionTopic,
    subscriptions,
    requests: new WeakMap(),
  };
  graph.processor(sender, [primaryFlow.node], sendSubscriptions(join));
  const requests = { ...primaryFlow, node: sender, ...content };
  graph.copartition(foreignFlow, graph.through(requests, { topic: subscriptionTopic, sink, source, partitions: 0 }));

  const receiver = own("SUBSCRIPTION-PROCESSOR", "subscription-receive");
  const responder = own("SUBSCRIPTION-PROCESSOR", "subscription-join-foreign");
  const notifier = own("SUBSCRIPTION-PROCESSOR", "foreign-join-subscription");
  const foreignView = foreignFlow.table.view();
  graph.processor(receiver, [source], storeSubscriptions(join), () => [subscriptions]);
  graph.processor(responder, [receiver], respondToSubscriptions(foreignView), () => foreignView.stores, "join");
  graph.processor(notifier, [foreignFlow.node], notifySubscribers(join), () => [subscriptions]);

  const responses = graph.through(
    { ...primaryFlow, valueSerde: responseSerde(foreign.valueSerde) },
    {
      topic: `${own("SUBSCRIPTION-RESPONSE", "subscription-response")}-topic`,
      sink: nameOf("KTABLE-SINK", "subscription-response-sink"),
      source: nameOf("KTABLE-SOURCE", "subscription-response-source"),
      partitions: 0,
    },
    { parents: [responder, notifier], partitionOf: ({ value }: StreamRecord) => (value as Response).primaryPartition },
  );
  const resolver = own("SUBSCRIPTION-RESPONSE-RESOLVER-PROCESSOR", "subscription-response-resolver");
  const primaryView = primaryFlow.table.view();
  graph.processor(resolver, [responses.node], resolveResponses(join, primaryView), () => primaryView.stores);

  const result = own("OUTPUT", "result");
  const sources = graph.copartition(primaryFlow, responses);
  const flow = withSerdes({ ...primaryFlow, node: resolver, sources, valueSerde: undefined }, options);
  const store = keyValueSpec(graph.storeName("KTABLE-FK-JOIN-OUTPUT", options.store), flow, options);
  return tableFlow(flow, result, sourceTable(store));
}
