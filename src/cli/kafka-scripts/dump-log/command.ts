/** `kafka-dump-log`: prints segments, indexes and snapshots. It needs no broker, and changes no file. */
import { extname } from "node:path";
import { groupRecords } from "../../../../protocol/generated/records/group-records.ts";
import { shareRecords } from "../../../../protocol/generated/records/share-records.ts";
import { transactionRecords } from "../../../../protocol/generated/records/transaction-records.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type OptionSpecs, type OptionValues, tool } from "../../frame/tool.ts";
import { classDecoder, coordinatorDecoder, type Decoder, metadataDecoder } from "./decoders.ts";
import {
  type IndexDumpOptions,
  offsetIndexLines,
  producerSnapshotLines,
  timeIndexLines,
  transactionIndexLines,
} from "./index-lines.ts";
import { type LogDumpOptions, logLines } from "./log-lines.ts";
import { SegmentFile } from "./segment-file.ts";

const decoderClass = { value: "class", valueOptional: true, help: "One of Kafka's own decoders." } as const;

const specs = {
  files: {
    value: "file,...",
    required: true,
    help: "Files that end in .log, .index, .timeindex, .txnindex, .snapshot or .checkpoint.",
  },
  "deep-iteration": { help: "Print a line for each record." },
  "print-data-log": { help: "Print each record with its key and value." },
  "skip-record-metadata": { help: "Print only the key and value of a record." },
  "max-bytes": { value: "bytes", type: "int", help: "Print only the batches within this many bytes of a log." },
  "offsets-decoder": { help: "Decode the records of __consumer_offsets." },
  "transaction-log-decoder": { help: "Decode the records of __transaction_state." },
  "share-group-state-decoder": { help: "Decode the records of __share_group_state." },
  "cluster-metadata-decoder": { help: "Decode the records of the metadata log or of its snapshot." },
  "key-decoder-class": decoderClass,
  "value-decoder-class": decoderClass,
  "verify-index-only": { help: "Check an index against its log without printing its entries." },
  "index-sanity-check": { help: "Check only the size and the last entry of an index." },
  "max-message-size": { value: "bytes", type: "int", help: "No effect: a batch of any size is read." },
} as const satisfies OptionSpecs;

const FLUSH_CHARACTERS = 1 << 16;
/** For each file and kind: a compacted log has a gap after almost every record. */
const FINDINGS_MAX = 1_000;

export const command = tool({
  options: specs,
  leftOut: { "remote-log-metadata-decoder": "Use Apache Kafka's tool, which reads the same files." },
  async run(options, context) {
    const findings = new Map<string, string[]>();
    const decoder = decoderOf(options);
    const dumpOptions = {
      decoder,
      printsRecords: decoder !== null || options["deep-iteration"],
      skipsRecordMetadata: options["skip-record-metadata"],
      bytesMax: options["max-bytes"],
      checksSanityOnly: options["index-sanity-check"],
      verifiesOnly: options["verify-index-only"],
      report: (heading: string, line: string): void => {
        const lines = findings.getOrInsert(heading, []);
        if (lines.length <= FINDINGS_MAX) lines.push(lines.length < FINDINGS_MAX ? line : "  (more are not shown)");
      },
    };
    for (const path of options.files.split(",").filter((each) => each !== "")) {
      // As java.io.File prints it.
      await printLines(linesOf(path.replace(/\/{2,}/g, "/"), dumpOptions, context), context);
    }
    for (const [heading, lines] of findings) context.printError([heading, ...lines].join("\n"));
  },
});

function decoderOf(options: OptionValues<typeof specs>): Decoder | null {
  if (options["offsets-decoder"]) return coordinatorDecoder(groupRecords);
  if (options["transaction-log-decoder"]) return coordinatorDecoder(transactionRecords);
  if (options["cluster-metadata-decoder"]) return metadataDecoder;
  if (options["share-group-state-decoder"]) return coordinatorDecoder(shareRecords);
  const { "key-decoder-class": key, "value-decoder-class": value } = options;
  return options["print-data-log"] || (key ?? value) !== undefined ? classDecoder(key, value) : null;
}

function* linesOf(path: string, options: LogDumpOptions & IndexDumpOptions, context: ToolContext): Generator<string> {
  yield `Dumping ${path}`;
  const suffix = extname(path);
  if (suffix === ".log" || suffix === ".checkpoint") {
    using file = new SegmentFile(context.io.ports.disk, context.path(path));
    yield* logLines(file, options);
  } else if (suffix === ".index") yield* offsetIndexLines(path, options, context);
  else if (suffix === ".timeindex") yield* timeIndexLines(path, options, context);
  else if (suffix === ".txnindex") yield* transactionIndexLines(context.readFile(path));
  else if (suffix === ".snapshot") yield* producerSnapshotLines(path, options, context);
  else context.printError(`Ignoring unknown file ${path}`);
}

/** The lines before an error are printed too. */
async function printLines(lines: Iterable<string>, { io }: ToolContext): Promise<void> {
  let text = "";
  try {
    for (const line of lines) {
      text += `${line}\n`;
      if (text.length < FLUSH_CHARACTERS) continue;
      io.write(text);
      text = "";
      await io.flush();
    }
  } finally {
    io.write(text);
  }
}
