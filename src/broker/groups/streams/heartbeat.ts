/**
 * StreamsGroupHeartbeat: a member joins with the application's topology, updates its metadata, and receives its tasks.
 * Each heartbeat updates the group first, then reconciles its member. Leaving is in `leave.ts`.
 */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { Status, StreamsGroupHeartbeatRequest } from "../../../../protocol/generated/streams-group-heartbeat.ts";
import type { OperationContext } from "../context.ts";
import type { Caller } from "../group-coordinator.ts";
import { STATIC_LEAVE_EPOCH } from "../modern/requests.ts";
import { requireMember } from "../require.ts";
import type { GroupState } from "../state.ts";
import { assignmentSettings, maybeAssign } from "./assign.ts";
import { GroupChange } from "./change.ts";
import { type ConfiguredTopology, configured } from "./configure.ts";
import { endpointsOf } from "./endpoints.ts";
import type { StreamsGroup } from "./group.ts";
import { leave } from "./leave.ts";
import { type Metadata, newMember, type StreamsMember, sameEndpoint, sameMetadata } from "./member.ts";
import { copartitioned } from "./partition-counts.ts";
import { reconciled } from "./reconcile.ts";
import { requireStreamsGroup, requireTasks, streamsGroupToJoin } from "./require.ts";
import { defaultHeartbeatResponse, type HeartbeatResult } from "./responses.ts";
import { affectsAssignment, moveToProcess, replaceStatic, requireInstance, staticMember } from "./static-members.ts";
import { status } from "./status.ts";
import { reportOffsets } from "./task-offsets.ts";
import { hasAll, listsOwned, listTasks, noTasks, sameOwned, type TaskSets, tasksFrom } from "./tasks.ts";
import { delayAssignment, scheduleRebalanceTimeout, scheduleSessionTimeout } from "./timers.ts";
import { malformed, requireUnique, sameTopology, type Topology, topologyFrom } from "./topology.ts";

/** Earlier clients do not know the status MISSING_CLIENT_TAGS. */
const CLIENT_TAGS_VERSION = 1;

/**
 * @throws KafkaError in Kafka's order: GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID,
 * UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY.
 */
export function streamsHeartbeat(
  context: OperationContext,
  state: GroupState,
  request: StreamsGroupHeartbeatRequest,
  caller: Caller,
): HeartbeatResult {
  const { groupId, memberEpoch } = request;
  if (memberEpoch < 0) {
    return { response: leave(context, requireStreamsGroup(state, groupId), request), missingTopics: [] };
  }
  const group =
    memberEpoch === 0
      ? streamsGroupToJoin(context, state, request)
      : requireStreamsGroup(state, groupId, "Streams group");
  return heartbeat(context, group, request, caller);
}

function heartbeat(
  context: OperationContext,
  group: StreamsGroup,
  request: StreamsGroupHeartbeatRequest,
  caller: Caller,
): HeartbeatResult {
  const { groupId, memory } = group;
  if (group.members.size === 0) memory.shutdownBy = null;
  const change = new GroupChange(context, group);
  const found = findMember(change, request);
  const metadata = updated(found.metadata, request, caller);
  const moved = request.memberEpoch === 0 ? moveToProcess(change, found, metadata.processId) : found;
  const member = sameMetadata(found.metadata, metadata) ? found : change.describe(moved, metadata);
  const topology = resolveTopology(change, request);
  const memberChanged = request.instanceId === null ? member !== found : affectsAssignment(found.metadata, metadata);
  const topics = refreshTopology(change, topology, memberChanged, request);
  reportOffsets(group, request);
  const settings = context.settings.streamsGroup(groupId);
  const startsDelay = group.members.size === 0 && settings.initialDelayMs > 0;
  const isDelayed = startsDelay || context.delayedGroups.has(groupId);
  const delay = maybeAssign(change, topics, isDelayed);
  const claimed = claimedBy(request);
  const next = reconcile(change, group, member, isDelayed ? noTasks : null, claimed);
  scheduleSessionTimeout(context, groupId, next.memberId);
  if (startsDelay) delayAssignment(context, groupId);
  if (request.shutdownApplication) memory.shutdownBy ??= next.memberId;
  const statuses = [staleness(group, next), delay, topics.problem, shutdown(group)];
  if (caller.apiVersion >= CLIENT_TAGS_VERSION) statuses.push(missingTags(settings.rackAwareTags, metadata));
  const hasOtherTasks = !sameOwned(found.owned, next.owned);
  const isNew = request.memberEpoch === 0 || hasOtherTasks;
  if (!sameEndpoint(found.metadata, metadata) || (hasOtherTasks && metadata.userEndpoint !== null)) {
    memory.endpointsEpoch++;
  }
  // Resend the tasks if the member reports different ones, because the previous response may have been lost. A member
  // reports its tasks after every failed request.
  const sendsTasks = isNew || (claimed !== null && !listsOwned(claimed, next.owned));
  const response = {
    ...defaultHeartbeatResponse,
    memberId: next.memberId,
    memberEpoch: next.epoch,
    heartbeatIntervalMs: settings.heartbeatIntervalMs,
    taskOffsetIntervalMs: settings.taskOffsetIntervalMs,
    acceptableRecoveryLag: settings.acceptableRecoveryLag,
    status: statuses.filter((each) => each !== null),
    activeTasks: sendsTasks ? listTasks(next.owned.active) : null,
    standbyTasks: sendsTasks ? listTasks(next.owned.standby) : null,
    warmupTasks: sendsTasks ? listTasks(next.owned.warmup) : null,
    // The heartbeat that creates the group reports epoch 0.
    endpointInformationEpoch: group.topology === null ? 0 : memory.endpointsEpoch,
    partitionsByUserEndpoint:
      memory.endpointsEpoch === request.endpointInformationEpoch
        ? null
        : endpointsOf(change.group, next, context.topics),
  };
  return { response, missingTopics: topics.missingTopics };
}

