/**
 * Everything that the cluster has acknowledged to the gate's own writer. The cluster, and each of its copies, must hold
 * exactly that. The baseline begins the ledger, and the day adds to it between its steps.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import type { NewRecord } from "../../../protocol/records/builder.ts";
import { createAcls, deleteAcls } from "../../../src/client/admin/acls.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { createPartitions, deleteTopics } from "../../../src/client/admin/topics.ts";
import type { Client } from "../../../src/client/client.ts";
import { Producer } from "../../../src/client/producer/producer.ts";
import type { DeliveryCallback } from "../../../src/client/producer/producer-batch.ts";
import { connect, newTopic, recordOf, transactor } from "../../../tests/harness/topics.ts";
import type { ClusterAccess } from "./access.ts";

export const LEDGER_PARTITIONS = 3;
/** The ledger has all topics, groups, principals and subjects with this prefix, so nothing else may have it. */
export const KEPT = "kept-";
export const [RECORDS_TOPIC, KEYS_TOPIC] = [`${KEPT}records`, `${KEPT}keys`];
/** The topic setting that the ledger changes. */
export const SETTING = "max.message.bytes";

export const ENTRY_KINDS = [
  "records",
  "places",
  "keys",
  "offsets",
  "topics",
  "acls",
  "users",
  "quotas",
  "schemas",
] as const;
export type EntryKind = (typeof ENTRY_KINDS)[number];
/** By kind and id, such as "kept-1 kept-records-0" for an offset. */
export type Entries = Record<EntryKind, Record<string, string>>;

/** A cluster, as the ledger reaches it. */
export interface LedgerSite {
  readonly client: Client;
  readonly bootstrap: string;
  readonly access: ClusterAccess;
  readonly registryUrl: string;
  readonly replicas: number;
  readonly hasAcls: boolean;
  readonly hasTiering: boolean;
  /** Runs `odradek` against it. */
  command(args: readonly string[]): Promise<unknown>;
}

/** An entry of `places`, which has each record outside a transaction by its offset, with all that it carries. */
export function placeText({ value, timestamp, headers }: Pick<NewRecord, "value" | "timestamp" | "headers">): string {
  const textOf = (bytes: Uint8Array | null): string => String(Buffer.from(bytes ?? []));
  return `${textOf(value)} at ${timestamp} with ${headers?.map((header) => `${header.key}=${textOf(header.value)}`)}`;
}

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const [TOPIC, LITERAL, READ, ALLOW] = [2, 3, 3, 3];

export class Ledger {
  readonly entries: Entries;
  readonly #file: string;
  #round: number;

