/** `odradek start --demo`: a node in a temporary directory, with sample topics, live traffic and a connector. */

import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StartNode } from "../../frame/running-node.ts";
import type { StartArguments } from "../../frame/start-arguments.ts";
import type { Terminal } from "../../frame/terminal.ts";
import { startConnectWorker, type WorkerPlace } from "./connect-worker.ts";
import { startMirrorSource } from "./mirror-source.ts";
import { Traffic } from "./traffic.ts";

export type StartWith = (args: StartArguments, wrap: (startNode: StartNode) => StartNode) => Promise<number>;

/** These could put the sample data into a real directory or cluster. */
const reserved = /^(log\.dirs?|metadata\.log\.dir|process\.roles)$/;

const namesAddress =
  /^(listeners|advertised\.listeners|port|host\.name|controller\.quorum\.(voters|bootstrap\.servers))$/;

const defaults = [
  "offsets.topic.num.partitions=1",
  "transaction.state.log.num.partitions=1",
  "group.initial.rebalance.delay.ms=0",
  "odradek.flush.before.ack=false",
];

/** The sample ACLs need an authorizer. Clients do not authenticate, and may do everything. */
const authorization = [
  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users=User:ANONYMOUS",
];
/** With these, the sample ACLs could lock out the user's own clients. */
const namesSecurity = /sasl\.|ssl\.|^authorizer\.|^super\.users$/;

/** Resolves to the exit code. */
export async function runDemo(args: StartArguments, terminal: Terminal, startWith: StartWith): Promise<number> {
  const conflict = conflictOf(args);
  if (conflict !== undefined) {
    terminal.printError(`--demo cannot be combined with ${conflict}: it runs one node in a temporary directory.\n`);
    return 1;
  }
  const directory = mkdtempSync(join(tmpdir(), "odradek-demo-"));
  process.on("exit", () => rmSync(directory, { recursive: true, force: true }));
  const hasSecuritySamples = !namesOf(args.overrides).some((name) => namesSecurity.test(name));
  const own = [...defaults, ...(hasSecuritySamples ? authorization : []), ...(await listenersOf(args.overrides))];
  const hasWorker = hasSecuritySamples && !namesOf(args.overrides).includes("odradek.connect.urls");
  const worker = hasWorker ? { url: await freeLoopbackUrl(), directory: join(directory, "connect") } : null;
  if (worker !== null) own.push(`odradek.connect.urls=${worker.url}`);
  const overrides = [...own, ...args.overrides, `log.dirs=${join(directory, "data")}`];
  return startWith({ ...args, overrides, logLevel: args.logLevel ?? "warn" }, (startNode) =>
    withTraffic(startNode, hasSecuritySamples, join(directory, "mirror-source"), worker),
  );
}

function conflictOf({ file, nodes, container, overrides }: StartArguments): string | undefined {
  if (file !== null) return "a properties file";
  if (nodes !== null) return "--nodes";
  if (container !== null) return "--environment";
  return namesOf(overrides).find((name) => reserved.test(name));
}

const namesOf = (overrides: readonly string[]): string[] => overrides.map((each) => each.split("=")[0]!.trim());

/** Beside a running node, the demo takes a free port. Its controller always does. */
export async function listenersOf(overrides: readonly string[], usualPort = 9092): Promise<string[]> {
  if (namesOf(overrides).some((name) => namesAddress.test(name))) return [];
  const isFree = await Promise.all(["127.0.0.1", "::1"].map((host) => canBind(host, usualPort)));
  return [`listeners=PLAINTEXT://localhost:${isFree.every(Boolean) ? usualPort : 0}`];
}

/** True also where the address does not exist, as ::1 without IPv6. */
function canBind(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().on("error", ({ code }: NodeJS.ErrnoException) => resolve(code !== "EADDRINUSE"));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** The node's settings name the worker's port before the worker starts, so the worker cannot choose one itself. */
function freeLoopbackUrl(): Promise<string> {
  return new Promise((resolve, reject) => {
    const server = createServer().on("error", reject);
    server.listen({ host: "127.0.0.1", port: 0 }, () => {
      const { port } = server.address() as AddressInfo;
      server.close(() => resolve(`http://127.0.0.1:${port}`));
    });
  });
}

function withTraffic(
  startNode: StartNode,
  hasSecuritySamples: boolean,
  sourceDirectory: string,
  workerPlace: WorkerPlace | null,
): StartNode {
  return async (options) => {
    const node = await startNode(options);
    const traffic = new Traffic(options.ports, node.listeners.broker[0]!);
    await traffic.start((node as { httpUrl?: string }).httpUrl, hasSecuritySamples);
    const source = hasSecuritySamples ? await startMirrorSource(options.ports, sourceDirectory) : null;
    if (source !== null) traffic.mirror(source.listeners.broker[0]!);
    const worker = workerPlace && startConnectWorker(workerPlace, node.listeners.broker[0]!, options.ports.logger);
    const stop = async (): Promise<void> => {
      traffic.stop();
      await worker?.stop();
      await node.stop();
      await source?.stop();
    };
    return { ...node, stop };
  };
}
