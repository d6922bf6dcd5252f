/** The task of the HTTP sink: one request at a time, and what follows when one fails. */
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { PauseControl, PausingTask } from "../../api/pauses.ts";
import type { SinkRecord, TopicPartition } from "../../api/records.ts";
import { isTolerant, pausesOf, UNCHOSEN_TOMBSTONE } from "../sink-support/rejections.ts";
import { Endpoint, HttpError } from "./endpoint.ts";
import { type Part, Requests } from "./requests.ts";
import { Retries } from "./retries.ts";
import type { HttpConfig } from "./settings.ts";
import { hasPlaceholder } from "./template.ts";

/** Client errors that any record would get. */
const ENDPOINT_STATUSES: readonly number[] = [401, 403, 405, 407, 408, 415, 421, 426, 429];
/** Unless the user has written one of these, the task outlasts any outage. */
const RETRY_LIMITS = ["max.retries", "retry.on.status.codes"];

export class HttpSinkTask implements SinkTask {
  /** A request is an event of its own, so no later record replaces it. */
  readonly pausing: PausingTask = {
    retry: (record) => this.retry(record),
    isDone: (record) => this.current?.batches.every((batch) => batch.every((part) => part.record !== record)) === true,
  };
  private readonly pauses: PauseControl;
  private readonly config: HttpConfig;
  private readonly context: SinkTaskContext;
  private readonly requests: Requests;
  private readonly endpoint: Endpoint;
  private readonly retries: Retries;
  /** Of a batch that still got a 500 after its retries. Its halves are sent once each, to find the bad record. */
  private readonly suspects = new WeakSet<Part>();
  /** The `put` in progress and its unsent batches, last first. The repetition of a failed `put` goes on with them. */
  private current: { readonly records: readonly SinkRecord[]; readonly batches: Part[][] } | null = null;

  constructor(config: HttpConfig, ca: string | null, context: SinkTaskContext) {
    this.config = config;
    this.context = context;
    this.pauses = pausesOf(context);
    this.requests = new Requests(config);
    this.endpoint = new Endpoint(config, this.requests.headers, ca, context.writeSignal ?? context.signal);
    this.retries = new Retries(config);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    if (records.length === 0) return;
    const previous = this.current?.records;
    if (previous?.length !== records.length || previous.some((record, at) => record !== records[at])) {
      this.current = { records, batches: this.requests.batchesOf(await this.partsOf(records)).reverse() };
    }
    const { batches } = this.current!;
    for (let batch = batches.at(-1); batch !== undefined; batch = batches.at(-1)) {
      if (this.context.signal.aborted) throw new RetriableError("The task is stopping");
      const unpaused = batch.filter(({ record }) => !this.pauses.isPaused(record.origin));
      const halves = unpaused.length === 0 ? [] : await this.send(unpaused);
      batches.splice(-1, 1, ...halves.reverse());
      this.retries.reset();
    }
    if (previous !== undefined) this.context.setWarning(null);
    this.current = null;
  }

  /** The repetition of a failed `put` has no records of these partitions. */
  close(partitions: readonly TopicPartition[]): void {
    if (this.current === null) return;
    const isKept = ({ origin }: SinkRecord): boolean =>
      !partitions.some(({ topic, partition }) => topic === origin.topic && partition === origin.partition);
    const batches = this.current.batches.map((batch) => batch.filter(({ record }) => isKept(record)));
    this.current = {
      records: this.current.records.filter(isKept),
      batches: batches.filter(({ length }) => length > 0),
    };
    if (this.current.records.length > 0) return;
    this.current = null;
    this.retries.reset();
    this.context.setWarning(null);
  }

  private async partsOf(records: readonly SinkRecord[]): Promise<Part[]> {
    const onNull = this.config["behavior.on.null.values"];
    const parts: Part[] = [];
    for (const record of records) {
      if (this.pauses.isPaused(record.origin)) continue;
      if (record.value === null && onNull === null && !isTolerant(this.context.rawConfig)) {
        this.pauses.pause(record, UNCHOSEN_TOMBSTONE);
        continue;
      }
      if (record.value === null && (onNull === "ignore" || onNull === "log")) {
        if (onNull === "log") this.context.log("info", `Skipping the null value at ${placeOf(record)}`);
        continue;
      }
      try {
        parts.push(this.requests.partOf(record));
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        await this.giveUp(record, error);
      }
    }
    return parts;
  }

  /** Returns the halves of a batch that has a bad record, to be sent in its place. */
  private async send(batch: Part[]): Promise<Part[][]> {
    try {
      await this.request(batch);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      const isSuspect = error.status === 500 && this.suspects.has(batch[0] as Part);
      const retryAfterMs = this.context.signal.aborted ? 0 : isSuspect ? null : this.retries.next(error);
      if (retryAfterMs !== null) {
        this.context.setWarning(error.message);
        throw new RetriableError(error.message, { retryAfterMs });
      }
      const isBadRecord = this.isOfRecords(error);
      // An outage must not move a whole topic to the dead-letter topic. A lasting 500 may be a record's doing.
      const isOutage = !isBadRecord && (error.status !== 500 || error.isOfToken);
      if (isOutage && this.config["behavior.on.error"] === "fail") {
        const isRedirect = error.status !== null && error.status < 400;
        if (isRedirect || RETRY_LIMITS.some((name) => this.context.rawConfig[name]?.trim())) throw error;
        this.context.setWarning(error.message);
        throw new RetriableError(error.message, { retryAfterMs: this.retries.pauseMs(error) });
      }
      const pauses = this.config["behavior.on.error"] === "fail" && !isTolerant(this.context.rawConfig);
      if (pauses && !isBadRecord) for (const part of batch) this.suspects.add(part);
      if ((isBadRecord || pauses) && batch.length > 1)
        return [batch.slice(0, batch.length >> 1), batch.slice(batch.length >> 1)];
      for (const { record } of batch) {
        if (!pauses) await this.giveUp(record, new DataError(error.message));
        else this.pause(record, error);
      }
    }
    return [];
  }

  /** One request. The worker spaces them out, so the task's other partitions do not wait for a series of retries. */
  private async retry(record: SinkRecord): Promise<void> {
    try {
      for (const part of await this.partsOf([record])) await this.request([part]);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      this.pause(record, error);
    }
  }

  private pause(record: SinkRecord, { message, status }: HttpError): void {
    this.pauses.pause(record, {
      cause: message,
      publicCause: `The request fails${status ? ` with status ${status}` : ""}`,
      remedy: "make the server accept it, and the sink goes on by itself",
    });
  }

  private request(batch: readonly Part[]): Promise<void> {
    const [{ url, headers }, body] = [batch[0] as Part, this.requests.bodyOf(batch)];
    return this.endpoint.send({ method: body === null ? "DELETE" : this.config["request.method"], url, headers, body });
  }

  private isOfRecords({ status, isOfToken }: HttpError): boolean {
    if (status === null || isOfToken || status < 400 || status >= 500) return false;
    if (status === 404 || status === 410) return hasPlaceholder(this.config["http.api.url"]);
    return !ENDPOINT_STATUSES.includes(status);
  }

  private async giveUp(record: SinkRecord, error: DataError): Promise<void> {
    const behavior = this.config["behavior.on.error"];
    if (behavior === "fail") return this.context.reject(record, error);
    const message = `Dropping ${placeOf(record)}: ${error.message}`;
    this.context.log(behavior === "log" ? "warn" : "debug", message);
    this.context.reportDropped(message);
  }
}

function placeOf({ origin }: SinkRecord): string {
  return `offset ${origin.offset} of ${origin.topic}-${origin.partition}`;
}
