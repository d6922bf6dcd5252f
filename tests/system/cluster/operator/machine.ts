/** A directory that stands for a machine: it has a node's files and disks, and the operator types commands there. */

import { version } from "../../../../package.json";
import { runCommand } from "../../../../src/cli/testing/run.ts";
import { NodeProcess, spawnOdradek } from "../../../harness/node-process.ts";
import { consecutivePorts } from "../../../harness/ports.ts";
import type { Finished } from "../../../harness/process.ts";
import type { Interruption } from "./history.ts";

const SMALL_TOPICS = "--override offsets.topic.num.partitions=2 --override transaction.state.log.num.partitions=2";

export class OperatedMachine {
  readonly home: string;
  readonly configDir: string;
  readonly propertiesFile: string;
  /** Every directory that the node has been given. */
  readonly logDirs: string[];
  #node: NodeProcess | null = null;
  #isDisposed = false;

  constructor(home: string) {
    this.home = home;
    this.configDir = `${home}/odradek-config`;
    this.propertiesFile = `${this.configDir}/server.properties`;
    this.logDirs = [`${home}/data`];
  }

  /** The flags of `init` and `join` for an address that no node has had. */
  async newAddress(): Promise<string> {
    const port = await consecutivePorts(5);
    return `--host 127.0.0.1 --port ${port} --http-port ${port + 4} ${SMALL_TOPICS}`;
  }

  /** Runs in the test's process, which saves a second for each command. */
  run(line: string, stdin = ""): Promise<Finished> {
    if (this.#isDisposed) throw new Error("The history has ended.");
    const [word = "", ...args] = line.split(" ");
    return runCommand(word, args, { cwd: this.home, env: { HOME: this.home }, stdin, version });
  }

  async output(line: string, stdin = ""): Promise<string> {
    const { exitCode, stdout, stderr } = await this.run(line, stdin);
    if (exitCode !== 0) throw new Error(`${line.split(" ")[0]} fails: ${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Resolves with whether the signal came before the command's end. */
  async interrupt(line: string, { signal, afterMs }: Interruption, awaitsOutput: boolean): Promise<boolean> {
    const child = spawnOdradek(this.home, line.split(" "));
    if (awaitsOutput) await child.stdout.getReader().read();
    await Promise.race([child.exited, Bun.sleep(afterMs)]);
    const isRunning = child.exitCode === null;
    child.kill(signal);
    await child.exited;
    return isRunning;
  }

  async start(): Promise<void> {
    if (this.#isDisposed) throw new Error("The history has ended.");
    this.#node = new NodeProcess(this.home, this.propertiesFile);
    await this.#node.said(/is ready/);
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    await this.#node?.stop(signal);
  }

  dispose(): Promise<void> {
    this.#isDisposed = true;
    return this.stop("SIGKILL");
  }
}
