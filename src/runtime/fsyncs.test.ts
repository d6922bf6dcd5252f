import { afterAll, describe, expect, test } from "bun:test";
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadSystemCalls } from "./bun-mmap.ts";
import { Fsyncs } from "./fsyncs.ts";

/** A disk whose fsyncs take `tookMs` of a clock that only they move. */
function bed(parallel = null) {
  const state = { nowMs: 0, tookMs: 0.2, places: [], failure: null, opened: 0 };
  const open = () => {
    state.opened++;
    return parallel;
  };
  const fsyncs = new Fsyncs(open, {
    nowMs: () => state.nowMs,
    onLoop() {
      state.places.push("loop");
      state.nowMs += state.tookMs;
      if (state.failure) throw state.failure;
    },
    inPool(_, done) {
      state.places.push("pool");
      setImmediate(() => {
        state.nowMs += state.tookMs;
        done(state.failure);
      });
    },
  });
  const inTurn = async (count) => {
    state.places = [];
    for (let i = 0; i < count; i++) await fsyncs.run(1);
    return [...new Set(state.places)];
  };
  const atOnce = (count) => Promise.all(Array.from({ length: count }, (_, fd) => fsyncs.run(fd)));
  return { state, fsyncs, inTurn, atOnce };
}

describe("an fsync on the event loop", () => {
  test("comes only after the disk has proved fast", async () => {
    const { inTurn } = bed();
    expect(await inTurn(128)).toEqual(["pool"]);
    expect(await inTurn(10)).toEqual(["loop"]);
  });

  test("never comes on a slow disk", async () => {
    const { state, inTurn } = bed();
    state.tookMs = 1.5;
    expect(await inTurn(500)).toEqual(["pool"]);
  });

  test("is not repeated after a stall", async () => {
    const { state, inTurn } = bed();
    await inTurn(500);
    state.tookMs = 50;
    expect(await inTurn(1)).toEqual(["loop"]);
    state.tookMs = 0.2;
    expect(await inTurn(128)).toEqual(["pool"]);
  });

  test("is not the first after a pause, when the disk may have changed", async () => {
    const { state, inTurn } = bed();
    await inTurn(500);
    state.nowMs += 5;
    expect(await inTurn(1)).toEqual(["pool"]);
  });

  test("is not one of two that are wanted in the same turn", async () => {
    const { state, inTurn, atOnce } = bed();
    await inTurn(500);
    state.places = [];
    await atOnce(2);
    expect(state.places).toEqual(["pool", "pool"]);
  });

  test.each([0, 500])("reports its failure like one in the pool (after %d fsyncs)", async (count) => {
    const { state, fsyncs, inTurn } = bed();
    await inTurn(count);
    state.failure = new Error("EIO");
    await expect(fsyncs.run(1)).rejects.toBe(state.failure);
  });
});

describe("many fsyncs at once", () => {
  test("go to the kernel, but not for a brief burst, and to the pool where the kernel refuses", async () => {
    const started = [];
    const start = (fd, done) => fd % 2 === 0 && started.push(fd) > 0 && Boolean(setImmediate(() => done(null)));
    const { state, atOnce } = bed({ start });
    await atOnce(200);
    expect(state.opened).toBe(0);
    await atOnce(100);
    started.length = 0;
    state.places = [];
    await atOnce(10);
    expect({ started, pool: state.places.length, opened: state.opened }).toEqual({
      started: [4, 6, 8],
      pool: 7,
      opened: 1,
    });
  });
});

const kernel = loadSystemCalls()?.parallelFsyncs?.() ?? null;

describe.skipIf(kernel === null)("the kernel's fsyncs", () => {
  const folder = mkdtempSync(join(tmpdir(), "odradek-fsyncs-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  const run = (fd) => new Promise((done) => kernel.start(fd, done) || done("refused"));

  test("each end once, and those beyond the limit are refused", async () => {
    const files = Array.from({ length: 70 }, (_, i) => openSync(join(folder, String(i)), "w"));
    for (let round = 0; round < 3; round++) {
      for (const file of files) writeSync(file, "x");
      expect(await Promise.all(files.map(run))).toEqual([...Array(64).fill(null), ...Array(6).fill("refused")]);
    }
    for (const file of files) closeSync(file);
  });

  test("refuse a file that cannot be fsynced, so that the pool reports why", async () => {
    const file = openSync("/dev/full", "w");
    expect(await run(file)).toBe("refused");
    closeSync(file);
  });

  test("keep the process alive while one runs, and no longer", () => {
    const script = `
      import { openSync, writeSync } from "node:fs";
      import { loadSystemCalls } from "${join(import.meta.dir, "bun-mmap.ts")}";
      const file = openSync(${JSON.stringify(join(folder, "alive"))}, "w");
      const kernel = loadSystemCalls().parallelFsyncs();
      const next = (left) => {
        writeSync(file, new Uint8Array(1 << 20));
        kernel.start(file, (failure) => (left > 0 ? setTimeout(next, 1, left - 1) : console.log(failure)));
      };
      next(3);`;
    const { stdout, exitCode } = Bun.spawnSync([process.execPath, "-e", script], {
      stderr: "inherit",
      timeout: 60_000,
    });
    expect([stdout.toString(), exitCode]).toEqual(["null\n", 0]);
  });
});
