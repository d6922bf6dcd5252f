/** The partitions of one mirror that this broker leads, their connection to the source, and their leader epochs. */

import { messageOf } from "../../../../base/message-of.ts";
import { ThrottledWarnings } from "../../../../base/throttled-warnings.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import { changeMetadata, type MirrorContext } from "../context.ts";
import { SourceConnection } from "../source.ts";
import type { MirrorRow } from "../state.ts";
import { needsOf, storedPoint } from "../stored-point.ts";
import { CopiedPartition } from "./copied-partition.ts";
import { SourceReader } from "./source-reader.ts";
import { Throttle } from "./throttle.ts";

/** So that not every election on the source needs a metadata change here. */
const EPOCH_HEADROOM = 16;
const FLOORS_PER_REQUEST = 1_000;

export class Copier {
  readonly partitions = new Map<Replica, CopiedPartition>();
  readonly #context: MirrorContext;
  readonly #name: string;
  readonly #source: SourceConnection;
  readonly #warnings: ThrottledWarnings;
  readonly #throttle = new Throttle();
  #reader: SourceReader | null = null;
  /** Another cluster ends the reader: the mirror was deleted and created again. */
  #sourceClusterId = "";
  #isStepping = false;
  #isClosed = false;

  constructor(context: MirrorContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.#source = new SourceConnection(context, name);
    this.#warnings = new ThrottledWarnings(context.ports);
  }

  /** `led`: the replicas that this broker leads and whose topic names the mirror. */
  update(mirror: MirrorRow, led: readonly Replica[]): void {
    this.#throttle.limit(mirror.settings.throttle);
    const point = storedPoint(this.#context.state, this.#name);
    const kept = new Set<Replica>();
    for (const replica of led) {
      const row = this.#context.state.get("topic", this.#name, replica.topic);
      if (row?.topicId !== replica.topicId) continue;
      let copied = this.partitions.get(replica);
      if (copied === undefined || !copied.isLed || copied.row.generation !== row.generation) {
        if (copied !== undefined) copied.isPaused = true;
        copied = new CopiedPartition(this.#context, this.#name, replica, row);
        this.partitions.set(replica, copied);
      }
      copied.row = row;
      copied.pausesAtGap = mirror.settings.onGap === "pause";
      copied.deleteDelayMs = mirror.settings.deleteDelayMs ?? 0;
      copied.neededFrom = needsOf(point, replica.topic, replica.partition).startOffset;
      copied.isPaused = mirror.state !== "running" || row.pause !== null;
      if (copied.isPaused) copied.source = null;
      kept.add(replica);
    }
    for (const [replica, copied] of this.partitions) {
      if (kept.has(replica)) continue;
      copied.isPaused = true;
      this.partitions.delete(replica);
    }
    if (!this.#isStepping) void this.#step(mirror);
  }

  close(): void {
    this.#isClosed = true;
    for (const copied of this.partitions.values()) copied.isPaused = true;
    this.#source.close();
  }

  async #step({ sourceClusterId }: MirrorRow): Promise<void> {
    const active = [...this.partitions.values()].filter(({ isActive }) => isActive);
    if (active.length === 0) return;
    this.#isStepping = true;
    try {
      if (this.#sourceClusterId !== sourceClusterId) this.#source.close();
      this.#sourceClusterId = sourceClusterId;
      const client = await this.#source.client();
      if (this.#isClosed) return this.#source.close();
      if (this.#reader?.client !== client) {
        const partitions = (): Iterable<CopiedPartition> => this.partitions.values();
        const throttle = this.#throttle;
        this.#reader = new SourceReader({ context: this.#context, client, sourceClusterId, throttle, partitions });
      }
      this.#reader.step();
      await this.#raiseEpochs(active.filter(({ needsEpoch }) => needsEpoch));
    } catch (cause) {
      this.#source.close();
      for (const copied of active) copied.failed(messageOf(cause));
    } finally {
      this.#isStepping = false;
      this.#warn(active.find(({ error }) => error !== null));
    }
  }

  #warn(failing: CopiedPartition | undefined): void {
    const subject = `Mirror ${this.#name} has been failing to copy`;
    if (failing === undefined) this.#warnings.resolved(subject);
    else if (!this.#isClosed) this.#warnings.failed(subject, `${failing.replica.name}: ${failing.error}`);
  }

  async #raiseEpochs(low: readonly CopiedPartition[]): Promise<void> {
    const some = low.slice(0, FLOORS_PER_REQUEST);
    const floors = some.map(({ replica: { topicId, partition }, highestSourceEpoch }) => {
      return { topicId, partition, epoch: highestSourceEpoch + EPOCH_HEADROOM };
    });
    if (floors.length === 0) return;
    await changeMetadata(this.#context, { change: "epochs", floors }).catch((cause) => {
      for (const copied of some) copied.failed(`Cannot raise the leader epoch: ${messageOf(cause)}`);
    });
  }
}
