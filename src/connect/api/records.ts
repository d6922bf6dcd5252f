/** The records that connectors, transforms and converters exchange. */
import type { Schema, SchemaAndValue, Value } from "./schema.ts";

/** A record's header, whose value may have a schema. */
export interface Header extends SchemaAndValue {
  /** The header's name. */
  readonly key: string;
}

/**
 * A record as connectors and transforms see it: with values instead of bytes. An absent key or schema is the same as
 * null.
 */
export interface ConnectRecord {
  /** The topic that a source writes to, or that a sink's record has after the transforms. */
  readonly topic: string;
  /** The record's partition. If a source names none, the producer chooses it. */
  readonly partition?: number | null;
  /** The record's key. */
  readonly key?: Value;
  /** The schema of `key`, if it has one. */
  readonly keySchema?: Schema | null;
  /** The record's value. Null is a tombstone. */
  readonly value: Value;
  /** The schema of `value`, if it has one. */
  readonly valueSchema?: Schema | null;
  /** The record's time, in milliseconds since the epoch. */
  readonly timestamp?: number | null;
  /** The record's headers, in order. */
  readonly headers?: readonly Header[];
}

/** A source partition or a source offset. It is stored as a JSON object. */
export type SourceMap = Readonly<Record<string, string | number | bigint | boolean | null>>;

/** A record that a source task returns, with its position in the source system. */
export interface SourceRecord extends ConnectRecord {
  /** What the record was read from, such as a file. Reuse one object for many records. */
  readonly sourcePartition: SourceMap;
  /** Where reading resumes once this record and all before it are in Kafka. */
  readonly sourceOffset: SourceMap;
  /**
   * The worker sends it, or what follows if it is dropped, only after Kafka has acknowledged all earlier records.
   * @internal
   */
  readonly awaitsEarlier?: boolean;
}

/** One partition of a topic. */
export interface TopicPartition {
  /** The topic's name. */
  readonly topic: string;
  /** The partition's number, from 0. */
  readonly partition: number;
}

/** A position in a partition. */
export interface RecordPosition extends TopicPartition {
  /** The offset of a record, or the next offset to read. */
  readonly offset: number;
}

/** A record that a sink task gets, with its position in Kafka. */
export interface SinkRecord extends ConnectRecord {
  /** Where the record is in Kafka, whatever transforms did to its topic. */
  readonly origin: RecordPosition;
}
