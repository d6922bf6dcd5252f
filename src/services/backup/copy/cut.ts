/**
 * Reads where the partitions end at the time of a backup. No request reads all of them at one instant, and the markers
 * of a transaction reach its partitions one by one, so a reading of the end offsets may split a transaction.
 *
 * One producer's transactions never overlap, so each producer can have a cut of its own. If its coordinator shows the
 * same transaction in the same state before and after a reading, and no commit is under way, that reading splits none
 * of its transactions. The end offsets are read again for the other producers. No clock is involved (ADR 47).
 *
 * A Streams application needs more: one cut for all its producers, and its group's offsets as of that cut. So its
 * offsets are read with the first reading, which is repeated until none of its producers has committed meanwhile.
 */
import { assert } from "../../../../base/assert.ts";
import type { TransactionState } from "../../../../protocol/generated/describe-transactions.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { ListedTransaction } from "../../../client/admin/transactions.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { GroupState, ProducerCuts, TransactionStart } from "../archive/format.ts";
import { BackupError } from "../errors.ts";
import { belongsTo } from "../streams-applications.ts";
import { listed } from "../wording.ts";
import { readGroup } from "./cluster-state.ts";
import { describeTransactions, listAllTransactions } from "./coordinators.ts";

/** A producer that begins a new transaction during each of this many readings is cut at the start of one instead. */
const READINGS = 20;
/** A Streams application that commits during each of this many first readings keeps its earlier offsets. */
const FIRST_READINGS = 30;
/** The pause while a commit waits for its markers, or a coordinator does not respond. */
const STALLED_PAUSE_MS = 100;

type Offsets = ReadonlyMap<string, number>;

export interface Cut {
  /** Everything below `copyEnds` was written by then. */
  readonly timeMs: number;
  readonly starts: Offsets;
  /** The first reading. */
  readonly ends: Offsets;
  /** The last reading. A transaction with a marker below an earlier one has all its records below it. */
  readonly copyEnds: Offsets;
  readonly producers: ProducerCuts;
  /** By id: the Streams applications that committed nothing during the first reading, with their offsets then. */
  readonly applications: ReadonlyMap<string, GroupState>;
  /** The transactions that a restore may lack, although they were committed before the backup. */
  readonly problems: readonly string[];
}

/** A transactional id that has no cut yet. */
interface Unsettled {
  listing: ListedTransaction;
  /** It gets a new producer id when its epoch is exhausted. */
  readonly producerIds: Set<number>;
  readonly starts: TransactionStart[];
}

interface Reading {
  readonly ends: Offsets;
  /** The producers of which it splits no transaction. */
  readonly producerIds: number[];
  /** The transactional ids for which no COMMIT marker was written meanwhile, also none for a group's offsets. */
  readonly quietIds: ReadonlySet<string>;
  readonly groups: readonly GroupState[];
  readonly isStalled: boolean;
}

interface FirstReading extends Reading, Pick<Cut, "applications"> {
  /** How many applications have committed meanwhile. */
  readonly busyCount: number;
}

type Described = TransactionState | "expired" | undefined;

/** Equal for two descriptions only if no COMMIT marker reached the partitions in between. Null if one may have. */
function phaseOf(state: Described, partitions: Offsets): string | null {
  if (state === undefined || state === "expired") return state ?? null;
  const { producerId, producerEpoch, transactionStartTimeMs, transactionState, topics } = state;
  // While a commit is under way, the coordinator lists the partitions that still lack their marker.
  const lacksMarker = topics.some(({ topic, partitions: indexes }) =>
    indexes.some((partition) => partitions.has(partitionName({ topic, partition }))),
  );
  if (transactionState === "PrepareCommit" && lacksMarker) return null;
  return `${producerId} ${producerEpoch} ${transactionStartTimeMs} ${transactionState}`;
}

async function readOffsets(client: Client, partitions: readonly TopicPartition[], time: number): Promise<Offsets> {
  const results = await listOffsets(client, partitions, time);
  for (const [name, result] of results) {
    if (result instanceof Error) throw new BackupError(`Cannot read the offsets of ${name}: ${result.message}`);
  }
  return allOffsets(results);
}

class CutReader {
  readonly #client: Client;
  readonly #partitions: readonly TopicPartition[];
  readonly #topics: ReadonlySet<string>;
  readonly #unsettled = new Map<string, Unsettled>();
  readonly #seen = new Set<string>();

  constructor(client: Client, partitions: readonly TopicPartition[]) {
    this.#client = client;
    this.#partitions = partitions;
    this.#topics = new Set(partitions.map(({ topic }) => topic));
  }

