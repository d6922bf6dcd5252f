import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { textOf } from "./exposition.ts";
import { processMetrics } from "./process-metrics.ts";

const FILE_BYTES = 32 << 20;

test.skipIf(process.platform !== "linux")("the pages of a mapped file are resident, but not anonymous", async () => {
  const directory = mkdtempSync(join(tmpdir(), "process-metrics-"));
  try {
    const path = join(directory, "segment");
    writeFileSync(path, Buffer.alloc(FILE_BYTES));
    const mapped = Bun.mmap(path);
    expect(mapped.includes(1)).toBe(false);
    const text = textOf(await processMetrics());
    const [resident, anonymous] = ["process_resident_memory_bytes", "odradek_memory_anonymous_bytes"].map((name) =>
      Number(new RegExp(`^${name} (.+)`, "m").exec(text)?.[1]),
    ) as [number, number];
    expect(anonymous).toBeGreaterThan(0);
    expect(resident - anonymous).toBeGreaterThan(mapped.length);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
