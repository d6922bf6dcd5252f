/** kafka-transactions: lists and describes transactions and producers, and finds and aborts hanging transactions. */

import { findHanging, partitionsToSearch } from "../../client/admin/hanging-transactions.ts";
import {
  abortTransaction,
  describeProducers,
  describeTransaction,
  fenceProducer,
  listTransactions,
} from "../../client/admin/transactions.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import type { ToolContext } from "../frame/context.ts";
import { CommandFailed, connectionOptions, jsonOption, ToolError, type ToolGroup, tool } from "../frame/tool.ts";
import { inPartitionOrder } from "./common/java.ts";

const MINUTE_MS = 60_000;

const onePartition = {
  topic: { value: "name", required: true, help: "The topic." },
  partition: { value: "number", type: "int", required: true, help: "The partition." },
} as const;

/** `cells` has a function for each column, by its title. Null prints "None". */
function printRows<Row>(
  context: ToolContext,
  asJson: boolean,
  rows: readonly Row[],
  cells: Readonly<Record<string, (row: Row) => string | number | null>>,
): void {
  if (asJson) {
    context.printJson(rows);
    return;
  }
  const columns = Object.entries(cells).map(([title, cell]) => {
    const texts = [title, ...rows.map((row) => String(cell(row) ?? "None"))];
    const width = texts.reduce((max, { length }) => Math.max(max, length), 0);
    return texts.map((text) => `${text.padEnd(width)}\t`);
  });
  for (let line = 0; line <= rows.length; line++) context.print(columns.map((texts) => texts[line]).join(""));
}

const list = tool({
  summary: "List the transactions.",
  options: {
    ...connectionOptions,
    "duration-filter": { value: "ms", type: "long", default: -1n, help: "Only those that have run for longer." },
    "transactional-id-pattern": { value: "regex", help: "Only those whose id matches." },
    ...jsonOption(),
  },
  async run(options, context) {
    const rows = await listTransactions(await context.connect(options), {
      durationFilter: Math.max(-1, Math.min(Number(options["duration-filter"]), Number.MAX_SAFE_INTEGER)),
      transactionalIdPattern: options["transactional-id-pattern"] || null,
    });
    printRows(context, options.json, rows, {
      TransactionalId: (row) => row.transactionalId,
      Coordinator: (row) => row.coordinatorId,
      ProducerId: (row) => row.producerId,
      TransactionState: (row) => row.transactionState,
    });
  },
});

const describe = tool({
  summary: "Show the state of one transactional id.",
  options: {
    ...connectionOptions,
    "transactional-id": { value: "id", required: true, help: "The transactional id." },
    ...jsonOption(),
  },
  async run(options, context) {
    const { errorCode, ...state } = await describeTransaction(
      await context.connect(options),
      options["transactional-id"],
    );
    const startMs = state.transactionStartTimeMs < 0 ? null : state.transactionStartTimeMs;
    const partitions = state.topics.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    );
    printRows(context, options.json, [state], {
      CoordinatorId: () => state.coordinatorId,
      TransactionalId: () => state.transactionalId,
      ProducerId: () => state.producerId,
      ProducerEpoch: () => state.producerEpoch,
      TransactionState: () => state.transactionState,
      TransactionTimeoutMs: () => state.transactionTimeoutMs,
      CurrentTransactionStartTimeMs: () => startMs,
      TransactionDurationMs: () => (startMs === null ? null : context.io.ports.clock.nowMs() - startMs),
      TopicPartitions: () => inPartitionOrder(partitions).map(partitionName).join(","),
    });
  },
});

const producers = tool({
  summary: "Show the active producers of a partition.",
  options: {
    ...connectionOptions,
    ...onePartition,
    "broker-id": { value: "id", type: "int", help: "Ask this broker's replica instead of the leader." },
    ...jsonOption(),
  },
  async run(options, context) {
    const rows = await describeProducers(await context.connect(options), [options], options["broker-id"]);
    printRows(context, options.json, rows, {
      ProducerId: (row) => row.producerId,
      ProducerEpoch: (row) => row.producerEpoch,
      LatestCoordinatorEpoch: (row) => row.coordinatorEpoch,
      LastSequence: (row) => row.lastSequence,
      LastTimestamp: (row) => row.lastTimestamp,
      CurrentTransactionStartOffset: (row) => (row.currentTxnStartOffset < 0 ? null : row.currentTxnStartOffset),
    });
  },
});

