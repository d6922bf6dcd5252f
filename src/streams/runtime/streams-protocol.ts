/** A member of a streams group (KIP-1071): it sends heartbeats, and learns from them which tasks to run. */

import { messageOf } from "../../../base/message-of.ts";
import { randomUuid } from "../../../base/uuid.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type Member, StreamsGroupDescribe } from "../../../protocol/generated/streams-group-describe.ts";
import {
  type EndpointToPartitions,
  StreamsGroupHeartbeat,
  type StreamsGroupHeartbeatRequest,
  type StreamsGroupHeartbeatResponse,
  type StreamsGroupHeartbeatRequestTaskIds as TaskIds,
  type Topology,
} from "../../../protocol/generated/streams-group-heartbeat.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { JOIN_EPOCH, leaveEpoch } from "../../client/consumer/heartbeat-membership.ts";
import { isError } from "../../client/consumer/membership.ts";
import {
  type Assignment,
  type GroupMember,
  type GroupProtocol,
  type HostTasks,
  idsOf,
  LEAVE_LIMITS,
  MOVING_INTERVAL_MS,
  NOT_READY_INTERVAL_MS,
  noTasks,
  OtherTopology,
  HEARTBEAT_PURPOSE as purpose,
  splitTaskId,
  type Tasks,
} from "./group-member.ts";
import { groupTopology, inputsOf } from "./group-topology.ts";
import { awaitedTasks, delaysRevocation, withHeldTasks } from "./warm-ups.ts";

/** An assignment often follows a change closely, so the next heartbeats come sooner than the coordinator asks. */
const FIRST_INTERVAL_MS = 20;
const HOLDING_INTERVAL_MS = 500;
const STANDBYS_CONFIG = "streams.num.standby.replicas";

const bySubtopology = (ids: readonly string[]): TaskIds[] =>
  Array.from(
    Map.groupBy(ids.map(splitTaskId), ({ subtopologyId }) => subtopologyId),
    ([subtopologyId, tasks]) => ({ subtopologyId, partitions: tasks.map(({ partition }) => partition) }),
  );

export class StreamsProtocol implements GroupProtocol {
  readonly #member: GroupMember;
  readonly #topology: Topology;
  /** By the coordinator. */
  #assigned: Tasks = noTasks;
  /** Revoked tasks that go on running until their next owners have warmed up. */
  #held: { readonly tasks: readonly string[]; readonly sinceMs: number } | null = null;
  /** Tasks that other members have yet to revoke for this one. */
  #awaited: readonly string[] = [];
  #plannedEpoch: number = JOIN_EPOCH;
  #reported = noTasks;
  #hostsEpoch = -1;
  /** From the coordinator, until the held tasks have been added to them. */
  #newHosts: readonly HostTasks[] | null = null;
  #intervalMs = FIRST_INTERVAL_MS;
  /** Heartbeats sent since the assignment was last certain. */
  #requestsSinceKnown = 0;
  #hasSetStandbys = false;
  /** False once the coordinator has rejected them, as earlier releases of Apache Kafka do. */
  #reportsOffsets = true;

  constructor(member: GroupMember) {
    const { client, plan, settings } = member.options;
    this.#member = member;
    this.#topology = groupTopology(plan, settings);
    member.memberId = randomUuid(client.ports.random);
    member.epoch = JOIN_EPOCH;
  }

  async step(): Promise<void> {
    const member = this.#member;
    try {
      if (member.owned !== this.#reported) this.#intervalMs = FIRST_INTERVAL_MS;
      this.#reported = member.owned;
      const response = await this.#heartbeat(member.epoch);
      member.hasJoined = true;
      this.#received(response);
      if (this.#requestsSinceKnown > 1 && response.activeTasks === null) {
        // The coordinator sends an assignment only once, even if that response is lost.
        this.#received({ ...response, ...(await this.#describe()).own.assignment });
      }
      this.#requestsSinceKnown = 0;
      this.#setStandbys();
      await this.#planMoves(response.heartbeatIntervalMs);
      const intervalMs = Math.min(response.heartbeatIntervalMs, this.#intervalMs, this.#urgentIntervalMs());
      this.#intervalMs = intervalMs * 2;
      await member.signal.wait(intervalMs);
    } catch (failure) {
      if (isError(failure, "FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID")) this.#fenced();
      else if (isError(failure, "UNRELEASED_INSTANCE_ID")) await this.#waitForInstanceId();
      else if (
        isError(failure, "INVALID_REQUEST") &&
        this.#reportsOffsets &&
        /Task(End)?Offsets/.test(messageOf(failure))
      )
        this.#reportsOffsets = false;
      else if (isError(failure, "INVALID_REQUEST") && /topology updates/i.test(messageOf(failure)))
        throw new OtherTopology();
      else throw failure;
    }
  }

  async leave(): Promise<void> {
    await this.#heartbeat(leaveEpoch(this.#member.instanceId));
  }

  get #hasState(): boolean {
    return this.#member.options.plan.subtopologies.some(({ stores }) => stores.length > 0);
  }

  #fenced(): void {
    this.#member.lose();
    this.#member.epoch = JOIN_EPOCH;
    this.#assigned = noTasks;
    this.#held = null;
    this.#awaited = [];
    this.#plannedEpoch = JOIN_EPOCH;
    this.#hostsEpoch = -1;
    this.#intervalMs = FIRST_INTERVAL_MS;
  }

