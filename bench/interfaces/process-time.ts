/** The CPU time of a command, with that of its child processes. */

export interface Spent {
  readonly cpuSeconds: number;
  readonly wallSeconds: number;
}

/** Runs a line of bash, and checks that it prints `lines` lines, if that is given. */
export async function spentBy(line: string, lines?: number): Promise<Spent> {
  const startMs = performance.now();
  const child = Bun.spawn(["bash", "-o", "pipefail", "-c", line], { stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  const [printed, stderr, exitCode] = await Promise.all([countLines(child.stdout), child.stderr.text(), child.exited]);
  if (exitCode !== 0) throw new Error(`${line} failed: ${stderr}`);
  if (lines !== undefined && printed !== lines) throw new Error(`${line} printed ${printed} lines, not ${lines}`);
  const cpuSeconds = Number(child.resourceUsage()?.cpuTime.total) / 1e6;
  return { cpuSeconds, wallSeconds: (performance.now() - startMs) / 1_000 };
}

export async function countLines(stream: ReadableStream<Uint8Array>, countMax = Infinity): Promise<number> {
  let count = 0;
  for await (const bytes of stream) {
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = chunk.indexOf(0x0a); at >= 0; at = chunk.indexOf(0x0a, at + 1)) count++;
    if (count >= countMax) break;
  }
  return count;
}

/** With a pseudo-terminal as its output. The time includes that of `script`, which copies it. */
export const inTerminal = (line: string): string => `script --quiet --return --command '${line} 2>/dev/null' /dev/null`;
