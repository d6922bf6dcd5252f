/** Saves the records of the current query, uncut, as JSON Lines or CSV. */

import type { JSX } from "preact";
import { isMaskHeader } from "../../../src/services/masking/marks.ts";
import { plural } from "../../lib/format.ts";
import { csvLines } from "../../lib/record-fields.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { Input, Select } from "../../ui/fields.tsx";
import { collect, limitNote, RECORDS_MAX, useWork, type Work } from "./collect.ts";
import type { RecordQuery } from "./record-query.ts";

export function Export({ query, fields }: { query: RecordQuery; fields: readonly string[] }): JSX.Element {
  const [status, work] = useWork();
  return (
    <FormDialog
      title="Export records"
      action="Download"
      submit={({ count, format }) => download(query, Number(count), format === "csv" ? fields : null, work)}
    >
      <p>
        One line for each record that matches the current start and filters, the oldest first. Keys and values that are
        not text are base64, and transactional records are marked. The file ends after 256 MiB. JSON Lines can be
        imported again. CSV has the chosen columns, and an apostrophe before text that a spreadsheet would take for a
        formula or a number.
      </p>
      <Select
        label="Format"
        name="format"
        options={[
          ["jsonl", "JSON Lines"],
          ["csv", "CSV"],
        ]}
      />
      <Input
        label="Number of records"
        name="count"
        type="number"
        min={1}
        max={RECORDS_MAX}
        initial={query.limit}
        required
      />
      {status !== "" && <p class="muted">{status}</p>}
    </FormDialog>
  );
}

/** `csvFields` is null for JSON Lines. */
async function download(
  query: RecordQuery,
  count: number,
  csvFields: readonly string[] | null,
  work: Work,
): Promise<string> {
  const { records, gap, isAtLimit } = await collect(query, count, work, "export");
  const lines = csvFields
    ? csvLines(records, csvFields)
    : records.map(({ truncated: _, ...record }) => `${JSON.stringify(record)}\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(lines, { type: csvFields ? "text/csv" : "application/jsonl" }));
  const isMasked = records.some(({ headers }) => headers.some(isMaskHeader));
  link.download = `${query.topic}${isMasked ? ".masked" : ""}.${csvFields ? "csv" : "jsonl"}`;
  link.click();
  URL.revokeObjectURL(link.href);
  return `Exported ${plural(records.length, "record")}${gap === null ? limitNote(isAtLimit) : `, but not all: ${gap}`}`;
}
