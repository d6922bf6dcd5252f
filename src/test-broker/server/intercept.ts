/** The API table of a test server: every handler of the registry, behind the request log and the faults. */
import type { AnyApi } from "../../broker/apis/handler/api.ts";
import { apis } from "../../broker/apis/registry.ts";
import type { Faults } from "./faults.ts";
import type { FetchObservers } from "./group-readiness.ts";
import type { RequestLog } from "./request-log.ts";
import { isFetch, topicPartitionsIn } from "./request-shape.ts";
import { SessionPartitions } from "./session-partitions.ts";
import { CLIENT_LISTENER } from "./settings.ts";

/**
 * The longest that a fetch waits for records. kafkajs asks for five seconds, and its `disconnect` waits for that fetch.
 * An idle consumer fetches again at once, so this also sets its rate: 20 requests a second.
 */
const FETCH_WAIT_MS_MAX = 50;

export interface Interception {
  readonly faults: Faults;
  readonly requests: RequestLog;
  readonly fetchObservers: FetchObservers;
  readonly realFetchWait: boolean;
}

export function interceptedApis(interception: Interception): ReadonlyMap<number, AnyApi> {
  const { faults, requests, fetchObservers, realFetchWait } = interception;
  const sessions = new SessionPartitions();
  const intercepted = (api: AnyApi): AnyApi => ({
    ...api,
    handle: (services, request, context) => {
      if (context.listener !== CLIENT_LISTENER) return api.handle(services, request, context);
      const { apiVersion: version, principal } = context;
      const who = { api: api.message.name, clientId: context.clientId ?? "" };
      const facts = { ...who, topicPartitions: topicPartitionsIn(request, services.image()) };
      const fault = faults.take(facts, request);
      const where = { timeMs: services.clock.nowMs(), node: services.nodeId };
      requests.add(facts, { ...where, ...who, version, principal, request, faultId: fault?.id ?? null });
      if (facts.api === "Fetch") {
        const topicPartitions = sessions.update(request, context, services.image());
        for (const observe of fetchObservers) observe({ ...who, topicPartitions }, context.connectionId);
      }
      const endsEarly = !realFetchWait && isFetch(facts) && request.maxWaitMs > FETCH_WAIT_MS_MAX;
      const served = endsEarly ? { ...request, maxWaitMs: FETCH_WAIT_MS_MAX } : request;
      return faults.handle(fault?.spec, api, services, served, context);
    },
  });
  return new Map(apis.map((api) => [api.message.key, intercepted(api)]));
}
