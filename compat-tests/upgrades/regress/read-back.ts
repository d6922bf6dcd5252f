/** Reads what a cluster holds of the ledger's kinds, and compares the two with the shop's oracle. */
import { messageOf } from "../../../base/message-of.ts";
import { describeAcls } from "../../../src/client/admin/acls.ts";
import { describeConfigs } from "../../../src/client/admin/configs.ts";
import { listGroups } from "../../../src/client/admin/groups.ts";
import { committedOffsetsOf } from "../../../src/client/admin/many-groups.ts";
import { readQuotas } from "../../../src/client/admin/quotas.ts";
import { describeCredentials } from "../../../src/client/admin/scram.ts";
import { listTopics } from "../../../src/client/admin/topics.ts";
import { compareRows, type Findings } from "../../../tests/harness/rows.ts";
import { readPartition } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import {
  type Entries,
  type EntryKind,
  KEPT,
  KEYS_TOPIC,
  LEDGER_PARTITIONS,
  type LedgerSite,
  placeText,
  RECORDS_TOPIC,
  SETTING,
} from "./ledger.ts";

type Site = Pick<LedgerSite, "client" | "access" | "registryUrl">;
type Found = [id: string, value: string][];

/** Brokers learn of a change one after the other, and a mirror copies groups every few seconds. */
const PATIENCE_MS = 45_000;
const isKept = (name: string | null | undefined): boolean => name?.startsWith(KEPT) === true;

const recordsOf = ({ client }: Site, topic: string) =>
  Array.fromAsync({ length: LEDGER_PARTITIONS }, async (_, at) => (await readPartition(client, topic, at)).records);

const READERS: Readonly<Record<EntryKind, (site: Site, entries: Entries) => Promise<Found>>> = {
  records: async (site) =>
    (await recordsOf(site, RECORDS_TOPIC)).flatMap((records, partition) =>
      records.map(({ value }, count) => [`${partition}#${count}`, value]),
    ),
  async places({ client }) {
    const partitions = await Array.fromAsync({ length: LEDGER_PARTITIONS }, async (_, partition) => {
      const found: Found = [];
      await readPartition(client, RECORDS_TOPIC, partition, (record) => {
        const text = placeText(record);
        if (!text.startsWith("committed")) found.push([`${partition}@${record.offset}`, text]);
      });
      return found;
    });
    return partitions.flat();
  },
  keys: async (site) =>
    [...new Map((await recordsOf(site, KEYS_TOPIC)).flat().map(({ key, value }) => [key, value]))].filter(
      ([, value]) => value !== null,
    ),
  async offsets({ client }) {
    const groups = (await listGroups(client)).map(({ groupId }) => groupId).filter(isKept);
    return [...(await committedOffsetsOf(client, groups))].flatMap(([group, offsets]) =>
      offsets.map(({ topic, partition, offset, metadata }) => [
        `${group} ${topic}-${partition}`,
        `${offset} ${metadata}`,
      ]),
    );
  },
  async topics({ client }) {
    const topics = (await listTopics(client)).filter(({ name }) => isKept(name));
    const configs = await describeConfigs(
      client,
      "topic",
      topics.map(({ name }) => name),
    );
    const settingOf = (topic: string) => configs.get(topic)?.find(({ name }) => name === SETTING)?.value;
    return topics.map(({ name, partitions }) => [name, `${partitions.length} ${settingOf(name)}`]);
  },
  acls: async ({ client }) =>
    (await describeAcls(client, null))
      .filter(({ principal }) => isKept(principal.slice("User:".length)))
      .map((acl) => [acl.principal, `${acl.resourceName} ${acl.operation} ${acl.permissionType}`]),
  users: async ({ client }) =>
    (await describeCredentials(client, undefined))
      .filter(({ user }) => isKept(user))
      .flatMap(({ user, mechanisms }) =>
        mechanisms.map(({ mechanism, iterations }) => [user, `${mechanism} ${iterations}`]),
      ),
  quotas: async ({ client }) =>
    (await readQuotas(client))
      .filter(({ entity }) => isKept(entity[0]?.entityName))
      .flatMap(({ entity, values }) => values.map(({ key, value }) => [entity[0]?.entityName, `${key} ${value}`])),
  schemas: ({ registryUrl, access }, { schemas }) =>
    Array.fromAsync(Object.keys(schemas), async (id) => {
      const body = await (await fetch(`${registryUrl}/schemas/ids/${id}`, access.http)).json();
      return [id, body.schema ?? JSON.stringify(body)];
    }),
};

async function differences(site: Site, entries: Entries, kinds: readonly EntryKind[]): Promise<Findings> {
  const findings: Findings = new Map();
  const rowsOf = (found: Found) => found.map(([id, value]) => ({ id, value }));
  for (const kind of kinds) {
    try {
      const found = await READERS[kind](site, entries);
      compareRows(findings, kind, ["id"], rowsOf(Object.entries(entries[kind])), rowsOf(found));
    } catch (error) {
      findings.set(`reading the ${kind}`, messageOf(error));
    }
  }
  return findings;
}

/** One line for each kind of difference that lasts. Empty if the site holds exactly the entries of these kinds. */
export async function readBack(
  site: Site,
  entries: Entries,
  kinds: readonly EntryKind[],
  patienceMs = PATIENCE_MS,
): Promise<string[]> {
  const deadlineMs = performance.now() + patienceMs;
  const holds = ({ size }: Findings): boolean => size === 0 || performance.now() > deadlineMs;
  const findings = await until(() => differences(site, entries, kinds), {
    holds,
    intervalMs: 1_000,
    timeoutMs: Infinity,
  });
  return Array.from(findings, ([what, example]) => `${what}: ${example}`);
}
