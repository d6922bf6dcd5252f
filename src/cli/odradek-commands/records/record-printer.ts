/** Prints the records of `odradek consume`, with search's decoder. */
import { isUtf8 } from "node:buffer";
import { printable } from "../../../../base/printable.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { Decoder } from "../../../services/search/decode/decoder.ts";
import { type SchemaDecoders, SchemaPending } from "../../../services/search/decode/schemas.ts";
import { RecordSkipped } from "../../../services/search/limits.ts";
import { recordLine } from "../../../services/search/record-line.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { ByteSink } from "../../kafka-scripts/formatters/byte-sink.ts";
import type { TopicSchemas } from "../common/topic-registry.ts";

export interface PrintFormat {
  readonly json: boolean;
  /** Undefined prints no keys. */
  readonly keySeparator: string | undefined;
}

const NEWLINE = Buffer.from("\n");

export class RecordPrinter {
  readonly #context: ToolContext;
  readonly #format: PrintFormat;
  readonly #schemas: SchemaDecoders | null;
  /** Only for lines of JSON, which carry their schemas. */
  readonly #exported: TopicSchemas | null;
  readonly #decoder: Decoder;
  readonly #sink = new ByteSink();

  /** Without `schemas`, records are printed as they are stored. */
  constructor(context: ToolContext, topic: string, schemas: TopicSchemas | null, format: PrintFormat) {
    this.#context = context;
    this.#format = format;
    this.#schemas = schemas && withoutSkipping(schemas);
    this.#exported = format.json ? schemas : null;
    this.#decoder = new Decoder(topic, {}, this.#schemas);
  }

  /** Resolves once they are written. A record is printed whole or not at all. @throws CommandFailed, OutputClosed */
  async print(records: readonly ConsumerRecord[]): Promise<void> {
    const sink = this.#sink;
    try {
      for (let index = 0; index < records.length;) {
        const start = sink.length;
        try {
          const adding = this.#add(records[index] as ConsumerRecord);
          if (adding !== null) await adding;
          index++;
        } catch (cause) {
          sink.length = start;
          if (!(cause instanceof SchemaPending)) throw cause;
          await cause.loaded;
        }
      }
    } finally {
      this.#context.io.write(sink.take());
      await this.#context.io.flush();
    }
  }

  /** Null unless it has to wait for the text of a schema. */
  #add(record: ConsumerRecord): Promise<void> | null {
    const { json, keySeparator } = this.#format;
    const sink = this.#sink;
    if (json) {
      const line = recordLine(record, this.#schemas === null ? {} : this.#decoder.annotate(record), {});
      if (this.#exported?.hasNew()) return this.#addWithSchemas(this.#exported, line);
      this.#text(line);
    } else {
      if (keySeparator !== undefined) {
        this.#part(record, "key");
        sink.text(keySeparator);
      }
      this.#part(record, "value");
    }
    sink.bytes(NEWLINE);
    return null;
  }

  async #addWithSchemas(schemas: TopicSchemas, line: string): Promise<void> {
    this.#text(await schemas.withSchemas(line));
    this.#sink.bytes(NEWLINE);
  }

  /** A pipe gets the stored bytes unless they have a schema. Only a terminal gets a guess of their format. */
  #part(record: ConsumerRecord, part: "key" | "value"): void {
    const bytes = record[part];
    const decoded = bytes === null ? "null" : this.#schemas?.decode(record, part)?.text;
    if (decoded !== undefined) this.#text(decoded);
    else if (this.#context.io.isTerminal.stdout) this.#text(this.#decoder[part](record)?.text ?? asText(bytes));
    else this.#sink.bytes(bytes as Uint8Array);
  }

  #text(text: string): void {
    this.#sink.text(this.#context.io.isTerminal.stdout ? text.split("\t").map(printable).join("\t") : text);
  }
}

function asText(bytes: Uint8Array | null): string {
  const buffer = Buffer.from(bytes ?? []);
  return isUtf8(buffer) ? buffer.toString() : `base64:${buffer.toString("base64")}`;
}

/** Stored bytes among decoded records would go unnoticed in a pipe, so a failure to decode ends the command. */
function withoutSkipping(schemas: SchemaDecoders): SchemaDecoders {
  return {
    decode(record, part) {
      try {
        const decoded = schemas.decode(record, part);
        // The text is printed on its first use, which can fail too.
        return decoded?.text === undefined ? null : decoded;
      } catch (cause) {
        if (!(cause instanceof RecordSkipped)) throw cause;
        const where = `the ${part} at offset ${record.offset} of partition ${record.partition}`;
        throw new CommandFailed(`Cannot decode ${where}: ${cause.message}. --raw prints the stored bytes.`, { cause });
      }
    },
  };
}
