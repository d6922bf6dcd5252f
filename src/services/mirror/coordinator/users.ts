/**
 * Copies SCRAM users and client quotas. An entry that equals the source's counts as a copy, and is changed and removed
 * with it. One that this cluster has in another form is its own, and stays.
 */
import { messageOf } from "../../../../base/message-of.ts";
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { AlterUserScramCredentials } from "../../../../protocol/generated/alter-user-scram-credentials.ts";
import { type ClientQuota, readQuotas } from "../../../client/admin/quotas.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { readScramKeys, type ScramKeys, scramKeysOf, upsertionOf } from "../../../client/network/scram-keys.ts";
import { askController, firstNames, type MirrorContext, policyViolation, waitFor } from "../context.ts";
import { row } from "../state.ts";
import { chunks } from "./acls.ts";
import type { Mirror } from "./mirror.ts";

const PUBLISHED_MS = 15_000;

/** `wanted` is undefined for a removal, and `own` for a creation. */
interface EntryChange<Entry> {
  readonly own: Entry | undefined;
  readonly wanted: Entry | undefined;
}

interface EntryKind<Entry> {
  readonly row: "user" | "quota";
  idOf(entry: Entry): string;
  /** What two entries are compared by. Default: the fingerprint. */
  contentOf?(entry: Entry): string;
  /** It is stored in a topic, so it must give nothing away. */
  fingerprintOf(entry: Entry): string;
  readOwn(context: MirrorContext): Promise<readonly Entry[]>;
  apply(context: MirrorContext, changes: readonly EntryChange<Entry>[]): Promise<void>;
}

async function follow<Entry>(mirror: Mirror, kind: EntryKind<Entry>, onSource: readonly Entry[]): Promise<void> {
  const { context, name } = mirror;
  const byId = (entries: readonly Entry[]) => new Map(entries.map((entry) => [kind.idOf(entry), entry]));
  const printOf = (entry: Entry | undefined) => (entry === undefined ? undefined : kind.fingerprintOf(entry));
  const contentOf = (entry: Entry | undefined) => (entry && kind.contentOf?.(entry)) ?? printOf(entry);
  const [theirs, ours] = [byId(onSource), byId(await kind.readOwn(context))];
  const copied = context.state.all(kind.row, name);
  const ids = [...new Set([...theirs.keys(), ...copied.keys()])];
  const differing = ids.filter((id) => contentOf(ours.get(id)) !== contentOf(theirs.get(id)));
  const kept = new Set(differing.filter((id) => ours.has(id) && printOf(ours.get(id)) !== copied.get(id)));
  const changed = differing.filter((id) => !kept.has(id));
  for (const some of chunks(changed))
    await kind.apply(
      context,
      some.map((id) => ({ own: ours.get(id), wanted: theirs.get(id) })),
    );
  // The next round would take an old copy that this broker still sees for the cluster's own entry.
  await waitFor(context, PUBLISHED_MS, async () => {
    const now = changed.length === 0 ? ours : byId(await kind.readOwn(context));
    const isLate = changed.some((id) => contentOf(now.get(id)) === contentOf(ours.get(id)));
    return isLate ? `Broker ${context.nodeId} has not received the copied ${kind.row}s yet.` : null;
  });
  await context.state.write(
    ids.flatMap((id) => {
      const print = kept.has(id) ? undefined : printOf(theirs.get(id));
      return print === copied.get(id) ? [] : [row(kind.row, name, id, print ?? null)];
    }),
  );
  const warning = `These ${kind.row}s are not copied, because this cluster has its own: ${firstNames([...kept])}.`;
  mirror.warnings.set(`${kind.row}s`, kept.size === 0 ? [] : [warning]);
}

const users: EntryKind<ScramKeys> = {
  row: "user",
  idOf: ({ name, mechanism }) => `${name} (SCRAM-SHA-${mechanism === 1 ? 256 : 512})`,
  // A tool may use one salt for two passwords, so the comparison needs the key. A hash of it would let a reader of the
  // topic test guessed passwords, so the row has only the salt, which any client gets at the start of a login.
  contentOf: ({ keys }) => `${keys.salt} ${keys.storedKey}`,
  fingerprintOf: ({ keys }) => keys.salt,
  readOwn: async ({ image }) => Array.from(image().scramCredentials.values(), scramKeysOf),
  async apply(context, changes) {
    // A request may name a user only once.
    for (const same of Map.groupBy(changes, ({ own, wanted }) => (wanted ?? own)?.mechanism).values()) {
      const upsertions = same.flatMap(({ wanted }) => (wanted ? upsertionOf(wanted) : []));
      const deletions = same.flatMap(({ own, wanted }) =>
        own && !wanted ? { name: own.name, mechanism: own.mechanism } : [],
      );
      (await askController(context, AlterUserScramCredentials, { deletions, upsertions })).results.forEach(check);
    }
  },
};

const quotas: EntryKind<ClientQuota> = {
  row: "quota",
  idOf: ({ entity }) =>
    entity
      .map((each) => `${each.entityType}=${JSON.stringify(each.entityName)}`)
      .sort()
      .join(" "),
  fingerprintOf: ({ values }) =>
    values
      .map(({ key, value }) => `${key}=${value}`)
      .sort()
      .join(),
  readOwn: ({ client }) => readQuotas(client),
  async apply(context, changes) {
    const entries = changes.map(({ own, wanted }) => {
      const ops = new Map(own?.values.map((each) => [each.key, { ...each, remove: true }]));
      for (const each of wanted?.values ?? []) ops.set(each.key, { ...each, remove: false });
      return { entity: ((wanted ?? own) as ClientQuota).entity, ops: [...ops.values()] };
    });
    (await askController(context, AlterClientQuotas, { entries, validateOnly: false })).entries.forEach(check);
  },
};

/** @throws POLICY_VIOLATION if the source does not give them out */
export async function sourceUsers(source: Client): Promise<ScramKeys[]> {
  const response = await readScramKeys(source);
  if (response?.errorCode === 0) return response.users;
  const reason = response?.errorMessage ?? "Only Odradek 0.6 or later gives out their keys.";
  throw policyViolation(`Cannot copy the source's users. ${reason}`);
}

/** The source must not decide the password of a super user here. */
export async function followUsers(mirror: Mirror, source: Client): Promise<void> {
  const { superUsers } = mirror.context.config.static.access;
  await follow(
    mirror,
    users,
    (await sourceUsers(source)).filter(({ name }) => !superUsers.has(`User:${name}`)),
  );
}

export async function followQuotas(mirror: Mirror, source: Client): Promise<void> {
  const onSource = await readQuotas(source).catch((cause) => {
    throw policyViolation(`Cannot describe the source's quotas: ${messageOf(source.explain(cause))}`);
  });
  await follow(mirror, quotas, onSource);
}
