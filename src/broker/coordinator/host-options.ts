/** The dependencies and settings that all shards of one coordinator topic share. */
import type { Clock, Logger } from "../../../base/ports.ts";
import type { Codec } from "../../../protocol/records/codecs.ts";
import type { PartitionWriter } from "./partition-writer.ts";

export interface HostOptions {
  readonly topic: string;
  readonly writer: PartitionWriter;
  readonly clock: Clock;
  readonly logger: Logger;
  /** As `Work.released`. */
  readonly released?: ((bytes: number) => void) | undefined;
  /** How long a response waits for its records to be committed. */
  readonly writeTimeoutMs: () => number;
  /** The most bytes that loading reads and applies in one turn of the event loop. */
  readonly loadBytesMax: () => number;
  readonly codec: () => Codec;
}
