/** Resets the offsets of a group in two steps: a dry run that shows the plan, and the reset. */
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Group, OffsetReset } from "../../../src/services/http/api-types.ts";
import { groupPath, request } from "../../lib/api.ts";
import { count, plural } from "../../lib/format.ts";
import { effectOf } from "../../lib/reset-effect.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { type FormValues, Input, optionalNumber, Select } from "../../ui/fields.tsx";
import { partitionName } from "../../ui/kafka.tsx";
import { Card, Empty, Notice } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

const targets = [
  ["earliest", "Oldest record"],
  ["latest", "End of the log"],
  ["timestamp", "A time"],
  ["offset", "An offset"],
  ["shift", "A relative position"],
  ["previous", "Before the last reset (undo)"],
] as const;

export function Reset({ group }: { group: Group }): JSX.Element {
  const [form, setForm] = useState<FormValues>({});
  const [plan, setPlan] = useState<OffsetReset | null>(null);
  const edits = useRef(0);
  const isShare = group.type === "share";
  const submit = async ({ to, topic, partition, value, time }: FormValues): Promise<string | null> => {
    const editsBefore = edits.current;
    const path = groupPath(group.id, "/reset-offsets");
    if (plan !== null) {
      // The end of the log may have moved since the preview.
      const offsets = plan.offsets.map(({ topic, partition, offset }) => ({ topic, partition, offset }));
      const applied = await request<OffsetReset>("POST", path, { to: "offsets", offsets });
      return `Reset the offsets of ${plural(applied.offsets.length, "partition")}: ${effectOf(applied, isShare)}`;
    }
    const result = await request<OffsetReset>("POST", path, {
      to,
      value: time === undefined ? optionalNumber(value) : new Date(time).getTime(),
      topic: topic || undefined,
      partitions: partition ? [Number(partition)] : undefined,
      dryRun: true,
    });
    if (edits.current === editsBefore) setPlan(result);
    return null;
  };
  // A plan holds only for the values that it was made with.
  const onInput = (values: FormValues): void => {
    edits.current++;
    setForm(values);
    setPlan(null);
  };
  return (
    <FormDialog
      title="Reset offsets"
      action={plan === null ? "Preview" : "Apply reset"}
      isDestructive={plan !== null}
      submit={submit}
      onInput={onInput}
    >
      {group.members.length > 0 && (
        <Notice tone="warn" title="The group is active.">
          Stop its consumers before you apply a reset.
        </Notice>
      )}
      <div class="grid fields">
        <Select label="Topic" name="topic" options={[["", "All topics"], ...group.topics]} />
        {form.topic && <Input label="Partition" name="partition" type="number" min={0} placeholder="All" />}
      </div>
      <div class="grid fields">
        <Select label="Move to" name="to" options={targets} />
        {form.to === "timestamp" && <Input label="Local time" name="time" type="datetime-local" required />}
        {form.to === "offset" && <Input label="Offset" name="value" type="number" min={0} required />}
        {form.to === "shift" && <Input label="Records; negative goes back" name="value" type="number" required />}
      </div>
      {form.to === "previous" && (
        <Notice tone="neutral" title="This restores only the offsets that a reset last replaced.">
          A partition that had no offset keeps its new one.
        </Notice>
      )}
      {plan !== null && (
        <Card title="Preview" actions={<span class="muted">{effectOf(plan, isShare)}</span>}>
          <Table
            rows={plan.offsets}
            columns={columns}
            keyOf={partitionName}
            pageSize={8}
            empty={<Empty title="No partitions are affected" />}
          />
        </Card>
      )}
      {plan !== null && (
        <p class="muted">The counts include transaction markers and records that compaction has removed.</p>
      )}
    </FormDialog>
  );
}

const columns: Column<OffsetReset["offsets"][number]>[] = [
  { title: "Partition", cell: partitionName },
  { title: "Now", class: "number", cell: ({ previous }) => count(previous) },
  { title: "After", class: "number", cell: ({ offset }) => <strong>{count(offset)}</strong> },
  { title: "Lag after", class: "number", cell: ({ lag }) => count(lag) },
];
