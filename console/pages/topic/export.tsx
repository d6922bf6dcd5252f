/** Saves the records of the current query, uncut, as JSON Lines or CSV. */

import type { JSX } from "preact";
import type { StoredRecord } from "../../../src/services/http/api-types.ts";
import { isMaskHeader } from "../../../src/services/masking/marks.ts";
import { SchemaExport } from "../../../src/services/replay/export-schemas.ts";
import { request } from "../../lib/api.ts";
import { plural } from "../../lib/format.ts";
import { csvLines } from "../../lib/record-fields.ts";
import { FormDialog, type Outcome } from "../../ui/dialog.tsx";
import { Input, optionalNumber, Select } from "../../ui/fields.tsx";
import { type Choice, choiceText, collect, limitNote, RECORDS_MAX, useWork, type Work } from "./collect.ts";

export function Export({ fields, ...choice }: Choice & { fields: readonly string[] }): JSX.Element {
  const [status, work] = useWork();
  return (
    <FormDialog
      title="Export records"
      action="Download"
      submit={({ count, format }) => download(choice, optionalNumber(count), format === "csv" ? fields : null, work)}
    >
      <p>
        Saves <strong>{choiceText(choice)}</strong>, the oldest first. A number takes that many of the{" "}
        {choice.query.isNewestFirst ? "newest" : "oldest"}. Bytes that are not UTF-8 are base64, and transactional
        records are marked. JSON Lines have the schemas, and can be imported into any cluster. CSV has the chosen
        columns, JSON where a schema decodes a record, and an apostrophe before what a spreadsheet would run as a
        formula, or change as a number.
      </p>
      <Select
        label="Format"
        name="format"
        options={[
          ["jsonl", "JSON Lines"],
          ["csv", "CSV"],
        ]}
      />
      {choice.selected.length === 0 && (
        <Input label="Number of records" name="count" type="number" min={1} max={RECORDS_MAX} placeholder="All" />
      )}
      {status !== "" && <p class="muted">{status}</p>}
    </FormDialog>
  );
}

async function jsonLines(records: readonly StoredRecord[], schemas: SchemaExport | null): Promise<string[]> {
  const lines: string[] = [];
  for (const { truncated: _, ...record } of records) {
    const members = schemas?.membersOf(record) ?? null;
    lines.push(`${JSON.stringify(members === null ? record : { ...record, ...(await members) })}\n`);
  }
  return lines;
}

/** `csvFields` is null for JSON Lines. */
async function download(
  choice: Choice,
  count: number | undefined,
  csvFields: readonly string[] | null,
  work: Work,
): Promise<Outcome> {
  const { records, gap, isAtLimit } = await collect(choice, count, work, "export");
  const isMasked = records.some(({ headers }) => headers.some(isMaskHeader));
  const lacking: string[] = [];
  // A masked export cannot be imported.
  const schemas = isMasked ? null : new SchemaExport({ request }, choice.query.topic, (reason) => lacking.push(reason));
  const chosen = (["key", "value"] as const).filter((part) => (choice.query.filters[`${part}As`] ?? "auto") !== "auto");
  const lines = csvFields ? csvLines(records, csvFields, chosen) : await jsonLines(records, schemas);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(lines, { type: csvFields ? "text/csv" : "application/jsonl" }));
  link.download = `${choice.query.topic}${isMasked ? ".masked" : ""}.${csvFields ? "csv" : "jsonl"}`;
  link.click();
  URL.revokeObjectURL(link.href);
  const exported = `Exported ${plural(records.length, "record")}`;
  if (gap === null && lacking.length > 0) return { caveat: `${exported}, but not all their schemas: ${lacking[0]}.` };
  return gap === null ? exported + limitNote(isAtLimit) : { caveat: `${exported}, but not all: ${gap}.` };
}
