/** Tries the waiting rows again, without taking much time from the other records. */
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { DataError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import { plainText } from "../sink-support/values.ts";
import { changeOf, destinationOf } from "./changes.ts";
import type { SinkOptions } from "./options.ts";
import type { RowEffect, WaitingRows } from "./waiting-rows.ts";

const PAUSE_MS = { first: 500, max: 10_000 };
const TURN_RECORDS = 50;
/** A round ends when its turns without any success have taken this long. */
const FAILING_MS_MAX = 500;
/** The pause after a round is at least this many times as long as those turns. */
const PAUSE_FACTOR = 5;

/** Without what MySQL's usual collations ignore: case, accents and trailing spaces. */
const collated = (text: string): string => text.normalize("NFKD").replace(/\p{M}/gu, "").toUpperCase().trimEnd();

export function rowEffects(options: SinkOptions): (record: SinkRecord) => RowEffect | null {
  const placeholder = new Placeholder(options.placeholder);
  return (record) => {
    const destination = destinationOf(record, options);
    if (destination === null || destination.mark?.phase === "dropped") return null;
    const { table } = destination;
    try {
      const change = changeOf(destination, options);
      if (change === null) return null;
      if (change.kind === "truncate") return { table, key: null, replaces: "table" };
      const isPart = change.fields.some(({ value }) => placeholder.matches(value));
      // `primary.key.fields` may choose a part of the record's key.
      const parts = change.key.flatMap(({ name, schema, value }) => [name, plainText(schema, value)]);
      const [key, spelling] = [JSON.stringify(parts.map(collated)), JSON.stringify(parts)];
      return { table, key, spelling, replaces: isPart ? "part" : "row" };
    } catch (error) {
      if (error instanceof DataError) return { table, key: null, replaces: "row" };
      throw error;
    }
  };
}

export class RowRetries {
  readonly #waiting: WaitingRows;
  #failedRounds = 0;
  /** Null while no row waits. */
  #atMs: number | null = null;

  constructor(waiting: WaitingRows) {
    this.#waiting = waiting;
  }

  /** `write` settles each of the records. */
  async runIfDue(write: (records: readonly SinkRecord[]) => Promise<void>): Promise<void> {
    const waiting = this.#waiting;
    if (waiting.isEmpty) [this.#atMs, this.#failedRounds] = [null, 0];
    else this.#atMs ??= performance.now() + PAUSE_MS.first;
    if (this.#atMs === null || performance.now() < this.#atMs) return;
    let failingMs = 0;
    this.#failedRounds++;
    for (const turn of waiting.turns(TURN_RECORDS)) {
      const [startMs, { keptBytes }] = [performance.now(), waiting];
      await write(turn);
      if (waiting.keptBytes < keptBytes) this.#failedRounds = 0;
      else failingMs += performance.now() - startMs;
      if (failingMs > FAILING_MS_MAX) break;
    }
    const pauseMs = exponentialBackoffMs(PAUSE_MS.first, this.#failedRounds, PAUSE_MS.max);
    this.#atMs = performance.now() + Math.max(pauseMs, failingMs * PAUSE_FACTOR);
  }
}
