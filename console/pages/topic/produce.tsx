/** Produces a record, or an edited copy of one. Fields that are not edited keep their bytes. */

import type { JSX } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import type { Sample, Samples } from "../../../src/services/http/admin-types.ts";
import type { ProduceBody, SchemaChoice, StoredRecord, TopicSummary } from "../../../src/services/http/api-types.ts";
import { ApiError, topicPath } from "../../lib/api.ts";
import { asText, isJson } from "../../lib/content.ts";
import { produce } from "../../lib/produce.ts";
import { type Resource, useResource } from "../../lib/resource.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { Failure } from "../../ui/failure.tsx";
import { type FormValues, Input, optionalNumber, Select, TextArea } from "../../ui/fields.tsx";
import { Icon } from "../../ui/icon.tsx";

interface Draft {
  readonly format: string;
  readonly text: string;
  /** Of a key or value that was decoded with it. */
  readonly schemaId?: number;
}

type Part = "key" | "value";

interface HeaderDraft extends Draft {
  readonly id: number;
  readonly key: string;
}

const formats = [
  ["text", "Text"],
  ["json", "JSON"],
  ["base64", "Base64"],
  ["null", "Null"],
] as const;

const partFormats = [...formats.slice(0, 2), ["schema", "With a schema"], ...formats.slice(2)] as const;