function findMember(change: GroupChange, request: StreamsGroupHeartbeatRequest): StreamsMember {
  const { group, context } = change;
  const { memberId, memberEpoch, instanceId } = request;
  if (memberEpoch === 0) {
    const before = staticMember(group, instanceId);
    // A client keeps its member id after a lost response or FENCED_MEMBER_EPOCH. It then rejoins as a dynamic
    // member does.
    const isSameMember = before?.memberId === memberId && before.epoch !== STATIC_LEAVE_EPOCH;
    if (before !== undefined && !isSameMember) return replaceStatic(change, before, memberId);
    context.log.info(`[GroupId ${group.groupId}] Member ${memberId} joins the streams group`);
    return group.members.get(memberId) ?? newMember(memberId);
  }
  const member = instanceId === null ? requireMember(group, memberId) : requireInstance(group, instanceId, memberId);
  requireEpoch(member, request);
  return member;
}

/** Accepts the previous epoch if the response with the new epoch may have been lost. */
function requireEpoch({ epoch, previousEpoch, owned }: StreamsMember, request: StreamsGroupHeartbeatRequest): void {
  const { memberEpoch, activeTasks, standbyTasks, warmupTasks } = request;
  if (memberEpoch === epoch) return;
  const ownsOnlyAssigned =
    hasAll(activeTasks, owned.active) && hasAll(standbyTasks, owned.standby) && hasAll(warmupTasks, owned.warmup);
  if (memberEpoch < epoch && memberEpoch === previousEpoch && ownsOnlyAssigned) return;
  throw new KafkaError(
    "FENCED_MEMBER_EPOCH",
    `The streams group member has a ${memberEpoch > epoch ? "greater" : "smaller"} member epoch (${memberEpoch}) than ` +
      `the one known by the group coordinator (${epoch}). The member must abandon all its partitions and rejoin.`,
  );
}

/** Null fields in the request keep their previous values. */
function updated(before: Metadata, request: StreamsGroupHeartbeatRequest, caller: Caller): Metadata {
  const { clientTags, rebalanceTimeoutMs } = request;
  requireUnique(clientTags?.map(({ key }) => key) ?? [], "a tag");
  return {
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    clientId: caller.clientId ?? "",
    clientHost: `/${caller.clientHost}`,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    userEndpoint: request.userEndpoint ?? (request.memberEpoch === 0 ? null : before.userEndpoint),
    clientTags: clientTags?.toSorted((left, right) => (left.key < right.key ? -1 : 1)) ?? before.clientTags,
  };
}

/**
 * The first member sets the topology. An older topology gets the status STALE_TOPOLOGY; any other change is rejected.
 */
