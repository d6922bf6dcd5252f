/** Wires client telemetry into a broker. Loaded only with `odradek.telemetry.enable`. */

import { ApiVersions, type ApiVersionsRequest } from "../../protocol/generated/api-versions.ts";
import { getTelemetrySubscriptions } from "../broker/apis/71-get-telemetry-subscriptions.ts";
import { pushTelemetry } from "../broker/apis/72-push-telemetry.ts";
import type { AnyApi } from "../broker/apis/handler/api.ts";
import { ClientTelemetry } from "../broker/telemetry/client-telemetry.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";

export const telemetryApis: readonly AnyApi[] = [getTelemetrySubscriptions, pushTelemetry];

/** Also returns `apis` with those of telemetry. @throws ConfigError */
export function serveTelemetry(
  { config, ports, metadata }: Foundation,
  apis: ReadonlyMap<number, AnyApi>,
  cleanup: AsyncDisposableStack,
): { readonly telemetry: ClientTelemetry; readonly apis: ReadonlyMap<number, AnyApi> } {
  const telemetry = new ClientTelemetry({
    config,
    ports: loggingAs("telemetry", ports),
    image: () => metadata.publisher.image,
  });
  cleanup.defer(() => telemetry.forwarder?.close());
  const added = [...telemetryApis, identifying(apis.get(ApiVersions.key) as AnyApi, telemetry)];
  return { telemetry, apis: new Map([...apis, ...added.map((api) => [api.message.key, api] as const)]) };
}

/** Subscriptions match on the client's software, which only its ApiVersions request names. */
function identifying(apiVersions: AnyApi, telemetry: ClientTelemetry): AnyApi {
  return {
    ...apiVersions,
    handle(services, request: ApiVersionsRequest, context) {
      const { clientSoftwareName: name, clientSoftwareVersion: version } = request;
      if (name !== "") telemetry.identify(context, name, version);
      return apiVersions.handle(services, request, context);
    },
  };
}
