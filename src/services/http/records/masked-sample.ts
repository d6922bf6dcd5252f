/** A recent record as the viewers of its topic get it, for "Check access". Loaded on demand. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { topicMetadata } from "../../../client/admin/topics.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { MASKED_HEADER, WITHHELD_HEADER } from "../../masking/marks.ts";
import { recentRecords } from "../../masking/recent-records.ts";
import { hasView } from "../../masking/views.ts";
import { withSchemas } from "../../search/decode/schemas.ts";
import { RecordSkipped } from "../../search/limits.ts";
import type { MaskedView } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";
import { schemaDecodersOf } from "./decoders.ts";
import { maskedSession } from "./masked-session.ts";

const SHOWN_CHARACTERS_MAX = 100_000;
/** More than one, because transaction markers take offsets too. */
const SAMPLED = { partitions: 2, offsets: 4 };

const shortened = (text: string): string =>
  text.length > SHOWN_CHARACTERS_MAX ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text;
const textOf = (bytes: Uint8Array | null): string | null => bytes && shortened(new TextDecoder().decode(bytes));

/** All viewers of a topic get the same masks, so it is read with the caller's own rights, never with another user's. */
export async function maskedViewOf(session: Session, work: RequestWork, topic: string): Promise<MaskedView> {
  if (!session.may("READ", "TOPIC", topic) && !hasView(session, topic))
    return { sample: null, note: "No record is shown, because you may not read this topic." };
  try {
    const { client } = maskedSession(session, work, topic);
    const [description] = await topicMetadata(client, [topic]);
    const records = description === undefined ? [] : await recentRecords(client, description, SAMPLED);
    const record = records.findLast(({ value }) => value !== null) ?? records.at(-1);
    if (record === undefined) return { sample: null, note: "The topic has no recent record to show." };
    if (record.headers[0]?.key === WITHHELD_HEADER)
      return { sample: null, note: "The recent records are withheld, because they cannot be decoded." };
    // A key or value that no rule masks still has its schema.
    const schemas = schemaDecodersOf(session, topic);
    const shown = async (part: "key" | "value"): Promise<string | null> => {
      const decoded = await withSchemas(() => schemas.decode(record, part));
      return decoded === null ? textOf(record[part]) : shortened(decoded.text);
    };
    const { partition, offset } = record;
    const headers = record.headers.flatMap(({ key, value }) =>
      key === MASKED_HEADER ? [] : { key, value: textOf(value) },
    );
    return { sample: { partition, offset, key: await shown("key"), value: await shown("value"), headers }, note: null };
  } catch (failure) {
    if (!(failure instanceof KafkaError || failure instanceof RecordSkipped)) throw failure;
    return { sample: null, note: `No record could be read: ${failure.message}` };
  }
}
