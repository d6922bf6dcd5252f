/**
 * What a sink task stores in the metadata of a committed offset while the partition is paused, or catches up after a
 * pause. The next task continues from it, and the brokers report it in `odradek status`.
 *
 *     odradek_pause=7b22…7d,odradek_held=1
 *
 * The first value is JSON in hexadecimal, because a start mark before it allows only letters and digits in its pairs.
 * The second pair says that the record at the offset is rejected. Release 1.0.0-rc.1 wrote only that one.
 */

/** Why the record at the committed offset is not written. Offsets need no `Read` ACL, so it never quotes the record. */
export interface PauseCause {
  readonly sinceMs: number;
  readonly cause: string;
  readonly remedy: string;
  /** How many partitions the topic had. */
  readonly partitions: number;
}

export interface PauseMark {
  /** The record at the committed offset was rejected. */
  readonly isHeld: boolean;
  /** Null unless the record is held, and in a mark of 1.0.0-rc.1. */
  readonly pause: PauseCause | null;
  /** The records before this offset are late, because they have waited behind a pause. */
  readonly lateEnd: number;
  /** The task has seen `seenCount` records from the committed offset up to `seenEnd`, which is exclusive. */
  readonly seenEnd: number;
  readonly seenCount: number;
  /** The records that have met a conflict, by distance from the committed offset. A mark keeps the nearest that fit. */
  readonly conflicts: readonly number[];
}

/** A shorter pause is ordinary, as when a row arrives just before its parent. */
export const LASTING_PAUSE_MS = 10_000;

const HELD = "odradek_held=1";
const DETAILS = /(?:^|,)odradek_pause=((?:[\da-f]{2})+)(?:,|$)/;
/** For each of the two texts, so that a mark stays well below the default of `offset.metadata.max.bytes`. */
const TEXT_BYTES_MAX = 500;

const RUNS_LENGTH_MAX = 300;
/** A bulk request has far fewer records. */
const CONFLICTS_MAX = 100_000;

const encoder = new TextEncoder();

function shortened(text: string): string {
  let kept = text.slice(0, TEXT_BYTES_MAX);
  while (encoder.encode(JSON.stringify(kept)).length > TEXT_BYTES_MAX) kept = kept.slice(0, -10);
  return kept;
}

/** "1c2-40c" is one conflict, two offsets without one, and 40 conflicts. */
function formatRuns(conflicts: readonly number[]): string {
  const runs: [length: number, kind: string][] = [];
  let next = 0;
  for (const distance of conflicts.toSorted((a, b) => a - b)) {
    if (distance > next) runs.push([distance - next, "-"]);
    const last = runs.at(-1);
    if (last?.[1] === "c") last[0]++;
    else runs.push([1, "c"]);
    next = distance + 1;
  }
  return runs.flat().join("").slice(0, RUNS_LENGTH_MAX);
}

function parseRuns(text: unknown): number[] {
  const conflicts: number[] = [];
  let next = 0;
  for (const [, digits, kind] of typeof text === "string" ? text.matchAll(/(\d{1,15})([c-])/g) : []) {
    const end = next + Number(digits);
    for (; kind === "c" && next < end && conflicts.length < CONFLICTS_MAX; next++) conflicts.push(next);
    next = end;
  }
  return conflicts;
}

export function formatPauseMark({ isHeld, pause, conflicts, ...offsets }: PauseMark): string {
  const stored = pause && { ...pause, cause: shortened(pause.cause), remedy: shortened(pause.remedy) };
  const bytes = encoder.encode(JSON.stringify({ ...offsets, pause: stored, conflicts: formatRuns(conflicts) }));
  const details = `odradek_pause=${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  return isHeld ? `${details},${HELD}` : details;
}

/** Null for other metadata. Any client can commit any text, so nothing in it is trusted to have its type. */
export function parsePauseMark(metadata: string): PauseMark | null {
  const isHeld = metadata.endsWith(HELD);
  if (!isHeld && !DETAILS.test(metadata)) return null;
  const { lateEnd, seenEnd, seenCount, conflicts } = fieldsOf(metadata);
  return {
    isHeld,
    pause: parsePauseCause(metadata),
    lateEnd: countOf(lateEnd),
    seenEnd: countOf(seenEnd),
    seenCount: countOf(seenCount),
    conflicts: parseRuns(conflicts),
  };
}

/** Null unless the metadata is the mark of a paused partition. */
export function parsePauseCause(metadata: string): PauseCause | null {
  if (!metadata.endsWith(HELD)) return null;
  const { sinceMs, cause, remedy, partitions } = Object(fieldsOf(metadata).pause);
  if (typeof cause !== "string" || typeof remedy !== "string") return null;
  return { sinceMs: countOf(sinceMs), cause, remedy, partitions: countOf(partitions) };
}

const countOf = (value: unknown): number => (Number.isSafeInteger(value) ? Math.max(0, value as number) : 0);

function fieldsOf(metadata: string): Readonly<Record<string, unknown>> {
  const hex = DETAILS.exec(metadata)?.[1] ?? "";
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  try {
    return Object(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return {};
  }
}
