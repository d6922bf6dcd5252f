/** Producers and readers of a cluster as processes of their own: Load.java. */
import { join } from "node:path";
import type { Subprocess } from "bun";
import { java } from "../java.ts";
import { cache } from "../place.ts";
import type { Acknowledged, Read } from "./history.ts";

export const LOAD_SOURCE = join(import.meta.dir, "Load.java");
const LOG_CHARACTERS_KEPT = 4_000;

export interface Target {
  readonly bootstrap: string;
  readonly topic: string;
  readonly partitions: number;
}

export class LoadTool {
  private readonly command: () => readonly string[];

  /** `command` may start another program with the arguments and the output of Load.java. */
  constructor(command = (): readonly string[] => java(LOAD_SOURCE)) {
    this.command = command;
  }

  /** Sends so many records a second, until it is stopped; `settings` are Java's own. */
  produce(to: Target, name: string, perSecond: number, settings: readonly string[] = []): Producer {
    const args = ["produce", to.bootstrap, to.topic, String(to.partitions), name, String(perSecond), ...settings];
    return new Producer(this.spawn(args, "pipe"));
  }

  /** Everything up to the ends of now. */
  async read({ bootstrap, topic, partitions }: Target, settings: readonly string[] = []): Promise<Read[]> {
    const child = this.spawn(["read", bootstrap, topic, String(partitions), ...settings]);
    const text = await new Response(child.stdout as ReadableStream<Uint8Array>).text();
    const lines = text.trimEnd().split("\n");
    if (lines.pop() !== "end") throw new Error("the reader did not reach the ends");
    return lines.map((line) => {
      const [, partition, offset, value] = line.split(" ") as [string, string, string, string];
      return { partition: Number(partition), offset: Number(offset), value };
    });
  }

  private spawn(args: readonly string[], stderr: "pipe" | "ignore" = "ignore"): Subprocess {
    return Bun.spawn([...this.command(), ...args], { stdin: "pipe", stdout: "pipe", stderr });
  }
}

export const librdkafkaLoad = new LoadTool(() => [
  join(cache, "python/bin/python"),
  join(import.meta.dir, "librdkafka_load.py"),
]);

export class Producer {
  readonly acknowledged: Acknowledged[] = [];
  /** From the send to the acknowledgement. */
  readonly latencies: { readonly atMs: number; readonly ms: number }[] = [];
  /** What the producer gave up on, with its reason. */
  readonly failed: string[] = [];
  private readonly child: Subprocess;
  private readonly ended: Promise<void>;
  private readonly waiting = new Set<() => void>();
  private lastLog = "";

  constructor(child: Subprocess) {
    this.child = child;
    this.ended = this.follow(child.stdout as ReadableStream<Uint8Array>);
    const write = (chunk: Uint8Array): void => {
      this.lastLog = `${this.lastLog}${Buffer.from(chunk)}`.slice(-LOG_CHARACTERS_KEPT);
    };
    if (child.stderr instanceof ReadableStream) void child.stderr.pipeTo(new WritableStream({ write }));
  }

  /** For the message of a failed test. */
  describe(): string {
    const last = JSON.stringify({ acknowledged: this.acknowledged.slice(-3), failed: this.failed.slice(-3) });
    return `exit code ${this.child.exitCode}, ${last}\n${this.lastLog}`;
  }

  /** The next acknowledgement of a record in that partition (any, where null) after the time. */
  async acknowledgedAfter(ms: number, partition: number | null = null): Promise<Acknowledged> {
    for (;;) {
      const found = this.acknowledged.findLast((each) => partition === null || each.partition === partition);
      if (found !== undefined && found.atMs > ms) return this.firstAfter(ms, partition);
      await new Promise<void>((resolve) => this.waiting.add(resolve));
    }
  }

  /** From the time on, between two acknowledgements in that partition (in any, where null). */
  longestSilenceMs(sinceMs: number, partition: number | null): number {
    let longest = 0;
    let beforeMs = sinceMs;
    for (const each of this.acknowledged) {
      if (partition !== null && each.partition !== partition) continue;
      longest = Math.max(longest, each.atMs - beforeMs);
      beforeMs = Math.max(beforeMs, each.atMs);
    }
    return longest;
  }

  private firstAfter(ms: number, partition: number | null): Acknowledged {
    const isIt = (each: Acknowledged) => each.atMs > ms && (partition === null || each.partition === partition);
    return this.acknowledged.find(isIt) as Acknowledged;
  }

  /** Sends no more; resolves when everything sent is acknowledged or has failed. */
  async stop(): Promise<void> {
    const stdin = this.child.stdin as import("bun").FileSink;
    stdin.write("\n");
    await stdin.flush();
    await this.ended;
    await this.child.exited;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.child.kill(name);
  }

  kill(): void {
    this.child.kill("SIGKILL");
  }

  private async follow(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let rest = "";
    for await (const chunk of stream) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop() as string;
      for (const line of lines) this.take(line);
      for (const wake of this.waiting) wake();
      this.waiting.clear();
    }
  }

  private take(line: string): void {
    const [outcome, partition, offset, value = "", atMs, latencyMs] = line.split(" ");
    if (outcome === "a") {
      this.acknowledged.push({ partition: Number(partition), offset: Number(offset), value, atMs: Number(atMs) });
      this.latencies.push({ atMs: Number(atMs), ms: Number(latencyMs) });
    } else this.failed.push(line);
  }
}
