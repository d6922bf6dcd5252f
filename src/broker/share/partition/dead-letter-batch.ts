/** Builds the records of a dead-letter topic: one for each offset, with the headers of KIP-1191. */

import type { Clock } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { RecordBatchBuilder, type RecordHeader } from "../../../../protocol/records/builder.ts";
import { type ReadRecord, RecordCursor } from "../../../../protocol/records/cursor.ts";
import { readLegacyRecords } from "../../../../protocol/records/legacy.ts";
import { lastOffsetOf } from "../../../../storage/segment/batch-facts.ts";
import { readBatch } from "../../partition/log-reader.ts";
import { isRemote } from "../../partition/remote-tier.ts";
import type { Replica } from "../../partition/replica.ts";
import type { DeadLetterTarget } from "../dead-letter-topics.ts";
import type { DeadLetters, Range } from "./flights.ts";

/** A batch ends here, even if the topic allows more. Its first record may be larger. */
const BATCH_BYTES = 1 << 20;

const REJECTED = "Offset rejected by client.";
const EXCEEDED = "Offset delivery count exceeded the threshold.";

export interface DeadLetterSource {
  readonly clock: Clock;
  readonly groupId: string;
  readonly replica: Replica;
}

export interface DeadLetterBatch {
  readonly bytes: Uint8Array;
  /** The first of the pending letters; the last may be a part of one. */
  readonly letters: readonly DeadLetters[];
  /** The next offset did not fit. */
  readonly isFull: boolean;
  /** The offsets whose record could not be copied, by the reason. */
  readonly uncopied: ReadonlyMap<string, readonly Range[]>;
}

/** Takes as many of `pending` as fit, and at least one offset. */
export async function buildDeadLetters(
  source: DeadLetterSource,
  pending: readonly DeadLetters[],
  { copiesRecords, batchBytesMax }: DeadLetterTarget,
): Promise<DeadLetterBatch> {
  const originals = copiesRecords ? new OriginalRecords(source.replica) : null;
  const builder = new RecordBatchBuilder();
  const timestamp = source.clock.nowMs();
  const letters: DeadLetters[] = [];
  const uncopied = new Map<string, Range[]>();
  const tooLarge = `the record exceeds the dead-letter topic's max.message.bytes of ${batchBytesMax}`;
  for (const each of pending) {
    for (let offset = each.first; offset <= each.last; offset++) {
      const headers = headersOf(source, each, offset);
      const original = (await originals?.at(offset).catch((cause) => reasonOf(source, offset, cause))) ?? noContent;
      let { key, value } = typeof original === "string" ? noContent : original;
      const sizeBytes = builder.sizeBytes + builder.sizeOf(timestamp, key, value, headers);
      if (builder.count > 0 && sizeBytes > Math.min(batchBytesMax, BATCH_BYTES)) {
        if (offset > each.first) letters.push({ ...each, last: offset - 1 });
        return { bytes: builder.build(), letters, isFull: true, uncopied };
      }
      if (typeof original === "string") addOffset(uncopied.getOrInsert(original, []), offset);
      else if (sizeBytes > batchBytesMax && (key !== null || value !== null)) {
        addOffset(uncopied.getOrInsert(tooLarge, []), offset);
        ({ key, value } = noContent);
      }
      builder.append(timestamp, key, value, headers);
    }
    letters.push(each);
  }
  return { bytes: builder.build(), letters, isFull: false, uncopied };
}

/** Why a record cannot be copied. An outage of the object store ends, so it is thrown, and the queue tries again. */
function reasonOf({ replica }: DeadLetterSource, offset: number, cause: unknown): string {
  if (isRemote(replica, offset) && cause instanceof KafkaError && cause.error === "KAFKA_STORAGE_ERROR") throw cause;
  return String(cause);
}

function addOffset(ranges: Range[], offset: number): void {
  const previous = ranges.at(-1);
  if (previous?.last === offset - 1) ranges[ranges.length - 1] = { first: previous.first, last: offset };
  else ranges.push({ first: offset, last: offset });
}

type Content = Pick<ReadRecord, "key" | "value">;

const noContent: Content = { key: null, value: null };
const utf8 = new TextEncoder();

function headersOf({ groupId, replica }: DeadLetterSource, letters: DeadLetters, offset: number): RecordHeader[] {
  const values = {
    topic: replica.topic,
    partition: replica.partition,
    offset,
    group: groupId,
    "delivery.count": letters.deliveryCount,
    message: letters.isRejected ? REJECTED : EXCEEDED,
  };
  return Object.entries(values).map(([name, value]) => ({
    key: `__dlq.errors.${name}`,
    value: utf8.encode(String(value)),
  }));
}

/**
 * Reads the source partition one batch at a time, and keeps the last. Only the wanted keys and values are decoded: a
 * small compressed batch may hold millions of records or headers.
 */
class OriginalRecords {
  private readonly replica: Replica;
  private readonly cursor = new RecordCursor();
  /** Whether the cursor is on a record. */
  private hasRecord = false;
  /** In place of the cursor, for a batch of magic 0 or 1. */
  private legacy: ReadonlyMap<number, Content> | null = null;
  /** The offsets that the batch covers. */
  private first = 0;
  private last = -1;

  constructor(replica: Replica) {
    this.replica = replica;
  }

  /** Undefined if retention or compaction has removed the record. Rejects if it cannot be read. */
  async at(offset: number): Promise<Content | undefined> {
    const { log } = this.replica;
    if (offset < log.logStartOffset) return undefined;
    if ((offset < this.first || offset > this.last) && !(await this.read(offset))) return undefined;
    if (this.legacy !== null) return this.legacy.get(offset);
    const { cursor } = this;
    if (!this.hasRecord || cursor.offset > offset) {
      cursor.rewind();
      this.hasRecord = cursor.next();
    }
    while (this.hasRecord && cursor.offset < offset) this.hasRecord = cursor.next();
    return this.hasRecord && cursor.offset === offset ? { key: cursor.key(), value: cursor.value() } : undefined;
  }

  /** False if the log has no batch at or after the offset. */
  private async read(offset: number): Promise<boolean> {
    const bytes = await readBatch(this.replica, offset);
    if (bytes.length === 0) return false;
    this.last = -1; // in case the batch is invalid
    const isLegacy = batch.magic(bytes, 0) < 2;
    this.legacy = isLegacy ? new Map(readLegacyRecords(bytes).map((record) => [record.offset, record])) : null;
    if (!isLegacy) this.cursor.open(bytes, 0);
    this.hasRecord = false;
    this.first = isLegacy ? offset : Math.min(offset, batch.baseOffset(bytes, 0));
    this.last = lastOffsetOf(bytes, 0);
    return true;
  }
}
