/** The options and the loop that the console consumer and the console share consumer have in common. */

import { ByteSink } from "../../../../base/byte-sink.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { namePattern } from "../../../common/config/spelling.ts";
import type { ToolContext } from "../../frame/context.ts";
import { OutputClosed } from "../../frame/io.ts";
import { type OptionSpecs, type OptionValues, ToolError } from "../../frame/tool.ts";
import { exceptionPrefix } from "../common/java.ts";
import type { Formatter } from "../formatters/default-formatter.ts";
import { formatterOf } from "../formatters/formatter.ts";
import { isSchemaFormatter, registryKeys } from "../formatters/schema-classes.ts";
import { type Entry, givenEntries, noteDeprecated, onInterrupt, parseEntries, propertyOption } from "./common.ts";

export const printOptions = {
  "command-property": propertyOption("consumer", ["consumer-property"]),
  "max-messages": { value: "count", type: "int", help: "Exit after this many records." },
  "timeout-ms": { value: "ms", type: "long", help: "Exit when no record has arrived for this long." },
  formatter: {
    value: "class",
    help: "One of Kafka's own message formatters, or Confluent's for Avro, Protobuf or JSON Schema.",
  },
  "formatter-property": {
    ...propertyOption("formatter", ["property"]),
    help: "What to print: print.key, print.value, print.timestamp, print.partition, print.offset, print.headers, print.delivery, key.separator, line.separator, headers.separator, null.literal, and key.deserializer, value.deserializer, headers.deserializer. With schema.registry.url, records that have a schema are printed as JSON; print.schema.ids adds their ids.",
  },
  "formatter-config": { value: "file", help: "A file of formatter properties." },
  "key-deserializer": { value: "class", help: "One of Kafka's own deserializers." },
  "value-deserializer": { value: "class", help: "One of Kafka's own deserializers." },
  "enable-systest-events": { help: "Print shutdown_complete at the end." },
} as const satisfies OptionSpecs;

type PrintValues = OptionValues<typeof printOptions> & {
  readonly group: string | undefined;
  readonly "command-config": string | undefined;
};

const formatterKeys = namePattern(`
  print.timestamp print.key print.offset print.partition print.headers print.value print.epoch print.delivery
  key.separator line.separator headers.separator null.literal key.deserializer* value.deserializer*
  headers.deserializer* print.schema.ids schema.id.separator ${registryKeys}`);

/** `oldConfigFlag` differs between the two commands. */
export function loadFormatter(options: PrintValues, context: ToolContext, oldConfigFlag: string): Promise<Formatter> {
  // Confluent's manual still spells it so, and the notice would be a line among the JSON.
  const property = isSchemaFormatter(options.formatter) ? {} : { property: "formatter-property" };
  noteDeprecated(
    context,
    { "consumer-property": "command-property", [oldConfigFlag]: "command-config", ...property },
    (old, now) => `Option ${old} is deprecated and will be removed in a future version. Use ${now} instead.`,
  );
  const { "formatter-config": file, "key-deserializer": key, "value-deserializer": value } = options;
  const properties = new Map([
    ...(file === undefined ? [] : context.readProperties(file, formatterKeys)),
    ...givenEntries({ "key.deserializer": key || undefined, "value.deserializer": value || undefined }),
    ...parseEntries(options["formatter-property"]),
  ]);
  return formatterOf(options.formatter, properties, context);
}

/** The file's properties and the flags' together, with `--group` as group.id. The group ids must agree. */
export function consumerProperties(options: PrintValues, context: ToolContext): Map<string, string> {
  const file = options["command-config"];
  const entries: Entry[] = [
    ...(file === undefined ? [] : context.readProperties(file)),
    ...parseEntries(options["command-property"]),
    ...givenEntries({ "group.id": options.group }),
  ];
  const groups = new Set(entries.filter(([name]) => name === "group.id").map(([, id]) => `'${id}'`));
  if (groups.size > 1) throw new ToolError(`The group ids ${[...groups].join(" and ")} do not match; give only one.`);
  // Apache's consumers wait for a broker for ever.
  return new Map([
    ...(context.isScript ? [["default.api.timeout.ms", `${Number.MAX_SAFE_INTEGER}`] as const] : []),
    ...entries,
  ]);
}

