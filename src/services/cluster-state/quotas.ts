/** Client quotas. An entry has all quotas of one entity. */
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { type ClientQuota, readQuotas } from "../../client/admin/quotas.ts";
import { check } from "../../client/errors.ts";
import { chunks, entryOf, type WritableKind } from "./entries.ts";

export const quotaKind: WritableKind<ClientQuota> = {
  name: "quota",
  idOf: ({ entity }) =>
    entity
      .map((each) => `${each.entityType}=${JSON.stringify(each.entityName)}`)
      .sort()
      .join(" "),
  textOf: ({ entity }) => entity.map((each) => `${each.entityType} ${each.entityName ?? "<default>"}`).join(", "),
  contentOf: ({ values }) =>
    values
      .map(({ key, value }) => `${key}=${value}`)
      .sort()
      .join(),
  read: readQuotas,
  async apply(send, changes) {
    for (const some of chunks(changes)) {
      const entries = some.map((change) => {
        const ops = new Map(change.own?.values.map((each) => [each.key, { ...each, remove: true }]));
        for (const each of change.wanted?.values ?? []) ops.set(each.key, { ...each, remove: false });
        return { entity: entryOf(change).entity, ops: [...ops.values()] };
      });
      (await send(AlterClientQuotas, { entries, validateOnly: false })).entries.forEach(check);
    }
  },
};
