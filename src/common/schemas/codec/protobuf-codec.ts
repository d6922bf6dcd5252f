/** The payloads of a Protobuf schema: one codec for each of its messages. */
import type { ProtobufMessage, ProtobufSchema } from "../protobuf/types.ts";
import { type JsonValue, jsonText } from "./json-value.ts";
import { Budget, VALUES_MAX } from "./limits.ts";
import type { PayloadCodec, SchemaCodec } from "./payload-codec.ts";
import { PayloadError, shortened } from "./payload-error.ts";
import { ProtobufJson } from "./protobuf-json.ts";
import { ProtobufValidator } from "./protobuf-validator.ts";

export class ProtobufCodec implements SchemaCodec {
  readonly #schema: ProtobufSchema;
  readonly #validator: ProtobufValidator;
  readonly #codecs = new Map<ProtobufMessage, PayloadCodec>();
  readonly #budget = new Budget();
  #json: ProtobufJson | null = null;

  constructor(schema: ProtobufSchema) {
    this.#schema = schema;
    this.#validator = new ProtobufValidator(schema);
  }

  at(messageIndexes: readonly number[]): PayloadCodec {
    let message: ProtobufMessage | undefined;
    for (const index of messageIndexes) {
      message = (message ?? this.#schema).messages[index];
      if (message === undefined) break;
    }
    if (message === undefined) {
      throw new PayloadError(`the schema has no message at the indexes [${shortened(messageIndexes.join(", "))}]`);
    }
    return this.#codecs.get(message) ?? this.#create(message, messageIndexes);
  }

  /** With or without the package. */
  named(name: string): PayloadCodec {
    const names = [name, `${this.#schema.package}.${name}`];
    const find = (messages: readonly ProtobufMessage[]): number[] | null => {
      for (const [index, message] of messages.entries()) {
        const rest = names.includes(message.fullName) ? [] : find(message.messages);
        if (rest !== null) return [index, ...rest];
      }
      return null;
    };
    const indexes = find(this.#schema.messages);
    if (indexes === null) throw new PayloadError(`the schema has no message ${shortened(name)}`);
    return this.at(indexes);
  }

  /** Validates a payload, and checks that its values are few enough to be held in memory. @throws PayloadError */
  checkForDecoding({ name }: PayloadCodec, bytes: Uint8Array, start: number, end: number): void {
    this.#budget.start(end - start, VALUES_MAX);
    this.#validator.check(this.#schema.types.get(name as string) as ProtobufMessage, bytes, start, end, this.#budget);
  }

  #create(message: ProtobufMessage, messageIndexes: readonly number[]): PayloadCodec {
    const name = message.fullName;
    const codec: PayloadCodec = {
      name,
      messageIndexes,
      validate: (bytes, start, end) => this.#validator.check(message, bytes, start, end, null),
      decode: (bytes, start, end, style) => {
        this.checkForDecoding(codec, bytes, start, end);
        return this.#library().decode(name, bytes.subarray(start, end), style);
      },
      encode: (value: JsonValue) => {
        const bytes = this.#library().encode(name, value, jsonText(value).length);
        codec.validate(bytes, 0, bytes.length);
        return bytes;
      },
    };
    this.#codecs.set(message, codec);
    return codec;
  }

  #library(): ProtobufJson {
    this.#json ??= new ProtobufJson(this.#schema);
    return this.#json;
  }
}
