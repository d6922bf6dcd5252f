/**
 * ListConfigResources (key 74), v0-1: which resources have settings. v0 client metrics only (KIP-714), v1 any type
 * (KIP-1142). Error: UNSUPPORTED_VERSION for a type that the version does not have.
 */

import { javaHash } from "../../../base/java-hash.ts";
import { eachFew, mapFew, type Steps, sortSteps } from "../../../base/slices.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { code } from "../../../protocol/errors.ts";
import {
  type ConfigResource,
  ListConfigResources,
  type ListConfigResourcesResponse,
  writeConfigResource,
} from "../../../protocol/generated/list-config-resources.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { filterAndEncode, withEncodedArray } from "./responses/large-arrays.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { onCluster } from "./security/access.ts";

export const listConfigResources = api({
  message: withEncodedArray(ListConfigResources, "configResources"),
  versions: [0, 1],
  listeners: ["broker"],
  access: [onCluster("DESCRIBE_CONFIGS")],
  errorResponse: (_, errorCode) => ({ throttleTimeMs: 0, errorCode, configResources: [] }),
  handle: ({ image, clock }, { resourceTypes }, context) => {
    const { apiVersion } = context;
    const supported: readonly number[] =
      apiVersion === 0 ? [configResourceTypes.clientMetrics] : Object.values(configResourceTypes);
    const wanted = resourceTypes.length === 0 ? supported : resourceTypes;
    if (wanted.some((type) => !supported.includes(type))) {
      return { throttleTimeMs: 0, errorCode: code("UNSUPPORTED_VERSION"), configResources: [] };
    }
    const types = inOrder.filter((type) => wanted.includes(type));
    return respondInSlices(clock, context, listed(image(), types, context));
  },
});

function* listed(
  image: MetadataImage,
  types: readonly number[],
  { apiVersion, listener }: RequestContext,
): Steps<ListConfigResourcesResponse> {
  const all: ConfigResource[] = [];
  for (const resourceType of types) {
    yield* eachFew(yield* namesOf(image, resourceType, listener), (resourceName) =>
      all.push({ resourceName, resourceType }),
    );
  }
  const configResources = yield* filterAndEncode(
    all,
    () => true,
    (to, each) => writeConfigResource(to, each, apiVersion),
  );
  return { throttleTimeMs: 0, errorCode: 0, configResources };
}

const inOrder: readonly ConfigResource["resourceType"][] = [
  configResourceTypes.group,
  configResourceTypes.clientMetrics,
  configResourceTypes.brokerLogger,
  configResourceTypes.broker,
  configResourceTypes.topic,
];

function* namesOf(image: MetadataImage, type: number, listener: string): Steps<string[]> {
  if (type === configResourceTypes.topic) {
    // Apache's persistent map is a tree of hash codes.
    const hashed = yield* mapFew(image.topicsByName.keys(), (name) => ({ name, hash: javaHash(name) }));
    return yield* mapFew(yield* sortSteps(hashed, (a, b) => a.hash - b.hash), ({ name }) => name);
  }
  if (type === configResourceTypes.broker || type === configResourceTypes.brokerLogger) {
    return [...image.brokers.values()]
      .filter((broker) => !broker.fenced && broker.endpoints.has(listener))
      .map((broker) => String(broker.id));
  }
  const names: string[] = [];
  yield* eachFew(image.configs.values(), (config) => config.resourceType === type && names.push(config.resourceName));
  return names;
}
