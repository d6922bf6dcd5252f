/** `kafka-console-producer`: sends each line of standard input as a record. */
import { KafkaError } from "../../../protocol/errors.ts";
import { codecs } from "../../../protocol/records/codecs.ts";
import type { Client } from "../../client/client.ts";
import { Producer } from "../../client/producer/producer.ts";
import { producerSettings } from "../../client/producer/settings.ts";
import type { ToolContext } from "../frame/context.ts";
import { connectionOptions, ToolError, tool } from "../frame/tool.ts";
import {
  givenEntries,
  noteDeprecated,
  onInterrupt,
  parseEntries,
  propertyOption,
  warnings,
} from "./console-io/common.ts";
import { DeliveryFailures } from "./console-io/delivery.ts";
import { lineParser, readerKeys, type SkippingParser } from "./console-io/line-parser.ts";
import { type Line, LineSplitter } from "./console-io/line-splitter.ts";
import { typeOfReader } from "./formatters/schema-classes.ts";

/** Room for the separators of a line whose record just fits into a request. */
const SEPARATOR_BYTES_MAX = 4096;

export const command = tool({
  options: {
    ...connectionOptions,
    "command-config": { ...connectionOptions["command-config"], aliases: ["producer.config"] },
    "command-property": propertyOption("producer", ["producer-property"]),
    topic: { value: "topic", required: true, help: "The topic to produce to." },
    "reader-property": {
      ...propertyOption("line reader", ["property"]),
      help: "How to read a line: parse.key, key.separator, parse.headers, headers.delimiter, headers.separator, headers.key.separator, null.marker, ignore.error. With schema.registry.url, JSON is encoded with value.schema, value.schema.file, value.schema.id or the latest schema of the topic; keys likewise.",
    },
    "reader-config": { value: "file", help: "A file of reader properties." },
    "line-reader": {
      value: "class",
      help: "Kafka's own LineMessageReader, or Confluent's reader for Avro, Protobuf or JSON Schema.",
    },
    sync: { help: "Wait for the acknowledgement of each record, and stop at the first error." },
    "compression-codec": {
      value: "codec",
      valueOptional: true,
      help: `One of ${codecs.join(", ")}; gzip without a value.`,
    },
    "batch-size": { value: "bytes", type: "int", help: "Sets batch.size." },
    "max-partition-memory-bytes": { value: "bytes", type: "int", help: "Sets batch.size; deprecated." },
    timeout: { value: "ms", type: "long", help: "Sets linger.ms. Default: 1000." },
    "request-required-acks": { value: "acks", help: "Sets acks." },
    "request-timeout-ms": { value: "ms", type: "int", help: "Sets request.timeout.ms." },
    "message-send-max-retries": {
      value: "count",
      type: "int",
      help: "Sets retries. Default: until delivery.timeout.ms.",
    },
    "retry-backoff-ms": { value: "ms", type: "long", help: "Sets retry.backoff.ms." },
    "metadata-expiry-ms": { value: "ms", type: "long", help: "Sets metadata.max.age.ms." },
    "max-block-ms": { value: "ms", type: "long", help: "Sets max.block.ms." },
    "max-memory-bytes": { value: "bytes", type: "long", help: "Sets buffer.memory." },
    "socket-buffer-size": { value: "bytes", type: "int", help: "No effect: the system sizes socket buffers." },
  },
  async run(options, context) {
    const { "line-reader": reader, "reader-config": readerFile, "compression-codec": codec } = options;
    const property = typeOfReader(reader) === undefined ? { property: "reader-property" } : {};
    noteDeprecated(
      context,
      { "producer-property": "command-property", "producer.config": "command-config", ...property },
      (old, now) => `Warning: ${old} is deprecated and will be removed in a future version. Use ${now} instead.`,
    );
    if (context.isScript && options["max-partition-memory-bytes"] !== undefined) {
      context.print(
        "Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size instead.",
      );
    }
    const readerProperties = new Map([
      ...(readerFile === undefined ? [] : context.readProperties(readerFile, readerKeys)),
      ["topic", options.topic],
      ...parseEntries(options["reader-property"]),
    ]);
    const parse = await parserOf(reader, readerProperties, context);
    const flags = givenEntries({
      "compression.type": codec === "" ? "gzip" : codec,
      "batch.size": options["max-partition-memory-bytes"] ?? options["batch-size"],
      "linger.ms": options.timeout,
      acks: options["request-required-acks"],
      "request.timeout.ms": options["request-timeout-ms"],
      retries: options["message-send-max-retries"],
      "retry.backoff.ms": options["retry-backoff-ms"],
      "metadata.max.age.ms": options["metadata-expiry-ms"],
      "max.block.ms": options["max-block-ms"],
      "buffer.memory": options["max-memory-bytes"],
    });
    const client = await context.connect(options, {
      defaults: Object.entries({ "client.id": "console-producer", "linger.ms": "1000" }),
      overrides: [...parseEntries(options["command-property"]), ...flags],
    });
    const topic = readerProperties.get("topic") as string;
    return new LineProducer(context, client, topic, parse, options.sync).run();
  },
});

