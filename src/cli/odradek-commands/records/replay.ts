/** `odradek replay`: produces the records of a topic or a file again, with the code of the console's Send to topic. */
import { printable } from "../../../../base/printable.ts";
import { counted } from "../../../../base/text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { describeConfigs } from "../../../client/admin/configs.ts";
import { partitionsOf } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { isRetriable } from "../../../client/errors.ts";
import { decodeText } from "../../../common/files/encoding.ts";
import type { RegistryClient } from "../../../common/schemas/codec/registry-client.ts";
import { parseRecordFile, type Replayed, replayed } from "../../../services/replay/record-file.ts";
import { expiringCount, newTally, ReplayCancelled, replay, tallyText } from "../../../services/replay/replay.ts";
import type { OutgoingRecord, ReplayTarget } from "../../../services/replay/target.ts";
import { CURSOR_PATTERN, offsetsOf, rewound } from "../../../services/search/cursor.ts";
import type { Search } from "../../../services/search/search.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, jsonOption, type OptionValues, ToolError, tool } from "../../frame/tool.ts";
import { onInterrupt } from "../../kafka-scripts/console-io/common.ts";
import { acknowledgedProducer } from "../common/acknowledged-producer.ts";
import { openTransactionWarner } from "../common/open-transactions.ts";
import { filterOptions, filterQuery } from "../common/search-filters.ts";
import { registryOf, registryOptions, schemasOf } from "../common/topic-registry.ts";
import { filterWarning, findTopic, requireTopic, searchGap, searchTopic } from "../common/topic-search.ts";

/** A larger replay is read and sent in parts of this size. */
const PART_RECORDS = 100_000;
const PART_LENGTH = 64 << 20;

const specs = {
  ...connectionOptions,
  topic: { value: "topic", help: "The topic to read, if it is not given as an argument. Its records stay." },
  file: {
    value: "file",
    conflicts: [...Object.keys(filterOptions), "after"],
    help: "Instead of a topic, read the lines of odradek search, of odradek consume --json, or of the console's Export. - is standard input.",
  },
  to: { value: "topic", required: true, help: "The topic to produce to. It must exist." },
  ...filterOptions,
  after: { value: "cursor", help: "Leave out what an earlier replay of the topic has read. It prints this cursor." },
  "keep-partitions": { help: "Keep each record's partition number. By default a key goes where the target has it." },
  "keep-timestamps": { help: "Keep the timestamps. By default records get the current time." },
  force: { needs: ["keep-timestamps"], help: "Also send records that the target's retention would delete at once." },
  "dry-run": { help: "Only count the records." },
  ...registryOptions,
  ...jsonOption(),
} as const;

type Options = OptionValues<typeof specs>;

