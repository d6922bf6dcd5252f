/** The settings that the worker reads from every connector's config, with Apache's names and defaults. */
import type { ConfigOf, Settings } from "../../api/settings.ts";

export const commonSettings = {
  name: { type: "string", doc: "The name of the connector, unique in the cluster." },
  "connector.class": { type: "string", doc: "The class name or alias of the connector." },
  "tasks.max": { type: "int", default: 1, min: 1, max: 1_000, doc: "The most tasks that the connector may have." },
  "tasks.max.enforce": { type: "boolean", default: true, doc: "Whether more tasks than tasks.max are an error." },
  "key.converter": { type: "string", default: null, doc: "The converter of keys, instead of the worker's." },
  "value.converter": { type: "string", default: null, doc: "The converter of values, instead of the worker's." },
  "header.converter": { type: "string", default: null, doc: "The converter of headers, instead of the worker's." },
  transforms: { type: "list", default: [], doc: "The aliases of the transformations, in the order that they apply." },
  predicates: { type: "list", default: [], doc: "The aliases of the predicates that transformations use." },
  "config.action.reload": {
    type: "string",
    default: "restart",
    oneOf: ["none", "restart"],
    doc: "Has no effect: the values of the File, Directory and EnvVar providers do not expire.",
  },
} as const satisfies Settings;

export const errorSettings = {
  "errors.retry.timeout": {
    type: "long",
    default: -1,
    min: -1,
    doc: "How long a task waits for a cause that can pass, such as an outage of the registry, in ms. -1 is forever.",
  },
  "errors.retry.delay.max.ms": { type: "long", default: 60_000, min: 0, doc: "The longest wait between attempts." },
  "errors.tolerance": {
    type: "string",
    default: "none",
    oneOf: ["none", "all"],
    doc: "With none, a bad record fails the task. With all, it is skipped.",
  },
  "errors.log.enable": { type: "boolean", default: false, doc: "Whether to log each bad record's error." },
  "errors.log.include.messages": {
    type: "boolean",
    default: false,
    doc: "Whether that log line has the position of a sink record, or the content of a source record.",
  },
} as const satisfies Settings;

export const sinkSettings = {
  topics: { type: "list", default: [], doc: "The topics to read." },
  "topics.regex": {
    type: "string",
    default: "",
    doc: "A regular expression for the topics to read, instead of topics.",
  },
} as const satisfies Settings;

export const deadLetterSettings = {
  "errors.deadletterqueue.topic.name": { type: "string", default: "", doc: "The topic that receives bad records." },
  "errors.deadletterqueue.topic.replication.factor": {
    type: "int",
    default: 3,
    min: -1,
    max: 32_767,
    doc: "The replication factor with which that topic is created.",
  },
  "errors.deadletterqueue.context.headers.enable": {
    type: "boolean",
    default: false,
    doc: "Whether a dead letter has headers, named __connect.errors.*, with its origin and its error.",
  },
} as const satisfies Settings;

export const sourceSettings = {
  "exactly.once.support": {
    type: "string",
    default: "requested",
    oneOf: ["requested", "required"],
    doc: "With required, the connector is rejected unless both it and the worker support exactly-once.",
  },
  "transaction.boundary": {
    type: "string",
    default: "poll",
    oneOf: ["poll", "interval", "connector"],
    doc: "An exactly-once source commits after each poll, or at an interval. The value connector is rejected.",
  },
  "transaction.boundary.interval.ms": {
    type: "long",
    default: null,
    min: 0,
    doc: "That interval. The default is the worker's offset.flush.interval.ms.",
  },
  "offsets.storage.topic": { type: "string", default: null, doc: "Only the worker's offset topic is supported." },
} as const satisfies Settings;

export type ErrorConfig = ConfigOf<typeof errorSettings>;
export type DeadLetterConfig = ConfigOf<typeof deadLetterSettings>;
