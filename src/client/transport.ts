/** How a client's requests reach the brokers: over sockets (socket-transport.ts), or from inside a node. */
import type { Address } from "../../base/ports.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import type { Message, RequestOf } from "../../protocol/message.ts";
import type { TopicPartition } from "../../protocol/topic-partition.ts";
import type { ConnectionCheck } from "./network/connection-check.ts";

export interface SendOptions {
  /** Requests of one purpose share a connection and wait for each other: a long poll needs its own. */
  readonly purpose?: string;
  readonly versionMax?: number;
  /** Default over sockets: `request.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
  /** False for a Produce with acks=0, which resolves with undefined once it is written. Only over sockets. */
  readonly expectsResponse?: boolean;
  /** Only over sockets. */
  readonly check?: ConnectionCheck | undefined;
  /** For `sendToAny`: the request changes nothing, so it also goes to the next node when it is overdue. */
  readonly isLookup?: boolean;
  /** Ends a long poll that this node serves itself. A request on a connection runs to its end. */
  readonly signal?: AbortSignal | undefined;
  /** Provides the memory for the records of a Fetch of one partition that this node serves itself. */
  readonly allocate?: (sizeBytes: number) => Uint8Array;
}

/** A request is not modified, and the bytes of a response stay valid. */
export interface Transport {
  /** One attempt. Resolves with the response, whatever its error codes. Requests to a known node keep their order. */
  send<Request, Response>(
    to: number | Address,
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions,
  ): Promise<Response>;
  /** The same, to whichever node responds. */
  sendToAny<Request, Response>(
    message: Message<Request, Response>,
    request: RequestOf<Request>,
    options: SendOptions,
  ): Promise<Response>;
  /** Where leaders are known without a Metadata request: the leader's id, or why there is none. */
  leaderOf?(partition: TopicPartition): number | KafkaError;
  /** As `Net.expect`. */
  expect?(host: string): void;
  /** Fails the requests that wait for this connection, as their timeout would. */
  abandon?(to: Address, purpose: string, reason: string): void;
  /** Makes the next `sendToAny` try this broker last: it may be silent, or cut off with outdated metadata. */
  avoid?(broker: Address | undefined): void;
  /** Frees the memory of this connection's last response, of which `view` is a part. No view of it may be in use. */
  discard?(from: Address, purpose: string, view: Uint8Array): void;
  /** No node has responded to `sendToAny` yet. */
  readonly isBootstrapping: boolean;
  /** Turns a connection failure into an error that says what to check; returns any other failure as it is. */
  explain(failure: unknown): unknown;
  close(): void;
}
