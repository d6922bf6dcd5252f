/** Topics in memory, and a sink's tasks that read their partitions at their own pace, as a worker would run them. */
import type { Dice } from "../../../../../base/testing/dice.ts";
import type { SinkConnector, SinkTask } from "../../../../../src/connect/api/connector.ts";
import { RetriableError } from "../../../../../src/connect/api/errors.ts";
import type { ConnectRecord, SinkRecord, TopicPartition } from "../../../../../src/connect/api/records.ts";
import type { SchemaAndValue } from "../../../../../src/connect/api/schema.ts";
import type { TableState } from "../../../../../src/connect/api/table-state.ts";
import { startPausing } from "../../../../../src/connect/connectors/sink-support/testing/pausing.ts";
import { sinkContext } from "../../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { jsonConverter } from "../../../../../src/connect/converters/json.ts";
import { parseSettings } from "../../../../../src/connect/settings/parse-settings.ts";

const raw = { "replace.null.with.default": "false" };
const json = jsonConverter.create(parseSettings(jsonConverter.settings, raw), "value", raw);

interface Partition extends TopicPartition {
  readonly records: SinkRecord[];
  committed: number | null;
  /** Null until its task has opened it. */
  position: number | null;
}

interface Member {
  readonly task: SinkTask;
  readonly sink: ReturnType<typeof sinkContext>;
}

export class SinkGroup {
  readonly #connector: SinkConnector;
  readonly #settings: Record<string, string>;
  readonly #partitionCount: number;
  readonly #topics = new Map<string, Partition[]>();
  readonly #members: (Member | null)[];
  readonly #marks = new Map();

  constructor(connector: SinkConnector, settings: Record<string, string>, partitions: number, tasks: number) {
    this.#connector = connector;
    this.#settings = settings;
    this.#partitionCount = partitions;
    this.#members = Array.from({ length: tasks }, () => null);
  }

  get warnings(): string[] {
    return this.#members.flatMap((member) => member?.sink.seen.warning ?? []);
  }

  get tables(): TableState[] {
    return this.#members.flatMap((member) => member?.sink.seen.tables ?? []);
  }

  get isCaughtUp(): boolean {
    return [...this.#topics.values()].flat().every(({ records, committed }) => (committed ?? 0) === records.length);
  }

  /** The bytes of the key choose the partition, so a key whose schema changes may move. */
  append({ topic, key = null, keySchema = null, value, valueSchema = null, headers = [] }: ConnectRecord): void {
    const partitions = this.#topics.getOrInsertComputed(topic, () =>
      Array.from({ length: this.#partitionCount }, (_, partition) => ({
        topic,
        partition,
        records: [],
        committed: null,
        position: null,
      })),
    );
    const keyBytes = json.fromConnectData(topic, keySchema, key) as Uint8Array | null;
    const valueBytes = json.fromConnectData(topic, valueSchema, value) as Uint8Array | null;
    const [readKey, readValue] = [keyBytes, valueBytes].map((bytes) => json.toConnectData(topic, bytes)) as [
      SchemaAndValue,
      SchemaAndValue,
    ];
    const { records, partition } = partitions[Bun.hash.crc32(keyBytes ?? "") % partitions.length] as Partition;
    const origin = { topic, partition, offset: records.length };
    const data = {
      key: readKey.value,
      keySchema: readKey.schema,
      value: readValue.value,
      valueSchema: readValue.schema,
    };
    records.push({ topic, partition, ...data, headers, timestamp: Date.now(), origin });
  }

  /**
   * One task takes some records of some of its partitions, and may commit. With `isEager`, each takes all and commits.
   */
  async deliver(dice: Dice, isEager: boolean): Promise<void> {
    for (const id of isEager ? this.#members.keys() : [dice.below(this.#members.length)]) {
      const { task, sink } = await this.#member(id);
      const own = this.#partitionsOf(id);
      const rewinds = sink.seen.rewinds;
      await this.#open(
        task,
        own.filter(({ position }) => position === null),
      );
      const records = dice.shuffled(own).flatMap((partition) => {
        const from = partition.position as number;
        partition.position = isEager ? partition.records.length : dice.between(from, partition.records.length);
        return partition.records.slice(from, partition.position);
      });
      await retried(async () => task.put(records));
      if (sink.seen.rewinds === rewinds && (isEager || dice.chance(0.5))) await this.#commit(task, own);
      if (sink.seen.rewinds === rewinds) continue;
      await task.close?.(own.map(({ topic, partition }) => ({ topic, partition })));
      for (const partition of own) partition.position = null;
    }
  }

  /** The next task starts at the committed offsets. */
  async kill(id: number): Promise<void> {
    const member = this.#members[id % this.#members.length];
    this.#members[id % this.#members.length] = null;
    member?.sink.abort.abort();
    await member?.task.stop?.();
    for (const partition of this.#partitionsOf(id % this.#members.length)) partition.position = null;
  }

  async stop(): Promise<void> {
    for (const id of this.#members.keys()) await this.kill(id);
  }

  #partitionsOf(id: number): Partition[] {
    return [...this.#topics.values()].flat().filter(({ partition }) => partition % this.#members.length === id);
  }

  async #member(id: number): Promise<Member> {
    const running = this.#members[id];
    if (running) return running;
    const sink = sinkContext(this.#settings);
    const partitionsOf = (topic: string): Partition[] => this.#topics.get(topic) ?? [];
    const context = {
      ...sink.context,
      taskId: id,
      offsetRanges: async (topic) => partitionsOf(topic).map(({ records }) => ({ start: 0, end: records.length })),
      committedOffsets: async (topic) => partitionsOf(topic).map(({ committed }) => committed),
    };
    const config = parseSettings(this.#connector.settings, this.#settings);
    const task = await startPausing(context, (own) => this.#connector.start(config, own), this.#marks);
    this.#members[id] = { task, sink };
    return { task, sink };
  }

  async #open(task: SinkTask, partitions: readonly Partition[]): Promise<void> {
    if (partitions.length === 0) return;
    const starts = await retried(async () =>
      task.open?.(partitions.map(({ topic, partition }) => ({ topic, partition }))),
    );
    for (const each of partitions) {
      const own = starts?.find(({ topic, partition }) => topic === each.topic && partition === each.partition)?.offset;
      each.position = own !== undefined && own >= 0 ? own : (each.committed ?? 0);
    }
  }

  async #commit(task: SinkTask, partitions: readonly Partition[]): Promise<void> {
    const positions = partitions.map(({ topic, partition, position }) => ({
      topic,
      partition,
      offset: position as number,
    }));
    for (const { topic, partition, offset } of (await retried(async () => task.flush?.(positions))) ?? positions)
      (this.#topics.get(topic)?.[partition] as Partition).committed = offset;
  }
}

async function retried<T>(call: () => Promise<T>): Promise<T> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof RetriableError) || attempts === 100) throw error;
    }
  }
}
