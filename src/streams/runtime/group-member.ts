/** What an instance knows as a member of its group, with either protocol. */
import { KafkaError } from "../../../protocol/errors.ts";
import type {
  Status,
  StreamsGroupHeartbeatRequestTaskIds as TaskIds,
} from "../../../protocol/generated/streams-group-heartbeat.ts";
import type { Client } from "../../client/client.ts";
import { CLOSE_TIMEOUT_MS } from "../../client/consumer/settings.ts";
import { CoordinatorConnection } from "../../client/coordinator-connection.ts";
import { StreamsError } from "../errors.ts";
import type { StreamsPorts } from "../ports.ts";
import type { HostInfo, Settings } from "../settings.ts";
import { adviceForAddedPartitions } from "../task/placement-advice.ts";
import type { Plan } from "../topology/plan.ts";
import type { MatchedTopics } from "../topology/topics.ts";
import { Signal } from "./signal.ts";
import type { Committer } from "./writer.ts";

/** Task ids, such as "0_3". */
export interface Tasks {
  readonly active: readonly string[];
  readonly standby: readonly string[];
}

export interface Assignment extends Tasks {
  readonly matched: MatchedTopics;
  /** Tasks that move here once this instance has caught up with their changelogs. Until then they run as standbys. */
  readonly warmUp?: readonly string[];
}

/** Of a running or standby task, summed over its changelogs. */
export interface ChangelogProgress {
  readonly offset: number;
  readonly endOffset: number;
}

export interface HostTasks extends HostInfo, Tasks {}

export interface MemberOptions {
  readonly client: Client;
  readonly ports: StreamsPorts;
  readonly settings: Settings;
  readonly plan: Plan;
  readonly processId: string;
  /** The ids of the tasks that have files in the state directory. */
  storedTasks(): readonly string[];
  /** By task: the sum of the changelog offsets up to which its stores have got, in memory or in their files. */
  storedOffsets(): ReadonlyMap<string, number>;
  /** Null unless the task runs here, or follows its changelogs as a standby. */
  progressOf(task: string): ChangelogProgress | null;
  wake(): void;
  warn(message: string): void;
}

/** One way to be in a group. */
export interface GroupProtocol {
  /** Joins if it has to, and returns when it is time to call it again. */
  step(): Promise<void>;
  leave(): Promise<void>;
}

export const noTasks: Tasks = { active: [], standby: [] };

export const taskId = (subtopologyId: string, partition: number): string => `${subtopologyId}_${partition}`;

export const idsOf = (tasks: readonly TaskIds[] | null): string[] =>
  (tasks ?? []).flatMap(({ subtopologyId, partitions }) => partitions.map((each) => taskId(subtopologyId, each)));

export function splitTaskId(id: string): { readonly subtopologyId: string; readonly partition: number } {
  const at = id.lastIndexOf("_");
  return { subtopologyId: id.slice(0, at), partition: Number(id.slice(at + 1)) };
}

/** A connection of their own, so that a slow commit does not delay them. */
export const HEARTBEAT_PURPOSE = "heartbeat";
export const LEAVE_LIMITS = { timeoutMs: CLOSE_TIMEOUT_MS, retry: { timeoutMs: CLOSE_TIMEOUT_MS } };
/** While tasks are about to move. A task pauses from its revocation until the heartbeat of its next owner. */
export const MOVING_INTERVAL_MS = 100;
export const NOT_READY_INTERVAL_MS = 250;

/** Those of streams groups, and from 100 on our own for classic groups. */
export const statusCodes = {
  missingSourceTopics: 1,
  incorrectlyPartitionedTopics: 2,
  missingInternalTopics: 3,
  shutdownApplication: 4,
  assignmentDelayed: 5,
  noMatchingTopic: 100,
  otherTopology: 101,
} as const;

/** How long a status may last before it stops the application. A new topic takes a moment to reach every broker. */
const patienceMs: Readonly<Record<number, number>> = {
  [statusCodes.missingSourceTopics]: 10_000,
  [statusCodes.incorrectlyPartitionedTopics]: 0,
  [statusCodes.missingInternalTopics]: 60_000,
  [statusCodes.shutdownApplication]: 0,
  [statusCodes.assignmentDelayed]: Infinity,
  [statusCodes.noMatchingTopic]: Infinity,
};

