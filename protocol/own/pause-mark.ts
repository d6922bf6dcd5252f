/**
 * What a sink task stores in the metadata of a committed offset while the partition is paused, or catches up after a
 * pause. The next task continues from it, and the brokers report it in `odradek status`.
 *
 *     odradek_pause=7b22…7d,odradek_held=1
 *
 * The first value is JSON in hexadecimal, because a start mark before it allows only letters and digits in its pairs.
 * The second pair says that the record at the offset is rejected. Release 1.0.0-rc.1 wrote only that one.
 */

/** Why the record at the committed offset is not written. */
export interface PauseCause {
  readonly sinceMs: number;
  readonly cause: string;
  readonly remedy: string;
  /** How many partitions the topic had. */
  readonly partitions: number;
  /** The record is not sent again, because it could overwrite a newer one of another partition. */
  readonly isConflict: boolean;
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
}

/** A shorter pause is ordinary, as when a row arrives just before its parent. */
export const LASTING_PAUSE_MS = 10_000;

const HELD = "odradek_held=1";
const DETAILS = /(?:^|,)odradek_pause=((?:[\da-f]{2})+)(?:,|$)/;
/** For each of the two texts, so that a mark stays well below the default of `offset.metadata.max.bytes`. */
const TEXT_BYTES_MAX = 500;

const encoder = new TextEncoder();

function shortened(text: string): string {
  let kept = text.slice(0, TEXT_BYTES_MAX);
  while (encoder.encode(JSON.stringify(kept)).length > TEXT_BYTES_MAX) kept = kept.slice(0, -10);
  return kept;
}

export function formatPauseMark({ isHeld, pause, ...offsets }: PauseMark): string {
  const stored = pause && { ...pause, cause: shortened(pause.cause), remedy: shortened(pause.remedy) };
  const bytes = encoder.encode(JSON.stringify({ ...offsets, pause: stored }));
  const details = `odradek_pause=${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
  return isHeld ? `${details},${HELD}` : details;
}

/** Null for other metadata. Any client can commit any text, so nothing in it is trusted to have its type. */
export function parsePauseMark(metadata: string): PauseMark | null {
  const [isHeld, hex] = [metadata.endsWith(HELD), DETAILS.exec(metadata)?.[1]];
  if (!isHeld && hex === undefined) return null;
  const { pause, lateEnd, seenEnd, seenCount } = fieldsOf(hex ?? "");
  const { sinceMs, cause, remedy, partitions, isConflict } = Object(pause);
  const hasCause = isHeld && typeof cause === "string" && typeof remedy === "string";
  return {
    isHeld,
    pause: hasCause
      ? { sinceMs: countOf(sinceMs), cause, remedy, partitions: countOf(partitions), isConflict: isConflict === true }
      : null,
    lateEnd: countOf(lateEnd),
    seenEnd: countOf(seenEnd),
    seenCount: countOf(seenCount),
  };
}

const countOf = (value: unknown): number => (Number.isSafeInteger(value) ? Math.max(0, value as number) : 0);

function fieldsOf(hex: string): Readonly<Record<string, unknown>> {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  try {
    return Object(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return {};
  }
}