export const command = tool({
  options: specs,
  topicOperand: true,
  actions: ["topic", "file"],
  async run(options, context) {
    const { to, "dry-run": isDryRun } = options;
    const client = await context.connect(options, { defaults: [["client.id", "odradek-replay"]] });
    const file = options.file === undefined ? null : await readFile(options, context);
    const interrupt = new AbortController();
    const signalExitCode = onInterrupt(context, () => interrupt.abort());
    const target = await targetOf(client, options, interrupt.signal, context);
    const source = options.topic === undefined ? null : await requireTopic(client, options.topic);
    const read =
      source === null
        ? []
        : partitionsOf(source).filter(({ partition }) => (options.partition ?? partition) === partition);
    const warnOfTransactions = await openTransactionWarner(client, read, context);
    const search = options.topic === undefined ? null : await openSource(client, options, interrupt.signal, context);
    const chosen = {
      keepsPartitions: options["keep-partitions"],
      keepsTimestamps: options["keep-timestamps"],
      includesUncommitted: false,
      isFromFile: file !== null,
      isDryRun,
    };
    const tally = newTally();
    const stop = (reason: string): never => {
      throw new CommandFailed(`${reason} ${isDryRun ? "Nothing was sent" : `Sent ${tallyText(tally, to)}`}.`);
    };
    let unsent: readonly Position[] = [];
    for await (const part of search === null ? [file as Part] : partsOf(search, stop)) {
      const { records, positions, isLast } = part;
      const storedBefore = tally.stored;
      if (chosen.keepsTimestamps && !options.force) await checkExpiry(client, to, records, stop);
      try {
        await replay(
          isDryRun ? { ...target, produce: async (all) => all.map(() => null) } : target,
          records,
          chosen,
          tally,
          isLast,
        );
      } catch (cause) {
        // What is stored matters more than the kind of the failure.
        if (!(cause instanceof ReplayCancelled)) throw new CommandFailed((cause as Error).message, { cause });
        unsent = positions.slice(tally.stored - storedBefore);
        break;
      }
    }
    const summary = search?.summary;
    const unanswered = summary && filterWarning(summary);
    if (unanswered) context.warn(printable(`${unanswered} Such records are not sent.`));
    const interrupted = signalExitCode() !== null;
    if (source !== null && summary?.stopped === "end" && !interrupted) {
      const endOf = offsetsOf(summary.cursor, source.name, source.topicId);
      warnOfTransactions(({ partition }) => endOf(partition));
    }
    const { stored: records, leftOut, unsearchedKeys, subjects, unchecked } = tally;
    const cursor = isDryRun || search === null ? undefined : rewound(search.cursor, unsent);
    if (options.json) {
      const counts = { records, leftOut, withoutFilterResult: summary?.failed?.records ?? 0, unsearchedKeys };
      const schemas = { ...(subjects.length > 0 && { subjects }), ...(unchecked.length > 0 && { unchecked }) };
      context.printJson({ to, ...counts, ...schemas, dryRun: isDryRun, interrupted, cursor });
    } else {
      context.print(
        `${interrupted ? "Interrupted. " : ""}${isDryRun ? "Would send" : "Sent"} ${tallyText(tally, to)}.`,
      );
      const purpose = interrupted ? "the rest" : "only later records next time";
      if (cursor !== undefined) context.print(`To send ${purpose}, add --after ${cursor}`);
    }
    return signalExitCode() ?? 0;
  },
});

interface Position {
  readonly partition: number;
  readonly offset: number;
}

interface Part {
  readonly records: readonly Replayed[];
  /** Of each record, if they are from a topic. */
  readonly positions: readonly Position[];
  readonly isLast: boolean;
}

async function readFile({ file = "" }: Options, context: ToolContext): Promise<Part> {
  const text =
    file === "-"
      ? decodeText(Buffer.concat(await Array.fromAsync(context.io.stdin())))
      : context.parseFile(file, decodeText);
  try {
    return { records: parseRecordFile(text), positions: [], isLast: true };
  } catch (cause) {
    throw new ToolError(`${file}: ${(cause as Error).message}`, { cause });
  }
}

async function openSource(
  client: Client,
  options: Options,
  signal: AbortSignal,
  context: ToolContext,
): Promise<Search> {
  const { topic = "", after: cursor, filter, key, text, regex } = options;
  if (cursor !== undefined && !new RegExp(CURSOR_PATTERN).test(cursor)) {
    throw new ToolError("--after takes the cursor that an earlier replay has printed.");
  }
  const query = { ...filterQuery(options, context), isolation: "read_committed", format: "base64" } as const;
  const decodes = (filter ?? key ?? text ?? regex) !== undefined;
  const schemas = decodes ? await schemasOf(options, context, async () => client) : null;
  return searchTopic(
    context,
    client,
    topic,
    { ...query, ...(cursor !== undefined && { cursor }) },
    { schemas, signal },
  );
}

/** Nothing more is sent once a record could not be read, because later records of its key would overtake it. */
async function* partsOf(search: Search, stop: (reason: string) => never): AsyncGenerator<Part> {
  let positions: Position[] = [];
  let records: Replayed[] = [];
  let length = 0;
  const take = (isLast: boolean): Part => {
    const gap = searchGap(search.summary);
    if (gap !== null) stop(gap);
    const taken = { records, positions, isLast };
    [records, positions, length] = [[], [], 0];
    return taken;
  };
  for await (const lines of search.run()) {
    for (const line of lines) {
      length += line.length;
      try {
        const match = JSON.parse(line);
        records.push(replayed(match));
        positions.push({ partition: match.partition, offset: match.offset });
      } catch (cause) {
        stop(`A record cannot be sent: ${(cause as Error).message}.`);
      }
    }
    if (records.length >= PART_RECORDS || length >= PART_LENGTH) yield take(false);
  }
  yield take(true);
}

