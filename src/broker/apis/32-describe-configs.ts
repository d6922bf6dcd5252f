/**
 * DescribeConfigs (key 32), v1-4: the settings of topics, brokers, loggers, groups and client metrics, with the levels
 * that each value could come from. v1 synonyms (KIP-226), v3 types and documentation (KIP-569), v4 flexible (KIP-482).
 * Errors per resource, in the order checked, as Kafka's ConfigHelper: INVALID_REQUEST (an unknown type: for all of
 * them), INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST.
 */
import { distinct, NameMap } from "../../../base/name-map.ts";
import type { Steps } from "../../../base/slices.ts";
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { code, type ErrorName, errorName, errors, KafkaError } from "../../../protocol/errors.ts";
import {
  DescribeConfigs,
  type DescribeConfigsRequest,
  type DescribeConfigsResource,
  type DescribeConfigsResourceResult,
  type DescribeConfigsResponse,
  type DescribeConfigsResult,
  writeDescribeConfigsResult,
} from "../../../protocol/generated/describe-configs.ts";
import { javaInt } from "../config/changes.ts";
import {
  type DescribeOptions,
  describeBroker,
  describeClientMetrics,
  describeCluster,
  describeGroup,
  describeTopic,
  source,
} from "../config/describe.ts";
import type { LiveConfig } from "../config/live.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { topicNameProblem } from "../metadata/topic-names.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { encodeAhead, orEncoded } from "./responses/large-arrays.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { allows, authorizationErrors, inHandler } from "./security/access.ts";

const knownTypes: ReadonlySet<number> = new Set(Object.values(configResourceTypes));

export const describeConfigs = api({
  message: {
    ...DescribeConfigs,
    writeResponse: (to, response, version) =>
      DescribeConfigs.writeResponse(to, { ...response, results: orEncoded(to, response.results) }, version),
  } as typeof DescribeConfigs,
  versions: [1, 4],
  listeners: ["broker", "controller"],
  access: [
    inHandler("CLUSTER", "DESCRIBE_CONFIGS"),
    inHandler("TOPIC", "DESCRIBE_CONFIGS"),
    inHandler("GROUP", "DESCRIBE_CONFIGS"),
  ],
  errorResponse: ({ resources }, errorCode) => {
    const errorMessage = errors[errorName(errorCode)].message;
    const results = resources.map((resource) => ({ ...identity(resource), errorCode, errorMessage, configs: [] }));
    return { throttleTimeMs: 0, results };
  },
  handle: (services, request, context) => {
    if (request.resources.some((resource) => !knownTypes.has(resource.resourceType))) {
      throw new KafkaError("INVALID_REQUEST");
    }
    return respondInSlices(services.clock, context, describeAll(services, request, context));
  },
  forward(services, request, context, send) {
    // Any node serves the other resources itself.
    if (request.resources.some((each) => each.resourceType !== configResourceTypes.broker))
      throw new KafkaError("INVALID_REQUEST");
    if (!allows(services, context, "DESCRIBE_CONFIGS", "CLUSTER", CLUSTER_NAME))
      throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
    return send(request);
  },
});

/** A topic has about 40 configs. */
const RESOURCES_PER_STEP = 8;
/** Below the limit of a response, and below librdkafka's `receive.message.max.bytes`. */
const DESCRIBED_BYTES_MAX = 80 << 20;

