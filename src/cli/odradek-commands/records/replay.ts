/** `odradek replay`: produces the records of a topic or a file again, with the code of the console's Send to topic. */
import { printable } from "../../../../base/printable.ts";
import { counted } from "../../../../base/text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { NewRecord, RecordHeader } from "../../../../protocol/records/builder.ts";
import { describeConfigs } from "../../../client/admin/configs.ts";
import { partitionsOf } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { decodeText } from "../../../common/files/encoding.ts";
import type { RegistryClient } from "../../../common/schemas/codec/registry-client.ts";
import {
  bytesOf,
  type Content,
  parseRecordFile,
  type Replayed,
  requireUnmasked,
} from "../../../services/replay/record-file.ts";
import {
  expiringCount,
  expiryMs,
  newTally,
  ReplayCancelled,
  type ReplayTally,
  replay,
  tallyText,
  withStoredCount,
} from "../../../services/replay/replay.ts";
import type { OutgoingRecord } from "../../../services/replay/target.ts";
import { CURSOR_PATTERN, offsetsOf, rewound } from "../../../services/search/cursor.ts";
import type { TopicConfigs } from "../../../services/search/key-deletion.ts";
import type { CopiedRecord } from "../../../services/search/match-formats.ts";
import type { Search } from "../../../services/search/search.ts";
import type { SearchSummary } from "../../../services/search/types.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, jsonOption, type OptionValues, ToolError, tool } from "../../frame/tool.ts";
import { onInterrupt } from "../../kafka-scripts/console-io/common.ts";
import { acknowledgedProducer } from "../common/acknowledged-producer.ts";
import { openTransactionWarner } from "../common/open-transactions.ts";
import { filterOptions, filterQuery } from "../common/search-filters.ts";
import { registryOf, registryOptions, schemasOf } from "../common/topic-registry.ts";
import { filterWarning, findTopic, hasOtherId, requireTopic, searchBytes, searchGap } from "../common/topic-search.ts";
import { type BulkCopy, copyInBulk } from "./bulk-copy.ts";
import { Deliveries } from "./deliveries.ts";

