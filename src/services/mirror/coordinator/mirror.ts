/** One mirror at the coordinator: its lock, its source, and what the last round found. */

import { KafkaError } from "../../../../protocol/errors.ts";
import { resultOf } from "../../../../protocol/own/messages/json-reply.ts";
import { MirrorPeer } from "../../../../protocol/own/messages/mirrors.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import type { SocketClient } from "../../../client/client.ts";
import type { FeatureLevels } from "../../cluster-state/features.ts";
import type { MirrorContext } from "../context.ts";
import { demotedBy, mirrorOf } from "../controller.ts";
import type { MirrorLeaders } from "../leader/leaders.ts";
import type { LeaderRequest, PartitionStatus } from "../leader/requests.ts";
import { SourceConnection } from "../source.ts";
import { type MirrorRow, type RollbackRow, row, type TopicRow } from "../state.ts";
import type { FollowedName, SourceConfig } from "../types.ts";
import { RecoveryPoints } from "./recovery-points.ts";
import { MirrorSchemas } from "./schemas.ts";

const LEADER_TIMEOUT_MS = 5_000;
const POSTPONED_MS = 600_000;

/** By topic and partition; undefined where no leader has responded. */
export type Survey = ReadonlyMap<string, readonly (PartitionStatus | undefined)[]>;

export interface SourceEnds {
  /** By partition. */
  readonly offsets: readonly (number | null)[];
  readonly timeMs: number;
}

export type Step =
  | "source"
  | "settings"
  | "groups"
  | "rewinds"
  | "starts"
  | "masks"
  | "schemas"
  | "state"
  | "quorum"
  | "features"
  | "certificates"
  | FollowedName;

export class Interrupted extends KafkaError {
  constructor() {
    super("POLICY_VIOLATION", "Another command for this mirror has interrupted this one.");
  }
}

