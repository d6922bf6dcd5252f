/** A topic from which the disk budget may delete some records, and must keep the others. */
import { randomBytes } from "node:crypto";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import type { Client } from "../../../src/client/client.ts";
import { newTopic, recordOf, write } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import { MIB } from "./plan.ts";

const TOPIC = "receipts";
const MIN_AGE_MS = 3_600_000;
/** A segment takes three records, so in each partition the first record to keep is inside the second segment. */
const [RECORDS, FIRST_KEPT] = [7, 4];
/** Partition 0 has been read to its end, but its later records are young. Those of partition 1 are old, but unread. */
const PLACES = [0, 1].map((partition) => ({ topic: TOPIC, partition }));

export async function addReadRecords(client: Client, replicas: number): Promise<void> {
  const settings = { "odradek.disk.budget.min.age.ms": String(MIN_AGE_MS), "segment.bytes": String(MIB) };
  await newTopic(client, TOPIC, PLACES.length, settings, replicas);
  for (const { partition } of PLACES) {
    for (let offset = 0; offset < RECORDS; offset++) {
      const ageMs = partition === 0 && offset >= FIRST_KEPT ? 0 : 2 * MIN_AGE_MS;
      await write(client, TOPIC, [recordOf(randomBytes(MIB / 4), null, Date.now() - ageMs)], partition);
    }
  }
  const offsets = PLACES.map((place) => ({ ...place, offset: place.partition === 0 ? RECORDS : FIRST_KEPT }));
  await alterOffsets(client, "bookkeeping", offsets);
}

async function logStarts(client: Client): Promise<number[]> {
  return [
    ...(await client.retry(async () => allOffsets(await listOffsets(client, PLACES, offsetTimes.earliest)))).values(),
  ];
}

/** Resolves when the budget has deleted from both partitions. It waits a minute after a restart. */
export async function untilReadRecordsGo(client: Client): Promise<void> {
  const options = { what: "the budget to delete read records", intervalMs: 500, timeoutMs: TIMEOUT_MS };
  await until(() => logStarts(client), { holds: (starts) => !starts.includes(0), ...options });
}

/** How many young or unread records are gone. */
export async function countDeletedTooEarly(client: Client): Promise<number> {
  return (await logStarts(client)).reduce((sum, start) => sum + Math.max(0, start - FIRST_KEPT), 0);
}