async function parserOf(
  reader: string | undefined,
  properties: ReadonlyMap<string, string>,
  context: ToolContext,
): Promise<SkippingParser> {
  const type = typeOfReader(reader);
  const isKafkas =
    reader === undefined || /^(org\.apache\.)?kafka\.tools\.(ConsoleProducer\$)?LineMessageReader$/.test(reader);
  if (!isKafkas && type === undefined) {
    throw new ToolError(
      `The Java class ${reader} cannot be loaded here; leave out --line-reader to read a record a line.`,
    );
  }
  const parse = lineParser(properties);
  if (type === undefined && !properties.has("schema.registry.url")) return parse;
  return (await import("./console-io/schema-reader.ts")).schemaLineParser(parse, properties, type, context);
}

class LineProducer {
  readonly #context: ToolContext;
  readonly #client: Client;
  readonly #topic: string;
  readonly #parse: SkippingParser;
  readonly #isSync: boolean;
  readonly #failures: DeliveryFailures;
  #producer: Producer | null = null;
  #lineNumber = 0;

  constructor(context: ToolContext, client: Client, topic: string, parse: SkippingParser, isSync: boolean) {
    this.#context = context;
    this.#client = client;
    this.#topic = topic;
    this.#parse = parse;
    this.#isSync = isSync;
    this.#failures = new DeliveryFailures(context, topic);
  }

  async run(): Promise<number> {
    const { io, isScript } = this.#context;
    const { requestBytesMax, transactionalId } = producerSettings(this.#client.properties);
    if (transactionalId !== null)
      throw new ToolError("The console producer has no transactions; remove transactional.id.");
    // Apache's script connects at the first line. A user is better off knowing of a wrong address before typing.
    if (!isScript) await this.#client.retry(() => this.#client.metadata([]));
    const splitter = new LineSplitter(requestBytesMax + SEPARATOR_BYTES_MAX);
    const chunks = io.stdin()[Symbol.asyncIterator]();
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
  async #send(lines: Iterable<Line>): Promise<boolean> {
    const { callback } = this.#failures;
    const { clock } = this.#client.ports;
    let nowMs = clock.nowMs();
    for (const line of lines) {
      const lineNumber = ++this.#lineNumber;
      if (typeof line === "number") {
        callback(
          new KafkaError("MESSAGE_TOO_LARGE", `Line ${lineNumber} has ${line} bytes, more than max.request.size.`),
        );
        if (this.#isSync) return false;
        continue;
      }
      const record = this.#parse(line, lineNumber, nowMs);
      if (record === null) {
        await this.#prompt();
        continue;
      }
      const producer = this.#producer ?? (await this.#start());
      if (producer === null) return false;
      if (!producer.send(this.#topic, record, callback) || this.#isSync) {
        await (this.#isSync ? producer.flush() : producer.waitForSpace());
        if (this.#isSync && this.#failures.count > 0) return false;
        nowMs = clock.nowMs();
      }
      if (this.#prompts) await this.#prompt();
    }
    return true;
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
