/** Encodes JSON as a framed key or value of one schema. */
import { FIRST_MESSAGE, prefixOf } from "./framing.ts";
import type { JsonStyle, PayloadCodec } from "./payload-codec.ts";
import { shortened, UnusableSchemaError } from "./payload-error.ts";
import { codecOf } from "./schema-codec.ts";
import type { RegisteredSchema, SchemaSource } from "./schema-source.ts";

/** Either `id`, or `subject` with an optional version. */
export interface SchemaChoice {
  readonly id?: number | undefined;
  readonly subject?: string | undefined;
  /** Default: the latest. */
  readonly version?: number | "latest" | undefined;
  /** The name of a Protobuf message. Default: the file's first. */
  readonly message?: string | undefined;
}

export class RecordEncoder {
  readonly schemaId: number;
  readonly #codec: PayloadCodec;
  readonly #prefix: Buffer;
  readonly #style: JsonStyle;

  /** @throws UnusableSchemaError, and PayloadError if it has no such message */
  constructor(schema: RegisteredSchema, style: JsonStyle = "plain", message?: string) {
    if (schema.id === null) throw new UnusableSchemaError("the schema has no id");
    const codec = codecOf(schema);
    this.schemaId = schema.id;
    this.#codec = message === undefined ? codec.at(FIRST_MESSAGE) : codec.named(message);
    this.#prefix = prefixOf(schema.id, this.#codec.messageIndexes);
    this.#style = style;
  }

  /** @throws PayloadError, UnusableSchemaError */
  encode(value: unknown, keepsUnknown = false): Buffer {
    return this.#codec.encode(value, this.#style, this.#prefix, keepsUnknown);
  }
}

/** @throws UnusableSchemaError if it is not registered */
export async function chosenSchema(source: SchemaSource, choice: SchemaChoice): Promise<RegisteredSchema> {
  const { id, subject = "", version = "latest" } = choice;
  const schema = await (id === undefined ? source.version(subject, version) : source.find(id));
  if (schema !== null) return schema;
  const ofSubject = `${version === "latest" ? "" : `version ${version} of `}subject '${shortened(subject, 300)}'`;
  throw new UnusableSchemaError(`${id === undefined ? ofSubject : `schema id ${id}`} is not registered`);
}
