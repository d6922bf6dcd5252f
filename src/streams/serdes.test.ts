import { expect, test } from "bun:test";
import { StreamsBuilder, TopologyTestDriver } from "./index.ts";
import { hooksOf, withHooks } from "./serde-hooks.ts";
import { canLoad, deserialize, loadRecord, openPair, Serdes, serialize } from "./serdes.ts";
import { WindowedSerdes } from "./windows.ts";

const text = Serdes.String();
const inTime = WindowedSerdes.timeWindowedSerdeFrom(text, 10);
const inSession = WindowedSerdes.sessionWindowedSerdeFrom(text);

test.each([
  ["text", text, "a\x7f", "617f"],
  ["the first character beyond ASCII", text, "a\x80", "61c280"],
  ["long text", text, "é".repeat(25), "c3a9".repeat(25)],
  ["a byte order mark", text, "\ufeffa", "efbbbf61"],
  ["a long", Serdes.Long(), -(2 ** 53 - 1), "ffe0000000000001"],
  ["a bigint", Serdes.BigInt(), -(2n ** 63n), "8000000000000000"],
  ["an integer", Serdes.Integer(), -2, "fffffffe"],
  ["a double", Serdes.Double(), 1.5, "3ff8000000000000"],
  ["bytes", Serdes.ByteArray(), Uint8Array.of(1, 255), "01ff"],
  ["JSON", Serdes.Json(), [{}, null], "5b7b7d2c6e756c6c5d"],
  ["a time window", inTime, { key: "k", window: { start: 1, end: 11 } }, "6b0000000000000001"],
  ["a session", inSession, { key: "", window: { start: 1, end: 2 } }, "00000000000000020000000000000001"],
])("%s is encoded as in Java, and read from the middle of a buffer", (_, serde, value, hex) => {
  expect(Buffer.from(serde.serialize(value, "t")).toString("hex")).toBe(hex);
  expect(serde.deserialize(Uint8Array.fromHex(`aa${hex}bb`).subarray(1, -1), "t")).toEqual(value);
});

test.each([
  [text, 1, "String() cannot serialize the number 1"],
  [Serdes.Long(), 2 ** 53, "Long() cannot"],
  [Serdes.BigInt(), 1, "BigInt() cannot"],
  [Serdes.BigInt(), 2n ** 63n, "does not fit into 64 bits"],
  [Serdes.Integer(), 2 ** 31, "Integer() cannot"],
  [Serdes.Integer(), 1n, "Integer() cannot serialize a value of type bigint"],
  [Serdes.Double(), "1", "Double() cannot"],
  [Serdes.ByteArray(), [1], "ByteArray() cannot"],
  [Serdes.Json(), Symbol.iterator, "Json() cannot"],
  [Serdes.Json(), Number.NaN, "JSON cannot represent NaN."],
  [Serdes.Json(), { tags: new Set([1]) }, "a Set (field tags)"],
  [Serdes.Json(), [new Map()], "a Map (field 0)"],
  [Serdes.Json(), [Promise.resolve()], "a Promise"],
  [{ serialize: () => "text" }, 1, "must return a Uint8Array"],
])("a value that would change is not written (%#)", (serde, value, message) => {
  expect(() => serialize(serde, value, "t")).toThrow(message);
});

test.each([
  [text, "ff", "not UTF-8"],
  [Serdes.Long(), "00000001", "needs 8 bytes, but got 4"],
  [Serdes.Long(), "0020000000000000", "9007199254740992 is beyond the exact range"],
  [Serdes.BigInt(), "00".repeat(9), "needs 8 bytes"],
  [Serdes.Integer(), "00".repeat(8), "needs 4 bytes"],
  [Serdes.Double(), "00".repeat(4), "needs 8 bytes"],
  [inSession, "00".repeat(15), "at least 16 bytes"],
])("bytes of another type are not read (%#)", (serde, hex, message) => {
  expect(() => serde.deserialize(Uint8Array.fromHex(hex), "t")).toThrow(message);
});

test("null never reaches a serde, JSON is validated, and bytes are copied", () => {
  expect([serialize(text, null, "t"), serialize(text, undefined, "t"), deserialize(text, null, "t")]).toEqual([
    null,
    null,
    null,
  ]);
  expect(Serdes.Json((parsed) => parsed + 1).deserialize(Buffer.from("1"), "t")).toBe(2);
  const bytes = Uint8Array.of(1);
  expect(Serdes.ByteArray().deserialize(bytes, "t").buffer).not.toBe(bytes.buffer);
});

