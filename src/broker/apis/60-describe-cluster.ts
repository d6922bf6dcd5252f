/**
 * DescribeCluster (key 60), v0-2 (KIP-700): the cluster's nodes, with their endpoints on the request's listener. v1
 * brokers or controllers (KIP-919), v2 fenced brokers too (KIP-1073). A broker reports any live broker as the
 * controller: the client sends it controller requests, which it forwards.
 * Errors (AuthHelper.computeDescribeClusterResponse): UNSUPPORTED_ENDPOINT_TYPE, MISMATCHED_ENDPOINT_TYPE
 * (INVALID_REQUEST for both at v0); on a controller UNSUPPORTED_VERSION below metadata.version 3.7-IV0.
 */

import { code, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import {
  DescribeCluster,
  type DescribeClusterBroker,
  type DescribeClusterRequest,
  type DescribeClusterResponse,
} from "../../../protocol/generated/describe-cluster.ts";
import { supports } from "../metadata/features.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { machinesIn } from "../metadata/machines.ts";
import { anyAliveBroker } from "../metadata/topic-view.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { customMessage } from "./responses/error-messages.ts";
import { atController, authorize, inHandler, onCluster } from "./security/access.ts";
import { clusterOperationsFor, operationsOmitted } from "./security/authorized-operations.ts";

const BROKERS = 1;
const CONTROLLERS = 2;
const NO_NODE = -1;

/**
 * How long a controller waits for an election to finish before it responds. Apache's admin client never retries after a
 * response without a controller, so each of its calls would time out after a minute.
 */
const ELECTION_MS = 5_000;

export const describeCluster = api({
  message: DescribeCluster,
  versions: [0, 2],
  listeners: ["broker", "controller"],
  access: [atController(inHandler("CLUSTER", "ALTER")), inHandler("CLUSTER", "DESCRIBE")],
  errorResponse: (_, errorCode, message) => failed(errorCode, customMessage(errorCode, message)),
  handle: (services, request, context) => {
    const served = context.listenerKind === "broker" ? BROKERS : CONTROLLERS;
    const image = services.image();
    if (served === CONTROLLERS && !supports.controllerRegistration(image.features.metadataVersion ?? 0)) {
      const message = "Direct-to-controller communication is not supported with the current MetadataVersion.";
      throw new KafkaError("UNSUPPORTED_VERSION", message);
    }
    // Unlike on a broker, this needs ALTER on the cluster.
    if (served === CONTROLLERS) authorize(services, [onCluster("ALTER")], request, context, "controller");
    const errorResponse = wrongEndpoint(request, served, context.apiVersion);
    if (errorResponse !== null) return errorResponse;
    const respond = () => cluster(services, request, context, served);
    return served === BROKERS || services.controllerId() !== null ? respond() : elected(services).then(respond);
  },
});

function elected({ clock, whenControllerKnown }: Services): Promise<void> {
  return new Promise((resolve) => {
    const cancel = clock.after(ELECTION_MS, resolve);
    void whenControllerKnown().then(() => {
      cancel();
      resolve();
    });
  });
}

function wrongEndpoint({ endpointType }: DescribeClusterRequest, served: number, version: number) {
  const reject = (name: ErrorName, message: string) => failed(code(version === 0 ? "INVALID_REQUEST" : name), message);
  if (endpointType !== BROKERS && endpointType !== CONTROLLERS) {
    return reject("UNSUPPORTED_ENDPOINT_TYPE", `Unsupported endpoint type ${endpointType}`);
  }
  if (endpointType === served) return null;
  return reject(
    "MISMATCHED_ENDPOINT_TYPE",
    `The request was sent to an endpoint of type ${typeName(served)}, but we wanted an endpoint of type ` +
      typeName(endpointType),
  );
}

function typeName(endpointType: number): string {
  return endpointType === BROKERS ? "BROKER" : "CONTROLLER";
}

function cluster(
  services: Services,
  request: DescribeClusterRequest,
  context: RequestContext,
  served: number,
): DescribeClusterResponse {
  const { clusterId, random, controllerId, image: current } = services;
  const { listener } = context;
  const image = current();
  const nodes =
    served === BROKERS ? brokers(image, listener, request.includeFencedBrokers) : controllers(image, listener);
  const named = served === BROKERS ? anyAliveBroker(image, random) : controllerId();
  return {
    throttleTimeMs: 0,
    errorCode: code("NONE"),
    errorMessage: null,
    endpointType: served,
    clusterId,
    controllerId: nodes.some(({ brokerId }) => brokerId === named) ? (named ?? NO_NODE) : NO_NODE,
    brokers: nodes,
    ...(request.wantsMachines === true && { machines: nodes.map(({ brokerId }) => machinesIn(image)(brokerId)) }),
    clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
      ? clusterOperationsFor(services, context)
      : operationsOmitted,
  };
}

function brokers(image: MetadataImage, listener: string, withFenced: boolean): DescribeClusterBroker[] {
  const nodes: DescribeClusterBroker[] = [];
  for (const { id, rack, fenced, endpoints } of image.brokers.values()) {
    const endpoint = endpoints.get(listener);
    if (endpoint === undefined || (fenced && !withFenced)) continue;
    nodes.push({ brokerId: id, host: endpoint.host, port: endpoint.port, rack, isFenced: fenced });
  }
  return nodes;
}

function controllers(image: MetadataImage, listener: string): DescribeClusterBroker[] {
  const nodes: DescribeClusterBroker[] = [];
  for (const { id, endpoints } of image.controllers.values()) {
    const endpoint = endpoints.get(listener);
    if (endpoint !== undefined) {
      nodes.push({ brokerId: id, host: endpoint.host, port: endpoint.port, rack: null, isFenced: false });
    }
  }
  return nodes;
}

function failed(errorCode: number, errorMessage: string | null): DescribeClusterResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
    endpointType: BROKERS,
    clusterId: "",
    controllerId: NO_NODE,
    brokers: [],
    clusterAuthorizedOperations: operationsOmitted,
  };
}
