/** The connections of the Kafka listeners, and the requests and responses that wait in them. */
import { eachFew, type Steps } from "../../../base/slices.ts";
import type { ClientConnection } from "../../broker/apis/handler/client-connection.ts";
import type { ListenerCounts } from "../../broker/apis/handler/listener-counts.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import type { QuotaType } from "../../broker/quota/client-quotas.ts";
import { type Family, gaugeOf, type Labels, sample } from "../../common/http/exposition.ts";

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

/** A client chooses the name and version of its software. */
const SOFTWARE_SERIES_MAX = 200;
const UNKNOWN_SOFTWARE = "unknown unknown";

class SoftwareCounts {
  readonly samples = new Map<string, { readonly labels: Labels; value: number }>();

  count({ listener, software }: ClientConnection): void {
    const isShown = this.samples.size < SOFTWARE_SERIES_MAX || this.samples.has(`${listener} ${software}`);
    const shown = isShown && software !== null ? software : UNKNOWN_SOFTWARE;
    this.samples.getOrInsertComputed(`${listener} ${shown}`, () => {
      const space = shown.lastIndexOf(" ");
      const named = { clientSoftwareName: shown.slice(0, space), clientSoftwareVersion: shown.slice(space + 1) };
      return { labels: { ...named, listener, networkProcessor: "0" }, value: 0 };
    }).value++;
  }
}

export function* connectionMetrics(services: Services): Steps<Family[]> {
  const throttled: Record<QuotaType, number> = { Produce: 0, Fetch: 0, Request: 0, ControllerMutation: 0 };
  let requests = 0;
  let responses = 0;
  const bySoftware = new SoftwareCounts();
  yield* eachFew([...(services.connections ?? [])], (connection) => {
    const { throttledBy, queuedRequests, queuedResponses } = connection;
    bySoftware.count(connection);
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
    {
      name: "kafka_server_socket_server_metrics_connections",
      type: "gauge",
      help: `Open connections by the client's software. Beyond ${SOFTWARE_SERIES_MAX} series, it is "unknown".`,
      samples: [...bySoftware.samples.values()],
    },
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