function* describeAll(
  services: Services,
  { resources, includeSynonyms, includeDocumentation }: DescribeConfigsRequest,
  context: RequestContext,
): Steps<DescribeConfigsResponse> {
  const { config } = services;
  // Any name is a group, and those without configs of their own share one description.
  let plainGroup: DescribeConfigsResult | null = null;
  const describer = new Describer(resources, (resource, keys, own = false) => {
    const options = { keys, own, synonyms: includeSynonyms, documentation: includeDocumentation };
    const { resourceType: type, resourceName } = resource;
    const isGroup = type === configResourceTypes.group && resourceName !== "";
    if (!isGroup || keys !== null || own || config.stored(type, resourceName).size > 0) {
      return result(config, services.image(), resource, options);
    }
    plainGroup ??= result(config, services.image(), resource, options);
    return { ...plainGroup, resourceName };
  });
  const described: DescribeConfigsResult[] = [];
  const rejected: DescribeConfigsResult[] = [];
  for (const [n, resource] of resources.entries()) {
    if (n > 0 && n % RESOURCES_PER_STEP === 0) yield;
    const denied = authorizationError(services, context, resource);
    if (denied === null) described.push(describer.describe(resource));
    else {
      const errorMessage = errors[denied].message;
      rejected.push({ ...identity(resource), errorCode: code(denied), errorMessage, configs: [] });
    }
  }
  const results = [...described, ...rejected];
  if (results.length > RESOURCES_PER_STEP) {
    let bytes = 0;
    yield* encodeAhead(results, RESOURCES_PER_STEP, (to, each) => {
      const before = to.length;
      const fits = bytes < DESCRIBED_BYTES_MAX || each.configs.length === 0;
      writeDescribeConfigsResult(to, fits ? each : tooMany(each), context.apiVersion);
      bytes += to.length - before;
    });
  }
  return { throttleTimeMs: 0, results };
}

function tooMany(described: DescribeConfigsResult): DescribeConfigsResult {
  const errorMessage = "Too many resources for one response.";
  return { ...described, errorCode: code("INVALID_REQUEST"), errorMessage, configs: [] };
}

type Describe = (
  resource: DescribeConfigsResource,
  keys: readonly string[] | null,
  own?: boolean,
) => DescribeConfigsResult;

interface FullDescription {
  readonly result: DescribeConfigsResult;
  /** The index of each config in the result, by name. */
  readonly indexes: ReadonlyMap<string, number>;
}

/** How many configs the repeats of resources may add to a response. */
const REPEATED_CONFIGS_MAX = 50_000;

/** Describes a repeated resource only once, because six request bytes can select hundreds of configs. */
class Describer {
  private readonly times = new NameMap<number>();
  private readonly descriptions = new NameMap<FullDescription>();
  private readonly seen = new NameMap<true>();
  private repeatedConfigs = 0;
  private readonly run: Describe;

  constructor(resources: readonly DescribeConfigsResource[], run: Describe) {
    this.run = run;
    for (const each of resources) this.times.set(nameOf(each), (this.times.get(nameOf(each)) ?? 0) + 1);
  }

  describe(resource: DescribeConfigsResource): DescribeConfigsResult {
    const keys = resource.configurationKeys?.length ? resource.configurationKeys : null;
    if (this.times.get(nameOf(resource)) === 1) return this.run(resource, keys);
    const result = this.select(resource, keys);
    if (!this.seen.has(nameOf(resource))) {
      this.seen.set(nameOf(resource), true);
      return result;
    }
    this.repeatedConfigs += result.configs.length;
    if (this.repeatedConfigs <= REPEATED_CONFIGS_MAX) return result;
    const errorMessage = "The resource is repeated too often.";
    return { ...identity(resource), errorCode: code("INVALID_REQUEST"), errorMessage, configs: [] };
  }

  private select(resource: DescribeConfigsResource, keys: readonly string[] | null): DescribeConfigsResult {
    const { result, indexes } = this.whole(resource, keys !== null);
    if (keys === null) return result;
    const wanted = distinct(keys)
      .flatMap((key) => indexes.get(key) ?? [])
      .sort((a, b) => a - b);
    return { ...result, configs: wanted.map((index) => result.configs[index] as DescribeConfigsResourceResult) };
  }

