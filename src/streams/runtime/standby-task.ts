/**
 * A copy of another instance's task: its stores follow their changelogs, so that it can take over with little to
 * restore.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { followingStore } from "../state/global-store.ts";
import type { StateStore } from "../state/state-store.ts";
import type { Subtopology } from "../topology/plan.ts";
import { changelogTopic } from "../topology/topics.ts";
import type { TaskContext } from "./active-task.ts";
import { type ChangelogProgress, taskId } from "./group-member.ts";
import { Restoration, type RestoreProgress } from "./restore.ts";

export class StandbyTask {
  readonly restorations: Restoration[] = [];
  #isClosed = false;
  readonly #context: TaskContext;
  readonly #partition: number;
  readonly #stores: readonly StateStore[];
  #opened: Promise<void> = Promise.resolve();

  constructor(context: TaskContext, { id, stores }: Subtopology, partition: number) {
    const { settings, directory } = context;
    this.#context = context;
    this.#partition = partition;
    this.#stores = stores.map((spec) =>
      followingStore(
        spec,
        changelogTopic(settings.applicationId, spec),
        directory.database(taskId(id, partition), spec.name),
      ),
    );
  }

  open(): Promise<void> {
    const opened = this.#open();
    this.#opened = opened.catch(() => {});
    return opened;
  }

  /** Null while it opens. */
  get progress(): ChangelogProgress | null {
    if (this.restorations.length < this.#stores.length) return null;
    const offset = this.restorations.reduce((sum, each) => sum + each.offsetSum, 0);
    return { offset, endOffset: this.restorations.reduce((sum, each) => sum + each.lag, offset) };
  }

  /** Returns whether it got further. */
  restore(): boolean {
    let hasMoved = false;
    for (const each of this.restorations) {
      const wasDone = each.isDone;
      if (each.step()) hasMoved = true;
      // Otherwise the whole store would be written when the task becomes active, while its records wait.
      if (each.isDone && !wasDone) each.checkpoint(true);
    }
    return hasMoved;
  }

  /** All that it holds is committed. */
  checkpoint(isForced: boolean): void {
    for (const each of this.restorations) each.checkpoint(isForced);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#opened;
    for (const each of this.restorations) each.stop();
    try {
      this.checkpoint(true);
    } finally {
      await Promise.all(this.#stores.map(({ bytes }) => bytes.close()));
    }
  }

  async #open(): Promise<void> {
    const { client, reader } = this.#context;
    const topics = this.#stores.map(({ topic }) => topic);
    await client.retry(async () => {
      await reader.metadata.refresh(topics);
      const missing = topics.find(
        (topic) => reader.metadata.topics.get(topic)?.partitions[this.#partition] === undefined,
      );
      if (missing !== undefined)
        throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${missing}-${this.#partition} does not exist.`);
    });
    const onRestore = (progress: RestoreProgress): void => this.#context.onRestore(progress, true);
    const context = { ...this.#context, onRestore };
    for (const store of this.#stores) {
      if (!this.#isClosed) this.restorations.push(await Restoration.begin(context, store, this.#partition, true));
    }
  }
}