async function checkExpiry(
  client: Client,
  topic: string,
  records: readonly Replayed[],
  stop: (reason: string) => never,
): Promise<void> {
  const entries = (await describeConfigs(client, "topic", [topic])).get(topic) ?? [];
  const configs = Object.fromEntries(entries.map(({ name, value }) => [name, value]));
  const expiring = expiringCount(records, configs, client.ports.clock.nowMs());
  if (expiring === 0) return;
  stop(
    `The retention of ${topic} would delete ${counted(expiring, "record")} within an hour. Leave out ` +
      "--keep-timestamps, or add --force.",
  );
}

async function targetOf(
  client: Client,
  options: Options,
  signal: AbortSignal,
  context: ToolContext,
): Promise<ReplayTarget> {
  const name = options.to;
  let opened: Promise<RegistryClient | null> | undefined;
  const registry = (): Promise<RegistryClient | null> => {
    opened ??= registryOf(options, context, async () => client, true);
    return opened;
  };
  const { partitions } = await requireTopic(client, name);
  const producer = await acknowledgedProducer(client, name, context);
  const bytes = (base64: string | null): Buffer | null => (base64 === null ? null : Buffer.from(base64, "base64"));
  const send = ({ key, value, headers, partition, timestamp }: OutgoingRecord): Promise<Error | null> =>
    new Promise((resolve) => {
      const record = {
        timestamp: timestamp ?? client.ports.clock.nowMs(),
        key: bytes(key),
        value: bytes(value),
        headers: headers.map((header) => ({ key: header.key, value: bytes(header.value) })),
      };
      producer.send(name, record, resolve, partition);
    });
  return {
    name,
    partitions: partitions.length,
    signal,
    setStatus: (text) => context.progress(text === "" ? null : text),
    async search(query, until, onRecord) {
      try {
        const search = await searchTopic(
          context,
          client,
          name,
          { ...query, isolation: "read_committed" },
          { signal: until },
        );
        for await (const lines of search.run()) for (const line of lines) onRecord(JSON.parse(line));
        return search.summary.stopped === "end";
      } catch (failure) {
        if (failure instanceof KafkaError && failure.error === "TOPIC_AUTHORIZATION_FAILED") return false;
        throw failure;
      }
    },
    async cleanupPolicy() {
      try {
        const entries = (await describeConfigs(client, "topic", [name])).get(name) ?? [];
        return entries.find((entry) => entry.name === "cleanup.policy")?.value ?? null;
      } catch (failure) {
        if (failure instanceof KafkaError && failure.error === "TOPIC_AUTHORIZATION_FAILED") return null;
        throw failure;
      }
    },
    async recordAt(topic, partition, offset) {
      if (partition >= ((await findTopic(client, topic))?.partitions.length ?? 0)) return null;
      const query = { partition, offset, limit: 1, format: "base64", isolation: "read_uncommitted" } as const;
      const search = await searchTopic(context, client, topic, query, { signal });
      const [line = "{}"] = (await Array.fromAsync(search.run())).flat();
      const found = JSON.parse(line);
      if (found.offset === offset) return replayed(found);
      const gap = searchGap(search.summary);
      if (gap !== null) throw new Error(gap);
      return null;
    },
    registry,
    async checkDecoded(fields) {
      const { firstMismatch } = await import("../../../services/replay/decoded-check.ts");
      const mismatch = await firstMismatch(fields, { find: async (key) => (await registry())?.find(key) ?? null });
      return { mismatch, skipped: 0 };
    },
    async produce(records) {
      const failures = await Promise.all(records.map(send));
      // A record that has timed out may be stored all the same.
      const unknown = failures.find((each) => each !== null && !(each instanceof KafkaError && !isRetriable(each)));
      if (unknown) throw unknown;
      return failures.map((each) => each?.message ?? null);
    },
  };
}
