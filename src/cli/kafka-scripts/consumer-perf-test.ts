/** `kafka-consumer-perf-test`: consumes a number of records in a group, and reports the throughput. */
import type { Clock } from "../../../base/ports.ts";
import { Consumer } from "../../client/consumer/consumer.ts";
import { connectionOptions, ToolError, tool, zooKeeperOption } from "../frame/tool.ts";
import { givenEntries, noteDeprecated, parseEntries, propertyOption, warnings } from "./console-io/common.ts";
import { subscriptionOf } from "./console-io/subscription.ts";
import { dateFormatter, MIB, metricsTable } from "./perf/report.ts";

const COLUMNS =
  "data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec";

/** Running totals at one moment. */
interface Progress {
  atMs: number;
  records: number;
  bytes: number;
  /** The time without any assigned partition. */
  rebalanceMs: number;
}

export const command = tool({
  options: {
    ...connectionOptions,
    ...zooKeeperOption,
    "command-config": { ...connectionOptions["command-config"], aliases: ["consumer.config"] },
    "command-property": propertyOption("consumer", []),
    topic: { value: "topic", help: "The topic to consume." },
    include: { value: "regex", help: "Consume the topics whose whole names match." },
    "num-records": {
      value: "count",
      type: "long",
      required: true,
      aliases: ["messages"],
      help: "How many to consume.",
    },
    group: { value: "id", help: "The consumer group. Default: a new one." },
    "from-latest": { help: "Start at the end of a partition for which the group has no offset." },
    "fetch-size": { value: "bytes", type: "int", help: "Sets max.partition.fetch.bytes." },
    "socket-buffer-size": { value: "bytes", type: "int", help: "No effect: the system sizes socket buffers." },
    threads: { value: "count", type: "int", help: "No effect, as in Kafka 3." },
    "num-fetch-threads": { value: "count", type: "int", help: "No effect, as in Kafka 3." },
    timeout: { value: "ms", type: "long", default: 10_000n, help: "Stop when no record has arrived for this long." },
    "show-detailed-stats": { help: "Print a line for each reporting interval, instead of one at the end." },
    "reporting-interval": { value: "ms", type: "long", default: 5000n, help: "The length of an interval." },
    "date-format": { value: "pattern", default: "yyyy-MM-dd HH:mm:ss:SSS", help: "With numeric fields only." },
    "hide-header": { help: "Do not print the names of the columns." },
    "print-metrics": { help: "Print totals at the end, under the names of Java's metrics." },
  },
  actions: ["topic", "include"],
  async run(options, context) {
    const { "show-detailed-stats": isDetailed, timeout, "reporting-interval": intervalMs } = options;
    const { clock, random } = context.io.ports;
    const topics = subscriptionOf(options);
    const formatDate = dateFormatter(options["date-format"]);
    if (intervalMs <= 0) throw new ToolError("--reporting-interval should be greater than zero.");
    noteDeprecated(
      context,
      { messages: "num-records", "consumer.config": "command-config" },
      (old, now) => `Warning: ${old} is deprecated. Use ${now} instead.`,
    );
    const client = await context.connect(options, {
      defaults: [["client.id", "perf-consumer-client"]],
      overrides: [
        ...parseEntries(options["command-property"]),
        ...givenEntries({
          "group.id": options.group ?? `perf-consumer-${random.below(100_000)}`,
          "max.partition.fetch.bytes": options["fetch-size"],
          "auto.offset.reset": options["from-latest"] ? "latest" : "earliest",
          "check.crcs": "false",
        }),
      ],
    });
    if (!options["hide-header"]) context.print(`${isDetailed ? "time, threadId" : "start.time, end.time"}, ${COLUMNS}`);
    const start: Progress = { atMs: clock.nowMs(), records: 0, bytes: 0, rebalanceMs: 0 };
    const now = { ...start };
    let reported = start;
    const consumer = new Consumer(client, { warn: warnings(context), assignmentChanged: rebalanceTimer(clock, now) });
    consumer.subscribe(topics);
    try {
      while (now.records < options["num-records"]) {
        const records = await consumer.poll(Number(timeout));
        now.atMs = clock.nowMs();
        if (records.length === 0) break;
        now.records += records.length;
        for (const { key, value } of records) now.bytes += (key?.length ?? 0) + (value?.length ?? 0);
        if (!isDetailed || now.atMs - reported.atMs < intervalMs) continue;
        context.print(`${formatDate(now.atMs)}, 0, ${columns(reported, now)}`);
        reported = { ...now };
        await context.io.flush();
      }
    } finally {
      await consumer.close();
    }
    if (now.records < options["num-records"]) {
      context.print(
        `WARNING: Exiting before consuming the expected number of records: timeout (${timeout} ms) exceeded. You can use the --timeout option to increase the timeout.`,
      );
    }
    if (!isDetailed) context.print(`${formatDate(start.atMs)}, ${formatDate(now.atMs)}, ${columns(start, now)}`);
    if (options["print-metrics"]) {
      const totals = { "records-consumed-total": now.records, "bytes-consumed-total": now.bytes };
      context.print(
        metricsTable("consumer-fetch-manager-metrics", client.properties.string("client.id") ?? "", totals),
      );
    }
  },
});

function rebalanceTimer(clock: Clock, progress: Progress): (partitionCount: number) => void {
  let unassignedSinceMs: number | null = progress.atMs;
  return (partitionCount) => {
    const nowMs = clock.nowMs();
    progress.rebalanceMs += nowMs - (unassignedSinceMs ?? nowMs);
    unassignedSinceMs = partitionCount === 0 ? nowMs : null;
  };
}

/** Amounts are totals; rates and times are those of the interval. */
function columns(from: Progress, to: Progress): string {
  const elapsedMs = to.atMs - from.atMs;
  const rebalanceMs = to.rebalanceMs - from.rebalanceMs;
  const fetchMs = elapsedMs - rebalanceMs;
  const rate = (amount: number, ms: number): string => (ms <= 0 ? 0 : (amount * 1000) / ms).toFixed(4);
  const [mib, records] = [(to.bytes - from.bytes) / MIB, to.records - from.records];
  const totals = [(to.bytes / MIB).toFixed(4), rate(mib, elapsedMs), to.records, rate(records, elapsedMs)];
  return [...totals, rebalanceMs, fetchMs, rate(mib, fetchMs), rate(records, fetchMs)].join(", ");
}
