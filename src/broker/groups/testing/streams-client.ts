/** A test Kafka Streams thread: it applies its assignment immediately and reports its tasks. */
import { errorName } from "../../../../protocol/errors.ts";
import type {
  Status,
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
  Topology,
} from "../../../../protocol/generated/streams-group-heartbeat.ts";
import type { GroupWorld } from "./world.ts";

const internal = (name: string) => ({ name, partitions: 0, replicationFactor: 0, topicConfigs: [] });
const nothing = { sourceTopicRegex: [], copartitionGroups: [], repartitionSinkTopics: [], repartitionSourceTopics: [] };

/** A topology with one stateful task per partition. */
export const counting = (...sourceTopics: string[]): Topology => ({
  epoch: 0,
  subtopologies: [
    { ...nothing, subtopologyId: "0", sourceTopics, stateChangelogTopics: [internal(`${sourceTopics[0]}-changelog`)] },
  ],
});

/** A topology of stateless subtopologies that all read one topic. */
export const reading = (topic: string, subtopologies: number): Topology => ({
  epoch: 0,
  subtopologies: Array.from({ length: subtopologies }, (_, id) => ({
    ...nothing,
    subtopologyId: String(id),
    sourceTopics: [topic],
    stateChangelogTopics: [],
  })),
});

export class StreamsClient {
  readonly memberId: string;
  readonly processId: string;
  instanceId: string | null = null;
  epoch = 0;
  /** Partitions of the one subtopology. */
  active: number[] = [];
  standby: number[] = [];
  status: readonly Status[] = [];
  missingTopics: string[] = [];
  private readonly world: GroupWorld;
  private readonly topology: Topology;

  constructor(world: GroupWorld, memberId: string, topology = counting("t"), processId = `process of ${memberId}`) {
    this.world = world;
    this.memberId = memberId;
    this.topology = topology;
    this.processId = processId;
  }

  /** Sends a heartbeat with its tasks and applies the response. */
  async beat(more: Partial<StreamsGroupHeartbeatRequest> = {}): Promise<string> {
    const response = await this.report(more);
    const error = errorName(response.errorCode);
    if (error === "UNKNOWN_MEMBER_ID" || error === "FENCED_MEMBER_EPOCH") this.begin();
    if (error !== "NONE") return error;
    this.take(response);
    return error;
  }

  /** Sends a heartbeat with its tasks without applying the response, as if it were lost. */
  async report(more: Partial<StreamsGroupHeartbeatRequest> = {}): Promise<StreamsGroupHeartbeatResponse> {
    const isNew = this.epoch === 0;
    const listed = (partitions: number[]) => (partitions.length > 0 ? [{ subtopologyId: "0", partitions }] : []);
    return this.send({
      memberEpoch: this.epoch,
      topology: isNew ? this.topology : null,
      processId: isNew ? this.processId : null,
      rebalanceTimeoutMs: isNew ? 60_000 : -1,
      activeTasks: listed(this.active),
      standbyTasks: listed(this.standby),
      warmupTasks: [],
      ...more,
    });
  }

  take({ memberEpoch, status, activeTasks, standbyTasks }: StreamsGroupHeartbeatResponse): void {
    this.epoch = memberEpoch;
    this.status = status ?? [];
    if (activeTasks !== null) this.active = activeTasks.flatMap(({ partitions }) => partitions);
    if (standbyTasks !== null) this.standby = standbyTasks.flatMap(({ partitions }) => partitions);
  }

  /** Sends a minimal heartbeat without applying the response. */
  async idle(): Promise<StreamsGroupHeartbeatResponse> {
    return this.send({ memberEpoch: this.epoch });
  }

  async leave(memberEpoch = -1): Promise<void> {
    await this.send({ memberEpoch });
    this.begin();
  }

  private begin(): void {
    this.epoch = 0;
    this.active = [];
    this.standby = [];
  }

  private async send(request: Partial<StreamsGroupHeartbeatRequest>): Promise<StreamsGroupHeartbeatResponse> {
    const pending = this.world.streamsHeartbeat({ memberId: this.memberId, instanceId: this.instanceId, ...request });
    await this.world.turn();
    const { response, missingTopics } = await pending;
    this.missingTopics = missingTopics.map(({ name }) => name);
    return response;
  }
}
