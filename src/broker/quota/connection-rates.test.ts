import { describe, expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { ConnectionRates } from "./connection-rates.ts";
import { quotasOf, windows } from "./testing/quotas.ts";

const quotas = quotasOf(
  [{ ip: "10.0.0.1" }, { connection_creation_rate: 1 }],
  [{ ip: null }, { connection_creation_rate: 2 }],
);

function rates(of = quotas) {
  const clock = new FakeClock();
  const counted = new ConnectionRates({ clock, quotas: () => of, windows, hostText: (address) => address });
  const arrive = (times: number, host: string, ofAll: number | null = Infinity, listener = "A", perSecond = Infinity) =>
    Array.from({ length: times }, () => counted.arrives(host, listener, perSecond, ofAll));
  return { clock, arrive };
}
const served = { isRejected: false, waitMs: 0 };

describe("connections from one address", () => {
  test("are rejected over its quota, are not counted, and are closed within one window", () => {
    const { clock, arrive } = rates();
    expect(arrive(10, "10.0.0.1").every(({ isRejected }) => !isRejected)).toBe(true);
    expect(arrive(2, "10.0.0.1")).toEqual([1_000, 1_000].map((waitMs) => ({ isRejected: true, waitMs })));
    clock.advance(11_000);
    expect(arrive(1, "10.0.0.1")).toEqual([served]);
  });

  test("are held for half a second even if they are barely over the quota", () => {
    const { arrive } = rates(quotasOf([{ ip: null }, { connection_creation_rate: 100 }]));
    expect(arrive(1_001, "10.0.0.1").slice(-2)).toEqual([served, { isRejected: true, waitMs: 500 }]);
  });

  test("use the default quota if the address has none, with a separate rate for each address", () => {
    const { arrive } = rates();
    expect(arrive(21, "10.0.0.2").filter(({ isRejected }) => isRejected)).toHaveLength(1);
    expect(arrive(20, "10.0.0.3").filter(({ isRejected }) => isRejected)).toHaveLength(0);
  });
});

describe("connections to the node", () => {
  test("over the limit are queued in arrival order", () => {
    const { clock, arrive } = rates(quotasOf());
    expect(arrive(13, "10.0.0.1", 1).map(({ waitMs }) => waitMs)).toEqual([...Array(10).fill(0), 1_000, 2_000, 3_000]);
    clock.advance(2_500);
    expect(arrive(1, "10.0.0.2", null, "BETWEEN BROKERS")).toEqual([served]);
    expect(arrive(1, "10.0.0.2", 1)).toEqual([{ isRejected: false, waitMs: 1_500 }]);
  });

  test("over their listener's limit delay only that listener", () => {
    const { arrive } = rates(quotasOf());
    const waits = (listener: string, ofAll: number | null) =>
      arrive(12, "10.0.0.1", ofAll, listener, 1).map(({ waitMs }) => waitMs);
    const expected = [...Array(10).fill(0), 1_000, 2_000];
    expect(waits("A", Infinity)).toEqual(expected);
    expect(waits("B", Infinity)).toEqual(expected);
    expect(waits("BETWEEN BROKERS", null)).toEqual(expected);
  });

  test("are rejected at once if the queue is full", () => {
    const { clock, arrive } = rates(quotasOf());
    const many = arrive(100, "10.0.0.1", 1);
    expect(many.filter(({ isRejected }) => isRejected)).toHaveLength(39);
    expect(many.at(-1)).toEqual({ isRejected: true, waitMs: 0 });
    clock.advance(70_000);
    expect(arrive(1, "10.0.0.1", 1)).toEqual([served]);
  });
});
