/** Produces records again, byte for byte: those of a file, or those of another topic. */

import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { Produced, StoredRecord, TopicSummary } from "../../../src/services/http/api-types.ts";
import { request, topicPath } from "../../lib/api.ts";
import { count, plural } from "../../lib/format.ts";
import { parseRecordFile, type Replayed, replayed } from "../../lib/record-file.ts";
import { recordAt } from "../../lib/search.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { type FormValues, Input } from "../../ui/fields.tsx";
import { UnmaskedCopyWarning } from "./access.tsx";
import { type Collected, collect, LENGTH_MAX, limitNote, RECORDS_MAX, useWork, type Work } from "./collect.ts";
import { placeRecords } from "./placement.ts";
import type { RecordQuery } from "./record-query.ts";

const REQUEST_RECORDS_MAX = 1_000;
/** By default nginx rejects a body of more than 1 MiB. */
const REQUEST_LENGTH_MAX = 900_000;

export function Import({ topic }: { topic: string }): JSX.Element {
  const [status, work] = useWork();
  const input = useRef<HTMLInputElement>(null);
  const submit = async (values: FormValues): Promise<string> => {
    const file = input.current?.files?.[0] as File;
    // Characters take up to three bytes, and an export is limited in characters.
    if (file.size > 2 * LENGTH_MAX) throw new Error("The file is larger than 512 MiB.");
    const text = await file.arrayBuffer().then(decodeUtf8);
    const target = await request<TopicSummary>("GET", topicPath(topic));
    return `Imported ${await produce(target, parseRecordFile(text), values, work, "import")}`;
  };
  return (
    <FormDialog title="Import JSON Lines" action="Import" submit={submit}>
      <p>
        Produces the records of an export, or of <code>odradek search</code>, to <strong>{topic}</strong>.
      </p>
      <label class="field">
        <span>File</span>
        <input ref={input} type="file" required />
      </label>
      <ReplayOptions status={status} />
    </FormDialog>
  );
}

function decodeUtf8(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new Error("The file is not UTF-8 text.");
  }
}

/** `selected` is in the order to send. Without a selection, it sends the matches of the query. */
export function SendRecords({
  query,
  selected,
}: {
  query: RecordQuery;
  selected: readonly StoredRecord[];
}): JSX.Element {
  const [status, work] = useWork();
  const read = async (limit: number): Promise<Collected> =>
    selected.length > 0
      ? { records: await wholeRecords(query.topic, selected), gap: null, isAtLimit: false }
      : collect(query, limit, work);
  const submit = async (values: FormValues): Promise<string> => {
    // Producing to a mistyped name could create that topic.
    const target = await request<TopicSummary>("GET", topicPath(values.topic ?? ""));
    const { records, gap, isAtLimit } = await read(Number(values.count));
    if (gap !== null) throw new Error(`Nothing was sent, because ${gap}.`);
    return `Sent ${await produce(target, records.map(replayed), values, work, "replay")}${limitNote(isAtLimit)}`;
  };
  return (
    <FormDialog title="Send to another topic" action="Send" submit={submit}>
      <p>
        Produces a copy of{" "}
        {selected.length > 0
          ? plural(selected.length, "selected record")
          : "the records that match the current start and filters"}
        , with the same keys, values and headers. The originals stay.
      </p>
      <UnmaskedCopyWarning topic={query.topic} />
      <Input label="Topic" name="topic" required />
      {selected.length === 0 && (
        <Input label="At most" name="count" type="number" min={1} max={RECORDS_MAX} initial={query.limit} required />
      )}
      <ReplayOptions status={status} />
    </FormDialog>
  );
}

/** The list has only the start of each. */
async function wholeRecords(topic: string, selected: readonly StoredRecord[]): Promise<StoredRecord[]> {
  const records: StoredRecord[] = [];
  for (const { partition, offset } of selected) {
    const record = await recordAt(topic, partition, offset, {});
    if (record === null) throw new Error(`Nothing was sent: offset ${offset} of partition ${partition} is gone.`);
    records.push(record);
  }
  return records;
}

const options = {
  partitions: "Keep the partitions, instead of finding those of the keys",
  timestamps: "Keep the timestamps",
  uncommitted: "Include aborted records and those of open transactions",
};

function ReplayOptions({ status }: { status: string }): JSX.Element {
  return (
    <>
      {Object.entries(options).map(([name, label]) => (
        <label key={name} class="check">
          <input type="checkbox" name={name} /> {label}
        </label>
      ))}
      {status !== "" && <p class="muted">{status}</p>}
    </>
  );
}

/** Resolves with what was produced, in words. @throws Error that says how many records are stored */
async function produce(
  target: TopicSummary,
  all: readonly Replayed[],
  values: FormValues,
  work: Work,
  purpose: "import" | "replay",
): Promise<string> {
  const wanted = all.filter(({ isCommitted }) => isCommitted || values.uncommitted);
  const { partitions, note } = values.partitions
    ? { partitions: wanted.map(({ partition }) => partition), note: "" }
    : await placeRecords(target, wanted, work);
  const records = wanted.map(({ key, value, headers, timestamp }, at) => ({
    key,
    value,
    headers,
    partition: partitions[at],
    ...(values.timestamps && { timestamp }),
  }));
  const misplaced = records.find(({ partition = 0 }) => partition >= target.partitions);
  if (misplaced) throw new Error(`Nothing was produced: ${target.name} has no partition ${misplaced.partition}.`);
  let stored = 0;
  for (const chunk of chunksOf(records)) {
    work.signal.throwIfAborted();
    work.setStatus(`Produced ${count(stored)} of ${count(records.length)}`);
    const body = { format: "base64", records: chunk };
    const { offsets } = await request<Produced>(
      "POST",
      `${topicPath(target.name)}/records`,
      body,
      undefined,
      purpose,
    ).catch((failure) => {
      work.setStatus("");
      failure.message += ` The first ${count(stored)} of ${count(records.length)} records are stored, and perhaps some of the next ${count(chunk.length)}.`;
      throw failure;
    });
    const rejected = offsets.filter((each) => "error" in each);
    stored += chunk.length - rejected.length;
    if (rejected[0] === undefined) continue;
    work.setStatus("");
    const number = stored + rejected.length - chunk.length + offsets.indexOf(rejected[0]) + 1;
    throw new Error(
      `Record ${count(number)} was rejected: ${rejected[0].message} ${count(stored)} of ${count(records.length)} records are stored.`,
    );
  }
  const leftOut = all.length - records.length;
  return `${plural(stored, "record")} to ${target.name}${leftOut > 0 ? `; left out ${count(leftOut)} aborted or open` : ""}${note}`;
}

function* chunksOf<Item>(items: readonly Item[]): Generator<Item[]> {
  let chunk: Item[] = [];
  let length = 0;
  for (const item of items) {
    const size = JSON.stringify(item).length;
    if (chunk.length === REQUEST_RECORDS_MAX || (chunk.length > 0 && length + size > REQUEST_LENGTH_MAX)) {
      yield chunk;
      [chunk, length] = [[], 0];
    }
    chunk.push(item);
    length += size;
  }
  if (chunk.length > 0) yield chunk;
}
