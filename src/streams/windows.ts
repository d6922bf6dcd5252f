/** Window definitions, and the serdes of windowed keys. All times are in milliseconds. */
import { concat, int64, int64Bytes } from "./bytes.ts";
import { requireInteger, TopologyError } from "./errors.ts";
import { hooksOf, withHooks } from "./serde-hooks.ts";
import { forKeys, type Serde, type SerdeUse } from "./serdes.ts";

/**
 * A span of event time. A time window includes `start` and excludes `end`. A session and a sliding window include both.
 */
export interface Window {
  /** The window's start, in ms since the epoch. */
  readonly start: number;
  /** The window's end, in ms since the epoch. */
  readonly end: number;
}

/** The key of a windowed aggregate. */
export interface Windowed<K> {
  /** The key of the aggregated records. */
  readonly key: K;
  /** The window that they fall into. */
  readonly window: Window;
}

/** A record is added to each of its hopping windows, so a mistaken unit would make one record cost millions. */
const WINDOWS_PER_RECORD_MAX = 100_000;

/** Tumbling windows, or with `advanceBy` hopping ones, aligned to the epoch. */
export class TimeWindows {
  /** The length of each window. */
  readonly sizeMs: number;
  /** The time from the start of one window to the start of the next. */
  readonly advanceMs: number;
  /** How much stream time after its end a window still accepts late records. */
  readonly graceMs: number;

  private constructor(sizeMs: number, advanceMs: number, graceMs: number) {
    this.sizeMs = requireInteger("The window size", sizeMs, 1);
    this.advanceMs = requireInteger("The window advance", advanceMs, 1);
    this.graceMs = requireInteger("The grace period", graceMs, 0);
    const advanceMsMin = Math.ceil(sizeMs / WINDOWS_PER_RECORD_MAX);
    if (advanceMs < advanceMsMin) {
      const limit = `a record can be in at most ${WINDOWS_PER_RECORD_MAX} windows`;
      throw new TopologyError(`The window advance must be at least ${advanceMsMin} ms for this size: ${limit}.`);
    }
    if (advanceMs > sizeMs) throw new TopologyError(`The window advance must not exceed the size of ${sizeMs} ms.`);
  }

  /** Tumbling windows that accept no late records. */
  static ofSizeWithNoGrace(sizeMs: number): TimeWindows {
    return new TimeWindows(sizeMs, sizeMs, 0);
  }

  /** Tumbling windows that accept late records for `graceMs` after their end. */
  static ofSizeAndGrace(sizeMs: number, graceMs: number): TimeWindows {
    return new TimeWindows(sizeMs, sizeMs, graceMs);
  }

  /** Returns hopping windows of the same size, which start every `advanceMs` and so overlap. */
  advanceBy(advanceMs: number): TimeWindows {
    return new TimeWindows(this.sizeMs, advanceMs, this.graceMs);
  }
}

/** A window for each different set of records that lie within the time difference. It includes both of its ends. */
export class SlidingWindows {
  /** The greatest time between two records of one window. */
  readonly differenceMs: number;
  /** How much stream time after its end a window still accepts late records. */
  readonly graceMs: number;

  private constructor(differenceMs: number, graceMs: number) {
    this.differenceMs = requireInteger("The time difference", differenceMs, 1);
    this.graceMs = requireInteger("The grace period", graceMs, 0);
  }

  /** Sliding windows that accept no late records. */
  static ofTimeDifferenceWithNoGrace(differenceMs: number): SlidingWindows {
    return new SlidingWindows(differenceMs, 0);
  }

  /** Sliding windows that accept late records for `graceMs` after their end. */
  static ofTimeDifferenceAndGrace(differenceMs: number, graceMs: number): SlidingWindows {
    return new SlidingWindows(differenceMs, graceMs);
  }
}

/** A window for each period of activity of a key. A session ends when the key has had no record for the gap. */
export class SessionWindows {
  /** The greatest time between two consecutive records of one session. */
  readonly gapMs: number;
  /** How much stream time after the gap a session still accepts late records. */
  readonly graceMs: number;

  private constructor(gapMs: number, graceMs: number) {
    this.gapMs = requireInteger("The inactivity gap", gapMs, 1);
    this.graceMs = requireInteger("The grace period", graceMs, 0);
  }

  /** Sessions that close as soon as the gap has passed. */
  static ofInactivityGapWithNoGrace(gapMs: number): SessionWindows {
    return new SessionWindows(gapMs, 0);
  }

  /** Sessions that accept late records for `graceMs` after the gap has passed. */
  static ofInactivityGapAndGrace(gapMs: number, graceMs: number): SessionWindows {
    return new SessionWindows(gapMs, graceMs);
  }
}

