/** Records the routes that change something or move records. By default, any method but GET is a change. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { settingText } from "../../../broker/apis/security/changes.ts";
import { actorOf } from "../../../broker/security/acl/access-log.ts";
import { OK, type Outcome } from "../../../common/audit/event.ts";
import { verbOfRoute } from "../../../common/audit/verbs.ts";
import { expectedFailure } from "../../../common/http/errors.ts";
import { readsMasked } from "../../masking/views.ts";
import type { ProduceResults } from "../records/produce-results.ts";
import { nameIn } from "../requests/parameters.ts";
import { isProxyUrl } from "../rest-proxy/urls.ts";

/** Questions that have a body. */
const NO_CHANGE = /^POST (\/compatibility\/.*|\/subjects\/:subject|.*\/validate)$/;
/** What the console says that a read or a write is for. */
const PURPOSES: readonly unknown[] = ["export", "import", "replay"];

/** The members of a query or body that can hold neither a secret nor a record's content. */
const SHOWN =
  `principal operation permission host preset prefix patternType partitions replicationFactor count mechanism to
  value topic partition beforeOffset beforeTimestamp topics groups throttle scope force permanent truncate values
  compatibility mode schemaType`.split(/\s+/);

/** By the first segment of the path. */
const resourceTypes: Readonly<Record<string, string>> = { config: "subject", mode: "subject", balance: "cluster" };

/**
 * REST Proxy's routes that produce and consume. They carry the traffic of programs, which is not audited on any
 * interface, so they do not take the session of a person.
 */
export const isProxyTraffic = (method: string, url: string): boolean =>
  isProxyUrl(url) && (url.startsWith("/consumers") || (method !== "GET" && method !== "HEAD"));

function kindOf(method: string, url: string): "change" | "read" | "write" | null {
  if (isProxyTraffic(method, url)) return null;
  const action = `${method} ${url}`;
  const verb = verbOfRoute(action);
  if (verb === "Fetch" || verb === "DescribeSchemaUsage") return "read";
  if (verb === "Produce") return "write";
  return /^(GET|HEAD|OPTIONS) /.test(action) || NO_CHANGE.test(action) ? null : "change";
}

/** Around the handler, which goes on when its client has gone. */
export function auditRoutes(app: FastifyInstance): void {
  app.addHook("onRoute", (route) => {
    const action = `${route.method} ${route.url}`;
    const kind = route.config?.isPublic ? null : kindOf(String(route.method), route.url);
    if (kind === null) return;
    const { handler, schema } = route;
    // The registry ignores members that it does not know.
    const canPreview = "dryRun" in ((schema?.body as { readonly properties?: object } | undefined)?.properties ?? {});
    route.handler = async function (request, reply) {
      if (kind === "read") {
        recordRead(request, action);
        return handler.call(this, request, reply);
      }
      const { services, caller } = request.session;
      const record = (result: string): void => {
        if (canPreview && membersOf(request).dryRun === true) return;
        if (kind === "write") recordWrite(request, action, result);
        else services.audit?.changed(actorOf(caller), action, [{ ...changeIn(request, route.url), result }]);
      };
      try {
        const response = await handler.call(this, request, reply);
        record(reply.statusCode < 400 ? OK : `HTTP ${reply.statusCode}`);
        return response;
      } catch (failure) {
        record(expectedFailure(failure)?.error ?? "UNKNOWN_SERVER_ERROR");
        throw failure;
      }
    };
  });
}

/** At its start, because a tail may last for hours. The authorizer records a read that it denies. */
function recordRead(request: FastifyRequest, action: string): void {
  const { session, headers, query, params } = request;
  if (!session.services.audit?.queue) return;
  const resourceType = "subject" in (params as object) ? "subject" : "topic";
  const resource = nameIn(request) || String((query as { readonly topic?: unknown }).topic ?? "");
  const isMasked = verbOfRoute(action) === "Fetch" && readsMasked(session, resource);
  if (resourceType === "topic" && !isMasked && !session.may("READ", "TOPIC", resource)) return;
  const purpose = purposeOf(request) ?? (headers.accept?.includes("text/event-stream") ? "tail" : undefined);
  const details = [isMasked && "masked", purpose].filter(Boolean).join(", ") || undefined;
  const read = { category: "read", action, resourceType, resource, details, result: OK } as const;
  session.services.audit.noted({ ...actorOf(session.caller), ...read });
}

/** Each request of a person has its own event, with the offsets. Those of a program are summed up. */
function recordWrite(request: FastifyRequest, action: string, result: string): void {
  const { session, headers, isSignedIn, produced } = request;
  const { audit } = session.services;
  const outcome = { resourceType: "topic", resource: nameIn(request), result };
  if (!isSignedIn && headers.origin === undefined) {
    if (audit?.queue) audit.noted({ ...actorOf(session.caller), category: "change", action, ...outcome });
    return;
  }
  const details = [purposeOf(request), produced && storedIn(produced)].filter(Boolean).join(", ") || undefined;
  // A request that failed half-way has changed the topic all the same.
  const hasWritten = (produced?.writtenCount ?? 0) > 0;
  audit?.changed(actorOf(session.caller), action, [{ ...outcome, details, result: hasWritten ? OK : result }]);
}

function storedIn(results: ProduceResults): string {
  const spans = new Map<number, [first: number, last: number]>();
  for (let index = 0; index < results.count; index++) {
    const result = results.at(index);
    if ("offset" in result) spans.getOrInsert(result.partition, [result.offset, result.offset])[1] = result.offset;
  }
  const places = [...spans].map(
    ([partition, [first, last]]) => `partition ${partition} at ${first}${last === first ? "" : `-${last}`}`,
  );
  return [`${results.writtenCount} of ${results.count} records`, ...places].join(", ");
}

function purposeOf({ headers: { "odradek-purpose": purpose } }: FastifyRequest): string | undefined {
  return PURPOSES.includes(purpose) ? String(purpose) : undefined;
}

function membersOf({ query, body }: FastifyRequest): Record<string, unknown> {
  const isPlain = typeof body === "object" && body !== null && Object.getPrototypeOf(body) !== Buffer.prototype;
  return { ...(query as object), ...(isPlain ? body : {}) };
}

function changeIn(request: FastifyRequest, url: string): Omit<Outcome, "result"> {
  const members = membersOf(request);
  const section = url.replace(/^\/(api\/v1\/)?/, "").split("/")[0] as string;
  const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));
  const isSettings = url.endsWith("/settings");
  const settings = Object.entries((isSettings ? request.body : members.settings) ?? {});
  const shown = SHOWN.filter((name) => members[name] !== undefined && (!isSettings || name === "scope"));
  const version = (request.params as { readonly version?: string }).version;
  const details = [
    ...(version === undefined ? [] : [`version=${version}`]),
    ...shown.map((name) => `${name}=${textOf(members[name])}`),
    ...settings.map(([name, value]) => settingText({ name, value })),
  ];
  const { name, entity, resourceType, resourceName } = members;
  const inBody = resourceName === undefined ? (name ?? entity ?? "") : `${resourceType}:${resourceName}`;
  return {
    resourceType: resourceTypes[section] ?? section.replace(/s$/, ""),
    resource: nameIn(request) || textOf(inBody),
    details: details.join(", ") || undefined,
  };
}
