/** Rejected logins. Every listener has a series from the start, so that the first failure shows as an increase. */
import type { Services } from "../../broker/apis/handler/services.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

export function loginMetrics({ config, failedLogins }: Services): Family[] {
  const { kafka, http } = failedLogins ?? {};
  return [
    {
      name: "kafka_server_socket_server_metrics_failed_authentication_total",
      type: "counter",
      help: "Failed SASL authentications, re-authentications and TLS handshakes.",
      samples: config.static.listeners.map(({ name }) =>
        sample(kafka?.counts.get(name) ?? 0, { listener: name, networkProcessor: "0" }),
      ),
    },
    {
      name: "odradek_http_failed_authentication_total",
      type: "counter",
      help: "Rejected credentials and failed sign-ons on the HTTP and schema registry listeners.",
      samples: [
        sample(
          [...(http?.counts.values() ?? [])].reduce((sum, count) => sum + count, 0),
          {},
        ),
      ],
    },
  ];
}
