/** Prints the records of `odradek consume`, with search's decoder. */
import { isUtf8 } from "node:buffer";
import { printable } from "../../../../base/printable.ts";
import type { RecordCursor } from "../../../../protocol/records/cursor.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { JsonSink } from "../../../common/json/sink.ts";
import { schemaKeyAt } from "../../../common/schemas/codec/framing.ts";
import { Decoder } from "../../../services/search/decode/decoder.ts";
import { type SchemaDecoders, SchemaPending } from "../../../services/search/decode/schemas.ts";
import { RecordSkipped } from "../../../services/search/limits.ts";
import { RecordLines, spansOf } from "../../../services/search/record-line.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import type { TopicSchemas } from "../common/topic-registry.ts";

export interface PrintFormat {
  readonly json: boolean;
  /** Undefined prints no keys. */
  readonly keySeparator: string | undefined;
}

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
/** What `printable` escapes, other than tabs. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: several times as fast as the class \p{Cc}
const CONTROL_CHARACTER = /[\0-\x08\x0b-\x1f\x7f-\x9f]/;

export class RecordPrinter {
  readonly #context: ToolContext;
  readonly #format: PrintFormat;
  readonly #schemas: SchemaDecoders | null;
  /** Only for lines of JSON, which carry their schemas. */
  readonly #exported: TopicSchemas | null;
  readonly #decoder: Decoder;
  readonly #lines: RecordLines;
  readonly #isTerminal: boolean;
  readonly #keySeparator: Uint8Array | null;
  readonly #sink = new JsonSink();

  /** Without `schemas`, records are printed as they are stored. */
  constructor(context: ToolContext, topic: string, schemas: TopicSchemas | null, format: PrintFormat) {
    this.#context = context;
    this.#format = format;
    this.#schemas = schemas && withoutSkipping(schemas);
    this.#exported = format.json ? schemas : null;
    this.#decoder = new Decoder(topic, {}, this.#schemas);
    this.#lines = new RecordLines({ topic });
    this.#isTerminal = context.io.isTerminal.stdout;
    this.#keySeparator = format.keySeparator === undefined ? null : Buffer.from(format.keySeparator);
  }

  /** Resolves once they are written. A record is printed whole or not at all. @throws CommandFailed, OutputClosed */
  async print(records: readonly ConsumerRecord[]): Promise<void> {
    try {
      for (let index = 0; index < records.length;) {
        const { end, waiting } = this.#addFrom(records, index);
        index = end;
        if (waiting !== null) await waiting;
      }
    } finally {
      this.#context.io.write(this.#sink.take());
      await this.#context.io.flush();
    }
  }

  /** Adds a record that a pipe gets as it is stored, for the next `print`. Returns false for any other. */
  tryAddStored({ bytes, keyAt, keyLength, valueAt, valueLength, headersCount }: RecordCursor): boolean {
    const separator = this.#keySeparator;
    if (this.#format.json || this.#isTerminal || valueLength < 0 || (separator !== null && keyLength < 0)) return false;
    if (this.#schemas !== null) {
      // A header can name a schema too.
      if (headersCount > 0 || schemaKeyAt(bytes, valueAt, valueAt + valueLength) !== null) return false;
      if (separator !== null && schemaKeyAt(bytes, keyAt, keyAt + keyLength) !== null) return false;
    }
    if (separator !== null) {
      this.#sink.span(bytes, keyAt, keyLength);
      this.#sink.bytes(separator);
    }
    this.#sink.span(bytes, valueAt, valueLength);
    this.#sink.byte(NEWLINE);
    return true;
  }

  /** Adds records until one has to wait for a schema. The next one to add is at `end`. */
  #addFrom(records: readonly ConsumerRecord[], start: number): { end: number; waiting: Promise<void> | null } {
    const sink = this.#sink;
    let index = start;
    let wholeLength = sink.length;
    try {
      for (; index < records.length; index++) {
        const record = records[index] as ConsumerRecord;
        const waiting = this.#format.json ? this.#addJson(record) : this.#addPlain(record);
        if (waiting !== null) return { end: index + 1, waiting };
        sink.byte(NEWLINE);
        wholeLength = sink.length;
      }
    } catch (cause) {
      sink.length = wholeLength;
      if (!(cause instanceof SchemaPending)) throw cause;
      return { end: index, waiting: cause.loaded };
    }
    return { end: index, waiting: null };
  }

  /** Null unless it has to wait for the text of a schema. */
  #addJson(record: ConsumerRecord): Promise<void> | null {
    const annotations = this.#schemas === null ? null : this.#decoder.annotate(record);
    const spans = spansOf(record);
    if (this.#exported?.hasNew()) return this.#addWithSchemas(this.#exported, this.#lines.text(spans, annotations));
    if (this.#isTerminal) this.#text(this.#lines.text(spans, annotations));
    else this.#lines.write(this.#sink, spans, annotations);
    return null;
  }

  #addPlain(record: ConsumerRecord): null {
    if (this.#keySeparator !== null) {
      this.#part(record, record.key, "key");
      this.#sink.bytes(this.#keySeparator);
    }
    this.#part(record, record.value, "value");
    return null;
  }

  async #addWithSchemas(schemas: TopicSchemas, line: string): Promise<void> {
    this.#text(await schemas.withSchemas(line));
    this.#sink.byte(NEWLINE);
  }

  /** A pipe gets the stored bytes unless they have a schema. Only a terminal gets a guess of their format. */
  #part(record: ConsumerRecord, bytes: Uint8Array | null, part: "key" | "value"): void {
    const decoded = bytes === null ? "null" : this.#schemas?.decode(record, part)?.text;
    if (decoded !== undefined) this.#text(decoded);
    else if (!this.#isTerminal || this.#isSafeText(record, bytes as Uint8Array, part))
      this.#sink.bytes(bytes as Uint8Array);
    else this.#text(this.#decoder[part](record)?.text ?? asText(bytes));
  }

  /** A carriage return is plain text, but a terminal acts on it. */
  #isSafeText(record: ConsumerRecord, bytes: Uint8Array, part: "key" | "value"): boolean {
    return this.#decoder.isPlain(record, bytes, part) && !bytes.includes(CARRIAGE_RETURN);
  }

  #text(text: string): void {
    const needsEscapes = this.#isTerminal && CONTROL_CHARACTER.test(text);
    this.#sink.text(needsEscapes ? text.split("\t").map(printable).join("\t") : text);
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
        throw new CommandFailed(
          `Cannot decode ${where}: ${cause.message}. --raw prints the stored bytes. An import cannot check their schema ids.`,
          { cause },
        );
      }
    },
  };
}
