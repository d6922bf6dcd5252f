import { expect, test } from "bun:test";
import { inspect } from "node:util";
import { registered } from "../../common/schemas/codec/testing/codecs.ts";
import { copiedOriginOf, originOf, versionsKeepingType, withOrigin } from "./origins.ts";
import { SchemaVersion } from "./schema-version.ts";

const versionOf = (id, messages, message?) =>
  new SchemaVersion(id, registered("PROTOBUF", `syntax = "proto3"; ${messages}`, {}, id), message);
const [ORDER, CANCEL] = ["message Order { int32 id = 1; string item = 2; }", "message Cancel { int32 id = 1; }"];
const both = versionOf(1, ORDER + CANCEL);
const origin = { url: "a", version: both.withMessage("Cancel"), isResolved: false, declared: null };
const destination = { url: "a", version: both, namesMessage: false, followsInput: false };
const keeping = (from, to) =>
  versionsKeepingType({ ...origin, ...from }, { ...destination, ...to }).map(({ id, name }) => `${id} ${name}`);

test("an origin is no part of the value, and a copy lacks it", () => {
  const value = withOrigin({ id: 1 }, origin);
  expect([originOf(value), originOf({ ...value }), Reflect.ownKeys(value)]).toEqual([origin, undefined, ["id"]]);
  expect(value).toStrictEqual({ id: 1 });
});

test("a message is found by its name, and converted only on request", () => {
  expect(keeping({}, { version: versionOf(2, `message New {} ${CANCEL}`) })).toEqual(["2 Cancel"]);
  expect(keeping({}, { namesMessage: true })).toEqual([]);
  expect(keeping({ declared: "Order" }, { namesMessage: true })[0]).toBe("1 Cancel");
  expect(keeping({}, { version: versionOf(3, "message Refund { int32 id = 1; }") })).toEqual([]);
  expect(keeping({}, { version: versionOf(4, ORDER), followsInput: true })).toEqual(["1 Cancel"]);
  expect(() => keeping({}, { version: versionOf(4, ORDER) })).toThrow("It was read as Cancel, which schema id 4");
  expect(() => keeping({ url: "b" }, { version: versionOf(4, ORDER), followsInput: true })).toThrow("read as Cancel");
});

test("a spread keeps the origin of another message than the serde's own", () => {
  const other = { ...origin, isOtherMessage: true };
  const { id: _, ...copy } = withOrigin({ id: 1 }, other);
  expect([copiedOriginOf(copy), copiedOriginOf({ ...withOrigin({ id: 1 }, origin) })]).toEqual([other, undefined]);
});

test("a printed value shows nothing of its origin, whose URL may have a password", () => {
  const value = withOrigin({ id: 1 }, { ...origin, url: "http://user:secret@registry", isOtherMessage: true });
  expect(inspect(value) + Bun.inspect(value)).not.toContain("secret");
});

test("a time keeps its instant in a schema with another unit, or is not written", () => {
  const withUnit = (id, name, unit) => {
    const fields = [{ name: "at", type: ["null", { type: "long", logicalType: `timestamp-${unit}` }] }];
    return new SchemaVersion(id, registered("AVRO", { type: "record", name, fields }, {}, id), undefined);
  };
  const [micros, millis] = [withUnit(1, "Order", "micros"), withUnit(2, "Invoice", "millis")];
  const read = (at) => withOrigin({ at }, { ...origin, version: micros });
  expect(millis.decode(millis.encode(read(2_000n)))).toEqual({ at: 2 });
  expect(() => millis.encode(read(2_001n))).toThrow("read with schema id 1, whose times have other units");
  expect(millis.translate(micros.encode({ at: 2_001n }), micros)).toBeNull();
});
