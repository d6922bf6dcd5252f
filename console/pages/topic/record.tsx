/** One whole record, decoded, or as JSON, text or hex. */

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { StoredRecord, TopicSummary } from "../../../src/services/http/api-types.ts";
import { isMaskHeader } from "../../../src/services/masking/marks.ts";
import type { Decoded } from "../../../src/services/search/types.ts";
import { asText, hex, hexDump, indentJson, isJson, withEscapes } from "../../lib/content.ts";
import { bytes, timestamp } from "../../lib/format.ts";
import { May } from "../../lib/permissions.tsx";
import type { Resource } from "../../lib/resource.ts";
import { setQuery, useQuery } from "../../lib/router.ts";
import { recordAt } from "../../lib/search.ts";
import { Dialog, openDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/failure.tsx";
import { Badge, CopyButton, Empty } from "../../ui/layout.tsx";
import { Table } from "../../ui/table.tsx";
import { DeleteKey } from "./delete-key.tsx";
import { Produce } from "./produce.tsx";
import { formatName, isWithheld, MaskMark, TransactionMark } from "./record-cells.tsx";

/** More than this is shown on request, and without colors: laying out a megabyte takes the browser seconds. */
const SHOWN_MAX = 32 << 10;

/** `position` is PARTITION-OFFSET. */
export function RecordDrawer({ topic, position }: { topic: TopicSummary; position: string }): JSX.Element {
  const [partition, offset] = position.split("-");
  const { keyAs, valueAs } = useQuery();
  const [resource, setResource] = useState<Resource<{ record: StoredRecord | null }>>({ data: null, error: null });
  useEffect(() => {
    recordAt(topic.name, Number(partition), Number(offset), { format: "base64", keyAs, valueAs }).then(
      (record) => setResource({ data: { record }, error: null }),
      (error) => setResource({ data: null, error }),
    );
  }, []);
  return (
    <Dialog title={`Partition ${partition}, offset ${offset}`} isDrawer onClose={close}>
      <Loaded from={resource}>
        {({ record }) =>
          record !== null ? (
            <Details topic={topic} record={record} />
          ) : (
            <Empty title="There is no record at this offset">Retention or compaction may have removed it.</Empty>
          )
        }
      </Loaded>
    </Dialog>
  );
}

const close = (): void => setQuery({ record: null });

function Details({ topic, record }: { topic: TopicSummary; record: StoredRecord }): JSX.Element {
  if (isWithheld(record)) return <MaskMark record={record} isExplained />;
  const resend = (): void => {
    close();
    openDialog(<Produce topic={topic} original={record} />);
  };
  const deleteKey = (): void => {
    close();
    openDialog(<DeleteKey topic={topic} record={record} />);
  };
  return (
    <>
      <div class="row">
        <span class="muted grow">{timestamp(record.timestamp)}</span>
        <CopyButton label="Copy link" text={() => location.href} />
        {!record.headers.some(isMaskHeader) && (
          <May do="WRITE" on="topic">
            <button type="button" onClick={resend}>
              Edit and resend
            </button>
            {record.key !== null && !topic.internal && topic.readOnly === undefined && (
              <button type="button" class="danger" onClick={deleteKey}>
                Delete key
              </button>
            )}
          </May>
        )}
      </div>
      <TransactionMark record={record} isExplained />
      <MaskMark record={record} isExplained />
      <Content title="Key" base64={record.key as string | null} decoded={record.keyDecoded} />
      <Content title="Value" base64={record.value as string | null} decoded={record.valueDecoded} />
      {record.headers.length > 0 && (
        <section class="card headers" aria-label="Headers">
          <Table
            rows={[...record.headers.entries()]}
            keyOf={([index]) => index}
            columns={[
              { title: "Header", class: "mono wrap", cell: ([, { key }]) => key },
              { title: "Value", class: "mono wrap", cell: ([, { value }]) => headerValue(value) },
            ]}
          />
        </section>
      )}
    </>
  );
}

function headerValue(base64: string | null): ComponentChildren {
  if (base64 === null) return <span class="muted">null</span>;
  const data = Uint8Array.fromBase64(base64);
  return (
    asText(data) ?? (
      <>
        <Badge>hex</Badge> {hex(data)}
      </>
    )
  );
}

interface ContentProps {
  readonly title: string;
  readonly base64: string | null;
  readonly decoded: Decoded | undefined;
}

function Content({ title, base64, decoded }: ContentProps): JSX.Element {
  const { data, text, views } = useMemo(() => {
    const data = Uint8Array.fromBase64(base64 ?? "");
    const text = decoded?.text ?? asText(data);
    return { data, text, views: text === null ? ["Hex"] : isJson(text) ? ["JSON", "Text", "Hex"] : ["Text", "Hex"] };
  }, [base64]);
  const [view, setView] = useState(views[0]);
  const [limit, setLimit] = useState(SHOWN_MAX);
  const shown = useMemo(() => {
    if (view === "Hex" || text === null) return hexDump(data.subarray(0, limit));
    return view === "JSON" ? formatted(text.slice(0, limit)) : withEscapes(text.slice(0, limit));
  }, [data, view, limit]);
  return (
    <section aria-label={title}>
      <div class="row">
        <h3>{title}</h3>
        {decoded && <Badge>{formatName(decoded)}</Badge>}
        <span class="muted grow">{base64 === null ? "null" : bytes(data.length)}</span>
        {base64 !== null &&
          views.map((each) => (
            <button key={each} type="button" class="quiet" aria-pressed={each === view} onClick={() => setView(each)}>
              {each}
            </button>
          ))}
        {base64 !== null && <CopyButton label={text === null ? "Copy base64" : "Copy"} text={() => text ?? base64} />}
      </div>
      {base64 !== null && <pre class={view === "Hex" ? "content hex" : "content"}>{shown}</pre>}
      {(view === "Hex" ? data : (text ?? data)).length > limit && (
        <button type="button" class="quiet" onClick={() => setLimit(Infinity)}>
          Show all {bytes(data.length)}
        </button>
      )}
    </section>
  );
}

function formatted(json: string): ComponentChildren {
  const tokens = indentJson(json);
  if (json.length > SHOWN_MAX) return tokens.map(({ text }) => text).join("");
  return tokens.map(({ kind, text }, index) =>
    kind === "punctuation" ? (
      text
    ) : (
      <span key={index} class={`json-${kind}`}>
        {text}
      </span>
    ),
  );
}
