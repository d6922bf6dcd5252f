import { expect, test } from "bun:test";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";
import { silent } from "../testing/log-fixture.ts";
import { DiskReserve } from "./disk-reserve.ts";

const RESERVE_BYTES = 800;

function disk(spareBytes: number) {
  const clock = new FakeClock();
  const state = { spareBytes, measurements: 0, lines: [] as string[], error: "" };
  const error = (message) => {
    state.error = message;
    state.lines.push("full");
  };
  const reserve = new DiskReserve({
    path: "/data",
    clock,
    logger: { ...silent, error, info: () => state.lines.push("free") },
    reserveBytes: () => RESERVE_BYTES,
    space() {
      state.measurements++;
      return { totalBytes: 2 ** 40, usableBytes: RESERVE_BYTES + state.spareBytes };
    },
  });
  const admits = (bytes: number, origin: AppendOrigin = "client"): boolean => {
    try {
      reserve.admit(bytes, origin);
    } catch {
      return false;
    }
    state.spareBytes -= bytes;
    return true;
  };
  return { clock, state, reserve, admits };
}

test.each([
  ["client", 100],
  ["replication", 100 + RESERVE_BYTES / 2],
] as const)("with 100 bytes above the reserve, a %s append may take %d", (origin, bytes) => {
  expect([disk(100).admits(bytes, origin), disk(100).admits(bytes + 1, origin)]).toEqual([true, false]);
});

test("the error says why a disk with more free space than its reserve is full", () => {
  const { state, admits } = disk(100);
  expect(admits(101)).toBe(false);
  expect(state.error).toContain("(900 bytes are free, 800 are reserved, and a write needs 101)");
});

test("the disk is measured once a second, and again when the appends since then may have filled it", async () => {
  const { clock, state, admits } = disk(100);
  expect([admits(60), admits(40), state.measurements]).toEqual([true, true, 1]);
  state.spareBytes = 1_000;
  expect([admits(1), state.measurements]).toEqual([true, 2]);
  for (const [ms, measurements] of [
    [999, 2],
    [1, 3],
  ] as const) {
    await clock.run(ms);
    expect([admits(1), state.measurements]).toEqual([true, measurements]);
  }
});

test("a full disk stays full until the largest rejected batch fits with a margin, and each change is logged once", () => {
  const { clock, state, reserve, admits } = disk(10);
  expect([admits(50), admits(300), admits(1), reserve.isFull, state.measurements <= 2]).toEqual([
    false,
    false,
    false,
    true,
    true,
  ]);
  const needed = 300 + RESERVE_BYTES / 8;
  const after = (ms: number, spareBytes: number) => {
    state.spareBytes = spareBytes;
    clock.advance(ms);
    return admits(1);
  };
  expect([after(100, needed - 1), after(99, needed), after(1, needed), admits(needed - 1)]).toEqual([
    false,
    false,
    true,
    true,
  ]);
  expect(state.lines).toEqual(["full", "free"]);
});

test("compaction has room until half of the reserve is used, and the journal while 64 MiB are spare", () => {
  const { clock, state, reserve } = disk(0);
  const after = (ms: number, spareBytes: number) => {
    state.spareBytes = spareBytes;
    clock.advance(ms);
    return [reserve.hasRoomToCompact, reserve.hasAmpleSpace];
  };
  expect([after(0, -400), after(99, -401), after(1, -401), after(100, 64 << 20)]).toEqual([
    [true, false],
    [true, false],
    [false, false],
    [true, true],
  ]);
});