/** Form controls change carriage returns, so text that has one is edited as base64. */
function draftOf(base64: unknown): Draft {
  if (typeof base64 !== "string") return { format: "null", text: "" };
  const text = asText(Uint8Array.fromBase64(base64));
  if (text === null || text.includes("\r")) return { format: "base64", text: base64 };
  return { format: /^\s*[{[]/.test(text) && isJson(text) ? "json" : "text", text };
}

/** The form cannot name a Protobuf message other than the first, or write the id to a header: those stay base64. */
function partDraftOf(record: StoredRecord, part: Part): Draft {
  const { format, text = "", schemaId } = record[`${part}Decoded`] ?? {};
  const hasPrefix = !record.headers.some(({ key }) => key === `__${part}_schema_id`);
  if (schemaId === undefined || !hasPrefix) return draftOf(record[part]);
  const isFirstMessage = format !== "protobuf" || Uint8Array.fromBase64(record[part] as string)[5] === 0;
  return isFirstMessage ? { format: "schema", text, schemaId } : draftOf(record[part]);
}

/** The field holds a subject or an id. Empty means the latest version of the topic's subject. */
function schemaOf(values: FormValues, part: Part): SchemaChoice | undefined {
  if (values[`${part}-format`] !== "schema") return undefined;
  const [name, message] = [values[`${part}-schema`]?.trim(), values[`${part}-message`]?.trim()];
  return { ...(name && (/^\d+$/.test(name) ? { id: Number(name) } : { subject: name })), ...(message && { message }) };
}

/** The key or value for the request, and the schema with which the broker encodes it. */
function partOf(values: FormValues, part: Part, draft: Draft, original?: StoredRecord): [unknown, SchemaChoice?] {
  const schema = schemaOf(values, part);
  if (schema === undefined) return [encode(values, part, part)];
  const isSameSchema = draft.schemaId !== undefined && schema.id === draft.schemaId && schema.message === undefined;
  return isSameSchema && values[part] === draft.text ? [original?.[part]] : [encode(values, part, part), schema];
}

function encode(values: FormValues, name: string, label: string): string | null {
  const { [name]: text = "", [`${name}-format`]: format } = values;
  if (format === "null") {
    if (text === "") return null;
    throw new Error(`The ${label} is set to Null but is not empty.`);
  }
  if ((format === "json" || format === "schema") && !isJson(text)) throw new Error(`The ${label} is not valid JSON.`);
  try {
    return (format === "base64" ? Uint8Array.fromBase64(text) : new TextEncoder().encode(text)).toBase64();
  } catch {
    throw new Error(`The ${label} is not valid base64.`);
  }
}

/** The API names a field by its path in the request. */
function withFieldNames(failure: Error): Error {
  failure.message = failure.message
    .replace(/^body\/records\/0\/(key|value) /, "The $1 ")
    .replace(/^body\/(key|value)Schema:/, "The schema of the $1:")
    .replace(/^body\/records\/0: /, "");
  return failure;
}

const sampleDraft = (sample: Sample | null | undefined): Draft | null =>
  sample ? { format: "schema", text: sample.text } : null;

/** On a topic with schemas it starts from them: its consumers could not read text. */
export function ProduceNew({ topic }: { topic: TopicSummary }): JSX.Element | null {
  const samples = useResource<Samples>(`${topicPath(topic.name)}/samples`, null);
  return samples.data === null && samples.error === null ? null : <Produce topic={topic} samples={samples} />;
}

interface ProduceProps {
  readonly topic: TopicSummary;
  readonly original?: StoredRecord;
  readonly samples?: Resource<Samples>;
}

export function Produce({ topic, original, samples }: ProduceProps): JSX.Element {
  const key = useMemo(
    () => (original ? partDraftOf(original, "key") : (sampleDraft(samples?.data?.key) ?? draftOf(null))),
    [],
  );
  const value = useMemo(
    () => (original ? partDraftOf(original, "value") : (sampleDraft(samples?.data?.value) ?? draftOf(""))),
    [],
  );
  const [headers, setHeaders] = useState<HeaderDraft[]>(() =>
    (original?.headers ?? []).map((header, id) => ({ id, key: header.key, ...draftOf(header.value) })),
  );
  const submit = async (values: FormValues): Promise<string> => {
    const [keyData, keySchema] = partOf(values, "key", key, original);
    const [valueData, valueSchema] = partOf(values, "value", value, original);
    const record = {
      key: keyData,
      value: valueData,
      headers: headers.map(({ id }) => ({
        key: values[`name-${id}`],
        value: encode(values, `header-${id}`, "header"),
      })),
      // The original's producer may hash keys in another way than the broker does.
      partition: optionalNumber(values.partition) ?? (keyData === original?.key ? original?.partition : undefined),
    };
    const body = { format: "base64", keySchema, valueSchema, records: [record] } as ProduceBody;
    const result = (await produce(topic, body))[0]!;
    if (result instanceof ApiError) throw withFieldNames(result);
    return `Produced to partition ${result.partition} at offset ${result.offset}`;
  };
  const addHeader = (): void =>
    setHeaders([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, key: "", format: "text", text: "" }]);
  return (
    <FormDialog title={`Produce to ${topic.name}`} action="Produce" submit={submit}>
      {samples?.error && <Failure error={samples.error} />}
      <Bytes label="Key" name="key" draft={key} rows={1} subject={`${topic.name}-key`} />
      <Bytes label="Value" name="value" draft={value} rows={8} subject={`${topic.name}-value`} />
      {headers.map((header) => (
        <div key={header.id} class="header-fields">
          <Input label="Header" name={`name-${header.id}`} initial={header.key} />
          <Bytes label="Header value" name={`header-${header.id}`} draft={header} rows={1} />
          <button
            type="button"
            class="quiet"
            aria-label="Remove header"
            onClick={() => setHeaders(headers.filter((each) => each !== header))}
          >
            <Icon name="close" />
          </button>
        </div>
      ))}
      <div class="row spread bottom">
        <button type="button" onClick={addHeader}>
          <Icon name="plus" /> Add header
        </button>
        <Input
          label="Partition"
          name="partition"
          type="number"
          min={0}
          max={topic.partitions - 1}
          placeholder={original ? `${original.partition}, or by a new key` : "By key"}
        />
      </div>
    </FormDialog>
  );
}

interface BytesProps {
  readonly label: string;
  readonly name: string;
  readonly draft: Draft;
  readonly rows: number;
  /** The topic's subject for it. A header has none, and no schema. */
  readonly subject?: string;
}

function Bytes({ label, name, draft, rows, subject }: BytesProps): JSX.Element {
  const [hasSchema, setHasSchema] = useState(draft.format === "schema");
  const last = useRef({ text: draft.text, wasNull: false });
  // Typing into an empty null field makes it text, until it is empty again. Any other format is the user's choice.
  const onInput = ({ target, currentTarget }: Event): void => {
    const select = (currentTarget as Element).querySelector("select")!;
    const text = (currentTarget as Element).querySelector("textarea")!.value;
    const wasNull =
      target !== select && (last.current.wasNull || (select.value === "null" && last.current.text === ""));
    if (wasNull) select.value = text === "" ? "null" : "text";
    last.current = { text, wasNull };
  };
  return (
    <>
      <div class="bytes-fields" onInput={onInput}>
        <TextArea label={label} name={name} rows={rows} initial={draft.text} />
        <Select
          label="Format"
          name={`${name}-format`}
          options={subject === undefined ? formats : partFormats}
          initial={draft.format}
          onChange={(format) => setHasSchema(format === "schema")}
        />
      </div>
      {hasSchema && (
        <div class="bytes-fields">
          <Input label="Subject or id" name={`${name}-schema`} initial={draft.schemaId} placeholder={`${subject}`} />
          <Input label="Protobuf message" name={`${name}-message`} placeholder="The first" />
        </div>
      )}
    </>
  );
}
