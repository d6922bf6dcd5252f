/** Throughput and latency of acknowledged records, in the lines that kafka-producer-perf-test prints. */
import { MIB } from "./report.ts";

const SAMPLES_MAX = 500_000;

class Totals {
  count = 0;
  bytes = 0;
  latencyMs = 0;
  latencyMaxMs = 0;
  readonly startMs: number;

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  add(latencyMs: number, bytes: number): void {
    this.count++;
    this.bytes += bytes;
    this.latencyMs += latencyMs;
    this.latencyMaxMs = Math.max(this.latencyMaxMs, latencyMs);
  }

  text(nowMs: number, rateDigits: number, latencyDigits: number): string {
    const seconds = (nowMs - this.startMs) / 1000;
    const rates = `${(this.count / seconds).toFixed(rateDigits)} records/sec (${(this.bytes / MIB / seconds).toFixed(2)} MB/sec)`;
    const average = (this.latencyMs / this.count).toFixed(latencyDigits);
    return `${rates}, ${average} ms avg latency, ${this.latencyMaxMs.toFixed(latencyDigits)} ms max latency`;
  }
}

export class SendStatistics {
  readonly total: Totals;
  #window: Totals;
  readonly #sampleEvery: number;
  readonly #samples: Int32Array;

  constructor(recordCount: number, startMs: number) {
    this.total = new Totals(startMs);
    this.#window = new Totals(startMs);
    this.#sampleEvery = Math.ceil(recordCount / SAMPLES_MAX);
    this.#samples = new Int32Array(Math.ceil(recordCount / this.#sampleEvery));
  }

  add(latencyMs: number, bytes: number): void {
    const { count } = this.total;
    if (count % this.#sampleEvery === 0) this.#samples[count / this.#sampleEvery] = latencyMs;
    this.total.add(latencyMs, bytes);
    this.#window.add(latencyMs, bytes);
  }

  /** Ends the current window and returns its line; null while it is shorter than the interval. */
  endWindow(nowMs: number, intervalMs: number): string | null {
    const window = this.#window;
    if (nowMs - window.startMs < intervalMs) return null;
    this.#window = new Totals(nowMs);
    return `${window.count} records sent, ${window.text(nowMs, 1, 1)}.`;
  }

  summary(nowMs: number, what: string): string {
    const { count } = this.total;
    const sorted = this.#samples.subarray(0, Math.ceil(count / this.#sampleEvery)).toSorted();
    const percentiles = [50, 95, 99, 99.9].map(
      (p) => `${sorted[Math.floor((p / 100) * sorted.length)] ?? 0} ms ${p}th`,
    );
    return `${count} ${what} sent, ${this.total.text(nowMs, 6, 2)}, ${percentiles.join(", ")}.`;
  }
}
