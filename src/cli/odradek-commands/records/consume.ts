/** `odradek consume`: prints the committed records of a topic, without a group. */
import { offsetTimes } from "../../../client/admin/leaders.ts";
import { partitionsOf, type TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import type { ConsumerRecord, Shortcut } from "../../../client/requests/fetched-records.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { offsetsOf } from "../../../services/search/cursor.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, type OptionValues, ToolError, tool } from "../../frame/tool.ts";
import { onInterrupt, warnings } from "../../kafka-scripts/console-io/common.ts";
import { openTransactionWarner } from "../common/open-transactions.ts";
import { timeOf } from "../common/time-option.ts";
import { registryOptions, schemasOf } from "../common/topic-registry.ts";
import { requireTopic, searchGap, searchTopic } from "../common/topic-search.ts";
import { awaitedRanges, type Ranges, readableRanges } from "./ranges.ts";
import { RecordPrinter } from "./record-printer.ts";
import { separatorOf } from "./separator.ts";

/** They are held in memory, to be printed in the order of their timestamps. */
const LAST_MAX = 100_000;
const LAST_LENGTH_MAX = 256 << 20;
/** A partition that ends with a transaction marker reaches its end without a record, which wakes no poll. */
const END_CHECK_MS = 50;

const start = { conflicts: ["since", "last", "offset"] } as const;

const specs = {
  ...connectionOptions,
  topic: { value: "topic", required: true, help: "The topic, if it is not given as an argument." },
  since: {
    ...start,
    value: "time",
    help: "Start at a time, such as 2025-01-31T08:00Z, or 15m for that long ago. Default: the oldest record.",
  },
  last: { ...start, value: "count", type: "int", help: "Start with the newest so many records; 0 for only new ones." },
  offset: { ...start, value: "offset", short: "o", type: "long", help: "Start at this offset of each partition." },
  partition: { value: "id", short: "p", type: "int", help: "Read only this partition." },
  exit: { short: "e", help: "Exit at the end of the topic, instead of waiting for more records." },
  "max-messages": { value: "count", short: "n", type: "int", help: "Exit after this many records." },
  "key-separator": { value: "text", short: "K", help: "Print each key and this text before the value." },
  raw: { help: "Print the stored bytes. By default, a record that has a schema is printed as JSON." },
  ...registryOptions,
  json: {
    conflicts: ["key-separator"],
    help: "Print each record as a line of JSON, with its partition, offset, timestamp, key and headers.",
  },
} as const;

type Options = OptionValues<typeof specs>;

export const command = tool({
  options: specs,
  topicOperand: true,
  async run(options, context) {
    const { topic, partition, last, "max-messages": limit = Infinity } = options;
    checkUsage(options);
    const since = timeOf("since", options.since, context.io.ports.clock.nowMs());
    const format = { json: options.json, keySeparator: separatorOf(options["key-separator"]) };
    const client = await context.connect(options, {
      defaults: Object.entries({ "client.id": "odradek-consume", "max.poll.records": "10000" }),
      overrides: Object.entries({
        "isolation.level": "read_committed",
        "allow.auto.create.topics": "false",
        "auto.offset.reset": "earliest",
      }),
    });
    const described = await requireTopic(client, topic);
    const partitions = partitionsOf(described).filter((each) => (partition ?? each.partition) === each.partition);
    if (partitions.length === 0) throw new CommandFailed(`Topic ${topic} has no partition ${partition}.`);
    const schemas = options.raw ? null : await schemasOf(options, context, async () => client);
    const printer = new RecordPrinter(context, topic, schemas, format);
    const warnOfTransactions = options.exit ? await openTransactionWarner(client, partitions, context) : null;
    const beganMs = client.ports.clock.nowMs();
    const newest = last ? await newestRecords(client, options, context) : null;
    const from = last === undefined ? (since ?? offsetTimes.earliest) : offsetTimes.latest;
    const ranges = newest?.rangesOf(partitions) ?? (await readableRanges(client, partitions, from, context));
    const printed = newest?.records.slice(0, limit) ?? [];
    await printer.print(printed);
    const late = partitions.filter((each) => !ranges.has(partitionName(each)));
    const lateNames = new Set(late.map(partitionName));
    const startOf = (each: TopicPartition): number | "earliest" => {
      const range = ranges.get(partitionName(each));
      // Without a range, it was added after the command had begun.
      return range === undefined ? "earliest" : Math.min(range[1], Math.max(range[0], Number(options.offset ?? 0)));
    };
    const endOf = (each: TopicPartition): number => ranges.get(partitionName(each))?.[1] ?? Infinity;
    const consumer = new Consumer(client, { warn: warnings(context) });
    if (partition === undefined)
      consumer.assignAll([topic], (each) => (lateNames.has(partitionName(each)) ? null : startOf(each)));
    else if (late.length === 0) consumer.assign({ topic, partition }, startOf({ topic, partition }));
    const assigningLate = awaitedRanges(client, late, last === undefined ? from : beganMs).then((found) => {
      for (const [name, range] of found) ranges.set(name, range);
      for (const each of late) consumer.assign(each, startOf(each));
    });
    const reading: Reading = {
      topic,
      partitions,
      assigningLate,
      isRead: (each) => startOf(each) === endOf(each) || consumer.positionOf(each) >= endOf(each),
      endOf: (each) => (ranges.has(partitionName(each)) ? endOf(each) : 0),
      limit: limit - printed.length,
      onExit: warnOfTransactions && (() => warnOfTransactions(endOf)),
    };
    return follow(consumer, printer, reading, context);
  },
});

