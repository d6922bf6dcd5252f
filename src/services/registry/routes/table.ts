/** The routes of Confluent Schema Registry's API. Their handlers are loaded at the first request. */
import type { FastifyInstance } from "fastify";
import { type Right, requireRight } from "../access.ts";
import type { HandlerName } from "./serve.ts";
import { subjectIn } from "./urls.ts";

export interface Route {
  readonly handler: HandlerName;
  readonly summary: string;
  readonly query?: readonly string[];
  readonly body?: readonly string[];
  /** On the subject in the path, or on the global settings. Without it the handler checks or filters. */
  readonly right?: Right;
}

const page = ["offset", "limit"];
const schemaBody = ["schema", "schemaType", "references", "metadata", "ruleSet"];
const configBody = [
  "compatibility",
  "compatibilityPolicy",
  "compatibilityGroup",
  "normalize",
  "alias",
  "defaultMetadata",
  "overrideMetadata",
  "defaultRuleSet",
  "overrideRuleSet",
];
const version = "/subjects/:subject/versions/:version";

function settingsRoutes(path: string, whose: string): Record<string, Route> {
  const query = path === "" ? [] : ["defaultToGlobal"];
  return {
    [`GET /config${path}`]: {
      handler: "config",
      summary: `${whose} config`,
      query: query.length === 0 ? [] : [...query, "ownOnly"],
      right: "read",
    },
    [`PUT /config${path}`]: {
      handler: "setConfig",
      summary: "Change the config",
      body: configBody,
      right: "configure",
    },
    [`DELETE /config${path}`]: { handler: "deleteConfig", summary: "Remove the config", right: "configure" },
    [`GET /mode${path}`]: { handler: "mode", summary: `${whose} mode`, query, right: "read" },
    [`PUT /mode${path}`]: {
      handler: "setMode",
      summary: "Set the mode",
      query: ["force"],
      body: ["mode"],
      right: "configure",
    },
    [`DELETE /mode${path}`]: {
      handler: "deleteMode",
      summary: "Remove the mode",
      query: ["recursive"],
      right: "configure",
    },
  };
}

const compatibility = {
  handler: "compatibility",
  query: ["normalize", "verbose"],
  body: schemaBody,
  right: "read",
} as const;

const routes: Readonly<Record<string, Route>> = {
  "GET /subjects": {
    handler: "subjects",
    summary: "The subjects",
    query: ["subjectPrefix", "deleted", "deletedOnly", ...page],
  },
  "POST /subjects/:subject": {
    handler: "lookUp",
    summary: "The version that has a schema",
    query: ["normalize", "deleted", "format"],
    body: schemaBody,
    right: "read",
  },
  "DELETE /subjects/:subject": {
    handler: "deleteSubject",
    summary: "Delete a subject",
    query: ["permanent", "force"],
    right: "delete",
  },
  "GET /subjects/:subject/metadata": {
    handler: "withMetadata",
    summary: "The latest version with these metadata properties",
    query: ["key", "value", "deleted", "format"],
    right: "read",
  },
  "GET /subjects/:subject/usage": {
    handler: "subjectUsage",
    summary: "The topics whose records use each version",
    right: "read",
  },
  "GET /subjects/:subject/versions": {
    handler: "versions",
    summary: "A subject's versions",
    query: ["deleted", "deletedOnly", "deletedAsNegative", ...page],
    right: "read",
  },
  "POST /subjects/:subject/versions": {
    handler: "register",
    summary: "Register a schema",
    query: ["normalize", "format"],
    body: [...schemaBody, "id", "version"],
    right: "register",
  },
  [`GET ${version}`]: { handler: "version", summary: "A version", query: ["deleted", "format", "referenceFormat"] },
  [`DELETE ${version}`]: {
    handler: "deleteVersion",
    summary: "Delete a version",
    query: ["permanent", "force"],
    right: "delete",
  },
  [`GET ${version}/schema`]: { handler: "versionText", summary: "A version's text", query: ["deleted", "format"] },
  [`GET ${version}/referencedby`]: {
    handler: "referrers",
    summary: "The ids of the schemas that refer to a version",
    query: ["deleted", ...page],
    right: "read",
  },
  "GET /schemas": {
    handler: "schemas",
    summary: "The versions of all subjects",
    query: ["subjectPrefix", "deleted", "latestOnly", "aliases", "ruleType", ...page],
  },
  "GET /schemas/types": { handler: "types", summary: "The schema formats" },
  "GET /schemas/usage": { handler: "topicUsage", summary: "The schemas that a topic's records use", query: ["topic"] },
  "GET /schemas/ids/:id": {
    handler: "byId",
    summary: "A schema",
    query: ["subject", "format", "referenceFormat", "fetchMaxId"],
  },
  "GET /schemas/ids/:id/schema": { handler: "textById", summary: "A schema's text", query: ["subject", "format"] },
  "GET /schemas/ids/:id/subjects": {
    handler: "subjectsOfId",
    summary: "A schema's subjects",
    query: ["subject", "deleted", ...page],
  },
  "GET /schemas/ids/:id/versions": {
    handler: "versionsOfId",
    summary: "A schema's subjects and versions",
    query: ["subject", "deleted", ...page],
  },
  "GET /schemas/guids/:guid": { handler: "byGuid", summary: "A schema", query: ["format"] },
  "GET /schemas/guids/:guid/ids": { handler: "idsOfGuid", summary: "A schema's id in each context" },
  "POST /compatibility/subjects/:subject/versions": {
    ...compatibility,
    summary: "Whether a schema could be registered",
  },
  [`POST /compatibility${version}`]: { ...compatibility, summary: "Whether a schema is compatible with a version" },
  ...settingsRoutes("", "The global"),
  ...settingsRoutes("/:subject", "A subject's or context's"),
  "GET /contexts": { handler: "contexts", summary: "The contexts", query: ["contextPrefix", ...page] },
  "DELETE /contexts/:context": { handler: "deleteContext", summary: "Delete an empty context" },
  "GET /associations/resources/:namespace/:name": {
    handler: "associations",
    summary: "An empty list, which current clients ask for",
  },
  "GET /v1/metadata/id": { handler: "clusterId", summary: "The cluster's id" },
  "GET /v1/metadata/version": { handler: "serverVersion", summary: "The server's version" },
};

const members = (names: readonly string[]): object => ({
  properties: Object.fromEntries(names.map((name) => [name, {}])),
});

/** The handlers validate for themselves, because their errors have Confluent's codes. */
export async function registryRoutes(app: FastifyInstance): Promise<void> {
  app.setValidatorCompiler(() => () => true);
  for (const [key, route] of Object.entries(routes)) {
    const [method, url] = key.split(" ") as [string, string];
    const { summary, query = [], body, right } = route;
    app.route({
      method,
      url,
      config:
        right === undefined ? {} : { authorize: (request) => requireRight(request.session, right, subjectIn(request)) },
      schema: {
        hide: true,
        summary: `Schema registry: ${summary}`,
        querystring: members(query),
        ...(body && { body: members(body) }),
      },
      handler: async (request, reply) => (await import("./serve.ts")).serve(route, request, reply),
    });
  }
}
