/**
 * The groups and offsets of one `__consumer_offsets` partition. Each operation returns an Outcome. Record replay is in
 * `apply.ts`, and timers are in `fire.ts`.
 */
import type { Logger } from "../../../base/ports.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { ConsumerGroupHeartbeatResponse } from "../../../protocol/generated/consumer-group-heartbeat.ts";
import type { DeletableGroupResult } from "../../../protocol/generated/delete-groups.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../../protocol/generated/heartbeat.ts";
import type { JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import type { LeaveGroupRequest, LeaveGroupResponse } from "../../../protocol/generated/leave-group.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../../protocol/generated/sync-group.ts";
import { Draft } from "../coordinator/draft.ts";
import { coordinatorError } from "../coordinator/errors.ts";
import type { AppliedRecord, Outcome, Shard, Ticket, TicketResponse } from "../coordinator/outcome.ts";
import type { GroupActivity } from "./activity.ts";
import { applyRecord, withClassicGroup } from "./apply.ts";
import { ClassicGroup } from "./classic/group.ts";
import { heartbeat } from "./classic/heartbeat.ts";
import { type Join, join } from "./classic/join.ts";
import { leave } from "./classic/leave.ts";
import { prepareRebalance, scheduleSessionTimeout } from "./classic/rebalance.ts";
import { joinError, syncError } from "./classic/responses.ts";
import { assignmentStored, staticMemberStored } from "./classic/stored.ts";
import { sync } from "./classic/sync.ts";
import { classicHeartbeat, joinClassicMember, syncClassicMember } from "./consumer/classic-members.ts";
import { DowngradedGroups, downgradeReason } from "./consumer/downgraded.ts";
import { consumerHeartbeat, type Heartbeat } from "./consumer/heartbeat.ts";
import { leave as leaveConsumerGroup } from "./consumer/leave.ts";
import { leaveGroup } from "./consumer/leave-group.ts";
import { rejectPendingRequests } from "./consumer/migrate.ts";
import { consumerGroupToJoin, requireConsumerGroup } from "./consumer/require.ts";
import { resumeTimers } from "./consumer/timers.ts";
import type { OperationContext } from "./context.ts";
import { deleteEmptyGroup, deleteGroup, scheduleExpiry } from "./delete.ts";
import type { GroupEvent, TimerEvent } from "./event.ts";
import { fireTimer } from "./fire.ts";
import { DeletedTopics } from "./offsets/deleted-topics.ts";
import { type AbandonedTopics, forgetSubscribed, overdueTest } from "./offsets/expiry.ts";
import type { OffsetLookup } from "./offsets/overdue.ts";
import { endTransaction } from "./offsets/pending.ts";
import { newGroupRecord, readRecord } from "./records.ts";
import type { GroupSettings } from "./settings.ts";
import { removeDeletedTopics } from "./share/initialize.ts";
import { resumeShareGroups } from "./share/resume.ts";
import { emptyState, type GroupState, hasGroup } from "./state.ts";
import { resumeTimers as resumeStreamsTimers } from "./streams/timers.ts";
import type { GroupTopics } from "./topics.ts";

type GroupOutcome<Reply> = Outcome<Reply, GroupEvent>;

export class GroupShard implements Shard<GroupState, GroupEvent> {
  state: GroupState = emptyState;
  readonly deletedTopics: DeletedTopics;
  /** After the last record that was applied. */
  private nextOffset = 0;
  private readonly settings: GroupSettings;
  private readonly topics: GroupTopics;
  private readonly lookUpOffsets: OffsetLookup;
  private readonly log: Logger;
  private readonly activity: GroupActivity;
  /** The number of skipped records from a newer Kafka, by key type. */
  private readonly unknownRecords = new Map<number, number>();
  /** The time of the last operation, whose records are applied next. 0 while loading. */
  private nowMs = 0;
  /** Null once loading completes. */
  private downgraded: DowngradedGroups | null = new DowngradedGroups();
  private readonly delayedGroups = new Set<string>();
  private readonly abandonedTopics: AbandonedTopics = new Map();

  constructor(
    settings: GroupSettings,
    topics: GroupTopics,
    log: Logger,
    activity: GroupActivity,
    lookUpOffsets: OffsetLookup,
  ) {
    this.lookUpOffsets = lookUpOffsets;
    this.settings = settings;
    this.topics = topics;
    this.log = log;
    this.activity = activity;
    this.deletedTopics = new DeletedTopics(topics);
  }

  // Operations

  /** Runs an operation that reads the state and adds its records and timers to the context's draft. */
  run<Reply>(nowMs: number, operation: (context: OperationContext, state: GroupState) => Reply): GroupOutcome<Reply> {
    const context = this.context(nowMs);
    return context.draft.outcome(operation(context, this.state));
  }

  joinGroup(args: Join, nowMs: number): GroupOutcome<void> {
    const context = this.context(nowMs);
    const { groupId, memberId } = args.request;
    const { shareGroups, streamsGroups } = this.state;
    if (shareGroups.has(groupId) || (streamsGroups.get(groupId)?.members.size ?? 0) > 0) {
      context.draft.respond(args.ticket, joinError("INCONSISTENT_GROUP_PROTOCOL", ""));
      return context.draft.outcome(undefined);
    }
    let group = this.state.groups.get(groupId);
    const isNew = group === undefined;
    if (group === undefined) {
      if (memberId !== "") {
        context.draft.respond(args.ticket, joinError("UNKNOWN_MEMBER_ID", memberId));
        return context.draft.outcome(undefined);
      }
      if (hasGroup(this.state, groupId)) deleteEmptyGroup(context, this.state, groupId);
      group = ClassicGroup.empty(groupId, nowMs);
      this.state = withClassicGroup(this.state, group);
    }
    const written = context.draft.recordsCount;
    join(context, group, args);
    if (isNew && context.draft.recordsCount === written) {
      context.draft.writeAhead(newGroupRecord(group), { type: "newGroupStored", groupId, ticket: args.ticket });
    }
    return context.draft.outcome(undefined);
  }

  /** If true, JoinGroup and SyncGroup are handled by the consumer group. */
  hasConsumerMembers(groupId: string): boolean {
    return (this.state.consumerGroups.get(groupId)?.members.size ?? 0) > 0;
  }

  joinConsumerGroup(args: Omit<Join, "ticket">, nowMs: number): GroupOutcome<JoinGroupResponse> {
    const context = this.context(nowMs);
    const group = requireConsumerGroup(this.state, args.request.groupId);
    return context.draft.outcome(joinClassicMember(context, group, args));
  }

  syncConsumerGroup(request: SyncGroupRequest, nowMs: number): GroupOutcome<SyncGroupResponse> {
    const context = this.context(nowMs);
    return context.draft.outcome(
      syncClassicMember(context, requireConsumerGroup(this.state, request.groupId), request),
    );
  }

  syncGroup(request: SyncGroupRequest, nowMs: number, ticket: Ticket): GroupOutcome<void> {
    const context = this.context(nowMs);
    const group = this.state.groups.get(request.groupId);
    if (group === undefined || group.isIn("Empty")) context.draft.respond(ticket, syncError("UNKNOWN_MEMBER_ID"));
    else sync(context, group, request, ticket);
    forgetSubscribed(this.abandonedTopics, this.state, request.groupId);
    return context.draft.outcome(undefined);
  }

  heartbeat(request: HeartbeatRequest, nowMs: number): GroupOutcome<HeartbeatResponse> {
    const context = this.context(nowMs);
    const consumerGroup = this.state.consumerGroups.get(request.groupId);
    if (consumerGroup !== undefined) return context.draft.outcome(classicHeartbeat(context, consumerGroup, request));
    return context.draft.outcome(heartbeat(context, this.requireGroup(request.groupId, "UNKNOWN_MEMBER_ID"), request));
  }

  leaveGroup(request: LeaveGroupRequest, nowMs: number): GroupOutcome<LeaveGroupResponse> {
    const context = this.context(nowMs);
    const consumerGroup = this.state.consumerGroups.get(request.groupId);
    if (consumerGroup !== undefined) return context.draft.outcome(leaveGroup(context, consumerGroup, request));
    return context.draft.outcome(leave(context, this.requireGroup(request.groupId, "UNKNOWN_MEMBER_ID"), request));
  }

  deleteGroups(groupIds: readonly string[], nowMs: number): GroupOutcome<DeletableGroupResult[]> {
    const context = this.context(nowMs);
    return context.draft.outcome(groupIds.map((groupId) => deleteGroup(context, this.state, groupId)));
  }

  /** @throws KafkaError GROUP_ID_NOT_FOUND, and what `consumerHeartbeat` and `leaveConsumerGroup` throw. */
  consumerGroupHeartbeat(args: Heartbeat, nowMs: number): GroupOutcome<ConsumerGroupHeartbeatResponse> {
    const context = this.context(nowMs);
    const { groupId, memberEpoch } = args.request;
    if (memberEpoch < 0) {
      const group = requireConsumerGroup(this.state, groupId, "Group");
      return context.draft.outcome(leaveConsumerGroup(context, group, args.request));
    }
    const group =
      memberEpoch === 0
        ? consumerGroupToJoin(context, this.state, groupId)
        : requireConsumerGroup(this.state, groupId, "Consumer group");
    const response = consumerHeartbeat(context, group, args);
    const classic = this.state.groups.get(groupId);
    if (classic !== undefined) rejectPendingRequests(context, classic);
    return context.draft.outcome(response);
  }

  topicsDeleted(topics: readonly { readonly id: string; readonly name: string }[], nowMs: number): GroupOutcome<void> {
    const context = this.context(nowMs);
    if (this.state.offsets.size + this.state.pending.size > 0) this.deletedTopics.add(context, topics, this.nextOffset);
    removeDeletedTopics(context, this.state, topics);
    context.draft.splittable();
    return context.draft.outcome(undefined);
  }

  /** Returns a test of whether an offset of the group counts as a reader's: it is neither deleted nor overdue. */
  readerTest(state: GroupState, groupId: string, expiryMs: number): ReturnType<typeof overdueTest> {
    const { abandonedTopics, settings, deletedTopics } = this;
    const isOverdue = overdueTest({ abandonedTopics, settings }, state, groupId, expiryMs);
    return (topic, committed) => !deletedTopics.hides(topic, committed) && !isOverdue(topic, committed);
  }

  // Runtime callbacks

  apply(from: AppliedRecord): void {
    const record = readRecord(from.key, from.value);
    this.nextOffset = from.offset + 1;
    if (record.type !== "other") this.state = applyRecord(this.state, record, from, this.downgraded, this.nowMs);
    else this.unknownRecords.set(record.keyType, (this.unknownRecords.get(record.keyType) ?? 0) + 1);
    if (record.type === "group") forgetSubscribed(this.abandonedTopics, this.state, record.groupId);
    else if ("record" in record) forgetSubscribed(this.abandonedTopics, this.state, record.record.groupId);
  }

  applyMarker(producerId: number, committed: boolean): void {
    this.state = endTransaction(this.state, producerId, committed);
  }

  loaded(nowMs: number): GroupOutcome<void> {
    const context = this.context(nowMs);
    for (const group of this.state.groups.values()) {
      for (const { memberId, sessionTimeoutMs } of group.members.values()) {
        scheduleSessionTimeout(context, group, memberId, sessionTimeoutMs);
      }
      if (group.members.size > this.settings.membersMax)
        prepareRebalance(context, group, "the group exceeds group.max.size");
      else if (group.members.size > 0 && this.downgraded?.has(group.groupId))
        prepareRebalance(context, group, downgradeReason);
    }
    this.downgraded = null;
    for (const group of this.state.consumerGroups.values()) resumeTimers(context, group);
    this.state = { ...this.state, shareGroups: resumeShareGroups(context, this.state.shareGroups) };
    for (const group of this.state.streamsGroups.values()) resumeStreamsTimers(context, group);
    scheduleExpiry(context);
    if (this.state.offsets.size + this.state.pending.size > 0) this.deletedTopics.loaded(context);
    for (const [keyType, count] of this.unknownRecords) {
      this.log.warn(`Ignoring ${count} group records of unsupported key type ${keyType}; they remain in the log`);
    }
    return context.draft.outcome(undefined);
  }

  unloaded(): TicketResponse[] {
    const responses: TicketResponse[] = [];
    for (const group of this.state.groups.values()) {
      for (const { memberId, joinTicket, syncTicket } of group.members.values()) {
        if (joinTicket !== null)
          responses.push({ ticket: joinTicket, response: joinError("NOT_COORDINATOR", memberId) });
        if (syncTicket !== null) responses.push({ ticket: syncTicket, response: syncError("NOT_COORDINATOR") });
      }
    }
    return responses;
  }

  fire(event: TimerEvent, nowMs: number, expiryMs: number): GroupOutcome<void> {
    const context = this.context(nowMs, expiryMs);
    if (event.type === "deleteOffsets") this.deletedTopics.deleteSome(context, this.state);
    else fireTimer(context, this.state, event);
    return context.draft.outcome(undefined);
  }

  settled(event: GroupEvent, error: ErrorName | null, nowMs: number): GroupOutcome<void> {
    const context = this.context(nowMs);
    if (event.type === "expireOffsets" || event.type === "deleteOffsets") return context.draft.outcome(undefined);
    const group = this.state.groups.get(event.groupId);
    if (event.type === "newGroupStored") {
      if (error !== null) context.draft.respond(event.ticket, joinError(coordinatorError(error), ""));
    } else if (event.type === "emptyGroupStored") {
      // A reload would restore the previous generation, which is harmless because its members are gone.
      if (error !== null) this.log.warn(`[GroupId ${event.groupId}] Failed to write empty group metadata: ${error}`);
    } else if (group !== undefined) {
      if (event.type === "assignmentStored") assignmentStored(context, group, event, error);
      else if (event.type === "staticMemberStored") staticMemberStored(context, group, event, error);
    }
    return context.draft.outcome(undefined);
  }

  private context(nowMs: number, expiryMs = 0): OperationContext {
    this.nowMs = nowMs;
    const { settings, log, topics, activity, delayedGroups, abandonedTopics, lookUpOffsets } = this;
    const draft = new Draft<GroupEvent>();
    return { nowMs, expiryMs, settings, log, topics, activity, delayedGroups, abandonedTopics, lookUpOffsets, draft };
  }

  private requireGroup(groupId: string, error: ErrorName): ClassicGroup {
    const group = this.state.groups.get(groupId);
    if (group === undefined) throw new KafkaError(error, `Group ${groupId} not found.`);
    return group;
  }
}
