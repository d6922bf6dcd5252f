/** What has happened in all seeds of a run. */
import type { RunResult } from "./kinds.ts";

export class Totals {
  readonly counts = new Map<string, number>();
  simulatedMs = 0;
  seeds = 0;
  failed = 0;
  /** Of all histories so far: the same seeds give the same one, wherever they run. */
  private readonly histories = new Bun.CryptoHasher("md5");
  private readonly startedMs = performance.now();

  add({ counts, simulatedMs, violation, hash }: RunResult): void {
    this.histories.update(hash);
    for (const [name, count] of Object.entries(counts as Record<string, number>)) {
      this.counts.set(name, (this.counts.get(name) ?? 0) + count);
    }
    this.simulatedMs += simulatedMs;
    this.seeds++;
    if (violation !== null) this.failed++;
  }

  line(): string {
    const realMs = performance.now() - this.startedMs;
    const hours = (this.simulatedMs / 3_600_000).toFixed(2);
    const rate = (this.seeds / (realMs / 1000)).toFixed(1);
    const speed = `${rate} seeds/s, ${Math.round(this.simulatedMs / realMs)}x real time`;
    return `${this.seeds} seeds, ${this.failed} failed; ${hours} simulated hours, ${speed}`;
  }

  table(): string {
    const histories: readonly (readonly [string, string | number])[] = [
      ["histories", `${this.histories.copy().digest("hex").slice(0, 16)} (Bun ${Bun.version})`],
    ];
    return [...histories, ...this.counts].map(([name, count]) => `  ${name.padEnd(16)} ${count}`).join("\n");
  }
}
