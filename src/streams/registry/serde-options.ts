/** The public options of the registry's serde. */
import type { RegistryClientOptions } from "../../common/schemas/codec/registry-client.ts";

/** The options of `Serdes.SchemaRegistry`. */
export interface RegistrySerdeOptions extends RegistryClientOptions {
  /**
   * What the serde writes, and what it resolves the records of other versions to. It is registered for each topic
   * that the serde writes. Default: the latest version of the topic's subject, or
   * else of the topic that the serde reads; in that case it follows the later versions of that topic too.
   */
  readonly schema?: string;
  /** The format of `schema`. Default: AVRO. */
  readonly schemaType?: "AVRO" | "PROTOBUF" | "JSON";
  /** The registered schemas that `schema` imports. */
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
  /** The Protobuf message to write. Default: the one that the value was read as, or else the file's first. */
  readonly message?: string;
}
