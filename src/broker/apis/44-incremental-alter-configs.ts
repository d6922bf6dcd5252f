/**
 * IncrementalAlterConfigs (key 44), v0-1: sets, deletes, appends to and subtracts from single settings (KIP-339). v1
 * flexible. Log levels (BROKER_LOGGER) change on the broker that receives the request; the rest goes to the controller.
 * Errors per resource, as Kafka's ConfigAdminManager and ConfigurationControlManager: INVALID_REQUEST (duplicate
 * resource, duplicate or null config, unknown type, wrong broker), INVALID_CONFIG, then the controller's:
 * INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION, BROKER_ID_NOT_REGISTERED.
 */
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { errorName, errors, KafkaError } from "../../../protocol/errors.ts";
import {
  type AlterConfigsResource,
  IncrementalAlterConfigs,
  type IncrementalAlterConfigsRequest,
  type IncrementalAlterConfigsResponse,
} from "../../../protocol/generated/incremental-alter-configs.ts";
import { currentBrokerConfigs, incremented, validateBrokerConfigs } from "../config/alter.ts";
import { type ConfigChange, checkBrokerName, checkChanges, operation } from "../config/changes.ts";
import type { LiveConfig } from "../config/live.ts";
import { THROTTLE_RATES } from "../config/throttle-names.ts";
import { preprocess, reassemble, rejectAll } from "./configs/config-changes.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { allows, atController, inHandler } from "./security/access.ts";

export const incrementalAlterConfigs = api({
  message: IncrementalAlterConfigs,
  versions: [0, 1],
  listeners: ["broker", "controller"],
  access: [
    inHandler("CLUSTER", "ALTER_CONFIGS"),
    atController(inHandler("TOPIC", "ALTER_CONFIGS")),
    atController(inHandler("GROUP", "ALTER_CONFIGS")),
  ],
  errorResponse: ({ resources }, errorCode, message) => rejectAll(resources, errorCode, message),
  handle: async (services, request, context) => {
    if (context.listenerKind === "controller") return byController(services, request, context);
    const { config, controller } = services;
    const { resources, validateOnly } = request;
    const mayAlter = () => allows(services, context, "ALTER_CONFIGS", "CLUSTER", CLUSTER_NAME);
    const results = preprocess(resources, (resource) => check(config, resource, validateOnly, mayAlter));
    const remaining = resources.filter((resource) => !results.has(resource));
    if (remaining.length === 0) return reassemble(resources, results, []);
    const response = await controller.send(IncrementalAlterConfigs, { ...request, resources: remaining }, context);
    return reassemble(resources, results, response.responses);
  },
  forward(services, request, context, send) {
    // Any node serves the other resources itself.
    if (request.resources.some((each) => each.resourceType !== configResourceTypes.broker))
      throw new KafkaError("INVALID_REQUEST");
    if (!allows(services, context, "ALTER_CONFIGS", "CLUSTER", CLUSTER_NAME))
      throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
    return send(request);
  },
});

/** On a controller listener the broker's checks are skipped. Only log levels are handled here. */
async function byController(
  services: Pick<Services, "config" | "controller" | "authorizer">,
  request: IncrementalAlterConfigsRequest,
  context: RequestContext,
): Promise<IncrementalAlterConfigsResponse> {
  const { config, controller } = services;
  const mayAlter = () => allows(services, context, "CLUSTER_ACTION", "CLUSTER", CLUSTER_NAME);
  const isLogger = (resource: AlterConfigsResource) => resource.resourceType === configResourceTypes.brokerLogger;
  const others = request.resources.filter((resource) => !isLogger(resource));
  const response =
    others.length === 0
      ? { throttleTimeMs: 0, responses: [] }
      : await controller.send(IncrementalAlterConfigs, { ...request, resources: others }, context);
  const loggers = request.resources
    .filter(isLogger)
    .flatMap((resource) => [
      ...preprocess([resource], () => check(config, resource, request.validateOnly, mayAlter)).values(),
    ]);
  const explained = loggers.map((each) => ({
    ...each,
    errorMessage: each.errorMessage ?? standardMessage(each.errorCode),
  }));
  return { ...response, responses: [...response.responses, ...explained] };
}

const standardMessage = (errorCode: number): string | null => errors[errorName(errorCode)].message;

/**
 * Apache Kafka takes a broker's configs only at that broker, so the throttle of a reassignment to a dead broker cannot
 * be removed. Such a removal needs no validation, and any broker forwards it.
 */
function removesThrottle(resourceName: string, changes: readonly ConfigChange[]): boolean {
  const isRemoval = (change: ConfigChange): boolean =>
    change.operation === operation.delete && THROTTLE_RATES.includes(change.name);
  return /^\d{1,9}$/.test(resourceName) && changes.length > 0 && changes.every(isRemoval);
}

function check(
  config: LiveConfig,
  resource: AlterConfigsResource,
  validateOnly: boolean,
  mayAlter: () => boolean,
): "done" | "controller" {
  const { resourceType: type, resourceName, configs } = resource;
  const changes = configs.map(({ name, configOperation, value }) => ({ name, operation: configOperation, value }));
  checkChanges(changes);
  const { nodeId } = config.static;
  switch (type) {
    case configResourceTypes.brokerLogger:
      if (!mayAlter()) throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
      config.logLevels.alter(nodeId, resourceName, changes, validateOnly);
      return "done";
    case configResourceTypes.broker: {
      if (!mayAlter()) throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
      if (removesThrottle(resourceName, changes)) return "controller";
      if (resourceName !== "") checkBrokerName(resourceName, nodeId);
      const after = incremented(currentBrokerConfigs(config, resourceName), changes);
      validateBrokerConfigs(config, resourceName, after);
      return "controller";
    }
    case configResourceTypes.topic:
    case configResourceTypes.clientMetrics:
    case configResourceTypes.group:
      return "controller";
    default:
      throw new KafkaError("INVALID_REQUEST", `Unknown resource type ${type}`);
  }
}
