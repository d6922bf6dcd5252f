/** The task of the search sink: one bulk request at a time, and what follows from the result of each action. */
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import { type Action, Actions, replacingEqual } from "./actions.ts";
import { Cluster, isBusy, type ServerError } from "./cluster.ts";
import { Conflicts, currentVersionIn } from "./conflicts.ts";
import { HeldRecords } from "./held-records.ts";
import { Indexes } from "./indexes.ts";
import { type Config, SETTINGS } from "./settings.ts";

const BACKOFF_MS_MAX = 10_000;
const BULK_PATH = "/_bulk?filter_path=error,items.*.status,items.*.error.type,items.*.error.reason";
/** Any other failure would meet every record, and must not move a topic to the dead-letter topic. */
const BAD_DOCUMENT = /pars(e|ing)_exception$|^(illegal_argument|strict_dynamic_mapping|mapper)_exception$/;

interface Item {
  readonly status: number;
  readonly error?: ServerError;
}

export class SearchSinkTask implements SinkTask {
  readonly #config: Config;
  readonly #context: SinkTaskContext;
  readonly #cluster: Cluster;
  readonly #actions: Actions;
  readonly #indexes: Indexes;
  /** The records of a failed `put` that were written or rejected, which its repetition skips. */
  readonly #done = new Set<SinkRecord>();
  #retries = 0;
  readonly #conflicts: Conflicts;
  readonly #held: HeldRecords;
  readonly #isTolerant: boolean;
  /** Whether the user has allowed the loss of a record whose document has a higher version. */
  readonly #dropsConflicts: boolean;
  #conflictCount = 0;

  constructor(config: Config, context: SinkTaskContext) {
    this.#config = config;
    this.#context = context;
    this.#cluster = new Cluster(config, context.signal);
    this.#actions = new Actions(config);
    this.#conflicts = new Conflicts(context);
    this.#held = new HeldRecords(context);
    this.#isTolerant = context.rawConfig["errors.tolerance"]?.trim().toLowerCase() === "all";
    this.#dropsConflicts = this.#isTolerant || Boolean(context.rawConfig["behavior.on.version.conflict"]?.trim());
    this.#indexes = new Indexes(this.#cluster, context);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    const doneBefore = this.#done.size;
    try {
      await this.#write(this.#held.takeRetries());
      await this.#write(records.filter((record) => !this.#done.has(record)));
    } catch (error) {
      if (!(error instanceof RetriableError)) throw error;
      if (this.#done.size > doneBefore) this.#retries = 0;
      if (this.#retries === this.#config["max.retries"])
        throw new Error(`Giving up after ${this.#retries} retries: ${error.message}`);
      this.#context.setWarning(error.message);
      const retryAfterMs = exponentialBackoffMs(this.#config["retry.backoff.ms"], this.#retries++, BACKOFF_MS_MAX);
      throw new RetriableError(error.message, { retryAfterMs });
    }
    this.#conflicts.settle(records.length > 0);
    this.#context.setWarning(this.#held.warning ?? this.#conflicts.warning);
    this.#retries = 0;
    this.#done.clear();
  }

  heldPositions(): RecordPosition[] {
    return [...this.#held.positions.values()];
  }

  async flush(positions: readonly RecordPosition[]): Promise<RecordPosition[]> {
    const held = this.#held.positions;
    return positions.map((each) => ({
      ...each,
      offset: Math.min(each.offset, held.get(partitionName(each))?.offset ?? Infinity),
    }));
  }

  close(partitions: readonly TopicPartition[]): void {
    this.#conflicts.forget(partitions);
    this.#held.forget(partitions);
  }

  async #write(records: readonly SinkRecord[]): Promise<void> {
    const bytesMax =
      this.#config["bulk.size.bytes"] > 0 ? this.#config["bulk.size.bytes"] : SETTINGS["bulk.size.bytes"].default;
    const batch: Action[] = [];
    let sizeBytes = 0;
    for (const record of records) {
      const action = await this.#actionOf(record);
      if (action === null) continue;
      if (batch.length >= this.#config["batch.size"] || sizeBytes + action.sizeBytes > bytesMax) {
        await this.#send(batch.splice(0));
        sizeBytes = 0;
      }
      batch.push(action);
      sizeBytes += action.sizeBytes;
    }
    await this.#send(batch);
  }

  async #actionOf(record: SinkRecord): Promise<Action | null> {
    try {
      const action = this.#actions.of(record);
      if (action !== null) await this.#indexes.prepare(action);
      return action;
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      await this.#giveUp(record, error, this.#config["drop.invalid.message"] ? "warn" : "fail");
      return null;
    }
  }

  async #send(batch: readonly Action[], isRepeated = false): Promise<void> {
    if (batch.length === 0) return;
    const { status, body } = await this.#cluster.request<{ items?: Record<string, Item>[] }>(
      "POST",
      BULK_PATH,
      batch.map(({ lines }) => lines).join(""),
    );
    if (status === 413 && batch.length > 1) {
      await this.#send(batch.slice(0, batch.length >> 1), isRepeated);
      return this.#send(batch.slice(batch.length >> 1), isRepeated);
    }
    if (status === 413) return this.#rejected(batch[0] as Action, "status 413: it is too large");
    const items = batch.map(({ operation }, at) => body.items?.[at]?.[operation]);
    if (status !== 200 || items.includes(undefined))
      throw new Error(`The bulk request failed: ${this.#cluster.describe(status, body.error)}`);
    await this.#settle(batch, items as Item[], isRepeated);
  }

