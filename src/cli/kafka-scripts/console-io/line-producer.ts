/** Sends each line of standard input as a record. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { NewRecord } from "../../../../protocol/records/builder.ts";
import type { Client } from "../../../client/client.ts";
import { Producer } from "../../../client/producer/producer.ts";
import type { DeliveryCallback } from "../../../client/producer/producer-batch.ts";
import { producerSettings } from "../../../client/producer/settings.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";
import { onInterrupt, warnings } from "./common.ts";
import { DeliveryFailures } from "./delivery.ts";
import type { SkippingParser } from "./line-parser.ts";
import { type Line, type LineFormat, LineSplitter } from "./line-splitter.ts";

/** Room for the separators of a line whose record just fits into a request. */
const SEPARATOR_BYTES_MAX = 4096;

export interface LineProducerOptions {
  /** Waits for the acknowledgement of each record, and stops at the first error. */
  readonly isSync?: boolean;
  /** Stops at the first error that it learns of, without waiting for each record. */
  readonly stopsAtError?: boolean;
  readonly format?: LineFormat;
  /** Of all records. The topic must have it. */
  readonly partition?: number | undefined;
  onStored?(partition: number, offset: number): void;
}

export class LineProducer {
  readonly #context: ToolContext;
  readonly #client: Client;
  readonly #topic: string;
  readonly #parse: SkippingParser;
  readonly #isSync: boolean;
  readonly #stopsAtError: boolean;
  readonly #format: LineFormat;
  readonly #partition: number | undefined;
  readonly #failures: DeliveryFailures;
  readonly #onDelivery: DeliveryCallback;
  #producer: Producer | null = null;
  #lineNumber = 0;

  constructor(
    context: ToolContext,
    client: Client,
    topic: string,
    parse: SkippingParser,
    { isSync = false, stopsAtError = isSync, format = "java", partition, onStored }: LineProducerOptions,
  ) {
    this.#context = context;
    this.#client = client;
    this.#topic = topic;
    this.#parse = parse;
    this.#isSync = isSync;
    this.#stopsAtError = stopsAtError;
    this.#format = format;
    this.#partition = partition;
    this.#failures = new DeliveryFailures(context, topic);
    this.#onDelivery = (error, stored, offset) =>
      error === null ? onStored?.(stored, offset) : this.#failures.callback(error);
  }

  async run(): Promise<number> {
    const { io, isScript } = this.#context;
    const { requestBytesMax, transactionalId } = producerSettings(this.#client.properties);
    if (transactionalId !== null)
      throw new ToolError("The console producer has no transactions; remove transactional.id.");
    // Apache's script connects at the first line. A user is better off knowing of a wrong address before typing.
    if (!isScript) await this.#client.retry(() => this.#client.metadata([]));
    const splitter = new LineSplitter(requestBytesMax + SEPARATOR_BYTES_MAX, this.#format);
    const chunks = io.stdin(true)[Symbol.asyncIterator]();
    let hasStopped = false;
    let wake = (): void => {};
    const signalExitCode = onInterrupt(this.#context, () => {
      wake();
      if (this.#producer === null) this.#client.close();
    });
    try {
      await this.#prompt();
      while (signalExitCode() === null) {
        // Not Promise.race: a promise that stays pending would keep every chunk alive.
        const next = await new Promise<IteratorResult<Uint8Array> | null>((resolve, reject) => {
          wake = () => resolve(null);
          chunks.next().then(resolve, reject);
        });
        if (next === null) break;
        hasStopped = !(await this.#send(next.done ? splitter.end() : splitter.push(next.value)));
        if (hasStopped || next.done) break;
      }
    } catch (cause) {
      throw cause instanceof ToolError ? new ToolError(`${cause.message}\n${this.#stopNotice}`, { cause }) : cause;
    } finally {
      await this.#producer?.flush();
    }
    const failed = this.#failures.summarize();
    if (hasStopped) this.#context.printError(this.#stopNotice);
    // Apache's script reports failed records on standard error alone.
    return signalExitCode() ?? (hasStopped ? 1 : this.#context.partialFailure(failed));
  }

  get #stopNotice(): string {
    return `Stopped at line ${this.#lineNumber}: later lines were not sent.`;
  }

  /** False if there is no point in reading on. */
  async #send(lines: readonly Line[]): Promise<boolean> {
    for (let index = 0; index < lines.length;) {
      const waiting = this.#sendUntilWait(lines, index);
      index = waiting.end;
      if (waiting.record !== null) {
        const producer = await this.#start();
        if (producer === null) return false;
        producer.send(this.#topic, waiting.record, this.#onDelivery, this.#partition);
      }
      if (this.#isSync) await this.#producer?.flush();
      else if (waiting.isFull) await this.#producer?.waitForSpace();
      if (this.#mustStop) return false;
      await this.#prompt();
    }
    return true;
  }

  /** Apart from `#send`, because a loop with awaits takes several times as long to compile. */
  #sendUntilWait(lines: readonly Line[], start: number): { end: number; record: NewRecord | null; isFull: boolean } {
    const producer = this.#producer;
    const nowMs = this.#client.ports.clock.nowMs();
    const last = this.#isSync || this.#prompts ? start + 1 : lines.length;
    let [end, isFull] = [start, false];
    while (end < last && !isFull) {
      const line = lines[end++] as Line;
      const lineNumber = ++this.#lineNumber;
      const record = typeof line === "number" ? this.#tooLong(line) : this.#parse(line, lineNumber, nowMs);
      if (record !== null) {
        if (producer === null) return { end, record, isFull };
        isFull = !producer.send(this.#topic, record, this.#onDelivery, this.#partition);
      }
      if (this.#mustStop) break;
    }
    return { end, record: null, isFull };
  }

  #tooLong(bytes: number): null {
    const message = `Line ${this.#lineNumber} has ${bytes} bytes, more than max.request.size.`;
    this.#failures.callback(new KafkaError("MESSAGE_TOO_LARGE", message));
    return null;
  }

  get #mustStop(): boolean {
    return this.#stopsAtError && this.#failures.count > 0;
  }

  async #start(): Promise<Producer | null> {
    try {
      const producer = await Producer.create(this.#client, warnings(this.#context));
      await producer.prepare(this.#topic);
      this.#producer = producer;
    } catch (failure) {
      this.#failures.callback(this.#client.explain(failure) as Error);
    }
    return this.#producer;
  }

  get #prompts(): boolean {
    const { stdin, stdout } = this.#context.io.isTerminal;
    return stdin && stdout;
  }

  async #prompt(): Promise<void> {
    if (!this.#prompts) return;
    this.#context.io.write(">");
    await this.#context.io.flush();
  }
}
