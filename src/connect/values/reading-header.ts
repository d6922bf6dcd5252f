/** The header that says to which reading of its table a change event belongs (ADR 59), as far as transforms need it. */
import type { ConnectRecord, Header } from "../api/records.ts";

export const READING_HEADER = "__odradek.reading";

/** For a record that goes to a topic with those of other tables: a sink must not rebuild its copy from one of them. */
export const withoutReading = (headers: readonly Header[]): Header[] =>
  headers.filter(({ key }) => key !== READING_HEADER);

/** A delete with this phase ends the reading of an empty table, and its row never existed. */
export const endsReading = ({ headers }: ConnectRecord): boolean =>
  headers?.some(
    ({ key, value }) => key === READING_HEADER && typeof value === "string" && value.startsWith("last "),
  ) === true;
