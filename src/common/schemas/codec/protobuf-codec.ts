/** The payloads of a Protobuf schema: one codec for each of its messages. */
import type { DescMessage } from "@bufbuild/protobuf";
import type { ProtobufMessage, ProtobufSchema } from "../protobuf/types.ts";
import { Budget, VALUES_MAX } from "./limits.ts";
import type { PayloadCodec, SchemaCodec } from "./payload-codec.ts";
import { PayloadError, shortened } from "./payload-error.ts";
import { ProtobufDescriptors } from "./protobuf-descriptors.ts";
import { ProtobufReader } from "./protobuf-reader.ts";
import { ProtobufValidator } from "./protobuf-validator.ts";
import { ProtobufWriter } from "./protobuf-writer.ts";

interface Prepared {
  readonly descriptors: ProtobufDescriptors;
  readonly reader: ProtobufReader;
  readonly writer: ProtobufWriter;
}

export class ProtobufCodec implements SchemaCodec {
  readonly #schema: ProtobufSchema;
  readonly #validator: ProtobufValidator;
  readonly #codecs = new Map<ProtobufMessage, PayloadCodec>();
  readonly #budget = new Budget();
  #parts: Prepared | null = null;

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

  /** `fullName` is that of one of its codecs. */
  messageType(fullName: string): ProtobufMessage {
    return this.#schema.types.get(fullName) as ProtobufMessage;
  }

  /**
   * Validates a payload, and checks that its values are few enough to be held in memory. With `isLenient`, it passes
   * what a parser keeps without interpreting it. @throws PayloadError
   */
  checkForDecoding({ name }: PayloadCodec, bytes: Uint8Array, start: number, end: number, isLenient = false): void {
    this.#budget.start(end - start, VALUES_MAX);
    const message = this.#schema.types.get(name as string) as ProtobufMessage;
    this.#validator.check(message, bytes, start, end, this.#budget, isLenient);
  }

  #create(message: ProtobufMessage, messageIndexes: readonly number[]): PayloadCodec {
    const name = message.fullName;
    let type: DescMessage | undefined;
    const typeOf = (): DescMessage => (type ??= this.#prepared().descriptors.message(name) as DescMessage);
    const codec: PayloadCodec = {
      name,
      messageIndexes,
      validate: (bytes, start, end) => this.#validator.check(message, bytes, start, end, null),
      decode: (bytes, start, end, style, keepsUnknown = false) =>
        this.#prepared().reader.decode(typeOf(), bytes, start, end, style, keepsUnknown, () =>
          this.checkForDecoding(codec, bytes, start, end, true),
        ),
      encode: (value, _style, prefix, keepsUnknown = false) =>
        this.#prepared().writer.encode(typeOf(), value, prefix, keepsUnknown),
    };
    this.#codecs.set(message, codec);
    return codec;
  }

  /** Validation needs none of it. @throws UnusableSchemaError */
  #prepared(): Prepared {
    if (this.#parts !== null) return this.#parts;
    const descriptors = new ProtobufDescriptors(this.#schema);
    this.#parts = { descriptors, reader: new ProtobufReader(descriptors), writer: new ProtobufWriter(descriptors) };
    return this.#parts;
  }
}
