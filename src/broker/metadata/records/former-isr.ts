/**
 * Stores a partition's former ISR and its overruled replicas in a tagged field of its PartitionRecord and
 * PartitionChangeRecord, at every feature level. Each record has both lists whole. A record without the field empties
 * them, so a controller that does not know them cannot leave outdated ones.
 */

import { readOwnTag, writeWithOwnTags } from "../../../../protocol/bytes/own-tags.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import type { RecordSchema } from "../../../../protocol/message.ts";

export interface WithFormerIsr {
  /** See `PartitionRegistration`. Missing if empty. */
  readonly formerIsr?: readonly number[] | undefined;
  readonly overruled?: readonly number[] | undefined;
}

const FORMER_ISR_TAG = 20_000;
const INT32_BYTES = 4;
const UUID_BYTES = 16;
/** Both records begin with the partition id and the topic id. */
const KEY_BYTES = INT32_BYTES + UUID_BYTES;

export function formerIsrField({ formerIsr = [], overruled = [] }: WithFormerIsr): WithFormerIsr {
  return { ...(formerIsr.length === 0 ? {} : { formerIsr }), ...(overruled.length === 0 ? {} : { overruled }) };
}

/** Extends the schemas of those two records, and returns any other unchanged. */
export function withFormerIsr(schema: RecordSchema<unknown>): RecordSchema<unknown> {
  if (schema.name !== "PartitionRecord" && schema.name !== "PartitionChangeRecord") return schema;
  const tagsAt = schema.name === "PartitionRecord" ? tagsOfPartitionRecord : () => KEY_BYTES;
  return {
    ...schema,
    read(from, version) {
      const body = from.raw(from.remaining);
      const value = schema.read(from.point(body), version);
      const field = readOwnTag(body, tagsAt(body, version), FORMER_ISR_TAG);
      if (field === null) return value;
      const ids = new Reader(field);
      const list = (): number[] => Array.from({ length: ids.compactArrayLength(INT32_BYTES) }, () => ids.int32());
      return { ...(value as object), ...formerIsrField({ formerIsr: list(), overruled: list() }) };
    },
    write(to, value, version) {
      const { formerIsr = [], overruled = [] } = value as WithFormerIsr;
      if (formerIsr.length + overruled.length === 0) return schema.write(to, value, version);
      const [plain, ids] = [new Writer(64), new Writer(32)];
      schema.write(plain, value, version);
      for (const list of [formerIsr, overruled]) {
        ids.compactArrayLength(list.length);
        for (const id of list) ids.int32(id);
      }
      const body = plain.finishBytes();
      writeWithOwnTags(to, body, tagsAt(body, version), [[FORMER_ISR_TAG, ids.finishBytes()]]);
    },
  };
}

/** The key is followed by four lists of replicas, the leader, two epochs and, from version 1, the directories. */
function tagsOfPartitionRecord(body: Uint8Array, version: number): number {
  const from = new Reader(body, KEY_BYTES);
  for (let list = 0; list < 4; list++) from.skip(from.compactArrayLength(INT32_BYTES) * INT32_BYTES);
  from.skip(3 * INT32_BYTES);
  if (version >= 1) from.skip(from.compactArrayLength(UUID_BYTES) * UUID_BYTES);
  return from.position;
}
