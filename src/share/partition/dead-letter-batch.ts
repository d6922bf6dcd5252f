/** Builds the records of a dead-letter topic: one for each offset, with the headers of KIP-1191. */
import type { Clock, Logger } from "../../../base/ports.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { RecordBatchBuilder, type RecordHeader } from "../../../protocol/records/builder.ts";
import { type ReadRecord, readRecords } from "../../../protocol/records/cursor.ts";
import { readLegacyRecords } from "../../../protocol/records/legacy.ts";
import { lastOffsetOf } from "../../../storage/segment/batch-facts.ts";
import type { Replica } from "../../partition/replica.ts";
import type { DeadLetterTarget } from "../dead-letter-topics.ts";
import type { DeadLetters } from "./flights.ts";

/** A batch ends here, even if the topic allows more. Its first record may be larger. */
const BATCH_BYTES = 1 << 20;

const REJECTED = "Offset rejected by client.";
const EXCEEDED = "Offset delivery count exceeded the threshold.";

export interface DeadLetterSource {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly groupId: string;
  readonly replica: Replica;
}

export interface DeadLetterBatch {
  readonly bytes: Uint8Array;
  /** The first of the pending letters; the last may be a part of one. */
  readonly letters: readonly DeadLetters[];
}

/** Takes as many of `pending` as fit, and at least one offset. */
export async function buildDeadLetters(
  source: DeadLetterSource,
  pending: readonly DeadLetters[],
  { copiesRecords, batchBytesMax }: DeadLetterTarget,
): Promise<DeadLetterBatch> {
  const originals = copiesRecords ? new OriginalRecords(source) : null;
  const builder = new RecordBatchBuilder();
  const timestamp = source.clock.nowMs();
  const letters: DeadLetters[] = [];
  for (const each of pending) {
    for (let offset = each.first; offset <= each.last; offset++) {
      const headers = headersOf(source, each, offset);
      let { key, value } = (await originals?.at(offset)) ?? noContent;
      const sizeBytes = builder.sizeBytes + builder.sizeOf(timestamp, key, value, headers);
      if (builder.count > 0 && sizeBytes > Math.min(batchBytesMax, BATCH_BYTES)) {
        if (offset > each.first) letters.push({ ...each, last: offset - 1 });
        return { bytes: builder.build(), letters };
      }
      if (sizeBytes > batchBytesMax && (key !== null || value !== null)) {
        warnHeadersOnly(source, offset, `it exceeds the dead-letter topic's max.message.bytes of ${batchBytesMax}`);
        ({ key, value } = noContent);
      }
      builder.append(timestamp, key, value, headers);
    }
    letters.push(each);
  }
  return { bytes: builder.build(), letters };
}

const noContent: Pick<ReadRecord, "key" | "value"> = { key: null, value: null };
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

function warnHeadersOnly({ logger, groupId, replica }: DeadLetterSource, offset: number, why: string): void {
  logger.warn(`Dead letter of group ${groupId} for offset ${offset} of ${replica.name} has headers only: ${why}`);
}

/** Reads the source partition one batch at a time, and keeps the last. */
class OriginalRecords {
  private readonly source: DeadLetterSource;
  private records = new Map<number, ReadRecord>();
  /** The offsets that `records` covers. */
  private first = 0;
  private last = -1;

  constructor(source: DeadLetterSource) {
    this.source = source;
  }

  /** Undefined where retention or compaction has removed the record, or where it cannot be read. */
  async at(offset: number): Promise<ReadRecord | undefined> {
    if (offset < this.source.replica.log.logStartOffset) return undefined;
    if (offset < this.first || offset > this.last) {
      try {
        await this.read(offset);
      } catch (cause) {
        warnHeadersOnly(this.source, offset, String(cause));
        return undefined;
      }
    }
    return this.records.get(offset);
  }

  private async read(offset: number): Promise<void> {
    const { log } = this.source.replica;
    const read = log.read(offset, 1, log.highWatermark, true);
    const preparing = read.prepare(false);
    read.release();
    await preparing;
    const bytes = log.readCopy(offset, 1, log.highWatermark, true);
    if (bytes.length === 0) return;
    const records = batch.magic(bytes, 0) < 2 ? readLegacyRecords(bytes) : readRecords(bytes);
    this.records = new Map(records.map((record) => [record.offset, record]));
    this.first = offset;
    this.last = lastOffsetOf(bytes, 0);
  }
}