  async #waitForInstanceId(): Promise<void> {
    const { options, instanceId, signal } = this.#member;
    options.warn(`Another member still has group.instance.id ${instanceId}; waiting for its session to end.`);
    await signal.wait(1_000);
  }

  /** The coordinator assigns standby tasks by a setting of the group. */
  #setStandbys(): void {
    const { client, settings, warn } = this.#member.options;
    if (this.#hasSetStandbys || !settings.standbyReplicas) return;
    this.#hasSetStandbys = true;
    alterConfigs(client, "group", settings.applicationId, [[STANDBYS_CONFIG, `${settings.standbyReplicas}`]]).catch(
      (failure) => {
        if (!client.isClosed)
          warn(`num.standby.replicas has no effect: cannot set the group's ${STANDBYS_CONFIG}: ${messageOf(failure)}`);
      },
    );
  }

  #received(response: StreamsGroupHeartbeatResponse): void {
    const { memberEpoch, activeTasks, standbyTasks, status, partitionsByUserEndpoint: endpoints } = response;
    const member = this.#member;
    member.epoch = memberEpoch;
    if (status !== null) member.checkStatus(status);
    if (activeTasks !== null) this.#assigned = { active: idsOf(activeTasks), standby: idsOf(standbyTasks) };
    if (endpoints) {
      const hosts = endpoints.map((each) => this.#hostOf(each));
      this.#newHosts = this.#hasState && hosts.length > 0 ? hosts : null;
      if (this.#newHosts === null || member.hosts.length === 0) member.hosts = hosts;
      this.#hostsEpoch = response.endpointInformationEpoch;
    }
    this.#holdRevoked();
    this.#assign();
  }

  #hostOf({ userEndpoint, activePartitions, standbyPartitions }: EndpointToPartitions): HostTasks {
    const tasksOf = (topics: EndpointToPartitions["activePartitions"]): string[] => {
      const tasks = topics.flatMap(({ topic, partitions }) =>
        this.#topology.subtopologies
          .filter((each) => inputsOf(each).includes(topic))
          .map(({ subtopologyId }) => ({ subtopologyId, partitions })),
      );
      return [...new Set(idsOf(tasks))];
    };
    return { ...userEndpoint, active: tasksOf(activePartitions), standby: tasksOf(standbyPartitions) };
  }

  async #describe(): Promise<{ readonly members: readonly Member[]; readonly own: Member }> {
    const { options, coordinator, memberId } = this.#member;
    const groupIds = [options.settings.applicationId];
    const request = { groupIds, includeAuthorizedOperations: false, includeTopologyDescription: false };
    const { groups } = await coordinator.send(StreamsGroupDescribe, request, (each) => each.groups, { purpose });
    const members = groups[0]?.members ?? [];
    const own = members.find((each) => each.memberId === memberId);
    if (own === undefined) throw new KafkaError("UNKNOWN_MEMBER_ID");
    return { members, own };
  }

  /** Finds the tasks to warm up, and decides whether the revoked ones can go. */
  async #planMoves(heartbeatIntervalMs: number): Promise<void> {
    const member = this.#member;
    const { acceptableLag, pollIntervalMsMax: rebalanceTimeoutMs } = member.options.settings;
    // A new target assignment changes the member's epoch, unless the member has tasks to revoke.
    if (!this.#hasState || (this.#held === null && this.#newHosts === null && this.#plannedEpoch === member.epoch))
      return;
    const { members, own } = await this.#describe();
    if (this.#newHosts !== null) member.hosts = withHeldTasks(this.#newHosts, members);
    this.#newHosts = null;
    this.#plannedEpoch = member.epoch;
    this.#awaited = awaitedTasks(own);
    if (this.#held !== null) {
      const { tasks, sinceMs } = this.#held;
      const held = {
        tasks,
        large: tasks.filter((id) => member.isLarge(id)),
        heldMs: member.options.ports.clock.ticksMs() - sinceMs,
      };
      const limits = { acceptableLag, rebalanceTimeoutMs, heartbeatIntervalMs };
      if (!delaysRevocation(members, own, held, limits)) this.#held = null;
    }
    this.#assign();
  }

  /** Only a task that the member has claimed without a break can be held, so the group has given it to no other. */
  #holdRevoked(): void {
    const member = this.#member;
    const tasks = (member.target?.active ?? []).filter((id) => !this.#assigned.active.includes(id));
    const holds = this.#reportsOffsets && tasks.some((id) => member.isLarge(id));
    this.#held = holds ? { tasks, sinceMs: this.#held?.sinceMs ?? member.options.ports.clock.ticksMs() } : null;
  }

  #assign(): void {
    const member = this.#member;
    const active = [...this.#assigned.active, ...(this.#held?.tasks ?? [])].sort();
    this.#awaited = this.#awaited.filter((id) => !this.#assigned.active.includes(id));
    const next = { active, standby: this.#assigned.standby, warmUp: this.#awaited, matched: {} };
    // The coordinator repeats an assignment while tasks are held, and each new object would cause a heartbeat.
    member.assign(JSON.stringify(next) === JSON.stringify(member.target) ? (member.target as Assignment) : next);
  }

  /** The longest wait for the next heartbeat. */
  #urgentIntervalMs(): number {
    const member = this.#member;
    if (this.#awaited.some((id) => member.isWarm(id))) return MOVING_INTERVAL_MS;
    if (member.target === null || this.#awaited.length > 0) return NOT_READY_INTERVAL_MS;
    return this.#held === null ? Infinity : HOLDING_INTERVAL_MS;
  }

  #taskEndOffsets(): StreamsGroupHeartbeatRequest["taskEndOffsets"] {
    const large = (this.#member.target?.active ?? []).filter((id) => this.#member.isLarge(id));
    return [...new Set([...this.#awaited, ...large])].flatMap((id) => {
      const progress = this.#member.options.progressOf(id);
      return progress === null ? [] : { ...splitTaskId(id), offset: progress.endOffset };
    });
  }

  /** The coordinator gives a task to the instance that has the most of its state. */
  #taskOffsets(): StreamsGroupHeartbeatRequest["taskOffsets"] {
    return Array.from(this.#member.options.storedOffsets(), ([id, offset]) => ({ ...splitTaskId(id), offset }));
  }

  #heartbeat(memberEpoch: number): Promise<StreamsGroupHeartbeatResponse> {
    const member = this.#member;
    const { client, settings, processId } = member.options;
    const isJoin = memberEpoch === JOIN_EPOCH;
    // Built for each attempt, and with all fields, so that none depends on whether an earlier request arrived.
    const request = (): StreamsGroupHeartbeatRequest => {
      const { active, standby } = isJoin ? noTasks : member.claims;
      this.#requestsSinceKnown++;
      return {
        groupId: settings.applicationId,
        memberId: member.memberId,
        memberEpoch,
        endpointInformationEpoch: this.#hostsEpoch,
        instanceId: member.instanceId,
        rackId: client.properties.string("client.rack") || null,
        rebalanceTimeoutMs: settings.pollIntervalMsMax,
        topology: isJoin ? this.#topology : null,
        activeTasks: bySubtopology(active),
        standbyTasks: bySubtopology(standby),
        warmupTasks: [],
        processId,
        userEndpoint: settings.server,
        clientTags: [],
        taskOffsets: this.#reportsOffsets ? this.#taskOffsets() : null,
        taskEndOffsets: this.#reportsOffsets ? this.#taskEndOffsets() : null,
        shutdownApplication: false,
      };
    };
    const limits = memberEpoch < 0 ? LEAVE_LIMITS : {};
    return member.coordinator.send(StreamsGroupHeartbeat, request, (each) => [each], { purpose, ...limits });
  }
}
