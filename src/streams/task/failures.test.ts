import { expect, spyOn, test } from "bun:test";
import { AssertionError } from "../../../base/assert.ts";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { StreamsError } from "../errors.ts";
import { Failures } from "./failures.ts";

test.each([
  [null, "The record is skipped."],
  ["dead", "It goes to dead"],
])("with the dead-letter topic %p, a warning has one full stop after the cause", (deadLetterTopic, outcome) => {
  for (const cause of ["No good", "No good."]) {
    const lines = [];
    const settings = { deadLetterTopic, continuesAfter: { process: true } };
    new Failures(settings, new BunClock(), { warn: (line) => lines.push(line) }, () => {}).failed(
      "process",
      "node",
      null,
      cause,
    );
    expect(lines).toEqual([expect.stringContaining(`: No good. ${outcome}`)]);
  }
});

const origin = { topic: "in", partition: 1, offset: 2, timestamp: 0, key: null, value: null, headers: [] };

function failuresOf(send = () => {}, continuesAfter = { process: true, decode: true }) {
  const lines = [];
  const failures = new Failures(
    { deadLetterTopic: "dead", continuesAfter },
    new BunClock(),
    { warn: (line) => lines.push(line) },
    send,
  );
  return { failures, lines };
}

const thrower = (error) => () => {
  throw error;
};

test("a broken invariant and a failure of the application get no dead letter", () => {
  const { failures } = failuresOf();
  for (const cause of [new AssertionError("broken"), new StreamsError("stopped")]) {
    expect(() => failures.failed("process", "node", origin, cause)).toThrow(cause);
  }
  expect(() => failures.failedInGlobalTable("store", origin, new StreamsError("stopped"))).toThrow("stopped");
  expect(failures.failedRecords).toBe(0);
});

test("a dead letter that cannot be written stops the application with both causes", () => {
  const fail = (error) => () => failuresOf(thrower(error)).failures.failed("decode", "node", origin, "bad");
  expect(fail(new Error("too large"))).toThrow("offset 2 in node: bad; its dead letter failed too: too large");
  expect(fail(new StreamsError("fenced"))).toThrow(/^fenced$/);
});

test("a dead letter has its record's time or else the clock's, and a message of bounded length", () => {
  const sent = [];
  const { failures } = failuresOf((_, record) => sent.push(record));
  using _clock = spyOn(Date, "now").mockReturnValue(77);
  for (const each of [origin, { ...origin, timestamp: -1 }, null])
    failures.failed("process", "node", each, "x".repeat(5_000));
  expect(sent.map(({ timestamp }) => timestamp)).toEqual([0, 77, 77]);
  expect(sent[2].headers.map(({ value }) => value?.length ?? null)).toEqual([6, 4_000, 0, null, null, null]);
});

test("every record is counted, and each kind of warning is logged once in ten seconds", () => {
  const { failures, lines } = failuresOf();
  using clock = spyOn(performance, "now");
  const warningsAt = (nowMs) => {
    clock.mockReturnValue(nowMs);
    failures.failed("process", "node", origin, "bad");
    failures.dropped("node", origin, "it is late");
    failures.dropped("node", null, "its key is null");
    void failures.waitForSerde("node", "down");
    return lines.splice(0).length;
  };
  expect([0, 9_999, 10_000].map(warningsAt)).toEqual([4, 0, 4]);
  expect([failures.failedRecords, failures.droppedRecords]).toEqual([3, 6]);
});
