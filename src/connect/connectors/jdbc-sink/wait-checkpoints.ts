/**
 * A task starts at a partition's first waiting record, which can be days old. To write all later records again would
 * take rows back to old values, and an old delete could cascade to the rows of other tables. So while a partition has
 * waiting records, a table beside the copies says which those are, and the next task writes only them again.
 */
import * as v from "valibot";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { SinkRecord, TopicPartition } from "../../api/records.ts";
import { digest } from "./copy-states.ts";
import type { Dialect, Target, TargetName } from "./dialect.ts";
import type { WaitingOffsets } from "./waiting-rows.ts";

/** They must fit into MySQL's TEXT. */
const RANGES_MAX = 1_500;

/** Every record before `end` is written, except those in the ranges, whose second offsets are exclusive. */
const checkpointSchema = v.object({
  topicId: v.nullable(v.string()),
  ranges: v.array(v.tuple([v.number(), v.number()])),
  end: v.number(),
});
type WaitCheckpoint = v.InferOutput<typeof checkpointSchema>;

function checkpointOf({ offsets, end }: WaitingOffsets, topicId: string | null): WaitCheckpoint {
  const ranges: WaitCheckpoint["ranges"] = [];
  for (const offset of offsets) {
    const last = ranges.at(-1);
    if (last?.[1] === offset) last[1]++;
    else if (ranges.length === RANGES_MAX) return { topicId, ranges, end: offset };
    else ranges.push([offset, offset + 1]);
  }
  return { topicId, ranges, end };
}

const startOf = ({ ranges, end }: WaitCheckpoint): number => ranges[0]?.[0] ?? end;

export class WaitCheckpoints {
  readonly #context: SinkTaskContext;
  readonly #dialect: Dialect;
  readonly #table: TargetName;
  /** By partition name, as are the next two. Their checkpoints have not been looked up yet. */
  readonly #unloaded = new Map<string, TopicPartition>();
  readonly #stored = new Map<string, WaitCheckpoint>();
  /** The stored checkpoints whose ends this task has not reached yet. */
  readonly #resuming = new Map<string, WaitCheckpoint>();
  #isDenied = false;

  constructor(context: SinkTaskContext, dialect: Dialect) {
    this.#context = context;
    this.#dialect = dialect;
    this.#table = { schema: null, name: `odradek_waits_${digest(context.connectorName)}` };
  }

  open(partition: TopicPartition): void {
    this.#unloaded.set(partitionName(partition), partition);
  }

  close(partition: TopicPartition): void {
    for (const each of [this.#unloaded, this.#stored, this.#resuming]) each.delete(partitionName(partition));
  }

  /** A checkpoint holds only while the committed offset is its start. */
  blocksCommit(partition: TopicPartition): boolean {
    return this.#unloaded.has(partitionName(partition)) || this.#resuming.has(partitionName(partition));
  }

  /** Call it before records are written. `onLost` gets a partition whose waiting records went with their topic. */
  async load(target: Target, onLost: (partition: TopicPartition) => void): Promise<void> {
    if (this.#unloaded.size === 0) return;
    const select = `SELECT partition_id, state FROM ${target.quote(this.#table)}`;
    const rows = (await target.exists(this.#table)) ? await target.query(select) : [];
    const texts = new Map(rows.map(([id, text]) => [String(id), String(text)]));
    for (const [name, partition] of this.#unloaded) {
      const text = texts.get(digest(name));
      if (text !== undefined) {
        const checkpoint = v.parse(checkpointSchema, JSON.parse(text));
        const committed = await this.#context.heldOffset?.(partition);
        this.#stored.set(name, checkpoint);
        if (checkpoint.topicId !== this.#context.topicId(partition.topic)) onLost(partition);
        // Otherwise the offsets were reset, to write everything again, or the task died before its commit.
        else if (committed === startOf(checkpoint) && checkpoint.ranges.length > 0)
          this.#resuming.set(name, checkpoint);
        else await this.#write(target, name, undefined);
      }
      this.#unloaded.delete(name);
    }
  }

  isWritten({ origin }: SinkRecord): boolean {
    const checkpoint = this.#resuming.size === 0 ? undefined : this.#resuming.get(partitionName(origin));
    if (checkpoint === undefined || origin.offset >= checkpoint.end) return false;
    return !checkpoint.ranges.some(([from, to]) => from <= origin.offset && origin.offset < to);
  }

  /** Call it after `records` are settled. The checkpoint of a partition in `kept` stays as it is. */
  async save(
    target: Target,
    records: readonly SinkRecord[],
    waiting: readonly WaitingOffsets[],
    kept: readonly TopicPartition[],
  ): Promise<void> {
    const offsets = new Map(waiting.map((each) => [partitionName(each), each]));
    for (const name of this.#isDenied ? [] : new Set([...offsets.keys(), ...this.#stored.keys()])) {
      const end = this.#resuming.get(name)?.end;
      const reachesEnd = ({ origin }: SinkRecord): boolean =>
        origin.offset + 1 >= (end ?? 0) && partitionName(origin) === name;
      if ((end !== undefined && !records.some(reachesEnd)) || kept.some((each) => partitionName(each) === name))
        continue;
      const [own, stored] = [offsets.get(name), this.#stored.get(name)];
      const checkpoint = own && checkpointOf(own, this.#context.topicId(own.topic));
      if (!Bun.deepEquals(checkpoint, stored)) await this.#write(target, name, checkpoint);
      if ((checkpoint && startOf(checkpoint)) !== (stored && startOf(stored))) this.#context.requestCommit();
      this.#resuming.delete(name);
    }
  }

  async #write(target: Target, name: string, checkpoint: WaitCheckpoint | undefined): Promise<void> {
    if (!this.#stored.has(name) && !(await this.#prepare(target))) return;
    const [table, id] = [target.quote(this.#table), target.literal(digest(name))];
    const text = target.literal(JSON.stringify(checkpoint ?? null));
    await target.transaction(async () => {
      await target.query(`DELETE FROM ${table} WHERE partition_id = ${id}`);
      if (checkpoint !== undefined) await target.query(`INSERT INTO ${table} VALUES (${id}, ${text})`);
    });
    if (checkpoint === undefined) this.#stored.delete(name);
    else this.#stored.set(name, checkpoint);
  }

  /** False if the sink's user may not create the table. */
  async #prepare(target: Target): Promise<boolean> {
    if (await target.exists(this.#table)) return true;
    const [table, columns] = [target.quote(this.#table), "partition_id char(16) PRIMARY KEY, state text NOT NULL"];
    try {
      await target.exclusively(this.#table, () => target.query(`CREATE TABLE IF NOT EXISTS ${table} (${columns})`));
    } catch (error) {
      const { isDenied, isBadRecord } = this.#dialect.failureOf(error);
      // The second is PostgreSQL's error for a user without a default schema.
      if (!isDenied && !isBadRecord) throw error;
      this.#isDenied = true;
      this.#context.log("warn", `Cannot create ${table}, so a restart writes all records after a waiting one again`);
    }
    return !this.#isDenied;
  }
}
