/**
 * The model of recovery points: a chain of two exactly-once applications, and what must hold for their output. "bank"
 * turns each order into a debit, a credit and a running count. "ledger" turns each credit into a receipt, and deletes
 * the credits that it has processed, as Kafka Streams does with a repartition topic. The producer of the orders also
 * writes notes between the debits, outside any transaction.
 */

import type { Replica } from "../../broker/partition/replica.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { deleteRecords } from "../../client/admin/leaders.ts";
import { committedIn, type Entry } from "./logs.ts";
import type { Site } from "./site.ts";
import { Writer } from "./writer.ts";

export const TOPICS = ["orders", "debits", "credits", "count", "receipts"] as const;
const COMPACTED = { "cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0" };
const INPUTS = { bank: "orders", ledger: "credits" } as const;
type Application = keyof typeof INPUTS;

const entriesOf = (site: Site, topic: string, to?: number): Entry[] =>
  committedIn(site.leader(topic, 0) as Replica, to);
const isNote = ({ key }: Entry): boolean => key === "note";

/** With their offsets. Those behind an open transaction count too. */
export const notesAt = (site: Site): string[] =>
  entriesOf(site, "debits", site.leader("debits", 0)?.highWatermark)
    .filter(isNote)
    .map(({ offset, value }) => `${value} at ${offset}`);

export async function createTopics(site: Site): Promise<void> {
  for (const topic of TOPICS) await site.createTopic(topic, 1, topic === "count" ? COMPACTED : {});
}

export async function placeOrders(site: Site, isRunning: () => boolean): Promise<void> {
  const writer = await new Writer(site.client).init();
  for (let n = 0; isRunning(); n++) {
    await writer.send("orders", 0, [["order", `order ${n}`]]);
    if (n % 3 === 0) await writer.send("debits", 0, [["note", `note ${n}`]]);
    await site.client.sleep(80);
  }
}

/** Continues from what the site has. It ends when it has no input left and `isRunning` is false. */
export async function runApplication(site: Site, group: Application, isRunning: () => boolean): Promise<void> {
  const { client, network } = site;
  const dice = network.world.dice(`${group} at ${site.name}`);
  const input = { topic: INPUTS[group], partition: 0 };
  const writer = await new Writer(client, group).init();
  let offset = (await committedOffsets(client, group))[0]?.offset ?? 0;
  let count = Number(entriesOf(site, "count").at(-1)?.value ?? 0);
  for (;;) {
    const unread = entriesOf(site, input.topic).filter((each) => each.offset >= offset);
    const taken = unread.slice(0, dice.between(1, 6));
    if (taken.length === 0) {
      if (!isRunning()) return;
      await client.sleep(40);
      continue;
    }
    const records = taken.map(({ key, value }) => [key, value] as const);
    for (const topic of group === "bank" ? ["debits", "credits"] : ["receipts"]) await writer.send(topic, 0, records);
    if (group === "bank") await writer.send("count", 0, [["count", String(count + taken.length)]]);
    const next = (taken.at(-1) as Entry).offset + 1;
    await writer.sendOffset(group, input, next);
    await client.sleep(dice.below(60));
    const commits = dice.below(8) > 0;
    await writer.end(commits);
    if (!commits) continue;
    if (group === "ledger" && dice.below(5) === 0) await deleteRecords(client, [{ ...input, offset }]);
    offset = next;
    count += taken.length;
  }
}

/** Processes the rest of the input, and returns how the output differs from what the orders at this site call for. */
export async function faultsAfterDraining(site: Site): Promise<string[]> {
  for (const group of ["bank", "ledger"] as const) {
    await runApplication(site, group, () => false);
    await site.client.sleep(1_000); // for the last markers
  }
  const valuesOf = (topic: string) => entriesOf(site, topic).flatMap((each) => (isNote(each) ? [] : each.value));
  const orders = valuesOf("orders");
  const faults = ["debits", "receipts"]
    .filter((topic) => String(valuesOf(topic)) !== String(orders))
    .map((topic) => `${valuesOf(topic).length} ${topic} for ${orders.length} orders`);
  const count = Number(valuesOf("count").at(-1));
  return count === orders.length ? faults : [...faults, `a count of ${count} for ${orders.length} orders`];
}
