/**
 * `npm run bench -- instructions`: the instructions for one replicated request, which show a gain that the noise of CPU
 * time would hide. Three nodes, their client and the simulator run in one process under callgrind. Time is virtual, so
 * the same timers fire in every run. Only the main thread counts: neither the compilers' threads nor the kernel.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { temporary } from "../../tests/harness/place.ts";
import { run } from "../../tests/harness/process.ts";
import { oneAtATime } from "./loads.ts";

const WARM_UP_REQUESTS = 12_000;
/** The first round also translates the code for counting, and is left out. */
const ROUNDS = 4;

export async function runInstructionCount(): Promise<void> {
  if (Bun.which("valgrind") === null) throw new Error("Counting instructions needs valgrind");
  const { path, remove } = temporary("instructions");
  using _ = { [Symbol.dispose]: remove };
  const options = ["--tool=callgrind", "--smc-check=all-non-file", "--separate-threads=yes", "--instr-atstart=no"];
  const program = [process.execPath, join(import.meta.dir, "counted-process.ts"), `${WARM_UP_REQUESTS}`, `${ROUNDS}`];
  const files = [`--callgrind-out-file=${path}/counts`, `--log-file=${path}/log`];
  await using child = Bun.spawn(["valgrind", ...options, ...files, ...program], { stdin: "pipe" });
  let pauses = 0;
  for await (const _line of child.stdout) {
    const { exitCode, stderr } = await run([
      "vgdb",
      `--pid=${child.pid}`,
      pauses++ === 0 ? "instrumentation on" : "dump",
    ]);
    if (exitCode !== 0) throw new Error(`vgdb failed: ${stderr}`);
    child.stdin.write("\n");
    await child.stdin.flush();
  }
  if ((await child.exited) !== 0) throw new Error(`The nodes failed: ${readFileSync(join(path, "log"), "utf8")}`);
  const counts = Array.from({ length: ROUNDS - 1 }, (_, round) => {
    const text = readFileSync(join(path, `counts.${round + 2}-01`), "utf8");
    return Math.round(Number(/^(?:totals|summary): (\d+)/m.exec(text)?.[1]) / oneAtATime.count);
  });
  console.log(`${oneAtATime.name}: ${counts.join(", ")} instructions for a request, in ${counts.length} rounds`);
}
