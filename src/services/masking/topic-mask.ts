/** Masks the records of one topic. A dead letter or a retried record also gets the rules of its original topic. */
import type { MaskingRule } from "../../broker/config/policies/masking-rule.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import type { SchemaValues } from "../search/decode/schemas.ts";
import { originTopicHeaders } from "./dead-letter-headers.ts";
import { type Content, RecordMask, WITHHELD } from "./mask-record.ts";
import { masksTopic } from "./views.ts";

/** Producers choose the headers, so both their length in one record and the masks that are kept have a limit. */
const ORIGINS_LENGTH_MAX = 2_000;
const MASKS_MAX = 100;

export class TopicMask {
  readonly #rules: readonly MaskingRule[];
  readonly #topic: string;
  readonly #schemas: SchemaValues;
  /** By the topics that a record has been in, separated by spaces. */
  readonly #masks = new Map<string, RecordMask>();

  /** `rules` are all of the cluster. */
  constructor(rules: readonly MaskingRule[], topic: string, schemas: SchemaValues) {
    this.#rules = rules;
    this.#topic = topic;
    this.#schemas = schemas;
  }

  /** A forged header can only add rules, and a further rule never shows more. @throws SchemaPending */
  apply(record: ConsumerRecord): Content {
    let topics = this.#topic;
    for (const { key, value } of record.headers)
      if (value !== null && originTopicHeaders.has(key)) topics += ` ${Buffer.from(value)}`;
    if (topics.length > ORIGINS_LENGTH_MAX) return WITHHELD;
    if (this.#masks.size > MASKS_MAX) this.#masks.clear();
    return this.#masks.getOrInsertComputed(topics, () => this.#maskOf(topics.split(" "))).apply(record);
  }

  #maskOf(topics: readonly string[]): RecordMask {
    const rules = this.#rules.filter((rule) => topics.some((topic) => masksTopic(rule, topic)));
    return new RecordMask(
      rules.map(({ spec }) => spec),
      this.#schemas,
    );
  }
}
