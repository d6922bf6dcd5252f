/** REST Proxy v2: the routes of consumer instances. */

import { randomUUID } from "node:crypto";
import type { FastifyInstance, FastifyReply, FastifyRequest, HTTPMethods } from "fastify";
import { deferOrRun } from "../../../../base/cleanup.ts";
import { topicNameProblem } from "../../../broker/metadata/topic-names.ts";
import type { Topics } from "../../../client/consumer/subscription.ts";
import type { NextOffset } from "../../../client/requests/group-offsets.ts";
import { readJson } from "../../../common/http/body.ts";
import { unknownTopic } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { socketOf } from "../../../common/http/socket.ts";
import { compilePattern } from "../../../common/regex/patterns.ts";
import type { TopicPartition } from "../api-types.ts";
import { EARLIEST, LATEST, listOffsets } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { nameIn } from "../requests/parameters.ts";
import { INT32_MAX, integer, name, type Schema, text } from "../requests/schemas.ts";
import type { Gateway } from "../resources/route.ts";
import { ConsumerInstance } from "./consumer.ts";
import { ConsumerRead } from "./consumer-read.ts";
import { type ConsumerBody, consumerBodySchema, consumerSettings, instanceName } from "./consumer-settings.ts";
import { Consumers, type InstanceId } from "./consumers.ts";
import { errorCodes, ProxyError } from "./errors.ts";
import { bareType, mediaTypeOf, plainTypes, V2_TYPE } from "./formats.ts";
import { PROXY_TAGS, requirePartition } from "./metadata.ts";

export type ProxyParts = Pick<Gateway, "cleanup" | "services" | "settings">;

interface Body {
  readonly topics?: readonly string[] | null;
  readonly topic_pattern?: string | null;
  readonly partitions: readonly TopicPartition[];
  readonly offsets: readonly NextOffset[];
}

