/** The quotas of clients, measured as this node's settings say: by its broker, and by its controller. */
import type { Clock } from "../../base/ports.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import { type MutationQuotas, unlimited } from "../broker/metadata/controller/mutation-quota.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import { ClientQuotas } from "../broker/quota/client-quotas.ts";
import { ConnectionRates } from "../broker/quota/connection-rates.ts";
import { ControllerMutations } from "../broker/quota/controller-mutations.ts";
import { javaHostText } from "../broker/server/host-text.ts";

export function quotaParts(clock: Clock, config: LiveConfig, image: () => MetadataImage) {
  const windows = {
    count: config.get("quota.window.num"),
    lengthMs: config.get("quota.window.size.seconds") * 1_000,
  };
  const options = { clock, quotas: () => image().clientQuotas, windows };
  return { quotas: new ClientQuotas(options), connectionRates: new ConnectionRates({ ...options, hostText }) };
}

const hostText = (address: string): string => (address === "localhost" ? "127.0.0.1" : javaHostText(address));

export function controllerMutations(clock: Clock, config: LiveConfig): ControllerMutations {
  return new ControllerMutations(clock, {
    count: config.get("controller.quota.window.num"),
    lengthMs: config.get("controller.quota.window.size.seconds") * 1_000,
  });
}

/**
 * The controller mutation quota does not apply to a node's own requests, or to a request that a client sends directly
 * to the controller's listener. It applies to requests that a broker forwards.
 */
export function mutationQuotas(mutations: ControllerMutations): MutationQuotas {
  return ({ clientQuotas }, { principal, clientId, apiVersion, listenerKind, isForwarded }, refusedFrom) => {
    if (principal === null || (listenerKind === "controller" && isForwarded !== true)) return unlimited;
    return mutations.of(clientQuotas, { principal, clientId }, apiVersion >= refusedFrom) ?? unlimited;
  };
}
