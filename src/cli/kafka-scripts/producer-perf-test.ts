/** `kafka-producer-perf-test`: sends records at a given rate, and reports throughput and latency. */

import { Prng } from "../../../base/prng.ts";
import { randomUuid } from "../../../base/uuid.ts";
import type { Client } from "../../client/client.ts";
import { Producer } from "../../client/producer/producer.ts";
import { decodeAnyText } from "../../common/files/encoding.ts";
import type { ToolContext } from "../frame/context.ts";
import { connectionOptions, type OptionSpecs, type OptionValues, ToolError, tool } from "../frame/tool.ts";
import { noteDeprecated, parseEntries, propertyOption, regexOf, warnings } from "./console-io/common.ts";
import { DeliveryFailures } from "./console-io/delivery.ts";
import { metricsTable } from "./perf/report.ts";
import { SendStatistics } from "./perf/send-statistics.ts";

const specs = {
  ...connectionOptions,
  "command-config": { ...connectionOptions["command-config"], aliases: ["producer.config"] },
  "command-property": { ...propertyOption("producer", ["producer-props"]), variadic: true },
  topic: { value: "topic", required: true, help: "The topic to produce to." },
  "num-records": { value: "count", type: "long", required: true, help: "How many records to send." },
  throughput: { value: "records/s", type: "float", required: true, help: "The rate to keep to; -1 for no limit." },
  "record-size": { value: "bytes", type: "int", help: "Send random capital letters." },
  "payload-file": { value: "file", help: "Send payloads picked at random from this UTF-8 file." },
  "payload-delimiter": { value: "regex", default: "\\n", help: "What separates the payloads in the file." },
  "payload-monotonic": { help: "Send the numbers from 0 upwards." },
  "key-distribution": {
    value: "kind",
    choices: ["none", "range", "random"],
    default: "none",
    help: "Send no keys, keys in turn, or random keys.",
  },
  "record-key-range": { value: "count", type: "int", help: "The keys are the numbers from 0 to below this." },
  "random-seed": { value: "seed", type: "long", default: 0n, help: "The seed of random keys and payloads." },
  "transactional-id": { value: "id", help: "Send in transactions with this id." },
  "transaction-duration-ms": { value: "ms", type: "long", help: "Send in transactions of this age. Default: 3000." },
  "warmup-records": { value: "count", type: "long", default: 0n, help: "Also report on the records after these." },
  "reporting-interval": { value: "ms", type: "long", default: 5000n, help: "How often to print progress." },
  "print-metrics": { help: "Print totals at the end, under the names of Java's metrics." },
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

/** The loop yields this often, so that responses are read and the measured latency is not its own. */
const TURN_MS = 1;
const LETTER_POOL_BYTES = 8 << 20;

export const command = tool({
  parser: "argparse4j",
  options: specs,
  actions: ["record-size", "payload-file", "payload-monotonic"],
  async run(options, context) {
    for (const name of [
      "num-records",
      "record-size",
      "transaction-duration-ms",
      "reporting-interval",
      "record-key-range",
    ] as const) {
      if ((options[name] ?? 1) <= 0) throw new ToolError(`--${name} should be greater than zero.`);
    }
    if (options["warmup-records"] >= options["num-records"]) {
      throw new ToolError("--warmup-records must be less than --num-records.");
    }
    const malformed = options["command-property"].find((text) => !text.includes("="));
    if (malformed !== undefined) throw new ToolError(`Invalid property ${malformed}: expected name=value.`);
    const random = new Prng(Number(BigInt.asUintN(32, options["random-seed"])));
    const records = { keyOf: keys(options, random), payloadOf: payloads(options, random, context) };
    noteDeprecated(
      context,
      { "producer-props": "command-property", "producer.config": "command-config" },
      (old, now) => `Option ${old} has been deprecated and will be removed in a future version. Use ${now} instead.`,
    );
    const file = options["command-config"];
    const properties = new Map([
      ["client.id", "perf-producer-client"],
      ...(file === undefined ? [] : context.readProperties(file)),
      ...parseEntries(options["command-property"]),
    ]);
    if (options["transactional-id"] !== undefined) properties.set("transactional.id", options["transactional-id"]);
    if (options["transaction-duration-ms"] !== undefined) {
      properties.getOrInsert("transactional.id", `performance-producer-${randomUuid(context.io.ports.random)}`);
    }
    const servers = options["bootstrap-server"] ?? properties.get("bootstrap.servers");
    return measure(
      await context.connect({ "bootstrap-server": servers }, { overrides: properties }),
      records,
      options,
      context,
    );
  },
});

/** The key and value of the record with an index. */
interface Records {
  readonly keyOf: (index: number) => Uint8Array | null;
  readonly payloadOf: (index: number) => Uint8Array;
}

function keys(options: Options, random: Prng): Records["keyOf"] {
  const { "key-distribution": distribution, "record-key-range": range } = options;
  if (distribution === "none") {
    if (range === undefined) return () => null;
    throw new ToolError("--key-distribution must be 'range' or 'random' when --record-key-range is specified.");
  }
  if (range === undefined) {
    throw new ToolError("--record-key-range is required when --key-distribution is 'range' or 'random'.");
  }
  return (index) => Buffer.from(String(distribution === "range" ? index % range : random.below(range)));
}

function payloads(options: Options, random: Prng, context: ToolContext): Records["payloadOf"] {
  const { "record-size": size, "payload-file": file } = options;
  if (size !== undefined) {
    // Consecutive slices of a pool that is larger than a batch compress as fresh random letters do.
    const count = Math.min(Math.ceil(LETTER_POOL_BYTES / size), Number(options["num-records"]));
    const pool = random.bytes(count * size).map((byte) => 65 + (byte % 26));
    return (index) => pool.subarray((index % count) * size, ((index % count) + 1) * size);
  }
  if (file === undefined) return (index) => Buffer.from(String(index));
  context.print(`Reading payloads from: ${context.path(file)}`);
  const texts = context
    .parseFile(file, decodeAnyText)
    .split(regexOf("--payload-delimiter", options["payload-delimiter"]));
  if (texts.at(-1) === "") texts.pop();
  if (texts[0] === "") texts.shift();
  if (texts.length === 0) throw new ToolError(`${file} has no payloads.`);
  context.print(`Number of records read: ${texts.length}`);
  const values = texts.map((text) => Buffer.from(text));
  return () => values[random.below(values.length)] as Uint8Array;
}

async function measure(
  client: Client,
  { keyOf, payloadOf }: Records,
  options: Options,
  context: ToolContext,
): Promise<number> {
  const { topic, throughput } = options;
  const { clock } = client.ports;
  const [count, warmup, intervalMs] = [
    options["num-records"],
    options["warmup-records"],
    options["reporting-interval"],
  ].map(Number) as [number, number, number];
  const producer = await Producer.create(client, warnings(context));
  await producer.prepare(topic);
  const isTransactional = producer.settings.transactionalId !== null;
  const transactionMs = isTransactional ? Number(options["transaction-duration-ms"] ?? 3000) : Infinity;
  const failures = new DeliveryFailures(context, topic);
  if (warmup > 0) {
    context.print(`Warmup first ${warmup} records. Steady state results will print after the complete test summary.`);
  }
  const startMs = clock.ticksMs();
  const all = new SendStatistics(count, startMs);
  let steady: SendStatistics | null = null;
  let steadyWindows = 0;
  const acknowledged = (sentMs: number, bytes: number, own: SendStatistics | null): void => {
    const nowMs = clock.ticksMs();
    all.add(Math.round(nowMs - sentMs), bytes);
    own?.add(Math.round(nowMs - sentMs), bytes);
    const line = (steady === null ? all : own)?.endWindow(nowMs, intervalMs);
    if (!line) return;
    if (own !== null && steadyWindows++ === 0) context.print("In steady state.");
    context.print(line);
    context.io.flush().catch(() => {}); // the final flush reports a closed pipe
  };
  let turnStartMs = startMs;
  let transactionStartMs = startMs;
  for (let index = 0; index < count && !(isTransactional && failures.count > 0); index++) {
    const value = payloadOf(index);
    const { length } = value;
    const sentMs = clock.ticksMs();
    if (index === warmup && warmup > 0) steady = new SendStatistics(count - warmup, sentMs);
    const own = steady;
    const hasSpace = producer.send(topic, { timestamp: clock.nowMs(), key: keyOf(index), value }, (error) =>
      error === null ? acknowledged(sentMs, length, own) : failures.callback(error),
    );
    if (!hasSpace) await producer.waitForSpace();
    if (sentMs - transactionStartMs >= transactionMs) {
      await producer.endTransaction(() => failures.count === 0);
      transactionStartMs = clock.ticksMs();
    }
    const aheadMs = throughput < 0 || index + 1 === count ? 0 : startMs + ((index + 1) * 1000) / throughput - sentMs;
    if (aheadMs < TURN_MS && sentMs - turnStartMs < TURN_MS) continue;
    await (aheadMs < TURN_MS ? new Promise<void>((resolve) => clock.turnEnd(resolve)) : client.sleep(aheadMs));
    turnStartMs = clock.ticksMs();
  }
  await (isTransactional ? producer.endTransaction(() => failures.count === 0) : producer.flush());
  const failed = failures.summarize();
  if (failed && isTransactional) throw new ToolError("The transaction was aborted.");
  context.print(all.summary(clock.ticksMs(), "records"));
  if (steady !== null) context.print(steady.summary(clock.ticksMs(), "steady state records"));
  if (options["print-metrics"]) {
    const totals = {
      "record-send-total": all.total.count,
      "record-error-total": failures.count,
      "request-total": producer.requestCount,
    };
    context.print(metricsTable("producer-metrics", client.properties.string("client.id") ?? "", totals));
  }
  // Apache's script reports failed records on standard error alone.
  return failed && !context.isScript ? 1 : 0;
}
