/** Sends the records of one request of a replay, and collects what has become of each. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { isRetriable } from "../../../client/errors.ts";
import type { Producer } from "../../../client/producer/producer.ts";
import type { DeliveryCallback, SentRecord } from "../../../client/producer/producer-batch.ts";

export class Deliveries {
  /** Since the last `results`. */
  count = 0;
  readonly #producer: Producer;
  readonly #topic: string;
  /** By a record's place in its request. All requests share them. */
  readonly #callbacks: DeliveryCallback[] = [];
  readonly #failures = new Map<number, Error>();

  constructor(producer: Producer, topic: string) {
    this.#producer = producer;
    this.#topic = topic;
  }

  send(record: SentRecord, partition: number | undefined): void {
    const index = this.count++;
    if (index === this.#callbacks.length) this.#addCallback(index);
    this.#producer.send(this.#topic, record, this.#callbacks[index] as DeliveryCallback, partition);
  }

  /** As `ReplayTarget.produce` gives them. */
  async results(): Promise<(string | null)[]> {
    await this.#producer.flush();
    const results = new Array<string | null>(this.count).fill(null);
    const failures = [...this.#failures];
    this.count = 0;
    this.#failures.clear();
    for (const [index, failure] of failures) {
      // A record that has timed out may be stored all the same.
      if (!(failure instanceof KafkaError) || isRetriable(failure)) throw failure;
      results[index] = failure.message;
    }
    return results;
  }

  #addCallback(index: number): void {
    this.#callbacks.push((failure) => {
      if (failure !== null) this.#failures.set(index, failure);
    });
  }
}