  private whole(resource: DescribeConfigsResource, own: boolean): FullDescription {
    const name = `${own} ${nameOf(resource)}`;
    const known = this.descriptions.get(name);
    if (known !== undefined) return known;
    const result = this.run(resource, null, own);
    const whole = { result, indexes: new Map(result.configs.map((each, index) => [each.name, index])) };
    this.descriptions.set(name, whole);
    return whole;
  }
}

const nameOf = ({ resourceType, resourceName }: DescribeConfigsResource): string => `${resourceType}:${resourceName}`;

function authorizationError(
  services: Services,
  context: RequestContext,
  { resourceType: type, resourceName }: DescribeConfigsResource,
): ErrorName | null {
  const on = (resource: "TOPIC" | "GROUP" | "CLUSTER", name: string) =>
    allows(services, context, "DESCRIBE_CONFIGS", resource, name) ? null : authorizationErrors[resource];
  if (type === configResourceTypes.topic) return on("TOPIC", resourceName);
  return type === configResourceTypes.group ? on("GROUP", resourceName) : on("CLUSTER", CLUSTER_NAME);
}

function identity({ resourceType, resourceName }: DescribeConfigsResource) {
  return { resourceType, resourceName };
}

function result(
  config: LiveConfig,
  image: MetadataImage,
  resource: DescribeConfigsResource,
  options: DescribeOptions,
): DescribeConfigsResult {
  try {
    const configs = describe(config, image, resource, options);
    return { ...identity(resource), errorCode: 0, errorMessage: "", configs };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    // Apache Kafka sends no message for a missing topic.
    const errorMessage = error.error === "UNKNOWN_TOPIC_OR_PARTITION" ? "" : error.message;
    return { ...identity(resource), errorCode: code(error.error), errorMessage, configs: [] };
  }
}

function describe(
  config: LiveConfig,
  image: MetadataImage,
  { resourceType: type, resourceName: name }: DescribeConfigsResource,
  options: DescribeOptions,
): DescribeConfigsResourceResult[] {
  switch (type) {
    case configResourceTypes.topic: {
      const problem = topicNameProblem(name);
      if (problem !== null) throw new KafkaError("INVALID_TOPIC_EXCEPTION", problem);
      if (image.topicsByName.get(name) === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
      return describeTopic(config, config.topic(name).values, config.stored(type, name), options);
    }
    case configResourceTypes.broker:
      if (name === "") return describeCluster(config, options);
      checkBroker(config, name, " or empty string, but");
      return describeBroker(config, options);
    case configResourceTypes.brokerLogger:
      if (name === "") throw new KafkaError("INVALID_REQUEST", "Broker id must not be empty");
      checkBroker(config, name, " but");
      return describeLoggers(config, options);
    case configResourceTypes.clientMetrics:
      if (name === "") throw new KafkaError("INVALID_REQUEST", "Client metrics subscription name must not be empty");
      return describeClientMetrics(config.stored(type, name), options);
    default:
      if (name === "") throw new KafkaError("INVALID_REQUEST", "Group name must not be empty");
      return describeGroup(config, config.group(name).values, config.stored(type, name), options);
  }
}

function checkBroker(config: LiveConfig, name: string, but: string): void {
  const id = javaInt(name);
  if (id === null) throw new KafkaError("INVALID_REQUEST", `Broker id must be an integer, but it is: ${name}`);
  const { nodeId } = config.static;
  if (id !== nodeId) {
    throw new KafkaError("INVALID_REQUEST", `Unexpected broker id, expected ${nodeId}${but} received ${name}`);
  }
}

function describeLoggers({ logLevels }: LiveConfig, { keys }: DescribeOptions): DescribeConfigsResourceResult[] {
  return logLevels.all
    .filter(([name]) => keys === null || keys.length === 0 || keys.includes(name))
    .map(([name, value]) => ({
      name,
      value,
      readOnly: false,
      configSource: source.brokerLogger,
      isSensitive: false,
      synonyms: [],
      configType: 0,
      documentation: "",
    }));
}