  constructor(file: string) {
    const empty = { round: 0, entries: Object.fromEntries(ENTRY_KINDS.map((kind) => [kind, {}])) };
    const stored = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : empty;
    [this.#file, this.#round, this.entries] = [file, stored.round, stored.entries];
  }

  async commit(client: Client, group: string, topic: string, offsetOf: (partition: number) => number): Promise<void> {
    const offsets = range(LEDGER_PARTITIONS).map((partition) => ({
      ...{ topic, partition, offset: offsetOf(partition) },
      metadata: `${group}/${partition}`,
    }));
    await alterOffsets(client, group, offsets);
    for (const { partition, offset, metadata } of offsets)
      this.entries.offsets[`${group} ${topic}-${partition}`] = `${offset} ${metadata}`;
  }

  /** Adds something of each kind. It also changes what the last round has added, and deletes what is older. */
  async addRound(site: LedgerSite): Promise<void> {
    const round = ++this.#round;
    if (round === 1) await this.#createTopics(site);
    await this.#writeTransactions(site);
    // These come last, because a copy that lacks only the final ABORT marker would look complete.
    await this.#writeRecords(site);
    for (const group of [`${KEPT}${round}`, `${KEPT}busy`])
      await this.commit(site.client, group, RECORDS_TOPIC, (partition) => round + partition);
    await this.#changeTopics(site);
    await this.#changeUsers(site);
    await this.#registerSchema(site);
    this.save();
  }

  save(): void {
    writeFileSync(this.#file, JSON.stringify({ round: this.#round, entries: this.entries }));
  }

  async #createTopics({ client, replicas, hasTiering }: LedgerSite): Promise<void> {
    const compacted = { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.02" };
    const tiered = { "remote.storage.enable": "true", "segment.ms": "1000", "local.retention.ms": "1" };
    for (const [name, settings] of Object.entries({
      [RECORDS_TOPIC]: hasTiering ? tiered : {},
      [KEYS_TOPIC]: compacted,
    })) {
      await newTopic(client, name, LEDGER_PARTITIONS, { ...settings, [SETTING]: "500000" }, replicas);
      this.entries.topics[name] = `${LEDGER_PARTITIONS} 500000`;
    }
  }

  async #writeRecords({ bootstrap, access }: LedgerSite): Promise<void> {
    const [round, { keys }] = [this.#round, this.entries];
    const client = await connect(bootstrap, access.properties);
    using _ = { [Symbol.dispose]: () => client.close() };
    const producer = await Producer.create(client);
    const failures: Error[] = [];
    const send = (topic: string, partition: number, value: string | null, key: string | null = null): void => {
      const record = recordOf(value, key);
      const onDelivery: DeliveryCallback = (failure, _, offset) => {
        if (failure !== null) failures.push(failure);
        else if (topic === RECORDS_TOPIC) this.entries.places[`${partition}@${offset}`] = placeText(record);
      };
      producer.send(topic, record, onDelivery, partition);
    };
    for (const topic of [RECORDS_TOPIC, KEYS_TOPIC]) await producer.prepare(topic);
    // Several batches, so that a copy which lacks the first or the last one shows.
    for (const batch of range(3)) {
      for (const n of range(30)) {
        const [partition, value, key] = [
          n % LEDGER_PARTITIONS,
          `${round}.${batch}.${n}`,
          `${n}.${(round + batch) % 4}`,
        ];
        send(RECORDS_TOPIC, partition, value);
        this.#noteRecord(partition, value);
        const isDeleted = (n + round) % 7 === 0;
        send(KEYS_TOPIC, partition, isDeleted ? null : value, key);
        if (isDeleted) delete keys[key];
        else keys[key] = value;
      }
      await producer.flush();
    }
    if (failures.length > 0) throw failures[0];
  }

  #noteRecord(partition: number, value: string): void {
    const { records } = this.entries;
    const count = Object.keys(records).filter((id) => id.startsWith(`${partition}#`)).length;
    records[`${partition}#${count}`] = value;
  }

  /** Each has records, a new value for a key, and a group's offset. An aborted one comes last, and must undo all. */
  async #writeTransactions({ bootstrap, access }: LedgerSite): Promise<void> {
    const [round, group] = [this.#round, `${KEPT}transactional`];
    using transactions = await transactor(bootstrap, `${KEPT}writer`, access.properties);
    for (const [n, commits] of [true, false, true, false].entries()) {
      const [value, key] = [`${commits ? "committed" : "aborted"} ${round}.${n}`, `of round ${round}`];
      await transactions.send(RECORDS_TOPIC, value);
      await transactions.send(KEYS_TOPIC, value, key);
      await transactions.sendOffset(group, { topic: RECORDS_TOPIC, partition: 0, offset: round + n, metadata: value });
      // Longer than `segment.ms`, so that the marker is in a later segment than its records.
      if (n === 1) await Bun.sleep(1_100);
      await transactions.end(commits);
      if (!commits) continue;
      for (const partition of range(LEDGER_PARTITIONS)) this.#noteRecord(partition, value);
      this.entries.keys[key] = value;
      this.entries.offsets[`${group} ${RECORDS_TOPIC}-0`] = `${round + n} ${value}`;
    }
  }

  async #changeTopics({ client, replicas }: LedgerSite): Promise<void> {
    const [round, { topics }] = [this.#round, this.entries];
    const nameOf = (age: number): string => `${KEPT}topic-${round - age}`;
    await newTopic(client, nameOf(0), 1, { [SETTING]: String(1_000 + round) }, replicas);
    topics[nameOf(0)] = `1 ${1_000 + round}`;
    if (round === 1) return;
    await alterConfigs(client, "topic", nameOf(1), [[SETTING, String(2_000 + round)]]);
    await createPartitions(client, [{ name: nameOf(1), count: 2, assignments: null }]);
    topics[nameOf(1)] = `2 ${2_000 + round}`;
    if (round % 2 === 0) return;
    await deleteTopics(client, [nameOf(2)]);
    delete topics[nameOf(2)];
  }

  async #changeUsers({ client, command, hasAcls }: LedgerSite): Promise<void> {
    const [round, { acls, users, quotas }] = [this.#round, this.entries];
    const alter = (user: string, ...args: string[]): Promise<unknown> =>
      command(["configs", "--alter", "--entity-type", "users", "--entity-name", user, ...args]);
    const resource = { resourceType: TOPIC, resourceName: "guarded", patternType: LITERAL };
    const entryOf = (user: string) => ({
      principal: `User:${user}`,
      host: "*",
      operation: READ,
      permissionType: ALLOW,
    });
    const [user, former, number] = [`${KEPT}${round}`, `${KEPT}${round - 2}`, 5_000 + round];
    await alter(user, "--add-config", `SCRAM-SHA-256=[iterations=${number},password=secret]`);
    await alter(user, "--add-config", `producer_byte_rate=${number}`);
    [users[user], quotas[user]] = [`SCRAM-SHA-256 ${number}`, `producer_byte_rate ${number}`];
    if (hasAcls) await createAcls(client, resource, [entryOf(user)]);
    if (hasAcls) acls[`User:${user}`] = `guarded ${READ} ${ALLOW}`;
    if (round < 3 || round % 2 === 0) return;
    for (const setting of ["SCRAM-SHA-256", "producer_byte_rate"]) await alter(former, "--delete-config", setting);
    if (hasAcls) await deleteAcls(client, resource, [entryOf(former)]);
    for (const each of [users, quotas]) delete each[former];
    delete acls[`User:${former}`];
  }

  async #registerSchema({ registryUrl, access }: LedgerSite): Promise<void> {
    const fields = range(this.#round).map((n) => ({ name: `f${n}`, type: "int", default: n }));
    const schema = JSON.stringify({ type: "record", name: "Kept", fields });
    const response = await fetch(`${registryUrl}/subjects/${KEPT}value/versions`, {
      method: "POST",
      ...access.http,
      headers: { ...access.http.headers, "content-type": "application/json" },
      body: JSON.stringify({ schema }),
    });
    if (!response.ok) throw new Error(`The registry responded with ${response.status}: ${await response.text()}`);
    const { id } = (await response.json()) as { id: number };
    if (id in this.entries.schemas) throw new Error(`The registry has given the id ${id} to a second schema`);
    this.entries.schemas[id] = schema;
    // Records may still have the id of a version that is soft-deleted.
    if (this.#round % 2 === 1) return;
    const deleted = await fetch(`${registryUrl}/subjects/${KEPT}value/versions/latest`, {
      method: "DELETE",
      ...access.http,
    });
    if (!deleted.ok) throw new Error(`The registry responded with ${deleted.status}: ${await deleted.text()}`);
  }
}