test("a record waits for what its key or its value must load", () => {
  const loading = { ...text, load: async () => {} };
  const bytes = Uint8Array.of(1);
  const waits = (keySerde, valueSerde, key, value) => [
    canLoad({ keySerde, valueSerde }),
    loadRecord({ keySerde, valueSerde }, "t", key, value) !== undefined,
  ];
  expect(waits(text, text, bytes, bytes)).toEqual([false, false]);
  expect(waits(loading, text, bytes, null)).toEqual([true, true]);
  expect(waits(text, loading, null, bytes)).toEqual([true, true]);
  expect(waits(loading, loading, null, null)).toEqual([true, false]);
});

test("a windowed key's serde opens and loads its inner one, and all windows of a key share a partition", async () => {
  const calls = [];
  const inner = {
    ...text,
    open: (use) => Bun.sleep(0).then(() => calls.push(use)),
    load: (bytes) => void calls.push([...bytes]),
  };
  withHooks(inner, { stableKey: (key) => (key === "k" ? Uint8Array.of(9) : null) });
  const keySerde = WindowedSerdes.timeWindowedSerdeFrom(inner, 10);
  const valueSerde = { ...text, open: async (use) => void calls.push(use) };
  const use = { topic: "t", isWritten: true, isInternal: true, inputTopics: ["in"] };
  await openPair({ keySerde, valueSerde }, use, ["home"]);
  const window = { start: 1, end: 11 };
  const bytes = keySerde.serialize({ key: "k", window }, "t");
  void keySerde.load(bytes, "t");
  expect(calls).toEqual([{ ...use, isKey: true, inputTopics: ["home", "in"] }, { ...use, isKey: false }, [0x6b]]);
  expect([...keySerde.partitionKey(bytes)]).toEqual([0x6b]);
  expect(hooksOf(keySerde).stableKey({ key: "k", window }, "t").toHex()).toBe("090000000000000001");
  expect(hooksOf(keySerde).stableKey({ key: "other", window }, "t")).toBeNull();
  expect([inTime.open, inTime.load, hooksOf(inTime).stableKey]).toEqual([undefined, undefined, undefined]);
});

test("text of any length comes back as it was, also after longer text", () => {
  const serde = Serdes.String();
  for (const whole of ["\0abcdefghijklm\x7f", "abcdefghiéj", "\ufeffab"]) {
    for (let length = whole.length; length >= 0; length--) {
      const text = whole.slice(0, length);
      expect(serde.deserialize(serde.serialize(text, "t"), "t")).toBe(text);
    }
  }
  expect(() => serde.deserialize(Uint8Array.of(0x61, 0x80), "t")).toThrow("not UTF-8");
});

test.each(["", "00000000", "0100000001aa"])("the registry's serde does not take %p for a schema id", (hex) => {
  const serde = Serdes.SchemaRegistry({ url: "http://127.0.0.1:1" });
  expect(() => serde.deserialize(Uint8Array.fromHex(hex), "t")).toThrow("does not start with the byte 0");
});

test("Long() takes a schema's bigint if a number holds it exactly", () => {
  expect(Serdes.Long().deserialize(Serdes.Long().serialize(-7n))).toBe(-7);
  expect(() => Serdes.Long().serialize(2n ** 53n)).toThrow("such as Serdes.BigInt()");
});

test("a user's serde may have members with the names of the library's hooks", () => {
  const wrapper = {
    inner: text,
    actual: Serdes.Long(),
    join: (parts) => parts.join("/"),
    serialize: (key) => text.serialize(wrapper.join(key)),
    deserialize: (bytes) => text.deserialize(bytes).split("/"),
  };
  const builder = new StreamsBuilder();
  builder.stream("in", { keySerde: wrapper }).groupByKey().count({ store: "counts" });
  const driver = new TopologyTestDriver(builder.build());
  driver.createInputTopic("in", { keySerde: wrapper }).pipeInput(["a", "b"], "x");
  expect([...driver.keyValueStore("counts").all()]).toEqual([[["a", "b"], 1]]);
});
