/**
 * Which topic and source table a copy's rows come from. A reading may remove rows only from a copy that has one feed.
 */
import type { RawConfig } from "../../api/settings.ts";
import type { Destination } from "./changes.ts";
import { OWN_COMMENT, type Table } from "./dialect.ts";

/** Whether two feeds are of different topics, or of different source tables as far as both name one. */
export function differ(a: string, b: string): boolean {
  return a !== b && !a.startsWith(`${b} `) && !b.startsWith(`${a} `);
}

export const topicOfFeed = (feed: string | undefined): string | undefined => feed?.split(" ", 1)[0];

/** From the comment of one of the sink's tables. Undefined if that may have lost characters that are not ASCII. */
export const firstFeedOf = (table: Table | null): string | undefined =>
  new RegExp(`^${OWN_COMMENT}: a copy of ([ ->@-~]{1,900})$`).exec(table?.comment ?? "")?.[1];

/**
 * Whether this topic is surely the table's only one. The sink's own tables note their first, but for another table
 * only the settings can show it: a transform may have given several topics one name.
 */
export function isOnlyFeed(
  { record, mark }: Destination,
  table: Table | null,
  tableFormat: string,
  raw: RawConfig,
): boolean {
  if (table === null || table.comment.startsWith(OWN_COMMENT)) return true;
  const isNamedByTopic = record.topic === record.origin.topic && tableFormat.includes(`\${topic}`);
  const isOnlyTopic = raw.topics?.trim() === record.origin.topic;
  return mark?.topic === record.origin.topic && (isNamedByTopic || isOnlyTopic);
}
