/** The payloads of a JSON Schema. Decoding does not validate: a record that violates its schema stays readable. */
import { Decimal } from "../../numbers/decimal-number.ts";
import type { JsonSchema } from "../json-schema/types.ts";
import { utf8Text } from "./binary-input.ts";
import { codecOutput as output } from "./byte-output.ts";
import { decimalOf, exactText } from "./decimal.ts";
import { plainJsonWriter } from "./json-output.ts";
import type { JsonSchemaValidator } from "./json-schema-validator.ts";
import { exactNumber, type JsonValue, jsonText, type LongNumber, parseJson } from "./json-value.ts";
import { checkSize, JSON_DEPTH_MAX, PAYLOAD_BYTES_MAX } from "./limits.ts";
import type { JsonStyle, PayloadCodec, ValueStyle } from "./payload-codec.ts";
import { UnusableSchemaError } from "./payload-error.ts";

export class JsonCodec implements PayloadCodec {
  readonly name: string | null;
  readonly messageIndexes = null;
  readonly #schema: JsonSchema;
  readonly #writePlain = plainJsonWriter();
  #validator: JsonSchemaValidator | UnusableSchemaError | null = null;

  constructor(schema: JsonSchema) {
    this.name = schema.name;
    this.#schema = schema;
  }

  /** @throws UnusableSchemaError too */
  validate(bytes: Uint8Array, start: number, end: number): void {
    checkSize(end - start);
    this.#compiled().check(utf8Text(bytes, start, end), end - start);
  }

  decode(bytes: Uint8Array, start: number, end: number, style: ValueStyle): JsonValue {
    checkSize(end - start);
    return parseJson(utf8Text(bytes, start, end), style === "typed" ? typedNumber : exactNumber);
  }

  /** @throws UnusableSchemaError too */
  encode(value: unknown, _style?: JsonStyle, prefix?: Uint8Array): Buffer {
    const validator = this.#compiled();
    const start = prefix?.length ?? 0;
    output.begin();
    if (prefix !== undefined) output.raw(prefix);
    const isPlain = this.#writePlain(value, JSON_DEPTH_MAX);
    if (!isPlain) {
      output.length = start;
      output.text(jsonText(value, PAYLOAD_BYTES_MAX));
    }
    const bytes = output.take();
    // Plain JSON is validated as it is, and any other value as what its text parses to.
    if (isPlain) validator.checkValue(value as JsonValue, bytes.length - start);
    else this.validate(bytes, start, bytes.length);
    return bytes;
  }

  #compiled(): JsonSchemaValidator {
    if (this.#validator === null) {
      const { JsonSchemaValidator }: typeof import("./json-schema-validator.ts") = require("./json-schema-validator");
      try {
        this.#validator = new JsonSchemaValidator(this.#schema);
      } catch (cause) {
        if (!(cause instanceof UnusableSchemaError)) throw cause;
        this.#validator = cause;
      }
    }
    if (this.#validator instanceof UnusableSchemaError) throw this.#validator;
    return this.#validator;
  }
}

/** A double stays a number, however another language has printed it, as in `0.10000000000000001` or `1.0E+100`. */
const typedNumber: LongNumber = (token) => {
  const exact = exactNumber(token);
  if (typeof exact !== "object") return exact;
  const [number, digits] = [Number(token), exactText(token)];
  const isDouble =
    decimalOf(token) !== null && [number, number.toPrecision(17)].some((each) => exactText(each) === digits);
  return isDouble ? number : new Decimal(token);
};
