/**
 * The topic setting by which a restore says which topic it has brought back. The restored topic has a new id, but its
 * records up to the end of the restore are those of the former topic, at the same offsets.
 */
export const RESTORED_FROM_SETTING = "odradek.restored.from";

export interface RestoredFrom {
  readonly topicId: string;
  /** By partition: the log end offset after the restore. Later records are not the former topic's. */
  readonly ends: readonly number[];
}

export const formatRestoredFrom = ({ topicId, ends }: RestoredFrom): string => `${topicId}:${ends.join()}`;

/** Null for a text of another form. */
export function parseRestoredFrom(text: string): RestoredFrom | null {
  const [, topicId, ends = ""] = /^([\w-]+):(\d{1,15}(?:,\d{1,15})*)$/.exec(text.trim()) ?? [];
  return topicId === undefined ? null : { topicId, ends: ends.split(",").map(Number) };
}
