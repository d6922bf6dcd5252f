/** What clients use of their quotas, and how long they are made to wait: Kafka's metrics of its ClientQuotaManager. */
import type { ClientQuotas, ClientUse, Resource } from "../../broker/quota/client-quotas.ts";
import type { ControllerMutations } from "../../broker/quota/controller-mutations.ts";
import { type Family, gaugeOf, type Labels, type Sample, sample } from "../../common/http/exposition.ts";

/** Of each resource: a client may have a new id for each request. */
const CLIENTS_MAX = 1_000;

export function quotaMetrics(quotas: ClientQuotas, mutations: Pick<ControllerMutations, "uses">): Family[] {
  const mutating = [...mutations.uses().take(CLIENTS_MAX)];
  const uses = (["Produce", "Fetch", "Request"] as const).flatMap((resource) => someOf(quotas, resource));
  const isTime = ({ resource }: ClientUse): boolean => resource === "Request";
  const rates = (those: readonly ClientUse[]) => those.map((use) => sample(use.perSecond, labelsOf(use)));
  return [
    gauge(
      "byte_rate",
      "Bytes per second produced or fetched by a client with a quota.",
      rates(uses.filter((use) => !isTime(use))),
    ),
    gauge(
      "request_time",
      "Percentage of time spent on the requests of a client with a quota.",
      rates(uses.filter(isTime)),
    ),
    gauge(
      "throttle_time",
      "Average throttle time of a client's throttled requests, in milliseconds.",
      [...uses, ...mutating].map((use) => sample(use.averageWaitMs, labelsOf(use))),
    ),
    gauge("mutation_rate", "Partitions per second created or deleted by a client with a quota.", rates(mutating)),
    gauge(
      "tokens",
      "Partitions that a client with a mutation quota may still create or delete; negative while it is throttled.",
      mutating.map((use) => sample(use.tokens, labelsOf(use))),
    ),
    gaugeOf(
      "kafka_server_request_exempt_request_time",
      "Percentage of time spent on replication, which no request quota limits. Measured while any quota is set.",
      quotas.exemptPercent,
    ),
  ];
}

const someOf = (quotas: ClientQuotas, resource: Resource): ClientUse[] => [...quotas.uses(resource).take(CLIENTS_MAX)];

/** An empty label is left out, as JMX does. */
function labelsOf({ resource, user, clientId }: ClientUse): Labels {
  return { resource, ...(user !== "" && { user }), ...(clientId !== "" && { clientId }) };
}

const gauge = (name: string, help: string, samples: readonly Sample[]): Family => {
  return { name: `kafka_server_quota_${name}`, type: "gauge", help, samples };
};
