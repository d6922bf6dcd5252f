/**
 * Runs each of several nodes as a child process, and marks its output with its id. A node that exits is restarted with
 * a growing backoff. If a node on which the others depend never becomes ready, all stop.
 */
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import type { Cancel, Clock } from "../../../base/ports.ts";
import { jsonLine, type LogLevel, ROOT_COMPONENT } from "../../common/runtime/logger.ts";
import type { ReadyNode, Terminal } from "../frame/terminal.ts";

export interface Child {
  /** Resolves to its exit code, or to the signal that ended it. */
  readonly ended: Promise<number | string>;
  stop(): void;
}

/** Starts this program again, with other arguments. */
export type SpawnNode = (
  argv: readonly string[],
  said: (line: string) => void,
  onReady: (node: ReadyNode) => void,
) => Child;

export interface SupervisorParts {
  readonly ports: { readonly clock: Clock };
  readonly terminal: Terminal;
  readonly spawn: SpawnNode;
}

const PAUSE_MIN_MS = 1_000;
const PAUSE_MAX_MS = 30_000;
/** A node that ran this long is restarted after the shortest pause again. */
const STEADY_MS = 60_000;
/** A further node that hangs must leave the first one time for its shutdown, before systemd kills both. */
const FURTHER_STOP_MS = 120_000;

function isLogEvent(line: string): boolean {
  try {
    return line.startsWith('{"time":') && JSON.parse(line) !== null;
  } catch {
    return false; // the node was killed in the middle of the line
  }
}

export class Supervisor {
  private readonly terminal: Terminal;
  private readonly spawn: SpawnNode;
  private readonly clock: Clock;
  private readonly running = new Map<number, Child>();
  /** The nodes that have neither become ready nor exited yet. */
  private readonly starting = new Set<number>();
  /** A machine's first node, which may be the only controller. The others stop before it, and may fail without it. */
  private readonly firstId: number | null;
  /** The nodes that have been ready. */
  private readonly ready = new Map<number, ReadyNode>();
  private readonly isJson: boolean;
  private stopping = false;
  private isFirstStopping = false;
  private cancelWait: Cancel = () => {};
  private exitCode = 0;
  private readonly stopped = Promise.withResolvers<void>();

  constructor({ ports, terminal, spawn }: SupervisorParts, isJson: boolean, firstId: number | null = null) {
    this.firstId = firstId;
    this.isJson = isJson;
    this.clock = ports.clock;
    this.terminal = terminal;
    this.spawn = spawn;
  }

  /** `commands` has the arguments of each node, by its id. Resolves to the exit code, once every node has ended. */
  async run(commands: ReadonlyMap<number, readonly string[]>): Promise<number> {
    this.terminal.onStopSignal(() => this.stop());
    for (const id of commands.keys()) this.starting.add(id);
    await Promise.all(Array.from(commands, ([id, argv]) => this.keep(id, argv, commands.size)));
    return this.exitCode;
  }

  /** A second call forwards a second signal, which makes the nodes exit at once. */
  private stop(): void {
    const includesFirst = this.stopping || this.running.size === 1;
    this.stopping = true;
    this.stopped.resolve();
    this.cancelWait();
    for (const [id, child] of this.running) if (id !== this.firstId || includesFirst) child.stop();
    if (includesFirst || this.firstId === null || !this.running.has(this.firstId)) return;
    this.cancelWait = this.clock.after(FURTHER_STOP_MS, () => {
      const hanging = [...this.running.keys()].filter((id) => id !== this.firstId);
      this.terminal.printError(this.line("warn", `Not waiting any longer for node ${hanging.join(", ")} to stop.`));
      this.stopFirst();
    });
  }

  private stopFirst(): void {
    this.cancelWait();
    if (this.firstId !== null && !this.isFirstStopping) this.running.get(this.firstId)?.stop();
    this.isFirstStopping = true;
  }

  private started(node: number): void {
    if (this.starting.delete(node) && this.starting.size === 0) this.terminal.notifyReady?.();
  }

  /** Keeps one node running until the cluster stops. */
  private async keep(node: number, argv: readonly string[], count: number): Promise<void> {
    let failures = 0;
    while (!this.stopping) {
      const beganMs = this.clock.ticksMs();
      const child = this.spawn(
        argv,
        (line) => this.relay(node, line),
        (message) => this.becameReady(node, message, count),
      );
      this.running.set(node, child);
      const end = await child.ended;
      this.running.delete(node);
      if (this.stopping) {
        if (end !== 0) this.exitCode = 1;
        if (this.running.size <= 1) this.stopFirst();
        return;
      }
      if (!this.ready.has(node) && node === (this.firstId ?? node)) {
        this.exitCode = 1;
        this.stop();
        return;
      }
      this.started(node);
      if (this.clock.ticksMs() - beganMs > STEADY_MS) failures = 0;
      const pauseMs = exponentialBackoffMs(PAUSE_MIN_MS, failures++, PAUSE_MAX_MS);
      this.terminal.printError(
        this.line("warn", `Node ${node} exited (${end}); restarting it in ${pauseMs / 1_000} s.`),
      );
      await this.pause(pauseMs);
    }
  }

  private relay(node: number, line: string): void {
    if (isLogEvent(line)) this.terminal.print(`{"node":${node},${line.slice(1)}\n`);
    else if (this.isJson) this.terminal.print(`{"node":${node},${this.line("error", line).slice(1)}`);
    else this.terminal.print(`${node} | ${line}\n`);
  }

  private line(level: LogLevel, message: string): string {
    if (!this.isJson) return `${message}\n`;
    return jsonLine({ timeMs: this.clock.nowMs(), level, component: ROOT_COMPONENT, message });
  }

  /** Prints the bootstrap servers once all nodes are ready, and one console, because any shows the whole cluster. */
  private becameReady(node: number, message: ReadyNode, count: number): void {
    this.started(node);
    if (this.ready.has(node) || this.ready.set(node, message).size < count) return;
    const nodes = [...this.ready].sort(([a], [b]) => a - b).map(([, each]) => each);
    const servers = nodes.flatMap(({ address }) => address ?? []);
    this.terminal.print(this.line("info", `All ${count} nodes are ready: --bootstrap-server ${servers.join(",")}`));
    const [consoleUrl] = nodes.flatMap((each) => each.consoleUrl ?? []);
    if (consoleUrl !== undefined) this.terminal.print(this.line("info", `Console: ${consoleUrl}`));
  }

  private pause(forMs: number): Promise<unknown> {
    let cancel: Cancel = () => {};
    const over = new Promise<void>((resolve) => {
      cancel = this.clock.after(forMs, resolve);
    });
    return Promise.race([over, this.stopped.promise]).finally(() => cancel());
  }
}
