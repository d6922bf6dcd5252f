/** The dialog that deletes a topic's records. It says how many before it does. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Purge, Purged } from "../../../src/services/http/admin-types.ts";
import type { TopicSummary } from "../../../src/services/http/api-types.ts";
import { request, topicPath } from "../../lib/api.ts";
import { recordsAtMost, sum } from "../../lib/format.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { Failure } from "../../ui/failure.tsx";
import { type FormValues, Input, Select } from "../../ui/fields.tsx";
import { Notice } from "../../ui/layout.tsx";
import { requireSameTopic } from "./same-topic.ts";

const extents = [
  ["all", "All records"],
  ["time", "Records before a time"],
  ["offset", "Records before an offset"],
] as const;

/** Null while a field is empty: a missing bound would delete everything. */
function purgeOf({ extent, partition, time, offset }: FormValues): Purge | null {
  const where = partition ? { partition: Number(partition) } : {};
  if (extent === "all") return where;
  if (extent === "time") return time ? { ...where, beforeTimestamp: Math.max(0, new Date(time).getTime()) } : null;
  return partition && offset ? { ...where, beforeOffset: Number(offset) } : null;
}

const recordsIn = ({ partitions }: Purged): string => recordsAtMost(sum(partitions.map(({ records }) => records)));

/** `partition` is the one to which the list of records is narrowed. */
export function PurgeDialog({
  topic,
  partition = "",
}: {
  topic: TopicSummary;
  partition: string | undefined;
}): JSX.Element {
  const { name, partitions } = topic;
  const path = `${topicPath(name)}/purge`;
  const [values, setValues] = useState<FormValues>({ extent: "all", partition });
  const [plan, setPlan] = useState<{ of: string; result: Purged | Error } | null>(null);
  const purge = purgeOf(values);
  const wanted = JSON.stringify(purge);
  useEffect(() => {
    if (purge === null) return;
    const abort = new AbortController();
    void request<Purged>("POST", path, { ...purge, dryRun: true }, abort.signal)
      .catch((error: Error) => error)
      .then((result) => abort.signal.aborted || setPlan({ of: wanted, result }));
    return () => abort.abort();
  }, [wanted]);
  const result = plan?.of === wanted ? plan.result : null;
  const isPlanned = result !== null && !(result instanceof Error);
  const submit = async (): Promise<string> => {
    await requireSameTopic(topic);
    return `Deleted ${recordsIn(await request<Purged>("POST", path, purge!))} of ${name}`;
  };
  return (
    <FormDialog
      title="Purge records"
      action="Purge"
      isDestructive
      submit={submit}
      canSubmit={isPlanned && values.name === name}
      onInput={setValues}
    >
      <div class="grid fields">
        <Select label="Delete" name="extent" options={extents} />
        <Input
          label="Partition"
          name="partition"
          type="number"
          min={0}
          max={partitions - 1}
          initial={partition}
          placeholder={values.extent === "offset" ? "" : "All"}
          problem={values.extent === "offset" && !values.partition && "Name the partition of that offset."}
        />
        {values.extent === "time" && <Input label="Local time" name="time" type="datetime-local" required />}
        {values.extent === "offset" && (
          <Input label="First offset to keep" name="offset" type="number" min={0} required />
        )}
      </div>
      {result instanceof Error && <Failure error={result} />}
      {isPlanned && (
        <Notice tone="warn" title={`This deletes ${recordsIn(result)}.`}>
          A purge cannot be undone.{" "}
          {values.extent === "all" && "Records that arrive before you confirm are deleted too. "}
          {values.extent === "time" &&
            "Each partition stops at its first record from that time or later, so older records behind that one stay. "}
          A consumer that has not fetched them continues where its <code>auto.offset.reset</code> says, and a share
          group at the oldest record that is left.
        </Notice>
      )}
      <Input label="Type the topic's name to confirm" name="name" placeholder={name} />
    </FormDialog>
  );
}
