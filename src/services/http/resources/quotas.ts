/** /api/v1/quotas: the quotas of users, client ids and addresses. */
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { DescribeClientQuotas } from "../../../../protocol/generated/describe-client-quotas.ts";
import { checked, HttpError } from "../../../common/http/errors.ts";
import type { Quota, QuotaChange, QuotaEntity } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";
import { matchableEntity } from "../requests/matchable.ts";
import { name, object } from "../requests/schemas.ts";
import { pageOf, type Resource, route, searchQuery } from "./route.ts";

const entityTypes = { user: "user", clientId: "client-id", ip: "ip" } as const;
const parts = Object.keys(entityTypes) as (keyof QuotaEntity)[];
const entityName = { ...name, type: ["string", "null"] };

const limits = {
  type: "object",
  minProperties: 1,
  maxProperties: 10,
  propertyNames: name,
  additionalProperties: { type: ["number", "null"] },
} as const;

const change = {
  summary: "Set the quotas of a user, client id or address; null removes one. Refused if one is not as in expected",
  body: object(
    {
      entity: { ...object({ user: entityName, clientId: entityName, ip: entityName }), minProperties: 1 },
      values: limits,
      expected: limits,
    },
    ["entity", "values"],
  ),
  authorize: (session: Session) => session.require("ALTER_CONFIGS", "CLUSTER"),
  status: 204,
} as const;

export const quotas: Resource = async (app) => {
  route(app, "GET /api/v1/quotas", { summary: "List quotas", query: searchQuery }, async ({ session, query }) =>
    pageOf(await describe(session), query, ({ entity }) =>
      Object.values(entity)
        .map((each) => each ?? "default")
        .join(" "),
    ),
  );

  route(app, "PATCH /api/v1/quotas", change, async ({ session, body }) => {
    const isRemoval = Object.values(body.values).every((value) => value === null);
    const chosen = isRemoval || (await quotaOf(session, body.entity)) ? body.entity : matchableEntity(body.entity);
    if (body.expected !== undefined) checkExpected(body.expected, await quotaOf(session, chosen));
    const entity = componentsOf(chosen);
    const ops = Object.entries(body.values).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null }));
    checked(
      (await session.client.sendToAny(AlterClientQuotas, { entries: [{ entity, ops }], validateOnly: false }))
        .entries[0],
    );
    return null;
  });
};

function componentsOf(entity: QuotaEntity): { entityType: string; entityName: string | null }[] {
  return parts.flatMap((part) => {
    const entityName = entity[part];
    return entityName === undefined ? [] : { entityType: entityTypes[part], entityName };
  });
}

/** A caller that may not describe quotas has not chosen the entity from their list. */
async function quotaOf(session: Session, wanted: QuotaEntity): Promise<Quota | undefined> {
  if (!session.may("DESCRIBE_CONFIGS", "CLUSTER")) return undefined;
  return (await describe(session)).find(({ entity }) => parts.every((part) => entity[part] === wanted[part]));
}

function checkExpected(expected: QuotaChange["values"], quota: Quota | undefined): void {
  for (const [key, value] of Object.entries(expected)) {
    const current = quota?.values[key] ?? null;
    if (current === value) continue;
    const message = `${key} is ${current ?? "not set"} now. Nothing was saved: edit the quota as it is now.`;
    throw new HttpError(409, "INVALID_UPDATE_VERSION", message);
  }
}

async function describe(session: Session): Promise<Quota[]> {
  const { entries } = checked(await session.client.sendToAny(DescribeClientQuotas, { components: [], strict: false }));
  return (entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(
      parts.flatMap((part) =>
        entity.filter((each) => each.entityType === entityTypes[part]).map((each) => [part, each.entityName]),
      ),
    ),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}