const abort = tool({
  summary: "Abort a hanging transaction in one partition.",
  options: {
    ...connectionOptions,
    ...onePartition,
    "start-offset": {
      value: "offset",
      type: "long",
      help: "The transaction's first offset, as find-hanging shows it.",
    },
    "producer-id": {
      value: "id",
      type: "long",
      needs: ["producer-epoch", "coordinator-epoch"],
      help: "Instead of --start-offset, for brokers before 3.0.",
    },
    "producer-epoch": { value: "epoch", type: "int", help: "The producer's epoch." },
    "coordinator-epoch": { value: "epoch", type: "int", help: "The coordinator's epoch." },
  },
  async run(options, context) {
    const { "start-offset": startOffset, "producer-id": producerId, "producer-epoch": producerEpoch = 0 } = options;
    if (startOffset === undefined && producerId === undefined) {
      throw new ToolError("Name the transaction with --start-offset or --producer-id.");
    }
    if (producerEpoch < 0 || producerEpoch > 0x7fff) throw new ToolError("--producer-epoch must be from 0 to 32767.");
    if (!Number.isSafeInteger(Number(producerId ?? 0))) throw new ToolError("--producer-id is too large.");
    const client = await context.connect(options);
    const producer =
      startOffset === undefined
        ? { producerId: Number(producerId), producerEpoch, coordinatorEpoch: options["coordinator-epoch"] ?? 0 }
        : (await describeProducers(client, [options])).find(
            ({ currentTxnStartOffset: start }) => start >= 0 && BigInt(start) === startOffset,
          );
    if (producer === undefined) {
      throw new CommandFailed(`No open transaction starts at offset ${startOffset} of ${partitionName(options)}.`);
    }
    await abortTransaction(client, options, producer);
  },
});

const hanging = tool({
  summary: "Find open transactions that no coordinator will end.",
  options: {
    ...connectionOptions,
    "broker-id": { value: "id", type: "int", help: "Search this broker's replicas." },
    topic: { value: "name", help: "Search this topic." },
    partition: { value: "number", type: "int", needs: ["topic"], help: "Search this partition." },
    "max-transaction-timeout": {
      value: "minutes",
      type: "int",
      default: 15,
      help: "Ignore producers that have written more recently.",
    },
    ...jsonOption(),
  },
  async run(options, context) {
    const { topic, partition, "broker-id": brokerId } = options;
    if (topic === undefined && brokerId === undefined) throw new ToolError("Give --topic or --broker-id.");
    const client = await context.connect(options);
    const partitions = await partitionsToSearch(client, topic, partition, brokerId);
    const rows = await findHanging(client, partitions, brokerId, options["max-transaction-timeout"] * MINUTE_MS);
    printRows(context, options.json, inPartitionOrder(rows), {
      Topic: (row) => row.topic,
      Partition: (row) => row.partition,
      ProducerId: (row) => row.producerId,
      ProducerEpoch: (row) => row.producerEpoch,
      CoordinatorEpoch: (row) => row.coordinatorEpoch,
      StartOffset: (row) => row.currentTxnStartOffset,
      LastTimestamp: (row) => row.lastTimestamp,
      "Duration(min)": (row) => Math.trunc((client.ports.clock.nowMs() - row.lastTimestamp) / MINUTE_MS),
    });
  },
});

const terminate = tool({
  summary: "Abort the open transaction of a transactional id, and fence its producer.",
  options: { ...connectionOptions, transactionalId: { value: "id", required: true, help: "The transactional id." } },
  async run(options, context) {
    const client = await context.connect(options);
    // Apache's script creates an id that does not exist, and reports nothing.
    if (!context.isScript) await describeTransaction(client, options.transactionalId);
    return fenceProducer(client, options.transactionalId);
  },
});

export const command: ToolGroup = {
  parser: "argparse4j",
  options: connectionOptions,
  subcommands: {
    list,
    describe,
    "describe-producers": producers,
    abort,
    "find-hanging": hanging,
    forceTerminateTransaction: terminate,
  },
};
