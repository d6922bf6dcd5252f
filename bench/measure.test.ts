import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { jvmCompilerSeconds, processSeconds, watchCpu } from "./measure.ts";

const NAME_FILE = `/proc/${process.pid}/task/${process.pid}/comm`;

function useCpu(seconds) {
  const until = processSeconds(process.pid) + seconds;
  while (processSeconds(process.pid) < until);
}

test.skipIf(process.platform !== "linux")("only threads with a JVM compiler's name count as compiling", () => {
  const withoutJvm = watchCpu([process.pid]);
  useCpu(0.05);
  expect(withoutJvm().seconds).toBeGreaterThan(0.04);
  expect(withoutJvm().compilerPercent).toBe(0);

  const name = readFileSync(NAME_FILE, "utf8").trim();
  using _ = { [Symbol.dispose]: () => writeFileSync(NAME_FILE, name) };
  // The kernel keeps 15 bytes of a name.
  for (const compiler of ["C1 CompilerThread0", "C2 CompilerThread0"]) {
    writeFileSync(NAME_FILE, compiler);
    expect(jvmCompilerSeconds(process.pid)).toBeGreaterThan(0);
    const cpuUsed = watchCpu([process.pid]);
    useCpu(0.05);
    expect(cpuUsed().compilerPercent).toBeGreaterThan(0);
  }
});
