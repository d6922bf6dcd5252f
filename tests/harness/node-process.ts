/** Runs this checkout's `odradek` in a directory that is also its home, as a user at a shell does. */
import { join } from "node:path";
import { root } from "./place.ts";
import { type Finished, run } from "./process.ts";
import { until } from "./wait.ts";

const program = [process.execPath, "--no-orphans", join(root, "src/main.ts")];
const environmentOf = (cwd: string) => ({ HOME: cwd, XDG_CONFIG_HOME: "", ODRADEK_WORKING_DIRECTORY: cwd });

export function odradekIn(cwd: string, ...args: string[]): Promise<Finished> {
  return run([...program, ...args], { cwd, env: environmentOf(cwd), timeoutMs: 240_000 });
}

/** The standard output of a command that must succeed. */
export async function outputIn(cwd: string, ...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await odradekIn(cwd, ...args);
  if (exitCode !== 0) throw new Error(`odradek ${args.join(" ")} ended with ${exitCode}:\n${stdout}${stderr}`);
  return stdout;
}

export class NodeProcess {
  output = "";
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;

  constructor(cwd: string, ...args: string[]) {
    const env = { ...process.env, ...environmentOf(cwd) };
    this.#child = Bun.spawn([...program, "start", ...args], { cwd, env, stdout: "pipe", stderr: "pipe" });
    for (const stream of [this.#child.stdout, this.#child.stderr]) void this.#follow(stream);
  }

  async said(what: RegExp): Promise<this> {
    const isOver = () => what.test(this.output) || this.#child.exitCode !== null;
    await until(isOver, { what: String(what), details: () => this.output.slice(-4_000) });
    if (!what.test(this.output)) throw new Error(`The node ended before it printed ${what}:\n${this.output}`);
    return this;
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    this.#child.kill(signal);
    await this.#child.exited;
  }

  async #follow(stream: ReadableStream<Uint8Array>): Promise<void> {
    for await (const text of stream.pipeThrough(new TextDecoderStream() as never)) this.output += text;
  }
}