/** A larger replay is read and sent in parts of this size. */
const PART_RECORDS = 100_000;
const PART_LENGTH = 64 << 20;
/** The records that are sent together then take one request. */
const BATCH_BYTES = 256 << 10;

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
  "keep-schema-ids": { needs: ["file"], help: "Send the bytes as they are. Check and register no schemas." },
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
    const client = await context.connect(options, {
      defaults: Object.entries({ "client.id": "odradek-replay", "batch.size": String(BATCH_BYTES) }),
    });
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
    const chosen = replayOptions(options);
    const tally = newTally();
    const stop = (reason: string): never => {
      throw new CommandFailed(`${reason} ${isDryRun ? "Nothing was sent" : `Sent ${tallyText(tally, to)}`}.`);
    };
    const readFailure = (cause: unknown): unknown =>
      isDryRun || tally.stored === 0 ? cause : failureOf(withStoredCount(cause, tally), false);
    if (search !== null) await beginInBulk(client, options, search, { target, options: chosen }, tally);
    let unsent: readonly Position[] = [];
    for await (const part of search === null ? [file as Part] : partsOf(search, stop, readFailure)) {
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
        if (!(cause instanceof ReplayCancelled)) throw failureOf(cause as Error, file !== null);
        unsent = positions.slice(tally.stored - storedBefore);
        break;
      }
    }
    if (!isDryRun && tally.stored > 0) await requireSameTarget(client, target, tally);
    const summary = search?.summary;
    if (summary !== undefined) warnOfUnsent(summary, context);
    const interrupted = signalExitCode() !== null;
    if (source !== null && summary?.stopped === "end" && !interrupted) {
      const endOf = offsetsOf(summary.cursor, source.name, source.topicId);
      warnOfTransactions(({ partition }) => endOf(partition));
    }
    const { stored: records, leftOut, unsearchedKeys, subjects, unchecked } = tally;
    const cursor = isDryRun || search === null ? undefined : rewound(search.cursor, unsent);
    if (options.json) {
      const counts = { records, leftOut, withoutFilterResult: summary?.failed?.records ?? 0, unsearchedKeys };
      const deletedRecords = summary?.deletedRecords;
      const schemas = { ...(subjects.length > 0 && { subjects }), ...(unchecked.length > 0 && { unchecked }) };
      context.printJson({ to, ...counts, deletedRecords, ...schemas, dryRun: isDryRun, interrupted, cursor });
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

const replayOptions = (options: Options): BulkCopy["options"] => ({
  keepsPartitions: options["keep-partitions"],
  keepsTimestamps: options["keep-timestamps"],
  includesUncommitted: false,
  keepsSchemaIds: options["keep-schema-ids"],
  isFromFile: options.file !== undefined,
  isDryRun: options["dry-run"],
  keyMemory: { newest: null },
});

/** A replay of one part is left to `replay`, which checks all of it before it sends any. */
async function beginInBulk(
  client: Client,
  { topic, to, force, "dry-run": isDryRun }: Options,
  search: Search<CopiedRecord>,
  copy: Pick<BulkCopy, "target" | "options">,
  tally: ReplayTally,
): Promise<void> {
  const skim = search.progress.totalOffsets > PART_RECORDS && !isDryRun && topic !== to ? search.skim() : null;
  if (skim === null) return;
  const { clock } = client.ports;
  const checksExpiry = copy.options.keepsTimestamps && !force;
  const oldestMs = checksExpiry ? expiryMs(await configsOf(client, to), clock.nowMs()) : -Infinity;
  await copyInBulk({ ...copy, skim, clock, expiryMs: oldestMs }, tally).catch((cause: Error) => {
    throw failureOf(cause, false);
  });
}

/** The producer goes on with a new topic of the same name. Without an answer, the acknowledgements stand. */
async function requireSameTarget(client: Client, { name, topicId }: Target, { stored }: ReplayTally): Promise<void> {
  if (!(await hasOtherId(client, name, topicId).catch(() => false))) return;
  throw new CommandFailed(
    `Topic ${name} was deleted and created again during the replay. Of the ${counted(stored, "record")} sent, it ` +
      "has only those that were sent after that.",
  );
}

function warnOfUnsent(summary: SearchSummary, context: ToolContext): void {
  const unanswered = filterWarning(summary);
  if (unanswered !== null) context.warn(printable(`${unanswered} Such records are not sent.`));
  if (summary.deletedRecords === undefined) return;
  const lost = counted(summary.deletedRecords, "record");
  context.warn(`Retention or a purge has deleted up to ${lost} of the source that the replay had not read yet.`);
}

function failureOf(cause: Error, isFromFile: boolean): CommandFailed {
  const isOfRegistry = isFromFile && "isRegistryOutage" in cause;
  const remedy = isOfRegistry ? " To send the bytes with the file's schema ids, add --keep-schema-ids." : "";
  return new CommandFailed(cause.message + remedy, { cause });
}

type Target = BulkCopy["target"] & { readonly topicId: string };

interface Position {
  readonly partition: number;
  readonly offset: number;
}

interface Part {
  readonly records: readonly Replayed<Content>[];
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
): Promise<Search<CopiedRecord>> {
  const { topic = "", after: cursor, filter, key, text, regex } = options;
  if (cursor !== undefined && !new RegExp(CURSOR_PATTERN).test(cursor)) {
    throw new ToolError("--after takes the cursor that an earlier replay has printed.");
  }
  const query = { ...filterQuery(options, context), isolation: "read_committed" } as const;
  const decodes = (filter ?? key ?? text ?? regex) !== undefined;
  const schemas = decodes ? await schemasOf(options, context, async () => client) : null;
  return searchBytes(
    context,
    client,
    topic,
    { ...query, ...(cursor !== undefined && { cursor }) },
    { schemas, signal },
  );
}

/** Nothing more is sent once a record could not be read, because later records of its key would overtake it. */
async function* partsOf(
  search: Search<CopiedRecord>,
  stop: (reason: string) => never,
  readFailure: (cause: unknown) => unknown,
): AsyncGenerator<Part> {
  let records: CopiedRecord[] = [];
  let length = 0;
  const take = (isLast: boolean): Part => {
    const gap = searchGap(search.summary);
    if (gap !== null) stop(gap);
    const taken = { records, positions: records, isLast };
    [records, length] = [[], 0];
    return taken;
  };
  const add = (record: CopiedRecord): void => {
    for (const header of record.headers) requireUnmasked(header);
    length += record.length;
    records.push(record);
  };
  const rounds = search.run();
  const next = (): Promise<IteratorResult<CopiedRecord[]>> =>
    rounds.next().catch((cause: unknown) => Promise.reject(readFailure(cause)));
  for (let round = await next(); !round.done; round = await next()) {
    try {
      round.value.forEach(add);
    } catch (cause) {
      stop(`A record cannot be sent: ${(cause as Error).message}.`);
    }
    if (records.length >= PART_RECORDS || length >= PART_LENGTH) yield take(false);
  }
  yield take(true);
}

async function configsOf(client: Client, topic: string): Promise<TopicConfigs> {
  const entries = (await describeConfigs(client, "topic", [topic])).get(topic) ?? [];
  return Object.fromEntries(entries.map(({ name, value }) => [name, value]));
}

async function checkExpiry(
  client: Client,
  topic: string,
  records: readonly Replayed<Content>[],
  stop: (reason: string) => never,
): Promise<void> {
  const expiring = expiringCount(records, await configsOf(client, topic), client.ports.clock.nowMs());
  if (expiring === 0) return;
  stop(
    `The retention of ${topic} would delete ${counted(expiring, "record")} within an hour. Leave out ` +
      "--keep-timestamps, or add --force.",
  );
}

async function targetOf(client: Client, options: Options, signal: AbortSignal, context: ToolContext): Promise<Target> {
  const name = options.to;
  let opened: Promise<RegistryClient | null> | undefined;
  const registry = (): Promise<RegistryClient | null> => {
    opened ??= registryOf(options, context, async () => client, true);
    return opened;
  };
  const { partitions, topicId } = await requireTopic(client, name);
  const deliveries = new Deliveries(await acknowledgedProducer(client, name, context), name);
  return {
    deliveries,
    name,
    topicId,
    partitions: partitions.length,
    signal,
    setStatus: (text) => context.progress(text === "" ? null : text),
    async search(query, until, onRecord) {
      try {
        const search = await searchBytes(
          context,
          client,
          name,
          { ...query, isolation: "read_committed" },
          { signal: until },
        );
        const report = ({ key, partition }: CopiedRecord): void => onRecord({ key: key?.toBase64(), partition });
        for await (const found of search.run()) found.forEach(report);
        return search.summary.stopped === "end";
      } catch (failure) {
        if (failure instanceof KafkaError && failure.error === "TOPIC_AUTHORIZATION_FAILED") return false;
        throw failure;
      }
    },
    async cleanupPolicy() {
      try {
        return (await configsOf(client, name))["cleanup.policy"] ?? null;
      } catch (failure) {
        if (failure instanceof KafkaError && failure.error === "TOPIC_AUTHORIZATION_FAILED") return null;
        throw failure;
      }
    },
    async recordAt(topic, partition, offset) {
      if (partition >= ((await findTopic(client, topic))?.partitions.length ?? 0)) return null;
      const query = { partition, offset, limit: 1, isolation: "read_uncommitted" } as const;
      const search = await searchBytes(context, client, topic, query, { signal });
      const [found] = (await Array.fromAsync(search.run())).flat();
      if (found?.offset === offset) {
        found.headers.forEach(requireUnmasked);
        return found;
      }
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
    produce(records) {
      const nowMs = client.ports.clock.nowMs();
      for (const record of records) deliveries.send(newRecord(record, nowMs), record.partition);
      return deliveries.results();
    },
  };
}

const NO_HEADERS: readonly RecordHeader[] = [];

const bytesOrNull = (content: Content | null): Uint8Array | null => (content === null ? null : bytesOf(content));

function newRecord({ key, value, headers, timestamp }: OutgoingRecord<Content>, nowMs: number): NewRecord {
  return {
    timestamp: timestamp ?? nowMs,
    key: bytesOrNull(key),
    value: bytesOrNull(value),
    headers:
      headers.length === 0 ? NO_HEADERS : headers.map((each) => ({ key: each.key, value: bytesOrNull(each.value) })),
  };
}
