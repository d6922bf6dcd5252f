/** Authentications. Every listener has a series from the start, so that the first failure shows as an increase. */
import type { ListenerCounts } from "../../broker/apis/handler/listener-counts.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { counterOf, type Family, gaugeOf } from "../../common/http/exposition.ts";
import { listenerFamily } from "./connection-metrics.ts";

export function loginMetrics(services: Services): Family[] {
  const nowMs = services.clock.ticksMs();
  const family = (name: string, help: string, value: (counts: ListenerCounts) => number): Family =>
    listenerFamily(services, name, help, value);
  const expired = [...(services.listenerCounts?.values() ?? [])].reduce((sum, { expired }) => sum + expired, 0);
  return [
    family(
      "successful_authentication_total",
      "Connections that have authenticated with SASL, or sent a request over TLS on a listener without SASL.",
      (counts) => counts.authentications,
    ),
    family(
      "successful_authentication_no_reauth_total",
      "Authenticated connections that cannot re-authenticate: those without SASL, and those of old clients.",
      (counts) => counts.authenticationsWithoutReauth,
    ),
    family(
      "failed_authentication_total",
      "Failed SASL authentications and TLS handshakes.",
      (counts) => counts.failedAuthentications,
    ),
    family("successful_reauthentication_total", "SASL re-authentications.", (counts) => counts.reauthentications),
    family(
      "failed_reauthentication_total",
      "Failed SASL re-authentications.",
      (counts) => counts.failedReauthentications,
    ),
    family("reauthentication_latency_avg", "Average time of recent re-authentications, in milliseconds.", (counts) =>
      counts.reauthenticationMs.average(nowMs),
    ),
    family("reauthentication_latency_max", "The longest recent re-authentication, in milliseconds.", (counts) =>
      counts.reauthenticationMs.max(nowMs),
    ),
    family(
      "expired_connections_killed_count",
      "Connections that were closed because they did not re-authenticate in time.",
      (counts) => counts.expired,
    ),
    gaugeOf(
      "kafka_network_socketserver_expiredconnectionskilledcount",
      "Expired connections of all listeners.",
      expired,
    ),
    counterOf(
      "odradek_http_failed_authentication_total",
      "Rejected credentials and failed sign-ons on the HTTP and schema registry listeners.",
      [...(services.failedLogins?.http.counts.values() ?? [])].reduce((sum, count) => sum + count, 0),
    ),
  ];
}
