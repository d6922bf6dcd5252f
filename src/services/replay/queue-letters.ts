/**
 * A share group's dead letter has the position of its job, and by default nothing else. So a replay sends the job that
 * is at that position. The console runs this too.
 */
import { inParallelUntilFailure } from "../../../base/parallel.ts";
import { isSchemaHeader } from "../foreign-schemas/prefixes.ts";
import { type Content, inBase64, latin1Of, type Replayed } from "./record-file.ts";
import type { ReplayTarget } from "./target.ts";

const PREFIX = "__dlq.errors.";
const TOPIC_HEADER = `${PREFIX}topic`;
const READS = 4;
/** A job is older than its dead letter, unless its producer's clock is ahead. */
const CLOCK_SKEW_MS = 1_000;

export const isLetter = ({ headers }: Replayed<Content>): boolean => headers[0]?.key === TOPIC_HEADER;

const isSame = (a: Content | null, b: Content | null): boolean => (a && inBase64(a)) === (b && inBase64(b));

function positionIn({
  headers,
}: Replayed<Content>): readonly [topic: string, partition: number, offset: number] | null {
  const text = (name: string): string => latin1Of(headers.find(({ key }) => key === PREFIX + name)?.value);
  const [topic, partition, offset] = [text("topic"), text("partition"), text("offset")];
  return topic !== "" && /^\d+$/.test(partition) && /^\d+$/.test(offset) ? [topic, +partition, +offset] : null;
}

/** `isFromFile`: the letters may be from another cluster, where a position is another record. @throws Error */
export async function withJobs(
  target: ReplayTarget<Content>,
  records: readonly Replayed<Content>[],
  isFromFile: boolean,
): Promise<readonly Replayed<Content>[]> {
  if (!records.some(isLetter)) return records;
  const result = [...records];
  const plainTopics = new Set<string>();
  const letters = [...records.entries()].filter(([, record]) => isLetter(record));
  await inParallelUntilFailure(letters, READS, async ([index, letter]) => {
    const position = positionIn(letter);
    if (position === null || target.signal.aborted) return;
    const [topic, partition, offset] = position;
    const read = (): Promise<Replayed<Content>> => jobOf(target, letter, position, isFromFile);
    if (letter.key === null && letter.value === null) {
      const job = await read().catch((cause: Error) => {
        throw new Error(
          `A dead letter has only the position of its job, offset ${offset} of ${topic}-${partition}, and ${cause.message} To keep the jobs in later dead letters, set the group's errors.deadletterqueue.copy.record.enable=true.`,
          { cause },
        );
      });
      result[index] = { ...job, topic, timestamp: letter.timestamp, isCommitted: letter.isCommitted };
      return;
    }
    // A copy lacks the job's headers, which can name its schema. The producers of a topic agree on that.
    const job = plainTopics.has(topic) || isFromFile ? null : await read().catch(() => null);
    const isCopy = job !== null && isSame(job.key, letter.key) && isSame(job.value, letter.value);
    const headers = isCopy ? job.headers.filter(isSchemaHeader) : [];
    if (headers.length > 0) result[index] = { ...letter, headers: [...letter.headers, ...headers] };
    else plainTopics.add(topic);
  });
  return result;
}

/** @throws Error with the end of a sentence */
async function jobOf(
  target: ReplayTarget<Content>,
  letter: Replayed<Content>,
  position: readonly [topic: string, partition: number, offset: number],
  isFromFile: boolean,
): Promise<Replayed<Content>> {
  const read = (...at: Parameters<ReplayTarget<Content>["recordAt"]>): Promise<Replayed<Content> | null> =>
    target.recordAt(...at).catch((cause: Error) => {
      throw new Error(`${at[0]} cannot be read: ${cause.message.replace(/\.?$/, ".")}`, { cause });
    });
  if (isFromFile) {
    const { topic, partition, offset } = letter;
    const own =
      topic === undefined || partition === undefined || offset === undefined
        ? null
        : await read(topic, partition, offset);
    const isHere = own !== null && own.timestamp === letter.timestamp && String(positionIn(own)) === String(position);
    if (!isHere) throw new Error("this cluster does not have that dead letter, so the position may be another record.");
  }
  const job = await read(...position);
  if (job === null) throw new Error("that record has expired.");
  if ((job.timestamp ?? 0) > (letter.timestamp ?? Infinity) + CLOCK_SKEW_MS)
    throw new Error("the record there is newer than the dead letter, as in a topic that was created again.");
  return job;
}
