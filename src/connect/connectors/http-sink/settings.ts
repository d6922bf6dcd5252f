/** The settings of the HTTP sink, under the names of Confluent's. */
import type { ConfigOf } from "../../api/settings.ts";

const TIMER_MS_MAX = 2 ** 31 - 1;

export const settings = {
  "http.api.url": {
    type: "string",
    doc: `The URL. Its path and query may contain \${topic}, \${key} and \${FIELD} of the record's value.`,
  },
  "request.method": { type: "string", default: "POST", oneOf: ["POST", "PUT", "PATCH"], doc: "The HTTP method." },
  headers: { type: "password", default: "", doc: "NAME:VALUE pairs. A value may contain the URL's placeholders." },
  "header.separator": { type: "string", default: "|", doc: "What separates the pairs of headers." },
  "request.body.format": {
    type: "string",
    default: "string",
    oneOf: ["string", "json"],
    doc: "With string, text and bytes are sent as they are, and other values as JSON. With json, every value is JSON.",
  },
  "batch.max.size": { type: "int", default: 1, min: 1, doc: "The most records in one request." },
  "batch.max.bytes": { type: "int", default: 1 << 20, min: 1, doc: "A larger record is sent alone." },
  "batch.json.as.array": { type: "boolean", default: true, doc: "Whether the json format sends an array." },
  "batch.prefix": { type: "string", default: "", doc: "The text before a batch's records." },
  "batch.suffix": { type: "string", default: "", doc: "The text after them." },
  "batch.separator": { type: "string", default: ",", doc: "The text between them; \\n is a line break." },
  "behavior.on.null.values": {
    type: "string",
    default: null,
    oneOf: ["ignore", "log", "delete", "fail"],
    doc: "What a tombstone does. With delete, it sends a DELETE request. Unless it is set, it pauses its partition.",
  },
  "behavior.on.error": {
    type: "string",
    default: "fail",
    oneOf: ["fail", "log", "ignore"],
    doc: "With fail, a rejected record pauses its partition, or errors.tolerance=all skips it. The others drop whatever cannot be sent.",
  },
  "max.retries": {
    type: "int",
    default: 10,
    min: 0,
    doc: "Retries of one request. An outage fails the task only if this or retry.on.status.codes is written.",
  },
  "retry.backoff.ms": { type: "int", default: 3000, min: 0, doc: "The pause before the first retry. It doubles." },
  "retry.backoff.max.ms": { type: "int", default: 60_000, min: 0, doc: "The longest pause, also for Retry-After." },
  "retry.on.status.codes": {
    type: "list",
    default: ["408", "429", "500-"],
    doc: "The status codes and ranges, such as 500-504 or 500-, that are retried.",
  },
  "http.request.timeout.ms": { type: "int", default: 30_000, min: 1, max: TIMER_MS_MAX, doc: "For a whole request." },
  "auth.type": { type: "string", default: "NONE", oneOf: ["NONE", "BASIC", "OAUTH2"], doc: "The authentication." },
  "connection.user": { type: "string", default: "", doc: "The user for BASIC." },
  "connection.password": { type: "password", default: "", doc: "The password for BASIC." },
  "oauth2.token.url": { type: "string", default: "", doc: "The token endpoint for the client credentials grant." },
  "oauth2.client.id": { type: "string", default: "", doc: "The client's id." },
  "oauth2.client.secret": { type: "password", default: "", doc: "The client's secret." },
  "oauth2.client.scope": { type: "string", default: "", doc: "The scope to request." },
  "oauth2.client.auth.mode": {
    type: "string",
    default: "header",
    oneOf: ["header", "url"],
    doc: "Whether the id and secret are in the Authorization header, or in the URL-encoded body.",
  },
  "oauth2.token.property": { type: "string", default: "access_token", doc: "The token's field in the response." },
  "https.ssl.truststore.location": {
    type: "string",
    default: null,
    isPath: true,
    doc: "A PEM file of the CAs to trust, instead of the default ones.",
  },
} as const;

export type HttpConfig = ConfigOf<typeof settings>;

export const UNSUPPORTED = {
  "regex.patterns": [],
  "regex.replacements": [],
  "batch.key.pattern": [],
  "reporter.result.topic.name": [],
  "reporter.error.topic.name": [],
  "http.proxy.host": [],
  "https.ssl.truststore.type": ["PEM"],
  "https.ssl.truststore.certificates": [],
  "https.ssl.keystore.": [],
  "https.ssl.enabled.protocols": ["TLSv1.2,TLSv1.3"],
  "https.ssl.cipher.suites": [],
  "oauth2.jwt.enabled": ["false"],
  "oauth2.client.headers": [],
  "sensitive.headers": [],
};
