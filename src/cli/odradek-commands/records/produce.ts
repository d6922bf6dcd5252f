/** `odradek produce`: sends the lines of standard input to a topic, encoded for the topic's schema. */
import { counted } from "../../../../base/text.ts";
import type { NewRecord, RecordHeader } from "../../../../protocol/records/builder.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { connectionOptions, type OptionValues, ToolError, tool } from "../../frame/tool.ts";
import { type LineParser, lineParser, type SkippingParser } from "../../kafka-scripts/console-io/line-parser.ts";
import { LineProducer } from "../../kafka-scripts/console-io/line-producer.ts";
import { registryOptions, registryProperties } from "../common/topic-registry.ts";
import { findTopic } from "../common/topic-search.ts";
import { separatorOf } from "./separator.ts";

/** A request costs far more than a record. The producer splits a batch that is too large for the topic. */
const BATCH_BYTES = 256 << 10;

const specs = {
  ...connectionOptions,
  topic: {
    value: "topic",
    required: true,
    help: "The topic, if it is not given as an argument. A missing one is created, if the cluster allows that.",
  },
  key: { value: "key", short: "k", conflicts: ["key-separator"], help: "The key of every record." },
  "key-separator": {
    value: "text",
    short: "K",
    help: "Each line is a key, this text and a value. \\t stands for a tab.",
  },
  header: { value: "name=value", short: "H", repeatable: true, help: "A header of every record." },
  partition: { value: "id", short: "p", type: "int", help: "Default: by the hash of the key, as in Java's producer." },
  tombstones: { short: "Z", help: "Send an empty value as null, which deletes its key from a compacted topic." },
  raw: {
    help: "Send every byte but the line feeds. By default the input is text, and JSON if the topic has a schema.",
  },
  message: {
    value: "name",
    conflicts: ["raw"],
    help: "The Protobuf message of the values. Default: the first of the schema.",
  },
  "key-message": { value: "name", conflicts: ["raw"], help: "The same for the keys." },
  ...registryOptions,
  json: { help: "Print the partition and offset of each stored record as a line of JSON." },
} as const;

export const command = tool({
  options: specs,
  topicOperand: true,
  async run(options, context) {
    const { topic, partition, json } = options;
    const parse = recordParser(options);
    const client = await context.connect(options, {
      defaults: Object.entries({ "client.id": "odradek-produce", "batch.size": String(BATCH_BYTES) }),
    });
    const known = await findTopic(client, topic);
    if (partition !== undefined && known?.partitions[partition] === undefined) {
      throw new ToolError(
        known === null ? `Topic ${topic} does not exist.` : `Topic ${topic} has no partition ${partition}.`,
      );
    }
    let stored = 0;
    const onStored = (partition: number, offset: number): void => {
      stored++;
      if (json) context.print(JSON.stringify({ topic, partition, offset }));
    };
    const encode = options.raw ? parse : withoutUtf16(await withSchemas(parse, client, options, context));
    const hasKeys = options["key-separator"] !== undefined;
    // An empty line has no key, and so is no record.
    const recordOf: SkippingParser = (line, number, timestamp) =>
      hasKeys && line.length === 0 ? null : encode(line, number, timestamp);
    const sending = { partition, onStored, stopsAtError: true, format: options.raw ? "raw" : "text" } as const;
    try {
      return await new LineProducer(context, client, topic, recordOf, sending).run();
    } finally {
      const where = known === null && stored > 0 ? `the new topic ${topic}` : topic;
      if (!json) context.printError(`Produced ${counted(stored, "record")} to ${where}.`);
    }
  },
});

function recordParser(options: OptionValues<typeof specs>): LineParser {
  const separator = separatorOf(options["key-separator"]);
  const parse = lineParser(
    new Map(separator === undefined ? [] : Object.entries({ "parse.key": "true", "key.separator": separator })),
  );
  const key = options.key === undefined ? null : Buffer.from(options.key);
  const headers = options.header.map(headerOf);
  if (key === null && headers.length === 0 && !options.tombstones) return parse;
  return (line, lineNumber, timestamp): NewRecord => {
    const record = parse(line, lineNumber, timestamp);
    const value = options.tombstones && record.value?.length === 0 ? null : record.value;
    return { timestamp, key: key ?? record.key, value, headers };
  };
}

/** A byte order mark, or else a NUL beside each ASCII character. */
const UTF16_START = /^(\xff\xfe|\xfe\xff|\0?([\t\r -~]\0){2,}[\t\r -~]?$)/;

function withoutUtf16(parse: SkippingParser): SkippingParser {
  return (line, lineNumber, timestamp) => {
    if (lineNumber === 1 && UTF16_START.test(line.toString("latin1", 0, 32))) {
      throw new ToolError("The input is UTF-16. Save it as UTF-8, or send its bytes with --raw.");
    }
    return parse(line, lineNumber, timestamp);
  };
}

/** kcat writes `name=value`, and rpk `name:value`. */
function headerOf(text: string): RecordHeader {
  const at = text.includes("=") ? text.indexOf("=") : text.indexOf(":");
  if (at < 1) throw new ToolError("--header takes name=value.");
  return { key: text.slice(0, at), value: Buffer.from(text.slice(at + 1)) };
}

async function withSchemas(
  parse: LineParser,
  client: Client,
  options: OptionValues<typeof specs>,
  context: ToolContext,
): Promise<SkippingParser> {
  const registry = await registryProperties(options, context, async () => client);
  const messages = Object.entries({ key: options["key-message"], value: options.message }).flatMap(([part, name]) =>
    name === undefined ? [] : [[`${part}.schema.full.name`, name] as const],
  );
  if (registry === null && messages.length > 0)
    throw new ToolError("A message needs a schema registry, and the cluster has none.");
  if (registry === null) return parse;
  const { topicSchemaParser } = await import("../../kafka-scripts/console-io/schema-reader.ts");
  const hasKeys = (options.key ?? options["key-separator"]) !== undefined;
  const properties = new Map([...registry, ...messages, ["topic", options.topic], ["parse.key", String(hasKeys)]]);
  // An empty line is a tombstone then, and no blank line to pass over.
  if (options.tombstones) properties.set("null.marker", "");
  return topicSchemaParser(parse, properties, context);
}