export class Mirror {
  readonly context: MirrorContext;
  readonly name: string;
  readonly source: SourceConnection;
  readonly points: RecoveryPoints = new RecoveryPoints(this);
  readonly schemas: MirrorSchemas = new MirrorSchemas(this);
  readonly errors = new Map<Step, string>();
  readonly warnings = new Map<Step, readonly string[]>();
  /** The matching topics of the source that could not be added or grown, and why. */
  topicErrors: ReadonlyMap<string, string> = new Map();
  readonly sourceEnds = new Map<string, SourceEnds>();
  /** When each topic's progress was last written, and when all groups were last compared. */
  readonly checkpointedMs = new Map<string, number>();
  comparedGroupsMs = Number.NEGATIVE_INFINITY;
  /** When a round last copied the offsets without a failure; at first, when this coordinator began. */
  followedGroupsMs: number;
  unfollowedGroups: ReadonlySet<string> = new Set();
  /** The copied topics that the source did not list when it was last reached. */
  deletedAtSource: ReadonlySet<string> = new Set();
  /** The switch commands that run or wait, and the last one's own properties for the source, which `cancel` needs. */
  switchCount = 0;
  switchSource: SourceConfig | undefined;
  /** A switch is storing the stage `promoting`, or has done so. */
  isSwitchCommitted = false;
  /** At the old primary: the last attempt that was taken back. Its `demote` may still be on its way. */
  undoneAttempt = -1;
  /** Since when the source has seemed to have lost its history. */
  doubtedSinceMs: number | null = null;
  certificateEndMs: number | null = null;
  /** Their levels on the source. */
  lowerFeatures: FeatureLevels = {};
  /** By topic: the source's settings that `deleteDelayMs` holds back. */
  readonly delayedSettings = new Map<string, { readonly text: string; readonly sinceMs: number }>();
  readonly #dueMs = new Map<Step, number>();
  readonly #leaders: MirrorLeaders;
  /** Commands that wait, and for which work at the source is given up. */
  #interrupting = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(context: MirrorContext, leaders: MirrorLeaders, name: string) {
    this.context = context;
    this.#leaders = leaders;
    this.name = name;
    this.followedGroupsMs = context.ports.clock.ticksMs();
    this.source = new SourceConnection(context, name);
  }

  /** @throws RESOURCE_NOT_FOUND */
  get row(): MirrorRow {
    return this.context.state.mirror(this.name);
  }

  get rollback(): RollbackRow | undefined {
    return this.context.state.get("rollback", this.name);
  }

  /** Rounds and commands run one at a time, each on rows that have every earlier write. */
  exclusively<Result>(work: () => Promise<Result>, interrupts = false): Promise<Result> {
    if (interrupts) {
      this.#interrupting++;
      this.#dueMs.clear();
      this.source.close();
    }
    const result = this.#last.then(async () => {
      if (interrupts) this.#interrupting--;
      await this.context.state.catchUp();
      return work();
    });
    this.#last = result.catch(() => {});
    return result;
  }

  /** The rounds leave out a step that the source has denied, so that they do not fill its authorizer's log. */
  postpone(step: Step): void {
    this.#dueMs.set(step, this.context.ports.clock.ticksMs() + POSTPONED_MS);
  }

  isDue(step: Step): boolean {
    return this.context.ports.clock.ticksMs() >= (this.#dueMs.get(step) ?? -Infinity);
  }

  get isInterrupted(): boolean {
    return this.#interrupting > 0;
  }

  /** @throws Interrupted */
  checkUninterrupted(): void {
    if (this.isInterrupted) throw new Interrupted();
  }

  /** Explains the failures of connections. */
  async withSource<Result>(work: (client: SocketClient) => Promise<Result>): Promise<Result> {
    this.checkUninterrupted();
    const client = await this.source.client();
    return work(client).catch((cause) => {
      throw client.isClosed && !(cause instanceof KafkaError) ? new Interrupted() : client.explain(cause);
    });
  }

  /** The topics that are read-only for this mirror, by name. */
  topics(): TopicImage[] {
    return this.#ownedBy(this.name);
  }

  /** The topics that a switch has made read-only, and that are not copied yet. */
  demotedTopics(): TopicImage[] {
    return this.#ownedBy(demotedBy(this.name));
  }

  /** Changes some fields of the mirror's row. */
  patch(fields: Partial<MirrorRow>): Promise<void> {
    return this.context.state.write([row("mirror", this.name, "", { ...this.row, ...fields })]);
  }

  /** Drops what the rounds have found. */
  forget(): void {
    this.source.close();
    this.schemas.forget();
    this.topicErrors = new Map();
    this.unfollowedGroups = new Set();
    this.deletedAtSource = new Set();
    this.switchSource = undefined;
    this.doubtedSinceMs = null;
    this.certificateEndMs = null;
    this.lowerFeatures = {};
    this.delayedSettings.clear();
    this.comparedGroupsMs = Number.NEGATIVE_INFINITY;
    for (const each of [this.errors, this.warnings, this.sourceEnds, this.checkpointedMs, this.#dueMs]) each.clear();
  }

  #ownedBy(owner: string): TopicImage[] {
    const image = this.context.image();
    const own = [...image.topicsByName.values()].filter(({ name }) => mirrorOf(image, name) === owner);
    return own.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  rowOf({ name, id }: TopicImage): TopicRow | undefined {
    const row = this.context.state.get("topic", this.name, name);
    return row?.topicId === id ? row : undefined;
  }

  async ask<Result>(brokerId: number, request: LeaderRequest): Promise<Result> {
    const { nodeId, peers } = this.context;
    if (brokerId === nodeId) return (await this.#leaders.respond(request)) as Result;
    const options = { clientId: `broker-${nodeId}-mirror`, timeoutMs: LEADER_TIMEOUT_MS };
    return resultOf(await peers.send(brokerId, MirrorPeer, request, 0, options));
  }

  /** Leaves out the leaders that do not respond. */
  async askLeaders<Item>(topics: readonly TopicImage[], request: LeaderRequest): Promise<[brokerId: number, Item][]> {
    const leaders = new Set(topics.flatMap(({ partitions }) => [...partitions.values()].map(({ leader }) => leader)));
    const responses = [...leaders]
      .filter((id) => id >= 0)
      .map(async (id) =>
        (await this.ask<Item[]>(id, request).catch(() => [])).map((item): [number, Item] => [id, item]),
      );
    return (await Promise.all(responses)).flat();
  }

  /** The leaders compare the topics in `recheck` with the source again. */
  async survey(recheck: readonly string[] = []): Promise<Survey> {
    const topics = this.topics();
    const statuses = await this.askLeaders<PartitionStatus>(topics, { request: "status", mirror: this.name, recheck });
    const byKey = new Map(statuses.map(([id, status]) => [`${id} ${status.topicId} ${status.partition}`, status]));
    return new Map(
      topics.map((topic) => [
        topic.name,
        Array.from({ length: topic.partitions.size }, (_, partition) => {
          const status = byKey.get(`${topic.partitions.get(partition)?.leader} ${topic.id} ${partition}`);
          return status?.generation === this.rowOf(topic)?.generation ? status : undefined;
        }),
      ]),
    );
  }
}

/** Every leader has found that its log is a prefix of the source's. */
export const isVerified = (statuses: readonly (PartitionStatus | undefined)[] | undefined): boolean =>
  statuses?.every((status) => status?.isVerified === true) === true;
