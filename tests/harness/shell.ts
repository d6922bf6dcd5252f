/** A reader's shell in an empty directory, with our commands on the PATH. Only the manual's ports are replaced. */
import { appendFileSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { folder, root, temporary } from "./place.ts";
import { freePorts } from "./ports.ts";
import { run } from "./process.ts";
import { until } from "./wait.ts";

function sectionOf(page: string, heading: string): string {
  const text = readFileSync(join(root, page), "utf8");
  const section = text.split(/^##+ /m).find((each) => heading === "" || each.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section ${heading}`);
  return section;
}

/** The code blocks between a heading and the next one; "" stands for the page's title. */
export function blocks(page: string, heading: string): string[] {
  return [...sectionOf(page, heading).matchAll(/^```\w+\n(.*?)^```/gms)].map(([, block]) => block as string);
}

/** The commands and files in the numbered steps of a section, without its sample output. */
export function steps(page: string, heading: string): string[] {
  const found = sectionOf(page, heading).matchAll(/^ {3}```(?:sh|properties)\n(.*?)^ {3}```/gms);
  return [...found].map(([, block]) => (block as string).replace(/^ {3}/gm, ""));
}

export interface Server {
  output: string;
  stop(): Promise<void>;
}

export class Shell {
  private readonly directory = temporary("manual");
  readonly path: string = this.directory.path;
  private readonly replacements: [RegExp, string][] = [];
  private readonly servers: Server[] = [];
  private readonly env = { PATH: `${join(this.path, "path")}:${join(root, "bin")}:${process.env.PATH}` };

  constructor() {
    symlinkSync(join(root, "bin"), join(this.path, "bin"));
    symlinkSync(join(root, "bin/odradek.mjs"), join(folder(this.path, "path"), "odradek"));
  }

  /** Gives each of the manual's ports a free one, in every later command and file. */
  async movePorts(...ports: number[]): Promise<void> {
    const free = await freePorts(ports.length);
    for (const [index, port] of ports.entries()) this.replace(new RegExp(`\\b${port}\\b`, "g"), String(free[index]));
  }

  replace(pattern: RegExp, text: string): void {
    this.replacements.push([pattern, text]);
  }

  append(file: string, text: string): void {
    folder(this.path, file, "..");
    appendFileSync(join(this.path, file), this.here(text));
  }

  /** Its standard output. Every command must succeed. */
  async run(block: string, timeoutMs = 120_000): Promise<string> {
    const options = { cwd: this.path, env: this.env, timeoutMs };
    const { exitCode, stdout, stderr } = await run(["bash", "-eo", "pipefail", "-c", this.here(block)], options);
    if (exitCode !== 0) throw new Error(`${block}\nexited with ${exitCode}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Runs a command in another terminal, until its startup summary or another awaited text appears. */
  async start(command: string, awaited = /is ready/): Promise<Server> {
    const env = { ...process.env, ...this.env };
    const child = Bun.spawn(["bash", "-c", `exec 2>&1 ${this.here(command)}`], {
      cwd: this.path,
      env,
      stdin: "ignore",
    });
    const stop = async (): Promise<void> => {
      child.kill("SIGTERM");
      await child.exited;
    };
    const server = { output: "", stop };
    this.servers.push(server);
    void (async () => {
      for await (const chunk of child.stdout) server.output += Buffer.from(chunk);
    })();
    await until(() => awaited.test(server.output) || child.exitCode !== null);
    if (child.exitCode !== null) throw new Error(`${command}\nexited:\n${server.output}`);
    return server;
  }

  async close(): Promise<void> {
    for (const server of this.servers.toReversed()) await server.stop();
    this.directory.remove();
  }

  private here(text: string): string {
    return this.replacements.reduce((rest, [pattern, replacement]) => rest.replace(pattern, replacement), text);
  }
}
