/** Declares a route of api-types.ts with its JSON schemas, and the parts that the resources share. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { compareText } from "../../../../base/compare-text.ts";
import { limits } from "../../../common/http/limits.ts";
import type { OriginCheck } from "../../../common/http/origin.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import type { Page, PageQuery, Routes } from "../api-types.ts";
import type { Session } from "../kafka/session.ts";
import type { GatewayParts } from "../listener.ts";
import type { HistoryReader } from "../monitor/history-reader.ts";
import type { ProduceResults } from "../records/produce-results.ts";
import { nameIn } from "../requests/parameters.ts";
import { integer, name, object, type Schema, type Schemas, text } from "../requests/schemas.ts";
import type { Authenticator } from "../server/authentication.ts";
import { errorResponse, responses } from "./responses.ts";

declare module "fastify" {
  interface FastifyInstance {
    /** `HttpSettings.basePath` */
    basePath: string;
    authenticator: Authenticator;
    checkOrigin: OriginCheck;
  }
  interface FastifyRequest {
    session: Session;
    work: RequestWork;
    /** Whether the caller's credentials have run out since the request began. */
    hasExpired: () => boolean;
    /** The caller has a session of the console. */
    isSignedIn: boolean;
    /** That session began with a password. */
    hasPassword: boolean;
    isFromDirectory: boolean;
    /** Of the session's provider, which may be more than the session has the names of. */
    groupCount: number | undefined;
    /** Set by the route that produces, for the audit log. */
    produced: ProduceResults | undefined;
  }
  interface FastifyContextConfig {
    /** Served without authentication, and before the node is ready. */
    isPublic?: boolean;
    /** Runs before the body is read. Every route with a body has one. @throws KafkaError */
    authorize?: (request: FastifyRequest) => void;
    /** Describes a body that the handler gets as bytes, and validates record by record. */
    recordsBody?: Schema;
    /** The handler reads a chunked body itself, as it arrives. */
    readsStream?: boolean;
    /** The handler keeps to the time slices. Any other handler gets a turn of the event loop to itself. */
    isSliced?: boolean;
  }
}

export interface Gateway extends GatewayParts {
  readonly history: HistoryReader;
  /** Unwinds when the listener has closed. */
  readonly cleanup: AsyncDisposableStack;
}

export type Resource = (app: FastifyInstance, gateway: Gateway) => Promise<void>;

export const pageQuery = { offset: integer(0), limit: integer(1, limits.pageItems) };
export const searchQuery = { ...pageQuery, search: text };
export const idQuery = {
  id: { ...name, description: 'Replaces the name in the path, where "." and ".." cannot stand.' },
};

interface Call<Route> {
  readonly session: Session;
  /** The topic, group or transactional id in the path. */
  readonly name: string;
  readonly query: Route extends { query: infer Query } ? Query : unknown;
  readonly body: Route extends { body: infer Body } ? Body : unknown;
  readonly work: RequestWork;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

interface Description {
  readonly summary: string;
  readonly query?: Schemas;
  readonly requiredQuery?: readonly string[];
  readonly body?: Schema;
  readonly recordsBody?: Schema;
  readonly isSliced?: boolean;
  /** The least that a caller needs for its body to be read; the Kafka API still decides. @throws KafkaError */
  readonly authorize?: (session: Session, name: string) => void;
  readonly status?: 201 | 204;
}

const errorBody = {
  description: "An error, with Kafka's name for it",
  ...errorResponse.json,
};

export function route<Key extends keyof Routes>(
  app: FastifyInstance,
  key: Key,
  { summary, query = {}, requiredQuery, body, status, authorize, ...config }: Description,
  handle: (call: Call<Routes[Key]>) => Promise<Routes[Key]["response"] | FastifyReply>,
): void {
  const [method, url] = key.split(" ") as [string, string];
  const parameter = /:(\w+)/.exec(url)?.[1];
  app.route({
    method,
    url,
    config: { ...config, ...(authorize && { authorize: (request) => authorize(request.session, nameIn(request)) }) },
    schema: {
      summary,
      tags: [url.split("/")[3] as string],
      querystring: object(query, requiredQuery),
      ...(parameter !== undefined && { params: object({ [parameter]: name }, [parameter]) }),
      ...(body !== undefined && { body }),
      response: {
        [status ?? 200]: { description: summary, ...responses[key].json },
        "4xx": errorBody,
        "5xx": errorBody,
      },
    },
    serializerCompiler: () => (data) => JSON.stringify(data),
    preValidation: async (request) => coerce(request.query as Record<string, unknown>, query),
    handler: async (request, reply) => {
      const { session, work } = request;
      const call = { session, work, name: nameIn(request), query: request.query, body: request.body, request, reply };
      reply.code(status ?? 200);
      return handle(call as Call<Routes[Key]>);
    },
  });
}

/** Only query strings are coerced: in a body, the validator would turn a null partition into partition 0. */
function coerce(query: Record<string, unknown>, schemas: Schemas): void {
  for (const [key, { type }] of Object.entries(schemas)) {
    const value = query[key];
    if (type === "integer" && /^-?\d+$/.test(String(value))) query[key] = Number(value);
    if (type === "boolean" && (value === "true" || value === "false")) query[key] = value === "true";
  }
}

/** Searches and sorts by name, if the items have one. */
export function pageOf<Item>(items: readonly Item[], query: PageQuery, nameOf?: (item: Item) => string): Page<Item> {
  const { search = "", offset = 0, limit = 100 } = query;
  const wanted = search.toLowerCase();
  const matching =
    nameOf === undefined
      ? items
      : items
          .filter((item) => nameOf(item).toLowerCase().includes(wanted))
          .sort((a, b) => compareText(nameOf(a), nameOf(b)));
  return { items: matching.slice(offset, offset + limit), total: matching.length };
}

/** Kafka writes an unknown figure as -1. */
export const known = (value: number): number | null => (value < 0 ? null : value);
