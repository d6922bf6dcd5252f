/** Encodes the JSON keys and values of lines with a schema of the registry, as Confluent's message readers do. */
import { decodeText } from "../../../common/files/encoding.ts";
import { utf8Text } from "../../../common/schemas/codec/binary-input.ts";
import { FIRST_MESSAGE, type RecordPart } from "../../../common/schemas/codec/framing.ts";
import { parseJsonInput } from "../../../common/schemas/codec/json-value.ts";
import { explain, PayloadError, UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import { chosenSchema, RecordEncoder } from "../../../common/schemas/codec/record-encoder.ts";
import type { NewSchema, RegistryClient } from "../../../common/schemas/codec/registry-client.ts";
import { codecOf } from "../../../common/schemas/codec/schema-codec.ts";
import type { RegisteredSchema } from "../../../common/schemas/codec/schema-source.ts";
import { strategyOf, subjectOf } from "../../../common/schemas/codec/subject-names.ts";
import type { SchemaType } from "../../../common/schemas/schema.ts";
import type { ToolContext } from "../../frame/context.ts";
import { asCommandFailure, registryClientOf } from "../../frame/schema-registry-client.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { isTrue } from "../formatters/default-formatter.ts";
import type { LineParser, SkippingParser } from "./line-parser.ts";

const SPACE = 0x20;

type Properties = ReadonlyMap<string, string>;

/** `type` is that of Confluent's reader class. Without one the JSON is plain, and a key is text unless it has a schema. */
export function schemaLineParser(
  parse: LineParser,
  properties: Properties,
  type: SchemaType | undefined,
  context: ToolContext,
): Promise<SkippingParser> {
  return encodingParser(parse, properties, context, (registry, part) =>
    new SchemaFinder(registry, properties, part, context).encoder(type),
  );
}

/** Encodes keys and values with the topic's latest schemas, and leaves them as they are where it has none. */
export function topicSchemaParser(
  parse: LineParser,
  properties: Properties,
  context: ToolContext,
): Promise<SkippingParser> {
  return encodingParser(parse, properties, context, async (registry, part) => {
    const schema = await registry.version(`${properties.get("topic")}-${part}`, "latest");
    const message = properties.get(`${part}.schema.full.name`);
    if (schema === null && message !== undefined) throw new UnusableSchemaError("the topic has no schema for them");
    return schema && new RecordEncoder(schema, "plain", message);
  });
}

async function encodingParser(
  parse: LineParser,
  properties: Properties,
  context: ToolContext,
  find: (registry: RegistryClient, part: RecordPart) => Promise<RecordEncoder | null>,
): Promise<SkippingParser> {
  const registry = await registryClientOf(properties, context);
  const encoderOf = (part: RecordPart): Promise<RecordEncoder | null> =>
    find(registry, part).catch((cause: unknown) => {
      if (!(cause instanceof UnusableSchemaError || cause instanceof PayloadError)) asCommandFailure(cause);
      throw new CommandFailed(`Cannot encode the ${part}s: ${(cause as Error).message}.`, { cause });
    });
  const keyEncoder = isTrue(properties.get("parse.key")) ? await encoderOf("key") : null;
  const valueEncoder = await encoderOf("value");
  if (keyEncoder === null && valueEncoder === null) return parse;
  const skipsEmpty = valueEncoder !== null && properties.get("null.marker") !== "";
  return (line, lineNumber, timestamp) => {
    if (skipsEmpty && line.every((byte) => byte <= SPACE)) return null;
    const record = parse(line, lineNumber, timestamp);
    const encoded = (part: RecordPart, encoder: RecordEncoder | null): Uint8Array | null => {
      const bytes = record[part] ?? null;
      if (bytes === null || encoder === null) return bytes;
      try {
        return encoder.encode(parseJsonInput(utf8Text(bytes, 0, bytes.length)));
      } catch (cause) {
        throw new ToolError(`The ${part} on line ${lineNumber} ${explain(cause, `schema id ${encoder.schemaId}`)}`);
      }
    };
    return { ...record, key: encoded("key", keyEncoder), value: encoded("value", valueEncoder) };
  };
}

class SchemaFinder {
  readonly #registry: RegistryClient;
  readonly #properties: Properties;
  readonly #part: RecordPart;
  readonly #context: ToolContext;

  constructor(registry: RegistryClient, properties: Properties, part: RecordPart, context: ToolContext) {
    this.#registry = registry;
    this.#properties = properties;
    this.#part = part;
    this.#context = context;
  }

  /** Null for a key or value that is sent as text. */
  async encoder(type: SchemaType | undefined): Promise<RecordEncoder | null> {
    const serializer = this.#own("serializer");
    if (serializer !== undefined) {
      if (/^(org\.apache\.kafka\.common\.serialization\.)?StringSerializer$/.test(serializer)) return null;
      throw new ToolError(
        `${this.#part}.serializer takes only org.apache.kafka.common.serialization.StringSerializer.`,
      );
    }
    const schema = await this.#schema(type);
    if (schema === null) return null;
    if (type !== undefined && schema.schemaType !== type) {
      throw new UnusableSchemaError(`schema id ${schema.id} has the type ${schema.schemaType}, not ${type}`);
    }
    return new RecordEncoder(schema, type === undefined ? "plain" : "standard", this.#own("schema.full.name"));
  }

  #own(name: string): string | undefined {
    return this.#properties.get(`${this.#part}.${name}`);
  }

  async #schema(type: SchemaType | undefined): Promise<RegisteredSchema | null> {
    const [id, file] = [this.#own("schema.id"), this.#own("schema.file")];
    if (id !== undefined) {
      if (!/^\d{1,10}$/.test(id)) throw new ToolError(`${this.#part}.schema.id must be a number, not '${id}'.`);
      return chosenSchema(this.#registry, { id: Number(id) });
    }
    const text = file === undefined ? this.#own("schema") : this.#context.parseFile(file, decodeText);
    if (text !== undefined)
      return this.#given({ schemaType: type ?? "AVRO", schema: text, references: this.#references() });
    const subject = this.#subject(null);
    if (this.#part === "key" && type === undefined) return this.#registry.version(subject, "latest");
    return chosenSchema(this.#registry, { subject });
  }

  async #given(given: NewSchema): Promise<RegisteredSchema> {
    const registry = this.#registry;
    const flag = (name: string, fallback: string): boolean => isTrue(this.#properties.get(name) ?? fallback);
    const schema = await registry.withReferences(given);
    const [codec, message] = [codecOf(schema), this.#own("schema.full.name")];
    const subject = this.#subject((message === undefined ? codec.at(FIRST_MESSAGE) : codec.named(message)).name);
    const normalizes = flag("normalize.schemas", "false");
    if (flag("auto.register", this.#properties.get("auto.register.schemas") ?? "true")) {
      return { ...schema, id: await registry.register(subject, given, normalizes) };
    }
    if (flag("use.latest.version", "false")) return chosenSchema(registry, { subject });
    const id = await registry.idOf(subject, given, normalizes);
    if (id === null) throw new UnusableSchemaError(`the subject '${subject}' does not have this schema`);
    return { ...schema, id };
  }

  #subject(recordName: string | null): string {
    const name = this.#own("subject.name.strategy") ?? "TopicNameStrategy";
    const strategy = strategyOf(name);
    if (strategy === null) throw new ToolError(`The subject name strategy ${name} is not one of Confluent's three.`);
    const subject = subjectOf(strategy, this.#properties.get("topic") as string, this.#part, recordName);
    if (subject !== null) return subject;
    throw new ToolError(`${strategy} needs a ${this.#part}.schema that has a name, or ${this.#part}.schema.id.`);
  }

  #references(): NewSchema["references"] {
    try {
      const references: unknown = JSON.parse(this.#own("refs") ?? "[]");
      if (Array.isArray(references) && references.every((each) => typeof each.subject === "string")) return references;
    } catch {
      // Reported below.
    }
    throw new ToolError(`${this.#part}.refs must be a JSON list of objects with a name, a subject and a version.`);
  }
}
