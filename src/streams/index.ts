/** `odradek/streams`: Kafka Streams for TypeScript. It loads nothing of the broker. */

import "../../base/supported-runtime.ts";

export { Decimal, type DecimalInput, type DecimalRounding } from "../common/numbers/decimal-number.ts";
export type { RegistryClientOptions } from "../common/schemas/codec/registry-client.ts";
export { type ClientFile, readClientFile } from "./client-file.ts";
export type { BranchedKStream } from "./dsl/branched.ts";
export { type Consumed, StreamsBuilder, type TableOptions } from "./dsl/builder.ts";
export type {
  CogroupedKStream,
  SessionWindowedCogroupedKStream,
  TimeWindowedCogroupedKStream,
} from "./dsl/cogrouped.ts";
export type { Expiring, Materialized, Named } from "./dsl/graph.ts";
export type {
  KGroupedStream,
  SessionWindowedKStream,
  TimeWindowedKStream,
  WindowedMaterialized,
} from "./dsl/grouped.ts";
export type { KGroupedTable } from "./dsl/grouped-table.ts";
export type { AsyncOptions, KStream, ProcessOptions, Repartitioned } from "./dsl/kstream.ts";
export type { GlobalKTable, KTable } from "./dsl/ktable.ts";
export type { Joined, StreamJoined } from "./dsl/stream-joins.ts";
export { InvalidStateStoreError, RecordError, StreamsError, TopologyError } from "./errors.ts";
export type { ForwardedRecord, Processor, ProcessorContext, ProcessorSupplier } from "./operators/processor.ts";
export { type BufferConfig, Suppressed } from "./operators/suppress.ts";
export type { RegistrySerdeOptions } from "./registry/serde-options.ts";
export type { RestoreProgress } from "./runtime/restore.ts";
export { type Serde, Serdes, type SerdeUse } from "./serdes.ts";
export type { HostInfo, StreamsConfig } from "./settings.ts";
export {
  type KeyValueStore,
  type ReadOnlyKeyValueStore,
  type ReadOnlyVersionedStore,
  type ReadOnlyWindowStore,
  type StoreBuilder,
  Stores,
  type VersionedKeyValueStore,
  type VersionedRecord,
  type WindowStore,
} from "./state/stores.ts";
export type { KeyQueryMetadata, StreamsMetadata } from "./store-locations.ts";
export { type State, Streams, type StreamsMetrics, type StreamsOptions } from "./streams.ts";
export type { Logger } from "./task/failures.ts";
export { TopologyTestDriver } from "./test-driver.ts";
export type { TestInputTopic, TestOutputTopic } from "./test-topics.ts";
export type { Cancellable, PunctuationType, RecordHeader, StreamRecord, TopicExtractor } from "./topology/specs.ts";
export { type SerdeOptions, type SourceOptions, Topology } from "./topology/topology.ts";
export {
  JoinWindows,
  SessionWindows,
  SlidingWindows,
  TimeWindows,
  type Window,
  type Windowed,
  WindowedSerdes,
} from "./windows.ts";
