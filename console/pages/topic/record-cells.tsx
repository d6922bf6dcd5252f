/** The parts that the list and the drawer show of a record. */
import type { JSX } from "preact";
import type { StoredRecord } from "../../../src/services/http/api-types.ts";
import { isMaskHeader, MASKED_HEADER, WITHHELD_HEADER } from "../../../src/services/masking/marks.ts";
import type { Decoded } from "../../../src/services/search/types.ts";
import { asText, hex, withEscapes } from "../../lib/content.ts";
import { isGuess } from "../../lib/record-fields.ts";
import { Badge } from "../../ui/layout.tsx";

const HEX_BYTES_MAX = 48;

export const positionOf = ({ partition, offset }: StoredRecord): string => `${partition}-${offset}`;

/** A question mark says that nothing but the bytes speaks for the format. */
const markedFormat = (decoded: Decoded): string =>
  isGuess(decoded) && decoded.format !== "text" ? `${decoded.format}?` : decoded.format;

export const formatName = (decoded: Decoded): string =>
  decoded.schemaId === undefined ? markedFormat(decoded) : `${decoded.format} ${decoded.schemaId}`;

export function FormatMark({ decoded }: { decoded: Decoded }): JSX.Element {
  return (
    <span title={isGuess(decoded) ? "No schema confirms this format. The record has the bytes." : undefined}>
      <Badge>{markedFormat(decoded)}</Badge>
    </span>
  );
}

export function preview(
  base64: unknown,
  size: number | null,
  decoded: Decoded | undefined,
  whenNull: string,
): JSX.Element | string {
  if (typeof base64 !== "string") return <span class="muted">{whenNull}</span>;
  if (decoded?.format === "text") return withEscapes(decoded.text);
  const data = Uint8Array.fromBase64(base64);
  const text = decoded === undefined ? asText(data, data.length !== size) : null;
  return (
    text ?? (
      <>
        {decoded ? <FormatMark decoded={decoded} /> : <Badge>hex</Badge>}{" "}
        {decoded ? withEscapes(decoded.text) : hex(data.subarray(0, HEX_BYTES_MAX))}
      </>
    )
  );
}

const marks = {
  aborted: ["bad", "aborted", "Its transaction was aborted: read_committed consumers skip it."],
  open: ["warn", "open", "Its transaction is still open: read_committed consumers wait before it."],
  unknown: ["warn", "unknown outcome", "It belongs to a transaction whose outcome could not be looked up."],
  committed: ["good", "committed", "Its transaction was committed."],
} as const;

/** A list leaves out `committed`, so that the others stand out. */
export function TransactionMark({
  record,
  isExplained,
}: {
  record: StoredRecord;
  isExplained?: boolean;
}): JSX.Element | null {
  const { transaction } = record;
  if (transaction === undefined || (transaction === "committed" && !isExplained)) return null;
  const [tone, label, explanation] = marks[transaction];
  const badge = <Badge tone={tone}>{label}</Badge>;
  return isExplained ? (
    <p>
      {badge} {explanation}
    </p>
  ) : (
    <span title={explanation}>{badge} </span>
  );
}

/** For a record of a masked view. In a list, the explanation is the badge's title. */
export function MaskMark({ record, isExplained }: { record: StoredRecord; isExplained?: boolean }): JSX.Element | null {
  const mark = record.headers.findLast(isMaskHeader);
  if (mark === undefined) return null;
  const text = new TextDecoder().decode(Uint8Array.fromBase64(mark.value ?? ""));
  const [label, explanation] = mark.key === MASKED_HEADER ? ["masked", `Masked fields: ${text}`] : ["withheld", text];
  const badge = <Badge tone="warn">{label}</Badge>;
  return isExplained ? (
    <p>
      {badge} {explanation}
    </p>
  ) : (
    <span title={explanation}>{badge} </span>
  );
}

export const isWithheld = ({ headers }: StoredRecord): boolean => headers.some(({ key }) => key === WITHHELD_HEADER);
