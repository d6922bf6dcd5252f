/** Produces records again: those of a file, or those of another topic. */

import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { TopicSummary } from "../../../src/services/http/api-types.ts";
import { parseRecordFile, type Replayed, replayed } from "../../../src/services/replay/record-file.ts";
import { expiringCount, newTally, replay, tallyText } from "../../../src/services/replay/replay.ts";
import { request, topicPath } from "../../lib/api.ts";
import { count, plural } from "../../lib/format.ts";
import { visibleSettings } from "../../lib/retention.ts";
import { Confirm, FormDialog, openDialog } from "../../ui/dialog.tsx";
import { type FormValues, Input, optionalNumber } from "../../ui/fields.tsx";
import { UnmaskedCopyWarning } from "./access.tsx";
import { type Choice, choiceText, collect, LENGTH_MAX, limitNote, RECORDS_MAX, useWork, type Work } from "./collect.ts";
import { replayTarget, requireWritable } from "./replay-target.ts";

interface Job {
  readonly target: TopicSummary;
  readonly records: readonly Replayed[];
  /** With the fields of `ReplayOptions`. */
  readonly values: FormValues;
  readonly purpose: "import" | "replay";
  /** For the end of its result. */
  readonly note?: string;
}

export function Import({ topic }: { topic: TopicSummary }): JSX.Element {
  const [status, work] = useWork();
  const input = useRef<HTMLInputElement>(null);
  const submit = async (values: FormValues): Promise<string | null> => {
    const file = input.current?.files?.[0] as File;
    // Characters take up to three bytes, and an export is limited in characters.
    if (file.size > 2 * LENGTH_MAX) throw new Error("The file is larger than 512 MiB.");
    const text = await file.arrayBuffer().then(decodeUtf8);
    const target = { ...(await request<TopicSummary>("GET", topicPath(topic.name))), id: topic.id };
    return start({ target, records: parseRecordFile(text), values, purpose: "import" }, work);
  };
  return (
    <FormDialog title="Import JSON Lines" action="Import" submit={submit}>
      <p>
        Produces the records of an export, or of <code>odradek search</code>, to <strong>{topic.name}</strong>. Their
        schemas are registered here where needed.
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

export function SendRecords(choice: Choice): JSX.Element {
  const [status, work] = useWork();
  const submit = async (values: FormValues): Promise<string | null> => {
    const target = await request<TopicSummary>("GET", topicPath(values.topic?.trim() ?? ""));
    const { records, gap, isAtLimit } = await collect(choice, optionalNumber(values.count), work).catch(nothingSent);
    if (gap !== null) throw new Error(`Nothing was sent, because ${gap}.`);
    return start(
      { target, records: records.map(replayed), values, purpose: "replay", note: limitNote(isAtLimit) },
      work,
    );
  };
  return (
    <FormDialog title="Send to another topic" action="Send" submit={submit}>
      <p>
        Produces a copy of <strong>{choiceText(choice)}</strong>, with the same keys, values and headers. The originals
        stay.
      </p>
      <UnmaskedCopyWarning topic={choice.query.topic} />
      <Input label="Topic" name="topic" required />
      {choice.selected.length === 0 && (
        <Input label="At most" name="count" type="number" min={1} max={RECORDS_MAX} placeholder="All" />
      )}
      <ReplayOptions status={status} />
    </FormDialog>
  );
}

function nothingSent(failure: Error): never {
  failure.message += " Nothing was sent.";
  throw failure;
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

/** Resolves with null if it asks first, because the target's retention would delete records. */
async function start(job: Job, work: Work): Promise<string | null> {
  const { target, values } = job;
  const wanted = job.records.filter(({ isCommitted }) => isCommitted || values.uncommitted);
  await requireWritable(target, wanted, Boolean(values.partitions));
  const loss = values.timestamps && wanted.length > 0 ? await expiryOf(target.name, wanted) : null;
  if (loss === null || work.signal.aborted) return run(job, work);
  openDialog(<ConfirmExpiry job={job} loss={loss} />);
  return null;
}

async function expiryOf(topic: string, records: readonly Replayed[]): Promise<string | null> {
  const configs = await visibleSettings(topic).catch(nothingSent);
  if (configs === null) return `You may not see the retention of ${topic}, which may delete these records at once.`;
  const expiring = expiringCount(records, configs, Date.now());
  if (expiring === 0) return null;
  return `The retention of ${topic} deletes ${plural(expiring, "record")} of ${count(records.length)} now or within an hour.`;
}

function ConfirmExpiry({ job, loss }: { job: Job; loss: string }): JSX.Element {
  const [status, work] = useWork();
  const more = status !== "" && <p class="muted">{status}</p>;
  return (
    <Confirm action="Send with old timestamps" name={job.target.name} submit={() => run(job, work)} more={more}>
      {loss} To keep them, cancel, and send them without “{options.timestamps}”.
    </Confirm>
  );
}

/** @throws Error that says how many records are stored */
async function run({ target, records, values, purpose, note = "" }: Job, work: Work): Promise<string> {
  const tally = newTally();
  const chosen = {
    keepsPartitions: Boolean(values.partitions),
    keepsTimestamps: Boolean(values.timestamps),
    includesUncommitted: Boolean(values.uncommitted),
    isFromFile: purpose === "import",
  };
  await replay(replayTarget(target, work, purpose), records, chosen, tally);
  return `${purpose === "import" ? "Imported" : "Sent"} ${tallyText(tally, target.name)}${note}`;
}
