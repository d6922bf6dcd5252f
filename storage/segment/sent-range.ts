/**
 * The part of a file that `sendfile` has lately given to sockets. They refer to the file's pages until the peer has
 * them, and a truncation fills the rest of the folio in which it cuts with zeros.
 */

/** A send is remembered for at least this long, and at most twice as long. */
const PERIOD_MS = 20_000;
const FOLIO_BYTES_MAX = 2 << 20;

interface SentInPeriod {
  readonly period: number;
  from: number;
  to: number;
}

export class SentRange {
  private periods: SentInPeriod[] = [];

  note(from: number, to: number, nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    const [latest] = this.periods;
    if (latest?.period === period) {
      latest.from = Math.min(latest.from, from);
      latest.to = Math.max(latest.to, to);
    } else this.periods = [{ period, from, to }, ...this.periods.slice(0, 1)];
  }

  isHitByCut(position: number, nowMs: number): boolean {
    const oldest = Math.floor(nowMs / PERIOD_MS) - 1;
    return this.periods.some(
      ({ period, from, to }) => period >= oldest && to > position && from < position + FOLIO_BYTES_MAX,
    );
  }
}