  async readFirst(applicationIds: ReadonlySet<string>): Promise<FirstReading> {
    await this.#list(true);
    const reading = await this.#readOnce([...applicationIds]);
    // An id that appears after this has written nothing below the first reading.
    await this.#list(true);
    const applications = new Map<string, GroupState>();
    let busyCount = 0;
    for (const group of reading.groups) {
      const ids = [...this.#seen].filter((id) => belongsTo(group.groupId, id));
      if (ids.some((id) => !reading.quietIds.has(id))) busyCount++;
      // Without any, the application has no transactions, or this principal cannot see them.
      else if (ids.length > 0) applications.set(group.groupId, { ...group, matchesChangelogs: true });
    }
    return { ...reading, applications, busyCount };
  }

  async readRest(starts: Offsets, first: FirstReading): Promise<Cut> {
    const client = this.#client;
    const { clock } = client.ports;
    const laterCuts: ProducerCuts["laterCuts"] = [];
    const deadlineMs = clock.ticksMs() + client.apiTimeoutMs;
    for (let count = 1; this.#needsReading(count) && clock.ticksMs() < deadlineMs; count++) {
      const { ends, producerIds, isStalled } = await this.#readOnce();
      const moved = [...ends].filter(([name, offset]) => offset !== first.ends.get(name));
      if (producerIds.length > 0) laterCuts.push({ producerIds, ends: Object.fromEntries(moved) });
      if (isStalled || count >= READINGS) {
        await client.sleep(count >= READINGS ? STALLED_PAUSE_MS : 0);
        await this.#list(false);
      }
    }
    const copyEnds = await readOffsets(client, this.#partitions, offsetTimes.latest);
    const unsettled = [...this.#unsettled];
    const stuck = unsettled.filter(([, each]) => each.starts.length === 0).map(([id]) => id);
    return {
      timeMs: clock.nowMs(),
      starts,
      ends: first.ends,
      copyEnds,
      producers: {
        settledProducers: first.producerIds,
        laterCuts,
        transactionStarts: unsettled.flatMap(([, each]) => each.starts),
      },
      applications: first.applications,
      problems:
        stuck.length === 0
          ? []
          : [
              `The last commit of transactional id ${listed(stuck)} did not complete within ${client.apiTimeoutMs} ms. A restore of this backup may lack it.`,
            ],
    };
  }

  #needsReading(count: number): boolean {
    return this.#unsettled.values().some(({ starts }) => count < READINGS || starts.length === 0);
  }

  /** Finds the coordinator of each unsettled id. */
  async #list(addsNew: boolean): Promise<void> {
    for (const listing of await listAllTransactions(this.#client)) {
      const { transactionalId, producerId } = listing;
      const known = this.#unsettled.get(transactionalId);
      if (known !== undefined) known.listing = listing;
      else if (addsNew && !this.#seen.has(transactionalId)) {
        this.#unsettled.set(transactionalId, { listing, producerIds: new Set([producerId]), starts: [] });
        this.#seen.add(transactionalId);
      }
    }
  }

  /** One reading of the offsets of these groups, and then of the end offsets. */
  async #readOnce(groupIds: readonly string[] = []): Promise<Reading> {
    const client = this.#client;
    const listings = [...this.#unsettled.values()].map(({ listing }) => listing);
    const before = await describeTransactions(client, listings);
    const groups = await Promise.all(groupIds.map((id) => readGroup(client, id, this.#topics)));
    const ends = await readOffsets(client, this.#partitions, offsetTimes.latest);
    const after = await describeTransactions(client, listings);
    const producerIds: number[] = [];
    const quietIds = new Set<string>();
    let isStalled = false;
    for (const [id, unsettled] of this.#unsettled) {
      const state = after.get(id);
      if (typeof state === "object") unsettled.producerIds.add(state.producerId);
      const phase = phaseOf(state, ends);
      if (phase !== null && phase === phaseOf(before.get(id), ends)) {
        producerIds.push(...unsettled.producerIds);
        this.#unsettled.delete(id);
        // Any commit under way may lack its marker in __consumer_offsets, which few principals are shown.
        if (typeof state !== "object" || state.transactionState !== "PrepareCommit") quietIds.add(id);
      } else if (typeof state === "object" && state.transactionState === "Ongoing") {
        const { producerId, producerEpoch: epoch, transactionStartTimeMs: timeMs } = state;
        assert(timeMs >= 0, "an ongoing transaction has a start time");
        unsettled.starts.push({ producerId, epoch, timeMs });
      }
      isStalled ||= state === undefined;
    }
    return { ends, producerIds, quietIds, groups, isStalled };
  }
}

/** Every transaction that was committed before the call is below its producer's cut. */
export async function readCut(
  client: Client,
  partitions: readonly TopicPartition[],
  applicationIds: ReadonlySet<string>,
): Promise<Cut> {
  const { clock } = client.ports;
  const starts = await readOffsets(client, partitions, offsetTimes.earliest);
  const attempt = async (): Promise<{ reader: CutReader; first: FirstReading }> => {
    const reader = new CutReader(client, partitions);
    return { reader, first: await reader.readFirst(applicationIds) };
  };
  const deadlineMs = clock.ticksMs() + client.apiTimeoutMs;
  let best = await attempt();
  for (let count = 1; best.first.busyCount > 0 && count < FIRST_READINGS && clock.ticksMs() < deadlineMs; count++) {
    await client.sleep(count); // so that the readings do not keep step with the commits
    const next = await attempt();
    if (next.first.busyCount <= best.first.busyCount) best = next;
  }
  return best.reader.readRest(starts, best.first);
}