/**
 * The time within which the records of two streams join. A right record joins a left one if it is at most `beforeMs`
 * earlier or `afterMs` later.
 */
export class JoinWindows {
  /** How much earlier than the left record the right one may be. */
  readonly beforeMs: number;
  /** How much later than the left record the right one may be. */
  readonly afterMs: number;
  /** How much stream time after its end a window still accepts late records. */
  readonly graceMs: number;

  private constructor(beforeMs: number, afterMs: number, graceMs: number) {
    this.beforeMs = requireInteger("The time difference", beforeMs, 0);
    this.afterMs = requireInteger("The time difference", afterMs, 0);
    this.graceMs = requireInteger("The grace period", graceMs, 0);
  }

  /** Joins records that are at most `differenceMs` apart, and accepts no late records. */
  static ofTimeDifferenceWithNoGrace(differenceMs: number): JoinWindows {
    return new JoinWindows(differenceMs, differenceMs, 0);
  }

  /** Joins records that are at most `differenceMs` apart, and accepts late records for `graceMs`. */
  static ofTimeDifferenceAndGrace(differenceMs: number, graceMs: number): JoinWindows {
    return new JoinWindows(differenceMs, differenceMs, graceMs);
  }

  /** Returns these windows with another `beforeMs`. */
  before(differenceMs: number): JoinWindows {
    return new JoinWindows(differenceMs, this.afterMs, this.graceMs);
  }

  /** Returns these windows with another `afterMs`. */
  after(differenceMs: number): JoinWindows {
    return new JoinWindows(this.beforeMs, differenceMs, this.graceMs);
  }
}

/** The inner key, and then `suffixBytes` that describe the window. All windows of a key share a partition. */
function windowedSerde<K>(
  given: Serde<K>,
  suffixBytes: number,
  write: (window: Window) => Uint8Array,
  read: (bytes: Uint8Array, at: number) => Window,
): Serde<Windowed<K>> {
  const inner = forKeys(given);
  const stableKey = ({ key, window }: Windowed<K>, topic: string): Uint8Array | null => {
    const bytes = hooksOf(inner).stableKey?.(key, topic) ?? null;
    return bytes && concat(bytes, write(window));
  };
  const keyOf = (bytes: Uint8Array): Uint8Array => {
    if (bytes.length < suffixBytes) throw new RangeError(`A windowed key has at least ${suffixBytes} bytes.`);
    return bytes.subarray(0, bytes.length - suffixBytes);
  };
  const serde: Serde<Windowed<K>> = {
    serialize: ({ key, window }, topic) => concat(inner.serialize(key, topic), write(window)),
    deserialize: (bytes, topic) => ({
      key: inner.deserialize(keyOf(bytes), topic),
      window: read(bytes, bytes.length - suffixBytes),
    }),
    partitionKey: keyOf,
  };
  // Getters, because a default serde gets its methods only when the settings are known.
  const open = async (use: SerdeUse): Promise<void> => inner.open?.(use);
  const load = (bytes: Uint8Array, topic: string): Promise<void> | undefined => inner.load?.(keyOf(bytes), topic);
  Object.defineProperties(serde, {
    open: { enumerable: true, get: () => inner.open && open },
    load: { enumerable: true, get: () => inner.load && load },
  });
  return withHooks(serde, {
    join: (peers) => hooksOf(inner).join?.(peers),
    inner,
    get stableKey() {
      return hooksOf(inner).stableKey && stableKey;
    },
  });
}

const startOnly =
  (sizeMs: number) =>
  (bytes: Uint8Array, at: number): Window => {
    const start = int64(bytes, at);
    return { start, end: start + sizeMs };
  };

/** The key of a window store's changelog: that of a time window, and a sequence number, which is 0. */
export function windowStoreKeySerde<K>(inner: Serde<K>, sizeMs: number): Serde<Windowed<K>> {
  return windowedSerde(inner, 12, ({ start }) => concat(int64Bytes(start), new Uint8Array(4)), startOnly(sizeMs));
}

/** Serdes for windowed keys, with the encodings of Java's `WindowedSerdes`. */
export const WindowedSerdes = {
  /** The serde of a key with a time window. Only the start is written, so reading needs the size. */
  timeWindowedSerdeFrom: <K>(inner: Serde<K>, sizeMs: number): Serde<Windowed<K>> =>
    windowedSerde(inner, 8, ({ start }) => int64Bytes(start), startOnly(sizeMs)),
  /** The serde of a key with a session. */
  sessionWindowedSerdeFrom: <K>(inner: Serde<K>): Serde<Windowed<K>> =>
    windowedSerde(
      inner,
      16,
      ({ start, end }) => concat(int64Bytes(end), int64Bytes(start)),
      (bytes, at) => ({ start: int64(bytes, at + 8), end: int64(bytes, at) }),
    ),
} as const;