function resolveTopology(change: GroupChange, { topology: requested }: StreamsGroupHeartbeatRequest): Topology {
  const known = change.group.topology;
  if (requested === null) {
    if (known === null) throw malformed("the group has no topology, and the member did not send one");
    return known;
  }
  const topology = topologyFrom(requested);
  for (const subtopology of topology.subtopologies) copartitioned(subtopology); // throws for an index out of range
  if (known === null) change.topology(topology);
  else if (known.epoch <= topology.epoch && !sameTopology(known, topology)) {
    throw new KafkaError("INVALID_REQUEST", "Topology updates are not supported yet.");
  }
  return known ?? topology;
}

/** Configures the topology against the current topics, and bumps the group epoch if anything changed. */
function refreshTopology(
  change: GroupChange,
  topology: Topology,
  memberChanged: boolean,
  request: StreamsGroupHeartbeatRequest,
): ConfiguredTopology {
  const { group, context } = change;
  const { memory, groupId } = group;
  let { metadataHash } = group;
  if (memory.configured === null || memory.checkedWith !== context.topics.all) {
    metadataHash = context.topics.hashOfAll(topology.requiredTopics);
    const isSame = metadataHash === group.metadataHash;
    if (!isSame || memory.configured === null) {
      memory.configured = configured(topology, (topic) => context.topics.byName(topic)?.partitions.size);
    }
    // Keep checking until the new hash is in the log.
    memory.checkedWith = isSame ? context.topics.all : null;
  }
  const topics = memory.configured;
  if (topics.problem === null) {
    for (const tasks of [request.activeTasks, request.standbyTasks, request.warmupTasks])
      requireTasks(topics, tasks ?? []);
  }
  const validatedTopologyEpoch = topics.problem === null ? topology.epoch : -1;
  const settings = assignmentSettings(context, groupId);
  const isSame =
    metadataHash === group.metadataHash &&
    validatedTopologyEpoch === group.validatedTopologyEpoch &&
    settings.size === group.assignmentSettings.size &&
    [...settings].every(([name, value]) => group.assignmentSettings.get(name) === value);
  if (memberChanged || !isSame) {
    change.bumpEpoch({ metadataHash, validatedTopologyEpoch, assignmentSettings: settings });
  }
  return topics;
}

/** `before` is the group before this request. If set, `instead` replaces the member's target assignment. */
function reconcile(
  change: GroupChange,
  before: StreamsGroup,
  member: StreamsMember,
  instead: TaskSets | null,
  claimed: TaskSets | null,
): StreamsMember {
  const { group, context } = change;
  const target = { epoch: group.assignmentEpoch, tasks: instead ?? group.targets.get(member.memberId) ?? noTasks };
  const next = reconciled(member, target, before, claimed);
  const isSame =
    next.epoch === member.epoch &&
    next.previousEpoch === member.previousEpoch &&
    next.state === member.state &&
    sameOwned(next.owned, member.owned) &&
    sameOwned(next.revoking, member.revoking);
  if (isSame) return member;
  change.advance(next);
  scheduleRebalanceTimeout(context, group.groupId, next);
  return next;
}

function claimedBy({ activeTasks, standbyTasks, warmupTasks }: StreamsGroupHeartbeatRequest): TaskSets | null {
  if (activeTasks === null || standbyTasks === null || warmupTasks === null) return null;
  return { active: tasksFrom(activeTasks), standby: tasksFrom(standbyTasks), warmup: tasksFrom(warmupTasks) };
}

function staleness({ topology }: StreamsGroup, { metadata: { topologyEpoch } }: StreamsMember): Status | null {
  if (topology === null || topologyEpoch >= topology.epoch) return null;
  const detail = `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${topology.epoch}.`;
  return status("staleTopology", detail);
}

function shutdown({ memory: { shutdownBy } }: StreamsGroup): Status | null {
  if (shutdownBy === null) return null;
  return status(
    "shutdownApplication",
    `Streams group member ${shutdownBy} encountered a fatal error and requested a shutdown for the entire application.`,
  );
}

function missingTags(required: readonly string[], { clientTags }: Metadata): Status | null {
  const missing = required.filter((tag) => !clientTags.some(({ key }) => key === tag));
  if (missing.length === 0) return null;
  return status(
    "missingClientTags",
    `Missing required client tags for rack-aware standby assignment: [${missing.join(", ")}]. ` +
      "Configure them via 'client.tag.<tagKey>' in your Streams config.",
  );
}
