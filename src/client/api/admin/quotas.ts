/** The admin client's methods for client quotas. */
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { DescribeClientQuotas, type EntityData } from "../../../../protocol/generated/describe-client-quotas.ts";
import { check } from "../../errors.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { expect, is } from "../options.ts";
import type { QuotaEntity } from "../types/admin.ts";
import { askResponsive } from "./cluster.ts";
import type { AdminMethods } from "./method.ts";

const entityTypes = new Map([
  ["user", "user"],
  ["clientId", "client-id"],
  ["ip", "ip"],
]);
const entityFields = new Map([...entityTypes].map(([field, type]) => [type, field]));
const matchTypes = { exact: 0, default: 1 } as const;

/** An unknown or undefined field is an error, because without it the quota would apply to other clients. */
function componentsOf(entity: QuotaEntity): EntityData[] {
  return Object.entries(entity).map(([field, name]: [string, string | null]) => {
    const entityType = entityTypes.get(field);
    if (entityType === undefined)
      throw new KafkaJSNonRetriableError(`Unknown field ${field} of a quota's entity: use user, clientId or ip.`);
    return { entityType, entityName: name === null ? null : expect(`${field} of a quota's entity`, name, is.string) };
  });
}

export const quotaMethods = {
  async describeClientQuotas({ client, checked }, given = {}) {
    const { entity = {}, strict = false } = checked("describeClientQuotas", given, {
      entity: is.object,
      strict: is.boolean,
    });
    const components = componentsOf(entity).map(({ entityType, entityName: match }) => ({
      entityType,
      match,
      matchType: match === null ? matchTypes.default : matchTypes.exact,
    }));
    const response = await askResponsive(client, DescribeClientQuotas, { components, strict });
    check(response);
    return (response.entries ?? []).map((entry) => ({
      entity: Object.fromEntries(
        entry.entity.map(({ entityType, entityName }) => [entityFields.get(entityType) ?? entityType, entityName]),
      ),
      values: Object.fromEntries(entry.values.map(({ key, value }) => [key, value])),
    }));
  },

  async alterClientQuotas({ client, checked }, given) {
    const { quotas, validateOnly = false } = checked(
      "alterClientQuotas",
      given,
      { quotas: is.array, validateOnly: is.boolean },
      "quotas",
    );
    const entries = quotas.map((quota) => {
      const { entity, values } = checked(
        "a quota",
        quota,
        { entity: is.object, values: is.object },
        "entity",
        "values",
      );
      const ops = Object.entries(values).map(([key, value]) => ({
        key,
        value: value === null ? 0 : expect(`value of ${key}`, value, is.number),
        remove: value === null,
      }));
      return { entity: componentsOf(entity), ops };
    });
    (await askResponsive(client, AlterClientQuotas, { entries, validateOnly })).entries.forEach(check);
  },
} satisfies Partial<AdminMethods>;
