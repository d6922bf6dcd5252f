/**
 * Keeps an instance in its group: a streams group if the cluster has them and the group is not a classic one with
 * members, and otherwise a classic group. It changes the protocol only when the coordinator rejects the one in use.
 */

import { messageOf } from "../../../base/message-of.ts";
import { isError } from "../../client/consumer/membership.ts";
import { ClientError, isOutage } from "../../client/errors.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import { StreamsError } from "../errors.ts";
import { hasPatterns } from "../topology/plan.ts";
import { ClassicProtocol } from "./classic-protocol.ts";
import { prepareDeployment } from "./deployment.ts";
import {
  type Assignment,
  GroupMember,
  type GroupProtocol,
  type MemberOptions,
  noTasks,
  OtherTopology,
} from "./group-member.ts";
import { forgetTopology, isClassicGroupOccupied, isStreamsGroupOccupied } from "./handover.ts";
import { StreamsProtocol } from "./streams-protocol.ts";

/** Without a join in between. Two instances can change an empty group in turn, but not for long. */
const SWITCHES_MAX = 3;
const HANDOVERS_MAX = 100;
const TURN_CHECK_MS = 500;
const idle: Assignment = { ...noTasks, matched: {} };

function isUnsupported(failure: unknown): boolean {
  const cause = failure instanceof ClientError ? failure.cause : failure;
  return (
    isError(cause, "UNSUPPORTED_VERSION") || (cause instanceof ChannelError && cause.failure === "unsupportedVersion")
  );
}

export class Membership extends GroupMember {
  /** Null if the protocol is free to choose. */
  readonly #fixed: "streams" | "classic" | null;
  #protocol: GroupProtocol;
  #switches = 0;
  #hasEverJoined = false;
  #hasLeft = false;
  #awaitsTurn = false;
  #handovers = 0;

  constructor(options: MemberOptions) {
    super(options);
    // The coordinator of a streams group rejects patterns, and a topology whose topics change.
    this.#fixed = hasPatterns(options.plan) ? "classic" : options.settings.groupProtocol;
    this.#protocol = this.#fixed === "classic" ? new ClassicProtocol(this) : new StreamsProtocol(this);
  }

  get protocolName(): "streams" | "classic" {
    return this.#protocol instanceof ClassicProtocol ? "classic" : "streams";
  }

  /** Stays in the group until `leave`. Rejects if that is impossible. */
  async run(): Promise<void> {
    while (!this.#hasLeft) {
      try {
        if (this.#awaitsTurn) await this.#takeTurn();
        if (!this.#hasLeft) await this.#protocol.step();
      } catch (failure) {
        if (this.#hasLeft) return;
        if (failure instanceof OtherTopology) this.#awaitsTurn = true;
        else this.#failed(failure);
      }
    }
  }

  async leave(): Promise<void> {
    if (this.#hasLeft) return;
    this.#hasLeft = true;
    this.signal.notify();
    if (this.hasJoined) await this.#protocol.leave();
  }

  /** Returns when a join may succeed. A streams group is asked by the join itself, which disturbs no member. */
  async #takeTurn(): Promise<void> {
    this.#hasEverJoined = true; // the coordinator has responded, so an outage from now on is waited out
    if (this.hasJoined) {
      this.lose();
      this.hasJoined = false;
      if (this.#protocol instanceof ClassicProtocol) await this.#protocol.giveWay();
    }
    if (this.protocolName === "classic") {
      while (!this.#hasLeft && (await isClassicGroupOccupied(this))) await this.#wait();
      // The old instances have gone on since this one started.
      await prepareDeployment(this.options);
      this.#protocol = new ClassicProtocol(this);
    } else if (await isStreamsGroupOccupied(this)) await this.#wait();
    else {
      await prepareDeployment(this.options);
      await forgetTopology(this);
      // Instances that start together repeat this once or twice.
      if (++this.#handovers > HANDOVERS_MAX) throw new StreamsError("The group's coordinator keeps its old topology.");
    }
    this.#awaitsTurn = false;
  }

  /** It counts as running meanwhile, because a rolling deploy stops an old instance only then. */
  async #wait(): Promise<void> {
    this.options.warn("The group's instances have another topology. This one gets tasks when they have all stopped.");
    this.target = idle;
    this.options.wake();
    await this.signal.wait(TURN_CHECK_MS);
  }

  #failed(failure: unknown): void {
    this.#hasEverJoined ||= this.hasJoined;
    if (this.hasJoined) this.#switches = 0;
    if (isOutage(failure) && this.#hasEverJoined) {
      this.options.warn(`Cannot reach the group coordinator: ${messageOf(failure)}`);
      return;
    }
    const needsOther = isUnsupported(failure) || isError(failure, "GROUP_ID_NOT_FOUND", "INCONSISTENT_GROUP_PROTOCOL");
    if (!needsOther || this.#fixed !== null || this.#switches++ >= SWITCHES_MAX) throw this.#explained(failure);
    this.lose();
    this.hasJoined = false;
    this.#protocol = this.protocolName === "streams" ? new ClassicProtocol(this) : new StreamsProtocol(this);
  }

  #explained(failure: unknown): unknown {
    if (failure instanceof StreamsError) return failure;
    const { applicationId } = this.options.settings;
    return new StreamsError(`Cannot join the group ${applicationId}: ${reasonOf(failure)}`, { cause: failure });
  }
}

function reasonOf(failure: unknown): string {
  if (isError(failure, "GROUP_ID_NOT_FOUND", "INCONSISTENT_GROUP_PROTOCOL")) {
    return `its members use another protocol. Stop them, or use another application.id. ${messageOf(failure)}`;
  }
  return isUnsupported(failure)
    ? "the cluster has no streams groups; remove the setting group.protocol."
    : messageOf(failure);
}
