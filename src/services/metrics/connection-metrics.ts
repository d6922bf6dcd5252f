/** The connections of the Kafka listeners, and the requests and responses that wait in them. */
import { eachFew, type Steps } from "../../../base/slices.ts";
import type { ListenerCounts } from "../../broker/apis/handler/listener-counts.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import type { QuotaType } from "../../broker/quota/client-quotas.ts";
import { type Family, gaugeOf, sample } from "../../common/http/exposition.ts";

/** Kafka has a series for each network thread. A node has one event loop, which takes the number of the first. */
export function listenerFamily(
  { listenerCounts }: Services,
  name: string,
  help: string,
  value: (counts: ListenerCounts) => number,
): Family {
  return {
    name: `kafka_server_socket_server_metrics_${name}`,
    type: name.endsWith("_total") ? "counter" : "gauge",
    help,
    samples: Array.from(listenerCounts ?? [], ([listener, counts]) =>
      sample(value(counts), { listener, networkProcessor: "0" }),
    ),
  };
}

export function* connectionMetrics(services: Services): Steps<Family[]> {
  const throttled: Record<QuotaType, number> = { Produce: 0, Fetch: 0, Request: 0, ControllerMutation: 0 };
  let requests = 0;
  let responses = 0;
  yield* eachFew([...(services.connections ?? [])], ({ throttledBy, queuedRequests, queuedResponses }) => {
    if (throttledBy !== null) throttled[throttledBy]++;
    requests += queuedRequests;
    responses += queuedResponses;
  });
  const nowMs = services.clock.ticksMs();
  const family = (name: string, help: string, value: (counts: ListenerCounts) => number): Family =>
    listenerFamily(services, `connection_${name}`, help, value);
  return [
    family("count", "Open connections.", ({ opened, closed }) => opened - closed),
    family("creation_total", "Accepted connections.", ({ opened }) => opened),
    family("creation_rate", "Accepted connections per second.", (counts) => counts.recentlyOpened.perSecond(nowMs)),
    family("close_total", "Closed connections.", ({ closed }) => closed),
    family("close_rate", "Closed connections per second.", (counts) => counts.recentlyClosed.perSecond(nowMs)),
    gaugeOf(
      "kafka_network_requestchannel_requestqueuesize",
      "Connections whose next request waits for the event loop, or for response memory.",
      requests,
    ),
    gaugeOf(
      "kafka_network_requestchannel_responsequeuesize",
      "Responses that are ready, and not yet written to their socket.",
      responses,
    ),
    ...Object.entries(throttled).map(([type, count]) =>
      gaugeOf(`kafka_server_${type.toLowerCase()}_queue_size`, `Connections that a ${type} quota has muted.`, count),
    ),
  ];
}
