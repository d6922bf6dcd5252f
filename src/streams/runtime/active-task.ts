/** A task of a running instance: it finds its offsets, restores its stores, and then processes. */
import { assert } from "../../../base/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { fetchCommitted } from "../../client/consumer/committed-offsets.ts";
import type { CoordinatorConnection } from "../../client/coordinator-connection.ts";
import type { TopicInfo } from "../../client/topic-metadata.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { lostChangelogRefusal } from "../deploy/compare.ts";
import { markFilled, markOf, markStores, wasFilled } from "../deploy/store-shapes.ts";
import { StreamsError } from "../errors.ts";
import type { StoreFiles } from "../ports.ts";
import { openPair } from "../serdes.ts";
import { isWindowed } from "../state/byte-store.ts";
import type { StateStore } from "../state/state-store.ts";
import { ADOPTED_MARK, Adoption } from "../task/adoption.ts";
import type { FirstKeys } from "../task/first-keys.ts";
import { GROWN_MARK } from "../task/key-placement.ts";
import { decodeOffsetMetadata, encodeOffsetMetadata } from "../task/offset-metadata.ts";
import { Task, type TaskHost } from "../task/task.ts";
import type { Subtopology } from "../topology/plan.ts";
import type { SourceSpec } from "../topology/specs.ts";
import { type MatchedTopics, sinkTopics, sourceTopics } from "../topology/topics.ts";
import type { ChangelogWatch } from "./changelog-watch.ts";
import type { ChangelogProgress } from "./group-member.ts";
import { readFirstKeys, type SampledInput } from "./read-first-keys.ts";
import type { ReadPartition } from "./reader.ts";
import { Restoration, type RestoreContext } from "./restore.ts";
import { markerCount } from "./restore-start.ts";
import { checkTakeover } from "./takeover.ts";
import type { WaitingTasks } from "./waiting-tasks.ts";
import { deleteWindowMarks, WindowMarks } from "./window-marks.ts";
import type { TaskOffset, Writer } from "./writer.ts";

export interface TaskContext extends RestoreContext {
  readonly directory: StoreFiles;
  readonly coordinator: CoordinatorConnection;
  readonly writer: Writer;
  readonly changelogs: ChangelogWatch;
  readonly host: TaskHost;
  readonly waiting: WaitingTasks;
  /** The tasks of a session share them. By the topics and their partition counts. */
  readonly firstKeys: Map<string, Promise<FirstKeys | null>>;
}

interface Input {
  readonly source: SourceSpec;
  readonly topic: string;
  readonly partition: number;
  /** As of just before the committed offset was read. The topic may be created again while the task restores. */
  readonly topicId: string | undefined;
  /** -1 if there is none. */
  committed: number;
  readonly committedEpoch: number;
  metadata: string;
  read: ReadPartition | null;
}

export class ActiveTask {
  readonly task: Task;
  readonly partition: number;
  state: "opening" | "restoring" | "running" | "closed" = "opening";
  readonly restorations: Restoration[] = [];
  readonly #subtopology: Subtopology;
  readonly #context: TaskContext;
  readonly #matched: MatchedTopics;
  /** Merged topics that do not have the task's partition yet. */
  absentTopics: readonly string[] = [];
  #inputs: Input[] = [];
  #adoption: Adoption | null = null;
  #opened: Promise<void> = Promise.resolve();
  /** The committed offsets still say that a store has rows, which the application has given up. */
  #hasDiscardedRows = false;
  #committedCount = 0;
  readonly #windowMarks = new Map<Restoration, WindowMarks>();
  readonly #storeMarks: readonly (readonly [mark: string, store: StateStore])[];

  constructor(context: TaskContext, subtopology: Subtopology, partition: number, matched: MatchedTopics) {
    this.#matched = matched;
    this.#context = context;
    this.#subtopology = subtopology;
    this.partition = partition;
    const id = `${subtopology.id}_${partition}`;
    this.task = new Task(subtopology, partition, context.host, ({ name }) => context.directory.database(id, name));
    this.#storeMarks = [...this.task.stores].map(([name, store]) => [markOf(name), store]);
  }

  /** Runs beside the other tasks: it may have to wait for the transaction of the task's last owner. */
  open(): Promise<void> {
    const opened = this.#open();
    this.#opened = opened.catch(() => {});
    return opened;
  }

