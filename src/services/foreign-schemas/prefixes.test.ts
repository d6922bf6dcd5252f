import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { schemaKeyIn, withSchemaKey } from "./prefixes.ts";

test("a prefix in base64 is read as the codecs read it, and is replaced without touching the rest", () => {
  const random = new Prng(1);
  const bytesOf = (length) => Buffer.from(Array.from({ length }, () => random.below(256)));
  const prefixBytes = (key) => (typeof key === "number" ? 5 : 17);
  for (let round = 0; round < 2_000; round++) {
    const prefixed = Buffer.concat([Buffer.of(random.below(3)), bytesOf(random.below(30))]);
    const isInHeader = random.below(2) === 0;
    const recordOf = (value, other) => ({
      key: null,
      value: isInHeader ? other : value,
      headers: isInHeader ? [{ key: "__value_schema_id", value }] : [],
    });
    const record = recordOf(prefixed.toBase64(), "AAAAAAE=");
    const key = schemaKeyIn(record, "value");
    expect(key).toBe(schemaKeyOf(recordOf(prefixed, Buffer.of(0, 0, 0, 0, 1)), "value"));
    if (key === null) continue;
    const wanted = random.below(2) === 0 ? random.below(2 ** 31) : "00112233-4455-6677-8899-aabbccddeeff";
    const changed = withSchemaKey(record, "value", wanted);
    const bytes = Buffer.from(isInHeader ? changed.headers[0].value : changed.value, "base64");
    expect([schemaKeyIn(changed, "value"), changed]).toEqual([wanted, recordOf(bytes.toBase64(), "AAAAAAE=")]);
    expect(bytes.subarray(prefixBytes(wanted))).toEqual(prefixed.subarray(prefixBytes(key)));
  }
});
