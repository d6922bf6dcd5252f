/**
 * What a group that starts at the end of its logs stores in the metadata of its offsets, so that any later member can
 * tell which partitions and topics are newer than the group (ADR 65).
 *
 *     odradek-start:3             the topic had 3 partitions when the group began to read it
 *     odradek-start:3,1x9k=zq04   and the pattern with the hash 1x9k matched the topic names with the hash zq04
 */
import { javaHash } from "../../../base/java-hash.ts";

export interface StartMark {
  readonly partitionCount: number;
  readonly matches: ReadonlyMap<string, string>;
}

const MARK = /^odradek-start:(\d+)((?:,\w+=\w+)*)$/;
/** Keeps a mark far below the default of `offset.metadata.max.bytes`. */
const PATTERNS_MAX = 64;

export const markHash = (text: string): string => (javaHash(text) >>> 0).toString(36);

export function formatStartMark({ partitionCount, matches }: StartMark): string {
  const pairs = [...matches].slice(0, PATTERNS_MAX).map((pair) => pair.join("="));
  return [`odradek-start:${partitionCount}`, ...pairs].join(",");
}

/** Null for an application's own metadata. */
export function parseStartMark(metadata: string): StartMark | null {
  const [, count, pairs] = MARK.exec(metadata) ?? [];
  if (pairs === undefined) return null;
  const matches = pairs
    .split(",")
    .slice(1)
    .map((pair) => pair.split("=") as [string, string]);
  return { partitionCount: Number(count), matches: new Map(matches) };
}
