/** A `read_committed` consumer of librdkafka in a group of its own, and when it received each record. */
import { until } from "../wait.ts";
import type { Acknowledged } from "./history.ts";
import { librdkafkaLoad, type Producer, type Target } from "./load.ts";

export class GroupReader {
  readonly name: string;
  private readonly process: Producer;

  constructor(target: Target, protocol: "classic" | "consumer") {
    this.name = `librdkafka with group.protocol=${protocol}`;
    this.process = librdkafkaLoad.produce(target, "reader", 0, [
      `group.id=librdkafka-${protocol}`,
      `group.protocol=${protocol}`,
      "isolation.level=read_committed",
      "reconnect.backoff.max.ms=10000", // librdkafka's default, which the script would lower
    ]);
  }

  async hasSeen(records: readonly Acknowledged[]): Promise<void> {
    const missing = (): number => {
      const received = this.firstReceipts();
      return records.filter(({ value }) => !received.has(value)).length;
    };
    await until(missing, {
      holds: (count) => count === 0,
      what: `${this.name} lacks no record`,
      details: () => this.process.failed.slice(-10).join("\n"),
      intervalMs: 500,
    });
  }

  /** Describes the longest time from a record's acknowledgement to its receipt, which includes the fault itself. */
  longestDelay(records: readonly Acknowledged[]): string {
    const received = this.firstReceipts();
    const delayOf = ({ value, atMs }: Acknowledged): number => (received.get(value) ?? Infinity) - atMs;
    const worst = records.reduce((longest, each) => (delayOf(each) > delayOf(longest) ? each : longest));
    return `Its longest delay was ${delayOf(worst)} ms, from ${new Date(worst.atMs).toISOString()}.`;
  }

  private firstReceipts(): Map<string, number> {
    return new Map(this.process.acknowledged.toReversed().map(({ value, atMs }) => [value, atMs]));
  }

  [Symbol.dispose](): void {
    this.process.kill();
  }
}
