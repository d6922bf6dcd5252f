/**
 * The session and the input loop of zkCli: one command from the arguments, or one a line from a terminal or a pipe.
 * The exit code is that of the last command.
 */
import { createInterface } from "node:readline";
import { Readable, Writable } from "node:stream";
import type { SessionState, ZooKeeperClient } from "../../../services/zookeeper/protocol/client.ts";
import { eventTypes, type WatchEvent } from "../../../services/zookeeper/protocol/messages.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { connectZooKeeper } from "../../frame/zookeeper.ts";
import { commands, runCommand, usages } from "./commands.ts";
import { Znodes } from "./znodes.ts";

const NOT_FOUND = 127;
const HISTORY_SHOWN = 10;
const shellUsages = ["close", "connect host:port", "history", "printwatches on|off", "quit", "redo cmdno"];
const stateNames: Readonly<Record<SessionState, readonly [event: string, prompt: string]>> = {
  connected: ["SyncConnected", "CONNECTED"],
  disconnected: ["Disconnected", "CONNECTING"],
  expired: ["Expired", "CLOSED"],
  closed: ["Closed", "CLOSED"],
};

export class Shell {
  readonly #context: ToolContext;
  readonly #sessionTimeoutMs: number;
  readonly #history: string[] = [];
  #server = "";
  #session: { readonly client: ZooKeeperClient; readonly chroot: string } | null = null;
  #printsWatches = true;
  #hasQuit = false;
  #exitCode = 0;
  #hasFailed = false;
  /** Redraws the prompt after output that came while the user was typing. */
  #redraw: (() => void) | null = null;

  constructor(context: ToolContext, sessionTimeoutMs: number) {
    this.#context = context;
    this.#sessionTimeoutMs = sessionTimeoutMs;
  }

