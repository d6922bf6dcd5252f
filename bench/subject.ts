/** What a row measures: one of the two systems with its settings, or the plain socket that is their common limit. */
import { join } from "node:path";
import { $ } from "bun";
import { type Broker, startApache, startOdradek } from "../tests/harness/brokers.ts";
import { run } from "../tests/harness/process.ts";
import { bunOf } from "../tests/harness/release-dependencies.ts";
import { checkOut } from "../tests/harness/releases.ts";
import { bundle } from "../tools/bundle.ts";

export interface Subject {
  /** The heading of its column. */
  readonly label: string;
  readonly kind: Broker["kind"] | "limit";
  readonly bootstrap: string;
  readonly pid: number;
  /** Of each topic that a row makes. */
  readonly topicConfigs: readonly { readonly name: string; readonly value: string }[];
}

/**
 * `page cache`: both acknowledge what the page cache has, which is Apache's default. `synced`: Odradek's default, each
 * acks=all is fsynced, beside Apache at its default and with flush.messages=1. `both`: the row is not about it.
 */
export type SyncMode = "page cache" | "synced" | "both";

export interface Subjects {
  readonly all: readonly Subject[];
  dispose(): Promise<void>;
}

export const FLUSHED = "Apache, flush.messages=1";
export const UNFLUSHED = "Odradek, no fsync";

/** Apache with the flags that its own script gives the JVM. */
export const startPeer = (): Promise<Broker> => startApache({ asInProduction: true });

let program: string | null = null;

/** Odradek as it is started from a package: one file. */
export function bundledProgram(): string {
  program ??= bundle();
  return program;
}

/** The same at a commit, built in the directory with its own dependencies. */
export async function programAt(commit: string, directory: string): Promise<string> {
  await checkOut(commit, directory, true);
  await $`${bunOf(join(directory, "src/main.ts"))} tools/bundle.ts`.cwd(directory).quiet();
  return join(directory, "dist", "start.js");
}

export function startOurs(sync: SyncMode): Promise<Broker> {
  const settings: Record<string, string> = sync === "page cache" ? { "odradek.flush.before.ack": "false" } : {};
  return startOdradek({ program: bundledProgram(), settings });
}

export async function startSubjects(sync: SyncMode): Promise<Subjects> {
  const apache = await startPeer();
  const odradek = await startOurs(sync).catch(async (failure) => {
    await apache.dispose();
    throw failure;
  });
  const flushed = { topicConfigs: [{ name: "flush.messages", value: "1" }] };
  const plain = { topicConfigs: [] };
  const all: Subject[] = [{ ...apache, ...plain, label: "Apache" }];
  if (sync === "synced") all.push({ ...apache, ...flushed, label: FLUSHED });
  all.push({ ...odradek, ...plain, label: "Odradek" });
  return { all, dispose: () => Promise.all([apache.dispose(), odradek.dispose()]).then(() => {}) };
}

export interface LimitProcess {
  readonly subject: Subject;
  dispose(): void;
}

/**
 * What stands beside the brokers in a row as the limit of this machine and of Bun. `plain socket` answers what it does
 * not look at; `floor` also checks it and writes it to a file, which no broker can leave out; `relay` hands it on to
 * consumers from memory; `mapped` answers fetches with a mapped file.
 */
export type Limit = "plain socket" | "floor" | "relay" | "mapped";

const scripts: Readonly<Record<Limit, string>> = {
  "plain socket": "sink.ts",
  floor: "sink.ts",
  relay: "relay.ts",
  mapped: "mapped.ts",
};

export async function startLimit(kind: Limit, sync: SyncMode): Promise<LimitProcess> {
  const args = kind === "mapped" ? [] : [kind, sync];
  const { port, pid, stop } = await startServer(scripts[kind], ...args);
  const subject = { label: kind, kind: "limit", bootstrap: `127.0.0.1:${port}`, pid, topicConfigs: [] } as const;
  return { subject, dispose: () => void stop() };
}

export interface ServerProcess {
  readonly port: number;
  readonly pid: number;
  stop(): Promise<unknown>;
}

/** Runs a script of `processes/` that prints its port. */
export async function startServer(script: string, ...args: string[]): Promise<ServerProcess> {
  const command = [process.execPath, "--no-orphans", join(import.meta.dir, "processes", script), ...args];
  const child = Bun.spawn(command, { stdin: "ignore", stdout: "pipe", stderr: "inherit" });
  const { value } = await child.stdout.getReader().read();
  if (value === undefined) throw new Error(`${script} did not start`);
  const stop = (): Promise<unknown> => {
    child.kill();
    return child.exited;
  };
  return { port: Number(new TextDecoder().decode(value)), pid: child.pid, stop };
}

const GENERATOR_SECONDS_MAX = 100;

/** Runs a load generator of `processes/` as a process of its own: it never shares a thread with what it measures. */
export async function generate<Result>(script: string, job: unknown, limitSeconds?: number): Promise<Result> {
  const command = [process.execPath, join(import.meta.dir, "processes", script), JSON.stringify(job)];
  const done = await run(command, { timeoutMs: (limitSeconds ?? GENERATOR_SECONDS_MAX) * 1_000 });
  if (done.exitCode !== 0) {
    const why = done.exitCode === null ? "took too long" : `failed: ${done.stderr}${done.stdout}`;
    throw new Error(`${script} ${why}`);
  }
  return JSON.parse(done.stdout) as Result;
}
