import { expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { legacyMessageAt } from "../../../storage/testing/special-batches.ts";
import { processIo } from "../frame/process-io.ts";
import { recover } from "./recover.ts";

const GZIP = 1;

/** Runs `recover --print` on a directory in which these batches were set aside. */
async function print(...batches) {
  const path = mkdtempSync(`${tmpdir()}/odradek-recover-`);
  using _ = { [Symbol.dispose]: () => rmSync(path, { recursive: true }) };
  const stray = `${path}/t-0.committed_5_9_1_WU_cPiQs9DHl3nar7M4x8w-stray`;
  mkdirSync(stray);
  writeFileSync(`${path}/meta.properties`, "version=1\n");
  writeFileSync(`${stray}/odradek.kept`, "");
  writeFileSync(`${stray}/00000000000000000005.log.kept`, Buffer.concat(batches));
  const [lines, errors] = [[], []];
  const terminal = {
    workingDirectory: path,
    print: (line) => lines.push(line),
    printError: (line) => errors.push(line),
  };
  const exitCode = await recover({ directory: path, print: true }, { ...processIo("0.0.0", path).ports, terminal });
  return {
    exitCode,
    errors,
    records: lines.map((line) => JSON.parse(line)).map(({ offset, value }) => [offset, atob(value)]),
  };
}

const message = (offset, magic, value, attributes = 0) =>
  legacyMessageAt(offset, { magic, key: null, value, attributes });

test("records that were set aside are printed in every message format", async () => {
  const long = "x".repeat(100);
  const current = buildBatch([{ timestamp: 0, key: null, value: Buffer.from("new"), headers: [] }]);
  new DataView(current.buffer, current.byteOffset).setBigInt64(0, 9n);
  const compressed = message(8, 1, Bun.gzipSync(Buffer.concat([message(0, 1, "a"), message(1, 1, "b")])), GZIP);
  const { exitCode, records } = await print(message(5, 0, "short"), message(6, 1, long), compressed, current);
  expect([exitCode, ...records]).toEqual([0, [5, "short"], [6, long], [7, "a"], [8, "b"], [9, "new"]]);
});

test("a batch that cannot be decoded is reported, and the others are printed", async () => {
  const { exitCode, errors, records } = await print(message(5, 1, "not gzip", GZIP), message(6, 1, "next"));
  expect([exitCode, ...records]).toEqual([1, [6, "next"]]);
  expect(errors.join()).toMatch(
    /t-0\.committed.* has a batch at offset 5 that cannot be decoded, which is not printed: /,
  );
});