  async #settle(batch: readonly Action[], items: readonly Item[], isRepeated: boolean): Promise<void> {
    /** The later actions for such a document are sent again too, so that they stay the later ones. */
    const repeated = new Set<string>();
    /** A record that is delivered again meets its own version. So does the next one after a delete by hand. */
    const equal: Action[] = [];
    const isLenient = ["ignore", "warn"].includes(this.#config["behavior.on.version.conflict"]);
    let cause: string | null = null;
    for (const [at, action] of batch.entries()) {
      const { status, error } = items[at] as Item;
      if (action.id !== undefined && repeated.size > 0 && repeated.has(`${action.index} ${action.id}`)) continue;
      if (!isRepeated) this.#conflicts.answered(action);
      const isStored = error === undefined && (status < 300 || (status === 404 && action.operation === "delete"));
      // A later record of the same request has replaced the document between the two attempts.
      if (isStored || (isRepeated && status === 409)) {
        this.#held.release(action);
        this.#done.add(action.record);
        continue;
      }
      const problem = this.#cluster.describe(status, error);
      if (isBusy(status) || (status === 409 && this.#config["write.method"] === "upsert")) {
        repeated.add(`${action.index} ${action.id}`);
        cause ??= `Cannot write to ${action.index}: ${problem}`;
      } else if (status === 409) {
        const version = currentVersionIn(error?.reason);
        const isOpen = isLenient && action.isVersionedByOffset;
        if (isOpen && version !== action.record.origin.offset) {
          if (this.#dropsConflicts) this.#conflicts.outdated(action, version);
          else this.#held.hold(action);
        }
        if (isOpen && version === action.record.origin.offset) equal.push(replacingEqual(action));
        else await this.#outdated(action, problem);
      } else if (status === 400 && BAD_DOCUMENT.test(error?.type ?? "")) await this.#rejected(action, problem);
      else throw new Error(`Cannot write to ${action.index}: ${problem}`);
    }
    await this.#send(equal, true);
    if (cause !== null) throw new RetriableError(cause);
  }

  /** Expected for the records that are delivered again after a crash. */
  async #outdated({ record, index }: Action, problem: string): Promise<void> {
    const behavior = this.#config["behavior.on.version.conflict"];
    const message = `Index ${index} already has this record or a later one: ${problem}`;
    this.#context.setMetric("VersionConflicts", ++this.#conflictCount);
    if (behavior === "fail" || behavior === "report") await this.#context.reject(record, new DataError(message));
    else if (behavior === "warn" || this.#conflictCount === 1) this.#context.log("warn", message);
    this.#done.add(record);
  }

  async #rejected(action: Action, problem: string): Promise<void> {
    const { record, index } = action;
    await this.#giveUp(
      record,
      new DataError(`Index ${index} rejected the document: ${problem}`),
      this.#config["behavior.on.malformed.documents"],
    );
    this.#held.release(action);
  }

  async #giveUp(record: SinkRecord, error: DataError, behavior: string): Promise<void> {
    const { topic, partition, offset } = record.origin;
    if (this.#isTolerant || behavior === "fail" || behavior === "report") await this.#context.reject(record, error);
    else {
      const message = `Dropping offset ${offset} of ${topic}-${partition}: ${error.message}`;
      this.#context.log(behavior === "warn" ? "warn" : "debug", message);
      this.#context.reportDropped(message);
    }
    this.#done.add(record);
  }
}