export interface RecordSource {
  poll(timeoutMs: number, countMax: number): Promise<ConsumerRecord[]>;
  interrupt(): void;
  /** The records are on standard output, apart from those that the formatter could not print. */
  printed?(records: readonly ConsumerRecord[], skipped: ReadonlySet<ConsumerRecord>): void;
  /** `unprinted`: the first record of the last poll that may not have been printed. */
  close(unprinted: ConsumerRecord | null): Promise<void>;
}

/** Prints records until a limit, a signal, an error or the end of the pipe. Resolves with the exit code. */
export async function printRecords(
  source: RecordSource,
  format: Formatter,
  options: PrintValues & { readonly skipsErrors: boolean },
  context: ToolContext,
): Promise<number> {
  const { io } = context;
  const { "max-messages": limit = -1, "timeout-ms": timeout = -1n } = options;
  const countMax = limit === -1 ? Infinity : limit;
  const timeoutMs = timeout < 0 ? Infinity : Number(timeout);
  const signalExitCode = onInterrupt(context, () => source.interrupt());
  const sink = new ByteSink();
  const report = (failure: unknown): void =>
    context.printError(`Error: ${exceptionPrefix(failure, context)}${(context.explain(failure) as Error).message}`);
  let count = 0;
  let unprinted: ConsumerRecord | null = null;
  let exitCode = 0;
  let isOutputClosed = false;
  try {
    while (count < countMax && unprinted === null) {
      const records = await source.poll(timeoutMs, countMax - count);
      if (records.length === 0) {
        const prefix = exceptionPrefix(new KafkaError("REQUEST_TIMED_OUT"), context);
        if (signalExitCode() === null)
          context.printError(`${prefix}No record arrived within ${timeoutMs} ms (--timeout-ms).`);
        break;
      }
      const skipped = new Set<ConsumerRecord>();
      let done = 0;
      unprinted = records[0] as ConsumerRecord;
      for (const record of records) {
        const loading = format.prepare?.(record);
        if (loading) await loading;
        const failure = tryFormat(format, record, sink);
        if (failure !== null) report(failure);
        if (failure !== null && !options.skipsErrors) break;
        if (failure !== null) skipped.add(record);
        done++;
      }
      io.write(sink.take());
      await io.flush();
      source.printed?.(records.slice(0, done), skipped);
      count += done;
      unprinted = records[done] ?? null;
    }
    if (unprinted !== null) exitCode = 1;
  } catch (failure) {
    isOutputClosed = failure instanceof OutputClosed;
    if (!isOutputClosed) report(failure);
    // Apache's scripts report a failure of the consumer on standard error alone.
    if (!isOutputClosed && (!context.isScript || unprinted !== null)) exitCode = 1;
  }
  await source.close(unprinted).catch((failure: unknown) => {
    report(failure);
    if (!context.isScript) exitCode = 1;
  });
  if (!isOutputClosed) context.printError(`Processed a total of ${count} messages`);
  if (options["enable-systest-events"]) context.print("shutdown_complete");
  return signalExitCode() ?? exitCode;
}

/** A record is printed whole or not at all. */
function tryFormat(format: Formatter, record: ConsumerRecord, sink: ByteSink): ToolError | null {
  const start = sink.length;
  try {
    format(record, sink);
    return null;
  } catch (cause) {
    if (!(cause instanceof ToolError)) throw cause;
    sink.length = start;
    return new ToolError(
      `Cannot print ${record.topic}-${record.partition} at offset ${record.offset}: ${cause.message}`,
    );
  }
}
