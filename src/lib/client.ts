/** `odradek/client`: a producer, consumers and an admin client with the interface of kafkajs, and typed topics. */
import "../../base/supported-runtime.ts";

export * from "../client/api/index.ts";
export { Decimal, type DecimalInput, type DecimalRounding } from "../common/numbers/decimal-number.ts";
export type { RegistryClientOptions } from "../common/schemas/codec/registry-client.ts";
export { type ClientFile, readClientFile } from "../streams/client-file.ts";
export type { RegistrySerdeOptions } from "../streams/registry/serde-options.ts";
export { type Serde, Serdes } from "../streams/serdes.ts";
export {
  type EncodedMessage,
  type ReceivedMessage,
  type TypedMessage,
  type TypedTopic,
  typedTopic,
} from "./typed-topic.ts";