function checkUsage({ last = 0, offset = 0n, "max-messages": limit = 1 }: Options): void {
  if (last < 0 || last > LAST_MAX) throw new ToolError(`--last is a number from 0 to ${LAST_MAX}.`);
  if (offset < 0) throw new ToolError("--offset should not be negative; for the newest records, use --last.");
  if (limit < 1) throw new ToolError("--max-messages should be greater than zero.");
}

interface Newest {
  /** The oldest first. */
  readonly records: ConsumerRecord[];
  /** Where the search began, so that reading goes on from there. */
  rangesOf(partitions: readonly TopicPartition[]): Ranges;
}

async function newestRecords(client: Client, options: Options, context: ToolContext): Promise<Newest> {
  const { topic, partition, last = 0 } = options;
  const query = { direction: "backward", isolation: "read_committed", format: "base64", limit: last } as const;
  const asStored = { keyAs: "latin1", valueAs: "latin1", ...(partition !== undefined && { partition }) } as const;
  const { topicId } = await requireTopic(client, topic);
  const search = await searchTopic(context, client, topic, { ...query, ...asStored });
  const records: ConsumerRecord[] = [];
  let length = 0;
  for await (const lines of search.run()) {
    for (const line of lines) {
      length += line.length;
      if (length > LAST_LENGTH_MAX) throw new CommandFailed("These records are too large for --last; use --since.");
      records.push(recordOf(line));
    }
  }
  const gap = searchGap(search.summary);
  if (gap !== null) throw new CommandFailed(`Cannot find the newest records. ${gap}`);
  const endOf = offsetsOf(search.origin, topic, topicId);
  return {
    records: records.reverse(),
    rangesOf: (partitions) =>
      new Map(partitions.map((each) => [partitionName(each), [endOf(each.partition), endOf(each.partition)]])),
  };
}

function recordOf(line: string): ConsumerRecord {
  const match = JSON.parse(line);
  const bytes = (base64: string | null): Buffer | null => (base64 === null ? null : Buffer.from(base64, "base64"));
  const headers = (match.headers as { key: string; value: string | null }[]).map(({ key, value }) => ({
    key,
    value: bytes(value),
  }));
  return { ...match, timestampType: null, key: bytes(match.key), value: bytes(match.value), headers };
}

interface Reading {
  readonly topic: string;
  readonly partitions: readonly TopicPartition[];
  /** Of the partitions that could not be read at the start. */
  readonly assigningLate: Promise<void>;
  isRead(partition: TopicPartition): boolean;
  /** Of the records that were there at the start. */
  endOf(partition: TopicPartition): number;
  readonly limit: number;
  /** Null if the command does not exit at the end. */
  readonly onExit: (() => void) | null;
}

/** Resolves with the exit code. */
async function follow(
  consumer: Consumer,
  printer: RecordPrinter,
  { topic, isRead, endOf, onExit, ...reading }: Reading,
  context: ToolContext,
): Promise<number> {
  const signalExitCode = onInterrupt(context, () => consumer.interrupt());
  const unfinished = [...reading.partitions];
  const failures: unknown[] = [];
  reading.assigningLate.catch((failure) => failures.push(failure));
  let isAtEnd = false;
  let left = reading.limit;
  const ends: number[] = [];
  const endIn = (partition: number): number => (onExit === null ? Infinity : endOf({ topic, partition }));
  const shortcut: Shortcut = (cursor, partition) => {
    // The ends of late partitions become known later, and are 0 until then.
    ends[partition] ||= endIn(partition);
    if (left === 1 || cursor.offset >= ends[partition] || !printer.tryAddStored(cursor)) return false;
    left--;
    return true;
  };
  while (left > 0 && signalExitCode() === null) {
    if (failures.length > 0) throw failures[0];
    while (unfinished.length > 0 && isRead(unfinished.at(-1) as TopicPartition)) unfinished.pop();
    if (unfinished.length === 0 && !isAtEnd) {
      onExit?.();
      if (onExit !== null) break;
      isAtEnd = true;
      context.printError("Waiting for new records; Ctrl-C ends. With --exit, the command ends here.");
    }
    const polled = await consumer.poll(isAtEnd ? Infinity : END_CHECK_MS, left, shortcut);
    polled.length = Math.min(polled.length, left);
    const end = polled[0] === undefined ? Infinity : endIn(polled[0].partition);
    const records = (polled.at(-1)?.offset ?? end) < end ? polled : polled.filter(({ offset }) => offset < end);
    await printer.print(records);
    left -= records.length;
  }
  return signalExitCode() ?? 0;
}
