/** A request's header and context, as passed to its handler. */

import type { Lease } from "../../../base/lease.ts";
import type { RequestHeader } from "../../../protocol/frame.ts";
import type { FrameMemory } from "../../../protocol/frame-cutter.ts";
import type { AuthMethod, TokenGroups } from "../../../protocol/principals.ts";
import type { ListenerKind } from "../apis/handler/api.ts";
import type { OutputBudget } from "../apis/handler/output-budget.ts";
import type { Call } from "../apis/invoke.ts";
import type { AppendQueue } from "../apis/produce/append-queue.ts";
import type { Delivery } from "../partition/fetch/pass.ts";
import type { RequestUsage } from "../quota/request-usage.ts";
import type { ReplySlot } from "./reply-slot.ts";

/** The parts of a connection that its requests use. */
export interface ConnectionFacts {
  readonly id: string;
  readonly listener: string;
  readonly listenerKind: ListenerKind;
  readonly clientHost: string;
  readonly clientPort: number;
  readonly principal: string;
  readonly tokenGroups?: TokenGroups | undefined;
  readonly authMethod: AuthMethod;
  readonly delivery: Delivery;
  /** Whether the client is authenticated or needs no authentication. Quotas apply only then. */
  readonly isAuthenticated: boolean;
  readonly appendQueue: AppendQueue | null;
  readonly output?: OutputBudget;
  isFollower?: boolean;
  /** Dispatch sets these two, for the list of connected clients. */
  clientId?: string;
  software?: string | null;
  /** If set, dispatch calls it before each request. */
  readonly observer?: RequestObserver | null;
  destroy(reason?: string): void;
  /** Blocks later requests until the returned function is called. */
  hold(slot: ReplySlot): () => void;
  onClose(run: () => void): () => void;
  onNextRequest(run: () => void): () => void;
}

export type RequestObserver = (apiName: string, connection: ConnectionFacts) => void;

export class Request implements Call {
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string;
  readonly clientHost: string;
  readonly listener: string;
  readonly listenerKind: ListenerKind;
  readonly principal: string;
  readonly tokenGroups: TokenGroups | undefined;
  readonly authMethod: AuthMethod;
  readonly apiName: string;
  readonly requestBytes: number;
  readonly quotaStartMs: number | null;
  readonly meter: ReplySlot;
  readonly appendQueue: AppendQueue | null;
  readonly #connection: ConnectionFacts;

  constructor(
    header: RequestHeader,
    connection: ConnectionFacts,
    slot: ReplySlot,
    apiName: string,
    requestBytes: number,
    quotaStartMs: number | null,
  ) {
    this.requestBytes = requestBytes;
    this.quotaStartMs = quotaStartMs;
    this.apiName = apiName;
    this.apiVersion = header.apiVersion;
    this.correlationId = header.correlationId;
    this.clientId = header.clientId ?? ""; // Kafka treats null as empty
    this.clientHost = connection.clientHost;
    this.listener = connection.listener;
    this.listenerKind = connection.listenerKind;
    this.principal = connection.principal;
    this.tokenGroups = connection.tokenGroups;
    this.authMethod = connection.authMethod;
    this.appendQueue = connection.appendQueue;
    this.#connection = connection;
    this.meter = slot;
  }

  get connectionId(): string {
    return this.#connection.id;
  }

  get clientPort(): number {
    return this.#connection.clientPort;
  }

  get usage(): RequestUsage | null {
    return this.meter.usage;
  }

  afterSent(run: () => void): void {
    this.meter.afterSent(run);
  }

  get delivery(): Delivery {
    return this.#connection.delivery;
  }

  get lease(): Lease | undefined {
    const { lease } = this.meter;
    return lease.isWorthRetaining ? lease : undefined;
  }

  get pool(): FrameMemory {
    return this.meter.lease.pool;
  }

  encodeInto(memory: Uint8Array): void {
    this.meter.encodingMemory = memory;
  }

  holdsLeased(bytes: number): void {
    this.meter.leasedBytes = bytes;
  }

  get output(): OutputBudget | undefined {
    return this.#connection.output;
  }

  servesFollower(): void {
    this.#connection.isFollower = true;
  }

  disconnect(): void {
    this.#connection.destroy("its unsent fetch response blocks a log truncation");
  }

  releaseRecords(): void {
    this.meter.lease.handled();
  }

  holdNext(): () => void {
    return this.#connection.hold(this.meter);
  }

  onClose(run: () => void): () => void {
    return this.#connection.onClose(run);
  }

  onNextRequest(run: () => void): () => void {
    return this.#connection.onNextRequest(run);
  }
}