  /** Returns whether it got further. */
  restore(): boolean {
    const hasMoved = this.restorations.map((each) => each.step()).includes(true);
    if (!this.restorations.every(({ isDone }) => isDone)) return hasMoved;
    const { reader, settings, warn, host, writer } = this.#context;
    if (this.#adoption === null) {
      this.#checkChangelogs();
      this.#checkWindows();
    }
    this.#adoption ??= new Adoption(this.task, host);
    if (!this.#adoption.step()) return true;
    if (this.#inputs.every(({ committed }) => committed < 0) && this.#hasState()) {
      warn(`Task ${this.task.id} has state, but no committed offset: input that it reads again is applied twice.`);
    }
    for (const input of this.#inputs) {
      const { source } = input;
      input.read = reader.addInput(
        input,
        input.committed < 0 ? null : { offset: input.committed, leaderEpoch: input.committedEpoch },
        source.isInternal ? "earliest" : (source.offsetReset ?? settings.offsetReset),
      );
      this.task.addInput(source, input.read).time = decodeOffsetMetadata(input.metadata).time;
    }
    for (const { store, offsetSum } of this.restorations) writer.restoredTo(store.topic, this.partition, offsetSum);
    this.state = "running";
    this.#adoption.apply();
    this.#adoption = null;
    markStores(this.task.marks, this.#subtopology.stores);
    this.task.start();
    return true;
  }

  /** Null until it runs. */
  get progress(): ChangelogProgress | null {
    if (this.state !== "running") return null;
    const endOf = ({ store, offsetSum }: Restoration): number =>
      Math.max(offsetSum, this.#context.writer.changelogEnd(store.topic, this.partition));
    const offset = this.restorations.reduce((sum, each) => sum + endOf(each), 0);
    return { offset, endOffset: offset };
  }

  /** By the reader's metadata. The task has to be opened again to read the partition. */
  get hasNewInput(): boolean {
    const { topics } = this.#context.reader.metadata;
    return this.absentTopics.some((topic) => this.partition < (topics.get(topic)?.partitions.length ?? 0));
  }

  /** If not, it has to be opened again. */
  reads(matched: MatchedTopics): boolean {
    const topicsOf = (all: MatchedTopics): string =>
      this.#subtopology.sources.map((source) => sourceTopics("", source, all)).join(" ");
    return topicsOf(matched) === topicsOf(this.#matched);
  }

  /** The offset of the next record of each input. A topic that matched a pattern may have been deleted. */
  offsets(): TaskOffset[] {
    const { queues, marks } = this.task;
    assert(this.task.isFlushed, "offsets are committed only after the caches and calls have sent all their results");
    // A store that has lost its windows must not pass for one that never had any.
    const filled = this.#storeMarks
      .filter(([, { bytes }]) => bytes.gap !== null || !bytes.isEmpty)
      .map(([mark]) => mark);
    if (this.#storeMarks.length > 0) markFilled(marks, filled);
    deleteWindowMarks(marks);
    for (const each of this.#windowMarks.values()) each.mark(marks);
    return queues
      .filter(({ input }) => input.position >= 0)
      .filter(
        ({ source, input }) => source.pattern === undefined || this.#context.reader.metadata.topics.has(input.topic),
      )
      .map(({ input, time }) => {
        const { topic, partition, committable } = input as ReadPartition;
        return { topic, partition, ...committable, metadata: encodeOffsetMetadata({ time, marks }) };
      });
  }

  get hasUncommittedInput(): boolean {
    if (this.#hasDiscardedRows) return true;
    return this.#inputs.some(
      ({ read, committed }) => read !== null && read.position >= 0 && read.position !== committed,
    );
  }

  /** The committed offsets, in words. Null if the task has processed nothing since. */
  get uncommittedFrom(): string | null {
    if (this.#committedCount === this.task.processedRecords) return null;
    const offsets = this.#inputs.map(({ topic, committed }) => `offset ${Math.max(0, committed)} of ${topic}`);
    return `${offsets.join(" and ")} in partition ${this.partition}`;
  }

  /** A task writes no state before it has committed offsets. State without them shows that they were lost. */
  get awaitsFirstCommit(): boolean {
    return this.task.stores.size > 0 && this.#inputs.every(({ committed }) => committed < 0);
  }

  /** An input has started at the end of its log. Until that is committed, the next owner would choose a later one. */
  get hasUncommittedStart(): boolean {
    const isFirst = this.awaitsFirstCommit;
    const { topics } = this.#context.reader.metadata;
    return this.#inputs.some(
      ({ topic, read, committed }) =>
        committed < 0 &&
        read !== null &&
        read.position >= 0 &&
        (isFirst || read.feed.reset !== "earliest") &&
        topics.has(topic),
    );
  }

  committed(offsets: readonly TaskOffset[]): void {
    const { writer, settings } = this.#context;
    this.#hasDiscardedRows = false;
    this.#committedCount = this.task.processedRecords;
    for (const [{ store }, marks] of this.#windowMarks) {
      const end = writer.changelogEnd(store.topic, this.partition);
      if (end >= 0) marks.committed(end + markerCount(settings));
    }
    for (const { topic, partition, offset } of offsets) {
      const input = this.#inputs.find((each) => each.topic === topic);
      assert(input !== undefined && partition === this.partition, "a task commits only the offsets of its own inputs");
      input.committed = offset;
    }
  }

  /** The committed offsets of the repartition topics, before which nothing is needed any more. */
  purgeable(): { readonly topic: string; readonly partition: number; readonly offset: number }[] {
    return this.#inputs
      .filter(({ source, committed }) => source.isInternal && committed > 0)
      .map(({ topic, partition, committed: offset }) => ({ topic, partition, offset }));
  }

  /** While it restores, or right after a commit. */
  checkpoint(isForced: boolean): void {
    const { writer } = this.#context;
    if (this.state === "running") assert(!writer.hasSent, "a store's file holds only what its changelog has committed");
    for (const each of this.restorations)
      each.checkpoint(isForced, writer.changelogEnd(each.store.topic, this.partition));
  }

  /** Discards what has no checkpoint. */
  async close(): Promise<void> {
    this.state = "closed";
    await this.#opened;
    for (const each of this.restorations) each.stop();
    for (const { read } of this.#inputs) if (read !== null) this.#context.reader.remove(read);
    try {
      this.task.close();
    } finally {
      await Promise.all(Array.from(this.task.stores.values(), ({ bytes }) => bytes.close()));
    }
  }

  /** The group creates a deleted changelog again, so only the offsets tell that it should have records. */
  #checkChangelogs(): void {
    for (const { store, hasFoundNothing } of this.restorations) {
      const { name } = store.spec;
      if (!hasFoundNothing || wasFilled(this.task.marks, name) !== true) continue;
      if (!this.#context.settings.discardedStores.includes(name))
        throw new StreamsError(lostChangelogRefusal(name, store.topic));
      this.#hasDiscardedRows = true;
    }
  }

  /** Most gaps are of windows that no record will need again, so the store itself refuses a read of a lost one. */
  #checkWindows(): void {
    const { client, settings, warn } = this.#context;
    for (const restoration of this.restorations.filter(({ store }) => isWindowed(store.spec))) {
      const { spec, bytes, topic } = restoration.store;
      const marks = new WindowMarks(spec, bytes);
      const isDiscarded = settings.discardedStores.includes(spec.name);
      this.#hasDiscardedRows ||= isDiscarded && bytes.gap !== null;
      const hasLost = marks.restored(this.task.marks, {
        isLogEmptied: restoration.isLogEmptied,
        retainedFromMs: client.ports.clock.nowMs() - restoration.retentionMs,
        streamTime: this.#committedTime,
        isDiscarded,
      });
      if (restoration.hasKeptFile && !hasLost) this.#context.waiting.hasOwnWindows = true;
      if (hasLost) {
        warn(
          `Partition ${this.partition} of the store ${spec.name} lacks old windows that ${topic} has deleted. ` +
            "Queries do not find them, and a record that needs one cannot be processed here.",
        );
      }
      marks.committed(restoration.offsetSum);
      this.#windowMarks.set(restoration, marks);
    }
  }

  /** The stream time by the committed offsets. An offset that a tool has set has none, which is -1. */
  get #committedTime(): number {
    return Math.max(-1, ...this.#inputs.map(({ metadata }) => decodeOffsetMetadata(metadata).time));
  }

  #hasState(): boolean {
    return this.restorations.some(({ store }) => !store.bytes.isEmpty);
  }

  /** An application with stores is reset after its inputs have grown, so a task has to look only when it begins. */
  async #findAddedPartitions(inputs: readonly SampledInput[]): Promise<void> {
    const { placement, marks } = this.task;
    const { reader, firstKeys } = this.#context;
    const isBeginning = this.#committedTime < 0;
    const topicOf = ({ topic }: SampledInput): TopicInfo | undefined => reader.metadata.topics.get(topic);
    const sampled = inputs.filter((each) => placement.dependsOn(each.source));
    if (!(isBeginning || marks.has(GROWN_MARK)) || sampled.every((each) => (topicOf(each)?.partitions.length ?? 0) < 2))
      return;
    const layout = sampled.map((each) => `${each.topic}:${topicOf(each)?.partitions.length}`).join();
    placement.firstKeys = await firstKeys.getOrInsertComputed(layout, () => readFirstKeys(this.#context, sampled));
    if (placement.firstKeys === null) marks.delete(GROWN_MARK);
    else if (isBeginning) marks.set(GROWN_MARK, 0);
  }

  async #checkTakeover(): Promise<void> {
    const { client, host, warn } = this.#context;
    // An offset that a tool has set has no time.
    const processed = this.#inputs.filter(({ metadata }) => decodeOffsetMetadata(metadata).time >= 0);
    if (processed.length === 0 || this.restorations.length === 0) return;
    await checkTakeover({
      client,
      plan: host.plan,
      applicationId: host.applicationId,
      emptyStores: this.restorations.filter(({ isLogEmpty }) => isLogEmpty).map(({ store }) => store),
      processedTopics: processed.map(({ topic }) => topic),
      warn,
    });
  }

  async #open(): Promise<void> {
    const { client, reader, writer, coordinator, settings } = this.#context;
    const { applicationId, failures } = settings;
    const { partition } = this;
    const { sources, sinks } = this.#subtopology;
    const stores = [...this.task.stores.values()];
    const changelogs = stores.map(({ topic }) => topic);
    const inputs = sources.flatMap((source) =>
      sourceTopics(applicationId, source, this.#matched).map((topic) => ({ source, topic })),
    );
    const partitionsOf = (topic: string): number => reader.metadata.topics.get(topic)?.partitions.length ?? 0;
    await client.retry(async () => {
      await reader.metadata.refresh([...inputs.map(({ topic }) => topic), ...changelogs]);
      // Only topics that are merged, not joined, may have fewer partitions than the subtopology has tasks.
      const missing =
        changelogs.find((topic) => partitionsOf(topic) <= partition) ??
        inputs.find(({ topic }) => partitionsOf(topic) === 0)?.topic ??
        (inputs.every(({ topic }) => partitionsOf(topic) <= partition) ? inputs[0]?.topic : undefined);
      if (missing !== undefined)
        throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${missing}-${partition} does not exist.`);
    });
    for (const topic of changelogs)
      this.#context.changelogs.add(topic, reader.metadata.topics.get(topic)?.topicId ?? "");
    writer.neverCreate([
      ...changelogs,
      ...sinks.filter(({ isInternal }) => isInternal).flatMap((sink) => sinkTopics(applicationId, sink)),
    ]);
    const outputs = [...sinks.flatMap((sink) => sinkTopics(applicationId, sink)), ...changelogs];
    await writer.prepare(failures.deadLetterTopic === null ? outputs : [...outputs, failures.deadLetterTopic]);
    const places = inputs
      .filter(({ topic }) => partition < partitionsOf(topic))
      .map((each) => ({ ...each, partition, topicId: reader.metadata.topics.get(each.topic)?.topicId }));
    this.absentTopics = inputs.map(({ topic }) => topic).filter((topic) => partition >= partitionsOf(topic));
    // First the offsets: they wait for a transaction in progress, whose records the changelogs' ends must include.
    const committed = await fetchCommitted(coordinator, applicationId, places);
    this.#inputs = places.map((place) => {
      const { offset = -1, leaderEpoch = -1, metadata = "" } = committed.get(partitionName(place)) ?? {};
      return { ...place, committed: offset, committedEpoch: leaderEpoch, metadata, read: null };
    });
    for (const [name, mark] of this.#inputs.flatMap(({ metadata }) => [...decodeOffsetMetadata(metadata).marks])) {
      this.task.marks.set(name, Math.max(mark, this.task.marks.get(name) ?? -1));
    }
    for (const store of stores) {
      if (this.state === "opening") this.restorations.push(await Restoration.begin(this.#context, store, partition));
    }
    await this.#findAddedPartitions(inputs);
    if (!this.task.marks.has(ADOPTED_MARK)) await this.#checkTakeover();
    for (const { source, topic } of inputs.filter((each) => each.source.pattern !== undefined)) {
      await openPair(source, { topic, isWritten: false, isInternal: false });
    }
    // The task's last owner may have written with a schema that is newer than this process.
    for (const { spec, topic } of stores) {
      await openPair(spec.content ?? spec, { topic, isWritten: false, isInternal: true });
    }
    if (this.state === "opening") this.state = "restoring";
  }
}