  async run(server: string, words: readonly string[]): Promise<number> {
    this.#context.print(`Connecting to ${server}`);
    if (words.length === 0) this.#context.print("Welcome to ZooKeeper!");
    await this.#context.io.flush();
    await this.#connect(server);
    try {
      await (words.length > 0 ? this.#execute(words) : this.#readLines());
    } finally {
      this.#printsWatches = this.#hasQuit && this.#printsWatches;
      await this.#session?.client.close();
    }
    // ZooKeeper's client exits with the code of its last command.
    return this.#exitCode || this.#context.partialFailure(this.#hasFailed && !this.#context.io.isTerminal.stdin);
  }

  async #connect(server: string): Promise<void> {
    await this.#session?.client.close();
    this.#session = await connectZooKeeper(this.#context, server, {
      sessionTimeoutMs: this.#sessionTimeoutMs,
      onState: (state) => this.#printEvent(`state:${stateNames[state][0]} type:None path:null zxid: -1`),
      onEvent: (event) => this.#printEvent(`state:SyncConnected ${this.#describe(event)}`),
    });
    this.#server = server;
  }

  #describe({ type, path }: WatchEvent): string {
    const name = Object.entries(eventTypes).find(([, each]) => each === type)?.[0];
    return `type:${name} path:${path.slice(this.#session?.chroot.length) || "/"}`;
  }

  #printEvent(text: string): void {
    if (!this.#printsWatches) return;
    this.#context.print(`\nWATCHER::\n\nWatchedEvent ${text}`);
    this.#redraw?.();
    this.#context.io.flush().catch(() => {}); // the next command's flush reports it
  }

  async #readLines(): Promise<void> {
    const { io } = this.#context;
    const terminal = io.isTerminal.stdin && io.isTerminal.stdout;
    const output = new Writable({
      write(chunk, _, done) {
        io.write(chunk);
        io.flush().then(
          () => done(),
          () => done(),
        );
      },
    });
    const input = io.terminalInput !== undefined && terminal ? io.terminalInput() : Readable.from(io.stdin());
    const completer = (line: string, done: (error: null, result: [string[], string]) => void): void =>
      void this.#complete(line).then((result) => done(null, result));
    const reader = createInterface({ input, terminal, ...(terminal && { output, completer }) });
    const lines = reader[Symbol.asyncIterator]();
    let isClosed = false;
    reader.on("close", () => {
      isClosed = true;
    });
    try {
      while (!this.#hasQuit) {
        await io.flush();
        if (terminal && !isClosed) {
          const state = stateNames[this.#session?.client.state ?? "closed"][1];
          reader.setPrompt(`[zk: ${this.#server}(${state}) ${this.#history.length}] `);
          this.#redraw = () => isClosed || reader.prompt(true);
          reader.prompt();
        }
        const { done, value: line } = await lines.next();
        this.#redraw = null;
        if (done) break;
        const words = wordsOf(line);
        if (words.length === 0) continue;
        this.#history.push(line);
        await this.#execute(words);
      }
    } finally {
      this.#redraw = null;
      reader.close();
    }
  }

  /** Command names, and the paths of znodes. */
  async #complete(line: string): Promise<[string[], string]> {
    const word = line.slice(line.lastIndexOf(" ") + 1);
    let known = [...Object.keys(commands), ...shellUsages.map((usage) => usage.split(" ")[0] as string)];
    if (word !== line) {
      const parent = word.slice(0, word.lastIndexOf("/") + 1);
      const children = await this.#znodes()
        .children(parent.slice(0, -1) || "/")
        .catch(() => []);
      known = children.map((name) => parent + name);
    }
    return [known.filter((each) => each.startsWith(word)).sort(), word];
  }

  #znodes(): Znodes {
    const { client, chroot } = this.#session as { client: ZooKeeperClient; chroot: string };
    return new Znodes(client, chroot);
  }

  async #execute([name = "", ...args]: readonly string[]): Promise<void> {
    try {
      this.#exitCode = (await this.#dispatch(name, args)) ?? 0;
    } catch (failure) {
      if (!(failure instanceof CommandFailed || failure instanceof ToolError)) throw failure;
      this.#context.printError(failure.message);
      this.#exitCode = 1;
    }
    this.#hasFailed ||= this.#exitCode !== 0;
  }

  async #dispatch(name: string, args: readonly string[]): Promise<number | undefined> {
    const context = this.#context;
    const history = this.#history;
    const [first] = args;
    switch (name) {
      case "quit":
        this.#hasQuit = true;
        return this.#exitCode;
      case "close":
        await this.#session?.client.close();
        return;
      case "connect":
        await this.#connect(first ?? this.#server);
        return;
      case "history":
        for (let at = Math.max(0, history.length - 1 - HISTORY_SHOWN); at < history.length; at++) {
          context.print(`${at} - ${history[at]}`);
        }
        return;
      case "redo": {
        const line = history.slice(0, -1)[Number(first)];
        if (line === undefined) throw new CommandFailed("Command index out of range");
        if (wordsOf(line)[0] === "redo") throw new CommandFailed("No redoing redos");
        history[history.length - 1] = line;
        await this.#execute(wordsOf(line));
        return this.#exitCode;
      }
      case "printwatches":
        if (first === undefined) context.print(`printwatches is ${this.#printsWatches ? "on" : "off"}`);
        else this.#printsWatches = first === "on";
        return;
    }
    if (!Object.hasOwn(commands, name)) {
      const lines = [...usages(), ...shellUsages].sort().map((usage) => `\t${usage}`);
      context.printError(`ZooKeeper -server host:port cmd args\n${lines.join("\n")}`);
      if (name === "help") return;
      context.printError(`Command not found: ${name}`);
      return NOT_FOUND;
    }
    const state = this.#session?.client.state;
    if (state === "closed" || state === "expired") throw new CommandFailed("Not connected");
    await runCommand(name, args, this.#znodes(), context);
    return;
  }
}

/** A word is quoted as a whole, with either quote, or ends at white space. */
function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g), (match) => match[1] ?? match[2] ?? match[3] ?? "");
}
