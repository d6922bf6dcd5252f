/**
 * Release 1.0.0-rc.1 wrote the records after a rejected one, and listed the rejected offsets in a table
 * `odradek_waits_…`. With the range [7, 8] and the end 500, every record before 500 is written, except offset 7. To
 * write the others again would take rows back to old values, so they are left out. Nothing adds to that table any more.
 */
import * as v from "valibot";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { SinkRecord, TopicPartition } from "../../api/records.ts";
import { pausesOf } from "../sink-support/rejections.ts";
import { digest } from "./copy-states.ts";
import type { Target, TargetName } from "./dialect.ts";

const checkpointSchema = v.object({
  topicId: v.nullable(v.string()),
  ranges: v.array(v.tuple([v.number(), v.number()])),
  end: v.number(),
});

export class FormerWaits {
  readonly #context: SinkTaskContext;
  readonly #table: TargetName;
  /** By partition name, as is the next. Their checkpoints have not been looked up yet. */
  readonly #unloaded = new Map<string, TopicPartition>();
  readonly #checkpoints = new Map<string, v.InferOutput<typeof checkpointSchema>>();

  constructor(context: SinkTaskContext) {
    this.#context = context;
    this.#table = { schema: null, name: `odradek_waits_${digest(context.connectorName)}` };
  }

  open(partition: TopicPartition): void {
    this.#unloaded.set(partitionName(partition), partition);
  }

  close(partition: TopicPartition): void {
    for (const each of [this.#unloaded, this.#checkpoints]) each.delete(partitionName(partition));
  }

  /** Call it before records are written. `onLost` gets a partition whose waiting records went with their topic. */
  async load(target: Target, onLost: (partition: TopicPartition) => void): Promise<void> {
    if (this.#unloaded.size === 0) return;
    const table = target.quote(this.#table);
    const rows = (await target.exists(this.#table))
      ? await target.query(`SELECT partition_id, state FROM ${table}`)
      : [];
    const texts = new Map(rows.map(([id, text]) => [String(id), String(text)]));
    for (const [name, partition] of this.#unloaded) {
      const text = texts.get(digest(name));
      if (text !== undefined) {
        const checkpoint = v.parse(checkpointSchema, JSON.parse(text));
        const isLost = checkpoint.topicId !== this.#context.topicId(partition.topic);
        if (isLost) onLost(partition);
        // Without the mark of a pause, the checkpoint is finished, or the offsets were reset to write everything again.
        if (!isLost && pausesOf(this.#context).isLate({ ...partition, offset: checkpoint.end - 1 }))
          this.#checkpoints.set(name, checkpoint);
        else await target.query(`DELETE FROM ${table} WHERE partition_id = ${target.literal(digest(name))}`);
      }
      this.#unloaded.delete(name);
    }
  }

  isWritten({ origin }: SinkRecord): boolean {
    const checkpoint = this.#checkpoints.size === 0 ? undefined : this.#checkpoints.get(partitionName(origin));
    if (checkpoint === undefined || origin.offset >= checkpoint.end) return false;
    return !checkpoint.ranges.some(([from, to]) => from <= origin.offset && origin.offset < to);
  }
}
