/** What a consumer's membership has in common in all group protocols. */

import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { Client } from "../client.ts";
import type { CoordinatorConnection, CoordinatorOptions } from "../coordinator-connection.ts";
import { CLOSE_TIMEOUT_MS, type GroupSettings } from "./settings.ts";
import type { Subscription } from "./subscription.ts";

export interface AssignedPartition extends TopicPartition {
  /** A group of KIP-848 assigns by topic id, and a classic group by name. */
  readonly topicId?: string;
}

export interface AssignmentListener {
  /** Heartbeats go on during its calls, so they may take the rebalance timeout instead of the session timeout. */
  readonly keepsSession?: boolean;
  /** The coordinator has accepted a heartbeat that was sent at this time, so the session lasts from then on. */
  renewed?(sentMs: number): void;
  /** The assignment is about to change. */
  rebalancing?(): void;
  /** Called after each rebalance, also if nothing was added. A share group first waits for a partition. */
  assigned(added: readonly AssignedPartition[]): Promise<void>;
  /** `isLost`: the member was fenced, and the partitions may have another owner already. */
  revoked(removed: readonly TopicPartition[], isLost: boolean): Promise<void>;
}

/** While a subscribed topic does not exist, a member looks for it this often. */
export const MISSING_TOPIC_INTERVAL_MS = 500;

export abstract class Membership {
  abstract memberId: string;
  /** The generation id or the member epoch. */
  abstract epoch: number;
  /** Of a classic group's current generation. */
  generation: { readonly leaderId: string; readonly protocolName: string } | null = null;
  protected readonly client: Client;
  protected readonly coordinator: CoordinatorConnection;
  protected readonly settings: GroupSettings;
  protected readonly subscription: Subscription;
  protected readonly listener: AssignmentListener;
  protected hasLeft = false;

  constructor(
    client: Client,
    coordinator: CoordinatorConnection,
    settings: GroupSettings,
    subscription: Subscription,
    listener: AssignmentListener,
  ) {
    this.client = client;
    this.coordinator = coordinator;
    this.settings = settings;
    this.subscription = subscription;
    this.listener = listener;
  }

  /** Joins and stays in the group until `leave`. Rejects if that is impossible. */
  abstract run(): Promise<void>;
  protected abstract heartbeat(): Promise<void>;
  protected abstract sendLeave(options: CoordinatorOptions): Promise<void>;

  /** If the request is lost, the member's session expires. */
  async leave(): Promise<void> {
    this.hasLeft = true;
    await this.sendLeave({ timeoutMs: CLOSE_TIMEOUT_MS, retry: { timeoutMs: 0 } }).catch(() => {});
  }

  /**
   * Sends heartbeats while the listener works, so that it has the rebalance timeout and not only a session timeout. A
   * failed heartbeat is ignored: the member's next request fails in the same way.
   */
  protected async keepingSession(work: Promise<void>, intervalMs = this.settings.heartbeatIntervalMs): Promise<void> {
    if (!this.listener.keepsSession) return work;
    const { clock } = this.client.ports;
    const endMs = clock.ticksMs() + this.settings.rebalanceTimeoutMs;
    let isDone = false;
    let inFlight: Promise<void> = Promise.resolve();
    const beat = (): void => {
      if (this.hasLeft || this.client.isClosed || clock.ticksMs() >= endMs) return;
      const next = (): void => {
        if (!isDone) cancel = clock.after(intervalMs, beat);
      };
      inFlight = this.heartbeat().then(next, next);
    };
    let cancel = clock.after(intervalMs, beat);
    try {
      await work;
    } finally {
      isDone = true;
      cancel();
    }
    await inFlight;
  }
}

/** The errors of a commit that came too late for its member: the group has moved on, or has removed the member. */
export const lateCommitErrors: readonly ErrorName[] = [
  "REBALANCE_IN_PROGRESS",
  "ILLEGAL_GENERATION",
  "UNKNOWN_MEMBER_ID",
  "STALE_MEMBER_EPOCH",
  "FENCED_MEMBER_EPOCH",
  "GROUP_ID_NOT_FOUND",
];

export function isError(failure: unknown, ...names: ErrorName[]): boolean {
  return failure instanceof KafkaError && names.includes(failure.error);
}
