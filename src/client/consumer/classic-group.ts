/**
 * The classic group protocol for one member: JoinGroup, SyncGroup, Heartbeat, LeaveGroup, and the errors that fence the
 * member. Consumers, Connect workers and Streams instances differ in what they assign, and in when they join again.
 */
import { code } from "../../../protocol/errors.ts";
import { Heartbeat } from "../../../protocol/generated/heartbeat.ts";
import { JoinGroup, type JoinGroupRequest, type JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import { LeaveGroup } from "../../../protocol/generated/leave-group.ts";
import { SyncGroup, type SyncGroupRequestAssignment } from "../../../protocol/generated/sync-group.ts";
import type { CoordinatorConnection, CoordinatorOptions } from "../coordinator-connection.ts";
import { isError, type Membership } from "./membership.ts";
import type { GroupSettings } from "./settings.ts";

type Member = Pick<Membership, "memberId" | "epoch">;
export type Joined = JoinGroupResponse;
export type MemberAssignment = SyncGroupRequestAssignment;

export interface ClassicGroupSettings
  extends Pick<GroupSettings, "groupId" | "instanceId" | "sessionTimeoutMs" | "rebalanceTimeoutMs"> {
  readonly protocolType: string;
}

export const NO_GENERATION = -1;
/** The coordinator holds JoinGroup and SyncGroup for up to the rebalance timeout. */
const REBALANCE_MARGIN_MS = 5_000;

export class ClassicGroup {
  readonly #coordinator: CoordinatorConnection;
  readonly #settings: ClassicGroupSettings;
  readonly #member: Member;

  /** It keeps the member's id and `epoch`, which is the generation id, current. */
  constructor(coordinator: CoordinatorConnection, settings: ClassicGroupSettings, member: Member) {
    this.#coordinator = coordinator;
    this.#settings = settings;
    this.#member = member;
  }

  /**
   * Joins the next generation, and resolves with this member's assignment. `assign` is called in every member, and
   * returns no assignments in a follower. Null if the coordinator has only given the member its id: join again.
   */
  async rebalance(
    protocols: JoinGroupRequest["protocols"],
    assign: (joined: Joined, isLeader: boolean) => Promise<MemberAssignment[]>,
  ): Promise<{ readonly assignment: Uint8Array; readonly isLeader: boolean } | null> {
    const { protocolType, sessionTimeoutMs, rebalanceTimeoutMs } = this.#settings;
    const options = { purpose: "rebalance", timeoutMs: rebalanceTimeoutMs + REBALANCE_MARGIN_MS };
    const needsId = ({ errorCode }: Joined): boolean => errorCode === code("MEMBER_ID_REQUIRED");
    const join = { ...this.#identity(), sessionTimeoutMs, rebalanceTimeoutMs, protocolType, protocols, reason: null };
    const joined = await this.#coordinator.send(JoinGroup, join, (each) => (needsId(each) ? [] : [each]), options);
    this.#member.memberId = joined.memberId;
    if (needsId(joined)) return null;
    this.#member.epoch = joined.generationId;
    const isLeader = joined.leader === joined.memberId;
    const { protocolName } = joined;
    const sync = { ...this.#identity(), protocolType, protocolName, assignments: await assign(joined, isLeader) };
    const { assignment } = await this.#coordinator.send(SyncGroup, sync, (response) => [response], options);
    return { assignment, isLeader };
  }

  async heartbeat(options?: CoordinatorOptions): Promise<void> {
    await this.#coordinator.send(Heartbeat, this.#identity(), (response) => [response], options);
  }

  /**
   * Why a failed request asks the member to join again, or null if it does not. A fenced member has lost its
   * generation, and others may have its assignment already.
   */
  rejoinCause(failure: unknown): "fenced" | "rebalance" | null {
    if (isError(failure, "REBALANCE_IN_PROGRESS")) return "rebalance";
    if (!isError(failure, "UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION")) return null;
    if (isError(failure, "UNKNOWN_MEMBER_ID")) this.#member.memberId = "";
    this.#member.epoch = NO_GENERATION;
    return "fenced";
  }

  /** A static member stays in the group until its session ends, as in Java, unless it leaves `forGood`. */
  async leave(reason: string, options: CoordinatorOptions, forGood = false): Promise<void> {
    const { groupId, memberId, groupInstanceId } = this.#identity();
    if (memberId === "" || (groupInstanceId !== null && !forGood)) return;
    const members = [{ memberId, groupInstanceId, reason }];
    await this.#coordinator.send(
      LeaveGroup,
      (version) => (version < 3 ? { groupId, memberId, members: [] } : { groupId, memberId: "", members }),
      (response) => [response],
      options,
    );
  }

  #identity(): { groupId: string; generationId: number; memberId: string; groupInstanceId: string | null } {
    const { groupId, instanceId: groupInstanceId } = this.#settings;
    return { groupId, generationId: this.#member.epoch, memberId: this.#member.memberId, groupInstanceId };
  }
}