interface Call {
  readonly consumer: ConsumerInstance;
  readonly session: Session;
  readonly body: Body;
  /** The connection has closed, or the instance is deleted. */
  readonly signal: AbortSignal;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

interface Action {
  readonly summary: string;
  readonly body?: Schema;
  readonly querystring?: Schema;
  /** Resolves with the response's body, with nothing for a 204, or with the reply if it has sent it. */
  run(call: Call): Promise<unknown>;
}

const INSTANCE_PATH = "/consumers/:group/instances/:instance";

const listOf = (member: string, properties: object, required: readonly string[]): Schema => ({
  type: "object",
  properties: { [member]: { type: "array", items: { type: "object", properties, required } } },
  required: [member],
});
const partition = { topic: name, partition: integer(0, INT32_MAX) };
const partitionsBody = listOf("partitions", partition, ["topic", "partition"]);
const offset = {
  ...partition,
  offset: integer(0, Number.MAX_SAFE_INTEGER - 1),
  metadata: { ...name, type: ["string", "null"] },
};
const offsetsBody = listOf("offsets", offset, ["topic", "partition", "offset"]);
const number = { ...text, pattern: "^(-1|[0-9]+)$" };

const actions: Readonly<Record<string, Action>> = {
  "POST /subscription": {
    summary: "subscribe to topics, or to a pattern",
    body: {
      type: "object",
      properties: { topics: { type: ["array", "null"], items: name }, topic_pattern: { type: ["string", "null"] } },
    },
    run: ({ consumer, session, body }) => consumer.subscribe(topicsIn(body, session)),
  },
  "GET /subscription": {
    summary: "list the subscribed topics",
    run: async ({ consumer }) => ({ topics: consumer.subscribedTopics }),
  },
  "DELETE /subscription": { summary: "unsubscribe", run: ({ consumer }) => consumer.unsubscribe() },
  "POST /assignments": {
    summary: "assign partitions manually",
    body: partitionsBody,
    run: ({ consumer, session, body }) => consumer.assign(existing(session, "READ", body.partitions)),
  },
  "GET /assignments": {
    summary: "list the assigned partitions",
    run: async ({ consumer }) => ({
      partitions: Array.from(consumer.partitions.values(), ({ topic, partition }) => ({ topic, partition })),
    }),
  },
  "GET /records": {
    summary: "read records",
    querystring: { type: "object", properties: { timeout: number, max_bytes: number } },
    run: read,
  },
  "POST /offsets": {
    summary: "commit the given records, or all that were read",
    body: { ...offsetsBody, type: ["object", "null"], required: [] },
    run: commit,
  },
  "GET /offsets": { summary: "get the committed offsets of the partitions in the body", run: committed },
  "POST /positions": {
    summary: "seek to offsets",
    body: offsetsBody,
    async run({ consumer, body, signal }) {
      await consumer.joined(signal);
      consumer.seek(body.offsets);
    },
  },
  "POST /positions/beginning": {
    summary: "seek to the first offsets",
    body: partitionsBody,
    run: (call) => seekTo(EARLIEST, call),
  },
  "POST /positions/end": {
    summary: "seek to the end offsets",
    body: partitionsBody,
    run: (call) => seekTo(LATEST, call),
  },
};

export function consumerRoutes(app: FastifyInstance, gateway: ProxyParts): void {
  let instances: Consumers | undefined;
  const consumers = (): Consumers => {
    if (instances === undefined) deferOrRun(gateway.cleanup, () => instances?.close());
    instances ??= new Consumers(gateway.services.clock);
    return instances;
  };
  const add = (route: string, { summary, ...schema }: Omit<Action, "run">, handle: Handler): void => {
    const [method, url] = route.split(" ") as [HTTPMethods, string];
    app.route({
      method,
      url,
      schema: { ...schema, summary: `REST Proxy v2: ${summary}`, tags: PROXY_TAGS },
      config: { authorize: (request) => request.session.require("READ", "GROUP", nameIn(request)) },
      // A HEAD request for records would move the positions.
      exposeHeadRoute: false,
      attachValidation: true,
      async handler(request, reply) {
        if (request.validationError) throw new ProxyError(errorCodes.invalidBody, request.validationError.message);
        const result = await handle(request, reply);
        if (result === reply) return reply;
        return result === undefined ? reply.code(204).send() : reply.type(V2_TYPE).send(JSON.stringify(result));
      },
    });
  };

  add("POST /consumers/:group", { summary: "create a consumer instance", body: consumerBodySchema }, async (request) =>
    createInstance(request, consumers(), gateway),
  );
  add(`DELETE ${INSTANCE_PATH}`, { summary: "delete a consumer instance" }, (request) =>
    consumers().delete(idIn(request)),
  );
  for (const [route, { run, ...described }] of Object.entries(actions)) {
    add(route.replace(" ", ` ${INSTANCE_PATH}`), described, (request, reply) =>
      consumers().use(idIn(request), (consumer, removed) => {
        const { session, work } = request;
        const signal = AbortSignal.any([work.signal, removed]);
        consumer.rewindIfLost();
        return run({ consumer, session, body: request.body as Body, signal, request, reply });
      }),
    );
  }
}

type Handler = (request: FastifyRequest, reply: FastifyReply) => ReturnType<Action["run"]>;

function idIn({ session, params }: FastifyRequest): InstanceId {
  const { group, instance } = params as { group: string; instance: string };
  return { principal: session.caller.principal, group, name: instance };
}

function createInstance(request: FastifyRequest, consumers: Consumers, { settings }: ProxyParts): object {
  const { session, work, headers } = request;
  const body = (request.body ?? {}) as ConsumerBody;
  const group = nameIn(request);
  if (group.trim() === "" || group.length > name.maxLength) {
    throw new ProxyError(
      errorCodes.invalidBody,
      `A group id has 1 to ${name.maxLength} characters.`,
      "INVALID_GROUP_ID",
    );
  }
  const id = {
    principal: session.caller.principal,
    group,
    name: instanceName(body) ?? `rest-consumer-${randomUUID()}`,
  };
  const own = consumerSettings(body);
  consumers.add(id, () => new ConsumerInstance(session, group, own, work.memory.sibling()));
  const isTls = settings.listener.protocol.endsWith("SSL") || headers["x-forwarded-proto"] === "https";
  const origin = headers.host === undefined ? "" : `${isTls ? "https" : "http"}://${headers.host}`;
  const path = `/consumers/${encodeURIComponent(group)}/instances/${encodeURIComponent(id.name)}`;
  return { instance_id: id.name, base_uri: origin + settings.basePath + path };
}

/** @throws KafkaError */
function topicsIn({ topics, topic_pattern: source }: Body, session: Session): Topics {
  if (typeof source === "string") {
    if (topics?.length)
      throw new ProxyError(errorCodes.illegalState, "topics and topic_pattern are mutually exclusive.");
    const pattern = compilePattern(source);
    if (typeof pattern === "string")
      throw new ProxyError(errorCodes.invalidBody, `topic_pattern is invalid: ${pattern}.`);
    return pattern;
  }
  if (!topics) throw new ProxyError(errorCodes.invalidBody, "body must have topics or topic_pattern");
  for (const topic of topics) {
    const problem = topicNameProblem(topic);
    if (problem !== null) throw new ProxyError(errorCodes.invalidBody, problem, "INVALID_TOPIC_EXCEPTION");
    session.require("READ", "TOPIC", topic);
  }
  return [...new Set(topics)];
}

/** @throws KafkaError */
function existing(
  session: Session,
  operation: "READ" | "DESCRIBE",
  partitions: readonly TopicPartition[],
): TopicPartition[] {
  for (const topic of new Set(partitions.map((each) => each.topic))) session.require(operation, "TOPIC", topic);
  return partitions.map(({ topic, partition }) => {
    const image = session.image.topicsByName.get(topic);
    if (image === undefined) throw unknownTopic(topic);
    return requirePartition(image, partition);
  });
}

async function read({ consumer, session, signal, request, reply }: Call): Promise<FastifyReply> {
  const { work, headers } = request;
  const type = acceptedType(headers.accept, consumer.settings.format);
  const { timeout = "-1", max_bytes: bytes = "-1" } = request.query as Record<string, string | undefined>;
  const timeoutMs = timeout === "-1" ? consumer.settings.timeoutMs : Math.min(Number(timeout), limits.timeoutMs);
  const bytesMax = Math.min(Number(bytes) > 0 ? Number(bytes) : Infinity, limits.consumedBytes);
  // A request that its client has given up says nothing about the records before it.
  if (work.signal.aborted) return reply.hijack();
  await consumer.beginRead();
  if (timeout === "-1") await consumer.joined(signal);
  const reading = new ConsumerRead(session, work, consumer, { timeoutMs, bytesMax, signal });
  const records = await reading.run();
  if (work.signal.aborted) return reply.hijack();
  const isSent = new Promise<boolean>((resolve) => {
    reply.raw.once("finish", () => resolve(true));
    work.signal.addEventListener("abort", () => resolve(false));
  });
  const delivery = socketOf(request.raw).watchDelivery();
  reply.type(type).send(records);
  if (await isSent) reading.advance(delivery);
  return reply;
}

/** @throws ProxyError */
function acceptedType(accept: string | undefined, format: string): string {
  const own = mediaTypeOf(format);
  const matching = [own, "*/*", "application/*", ...(format === "binary" ? plainTypes : [])];
  if (!accept || accept.split(",").some((each) => matching.includes(bareType(each)))) return own;
  throw new ProxyError(errorCodes.formatMismatch, `The format of this consumer is ${format}. Send Accept: ${own}.`);
}

/** The body names the last records that were processed: the committed offsets are one higher. */
async function commit({ consumer, session, body, signal, reply }: Call): Promise<FastifyReply> {
  const given = (body as Partial<Body> | undefined)?.offsets ?? null;
  // A mistyped list must not commit everything.
  if (given === null && Object.keys(body ?? {}).length > 0) {
    throw new ProxyError(errorCodes.invalidBody, "body must have offsets, or be empty");
  }
  existing(session, "READ", given ?? []);
  await consumer.joined(signal);
  await consumer.commit(
    given?.map(({ topic, partition, offset, metadata }) => ({
      topic,
      partition,
      offset: offset + 1,
      metadata: metadata ?? "",
    })) ?? null,
  );
  return reply.type(V2_TYPE).send("[]");
}

/** A GET request with a body, which fastify does not read. */
async function committed({ consumer, session, request }: Call): Promise<object> {
  const body = (await readJson(request)) as Body;
  if (!request.validateInput(body, partitionsBody)) {
    throw new ProxyError(errorCodes.invalidBody, "body must have partitions, each with a topic and a partition");
  }
  return { offsets: await consumer.committed(existing(session, "DESCRIBE", body.partitions)) };
}

/** An empty list stands for all assigned partitions. */
async function seekTo(time: number, { consumer, session, body, signal }: Call): Promise<void> {
  await consumer.joined(signal);
  consumer.followTopicIds();
  const given = body.partitions.map((each) => consumer.requireAssigned(each));
  const partitions = given.length > 0 ? given : [...consumer.partitions.values()];
  const offsets = await listOffsets(session, partitions, time, consumer.settings.isCommitted);
  consumer.seek(partitions.map((each) => ({ ...each, offset: offsets.require(each) })));
}
