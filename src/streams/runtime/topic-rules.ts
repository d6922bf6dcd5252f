/**
 * What a topic's settings reject. An application that goes on after failures checks each record before it sends it.
 * That saves the round trips that find a record in a rejected batch, and keeps a row that its changelog would reject
 * out of the store.
 */
import { type BatchOptions, RecordBatchBuilder } from "../../../protocol/records/builder.ts";
import { describeConfigs } from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import { isError } from "../../client/consumer/membership.ts";

/** Of a batch with one record, at least. */
const BATCH_OVERHEAD_BYTES = 68;
/** No codec makes a batch with one record larger than this. Snappy adds the most, up to a sixth. */
const batchBytesBound = (contentBytes: number): number => contentBytes * 1.2 + 256;

export class TopicRules {
  readonly #isCompacted: boolean;
  readonly #aheadMsMax: number;
  readonly #behindMsMax: number;
  readonly #batchBytesMax: number;
  readonly #isCompressed: boolean;

  /** Null if the principal may not describe the topic's settings. */
  static async read(client: Client, topic: string): Promise<TopicRules | null> {
    const described = await client
      .retry(() => describeConfigs(client, "topic", [topic]))
      .catch((failure) => (isError(failure, "TOPIC_AUTHORIZATION_FAILED") ? null : Promise.reject(failure)));
    const isCompressed = (client.properties.string("compression.type") ?? "none") !== "none";
    return (
      described && new TopicRules(new Map(described.get(topic)?.map((each) => [each.name, each.value])), isCompressed)
    );
  }

  constructor(settings: ReadonlyMap<string, string | null>, isCompressed: boolean) {
    const limit = (side: "after" | "before"): number =>
      settings.get("message.timestamp.type") === "LogAppendTime"
        ? Infinity
        : Number(
            settings.get(`message.timestamp.${side}.max.ms`) ??
              settings.get("message.timestamp.difference.max.ms") ??
              Infinity,
          );
    this.#isCompacted = settings.get("cleanup.policy")?.includes("compact") === true;
    this.#aheadMsMax = limit("after");
    this.#behindMsMax = limit("before");
    this.#batchBytesMax = Number(settings.get("max.message.bytes") ?? Infinity);
    this.#isCompressed = isCompressed;
  }

  /** Null if the broker may accept the record. `bytes` are those of its key, value and headers. */
  problemOf(hasKey: boolean, bytes: number, timestamp: number, nowMs: number): string | null {
    if (this.#isCompacted && !hasKey) return "the topic is compacted, and the record has no key";
    // The limit applies after the compression, whose result is not known yet.
    const sizeProblem = this.#isCompressed ? null : this.#sizeProblemOf(bytes + BATCH_OVERHEAD_BYTES);
    return sizeProblem ?? this.timeProblemOf(timestamp, nowMs);
  }

  /** A store cannot take a row back, so one that is near the limit is encoded as the producer would send it alone. */
  rowProblemOf(key: Uint8Array, value: Uint8Array | null, options: BatchOptions): string | null {
    if (batchBytesBound(key.length + (value?.length ?? 0)) <= this.#batchBytesMax) return null;
    const batch = new RecordBatchBuilder(options);
    batch.append(0, key, value);
    return this.#sizeProblemOf(batch.build().length);
  }

  timeProblemOf(timestamp: number, nowMs: number): string | null {
    const side =
      timestamp - nowMs > this.#aheadMsMax ? "after" : nowMs - timestamp > this.#behindMsMax ? "before" : null;
    return side && `the timestamp ${timestamp} is beyond the topic's message.timestamp.${side}.max.ms`;
  }

  #sizeProblemOf(batchBytes: number): string | null {
    if (batchBytes <= this.#batchBytesMax) return null;
    return `the record is larger than the topic's max.message.bytes of ${this.#batchBytesMax}`;
  }
}