/** For an internal topic with the wrong number of partitions, a status names the topic, but not the cause. */
export function groupRefusal(plan: Plan, { statusCode, statusDetail }: Status): StreamsError {
  const isOutgrown =
    statusCode === statusCodes.incorrectlyPartitionedTopics && !/same number of partitions/.test(statusDetail);
  return new StreamsError(
    `The group cannot run: ${statusDetail}${isOutgrown ? `. ${adviceForAddedPartitions(plan)}` : ""}`,
  );
}

/** The group runs another topology than this instance. */
export class OtherTopology extends Error {}

export class GroupMember {
  /** The tasks to run; null until the group is ready. */
  target: Assignment | null = null;
  /** The tasks that the instance has open, or is about to open. */
  owned = noTasks;
  /** The instances that have an `application.server`. */
  hosts: readonly HostTasks[] = [];
  /** Counts the times that the coordinator has fenced this member. Work from before must not be committed. */
  losses = 0;
  memberId = "";
  /** The member epoch or the generation. */
  epoch = 0;
  hasJoined = false;
  readonly instanceId: string | null;
  readonly options: MemberOptions;
  readonly coordinator: CoordinatorConnection;
  /** Ends the wait for the next heartbeat. */
  readonly signal: Signal;
  #statusSinceMs = new Map<number, number>();

  constructor(options: MemberOptions) {
    const { client, settings } = options;
    this.options = options;
    this.signal = new Signal(client.ports.clock);
    this.coordinator = new CoordinatorConnection(client, "group", settings.applicationId);
    this.instanceId = client.properties.string("group.instance.id") || null;
  }

  /**
   * What the group is told. An active task counts from its assignment until it is closed. If the group gave it to
   * another member while this one was still opening it, both could process the same records and commit them.
   */
  get claims(): Tasks {
    const active = new Set([...this.owned.active, ...(this.target?.active ?? [])]);
    return { active: [...active], standby: this.owned.standby.filter((id) => !active.has(id)) };
  }

  /** Whether another instance should warm this running task up before it takes it over. */
  isLarge(task: string): boolean {
    return (this.options.progressOf(task)?.endOffset ?? 0) > this.options.settings.acceptableLag;
  }

  /** Whether this instance could take a task over with little to restore. */
  isWarm(task: string): boolean {
    const progress = this.options.progressOf(task);
    return progress !== null && progress.endOffset - progress.offset <= this.options.settings.acceptableLag;
  }

  /** For commits of the work that was done since `losses` had this value. */
  committer(losses: number): Committer {
    const current = (): GroupMember => {
      if (losses === this.losses) return this;
      throw new KafkaError("FENCED_MEMBER_EPOCH", "The group has given the tasks to other instances.");
    };
    return {
      coordinator: this.coordinator,
      groupId: this.options.settings.applicationId,
      instanceId: this.instanceId,
      get memberId() {
        return current().memberId;
      },
      get epoch() {
        return current().epoch;
      },
      requireTasks: current,
    };
  }

  /** Reports the tasks that the instance has. One that is left out has been committed and closed. */
  own(tasks: Tasks, losses: number): void {
    if (losses !== this.losses) return;
    this.owned = tasks;
    this.signal.notify();
  }

  /** Other instances may have the tasks now. */
  lose(): void {
    if (this.target !== null || this.owned !== noTasks) this.losses++;
    this.owned = noTasks;
    this.target = null;
    this.options.wake();
  }

  assign(assignment: Assignment): void {
    const isReady = this.#statusSinceMs.size === 0 || assignment.active.length > 0 || this.owned.active.length > 0;
    const target = isReady ? assignment : null;
    if (target === this.target) return;
    this.target = target;
    this.options.wake();
  }

  /** @throws StreamsError */
  checkStatus(status: readonly Status[]): void {
    const nowMs = this.options.ports.clock.ticksMs();
    const sinceMs = new Map<number, number>();
    for (const { statusCode, statusDetail } of status) {
      if (statusCode === statusCodes.otherTopology) throw new OtherTopology();
      const startMs = this.#statusSinceMs.get(statusCode) ?? nowMs;
      const limitMs = patienceMs[statusCode];
      if (limitMs !== undefined) sinceMs.set(statusCode, startMs);
      if (nowMs - startMs >= (limitMs ?? Infinity)) throw groupRefusal(this.options.plan, { statusCode, statusDetail });
      if (statusCode !== statusCodes.assignmentDelayed && nowMs - startMs >= 2_000) this.options.warn(statusDetail);
    }
    this.#statusSinceMs = sinceMs;
  }
}
