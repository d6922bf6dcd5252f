/** Seeded schemas and values through both binary codecs. compat-tests/ takes the same ones through other libraries. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { seedsOf } from "../../../../base/testing/model.ts";
import { jsonText, parseJsonInput } from "./json-value.ts";
import { PayloadError } from "./payload-error.ts";
import { codecOf } from "./schema-codec.ts";
import { registered } from "./testing/codecs.ts";
import { randomAvro } from "./testing/random-avro.ts";
import { randomProtobuf } from "./testing/random-protobuf.ts";

const SCHEMAS_PER_SEED = 20;

/** Null if it succeeds. */
function failureOf(attempt) {
  try {
    attempt();
    return null;
  } catch (cause) {
    if (cause instanceof PayloadError) return cause.message;
    throw cause;
  }
}

function check(schemaType, { schema, typed }, random) {
  const codec = codecOf(registered(schemaType, schema)).at([0]);
  const decode = (bytes, style) => codec.decode(bytes, 0, bytes.length, style);
  const bytes = codec.encode(typed, "plain");
  codec.validate(bytes, 0, bytes.length);
  expect(decode(bytes, "typed"), schema).toStrictEqual(typed);
  for (const style of ["plain", "standard"]) {
    const again = codec.encode(parseJsonInput(jsonText(decode(bytes, style))), style);
    expect(decode(again, "typed"), schema).toStrictEqual(typed);
  }
  // Decoding rejects what validation rejects, and fails in no other way than with a PayloadError.
  for (let round = 0; round < 10 && bytes.length > 0; round++) {
    const changed = Buffer.from(bytes);
    changed[random.below(Math.min(bytes.length, 300))] ^= 1 << random.below(8);
    const invalid = failureOf(() => codec.validate(changed, 0, changed.length));
    const undecodable = failureOf(() => decode(changed, "standard"));
    failureOf(() => decode(changed, "typed"));
    // Only validation looks for an enum's value, and into an Any.
    const isKept =
      schemaType === "PROTOBUF" && (/is not a value of its enum/.test(invalid) || /protobuf\.Any/.test(schema));
    if (invalid !== null && !isKept) expect(undecodable, `${schema} ${changed.toString("hex")}`).toBe(invalid);
  }
}

for (const [schemaType, create] of Object.entries({ AVRO: randomAvro, PROTOBUF: randomProtobuf })) {
  test.each(seedsOf(5))(`${schemaType} values come back in each style, seed %d`, (seed) => {
    const random = new Prng(seed);
    for (let index = 0; index < SCHEMAS_PER_SEED; index++)
      check(schemaType, create(seed * SCHEMAS_PER_SEED + index), random);
  });
}
