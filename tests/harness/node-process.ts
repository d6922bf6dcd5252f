/** Runs this checkout's `odradek` in a directory that is also its home, as a user at a shell does. */
import { join } from "node:path";
import { root } from "./place.ts";
import { type Finished, run } from "./process.ts";
import { bunOf } from "./release-dependencies.ts";
import { until } from "./wait.ts";

const sources = join(root, "src/main.ts");
const commandOf = (program: string): string[] => [bunOf(program), "--no-orphans", program];
const environmentOf = (cwd: string) => ({ HOME: cwd, XDG_CONFIG_HOME: "", ODRADEK_WORKING_DIRECTORY: cwd });

const runIn = (program: string, cwd: string, args: readonly string[]): Promise<Finished> =>
  run([...commandOf(program), ...args], { cwd, env: environmentOf(cwd), timeoutMs: 240_000 });

export const odradekIn = (cwd: string, ...args: string[]): Promise<Finished> => runIn(sources, cwd, args);

/** The standard output of a command that must succeed. */
export const outputIn = (cwd: string, ...args: string[]): Promise<string> => programOutputIn(sources, cwd, args);

/** The same with another program than this checkout's sources, such as the bundle of an earlier commit. */
export async function programOutputIn(program: string, cwd: string, args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runIn(program, cwd, args);
  if (exitCode !== 0) throw new Error(`odradek ${args.join(" ")} ended with ${exitCode}:\n${stdout}${stderr}`);
  return stdout;
}

/** For a command that the test signals. */
export function spawnOdradek(
  cwd: string,
  args: readonly string[],
  program = sources,
): Bun.Subprocess<"ignore", "pipe", "pipe"> {
  const env = { ...process.env, ...environmentOf(cwd) };
  return Bun.spawn([...commandOf(program), ...args], { cwd, env, stdout: "pipe", stderr: "pipe" });
}

export class NodeProcess {
  output = "";
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;

  /** `place` is its directory, and perhaps an earlier release from `checkOut`. */
  constructor(place: string | { cwd: string; program: string | undefined }, ...args: string[]) {
    const { cwd, program } = typeof place === "string" ? { cwd: place, program: sources } : place;
    this.#child = spawnOdradek(cwd, ["start", ...args], program);
    for (const stream of [this.#child.stdout, this.#child.stderr]) void this.#follow(stream);
  }

  get pid(): number {
    return this.#child.pid;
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
