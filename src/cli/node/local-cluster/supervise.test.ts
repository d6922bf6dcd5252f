import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jsonLine } from "../../../common/runtime/logger.ts";
import { machinePorts } from "../../../common/runtime/ports.ts";
import { parseArguments } from "../../arguments.ts";
import type { StartArguments } from "../../frame/start-arguments.ts";
import type { SpawnNode } from "../supervisor.ts";
import { supervise } from "./supervise.ts";

test("with odradek.log.format=json every line of the cluster is an object that names its node", async () => {
  const workingDirectory = mkdtempSync(join(tmpdir(), "odradek-supervise-"));
  const printed: string[] = [];
  const print = (text: string) => void printed.push(text);
  let stop = (_signal: string) => {};
  const onStopSignal = (callback: typeof stop) => {
    stop = callback;
  };
  const terminal = { version: "0", workingDirectory, print, printError: print, onStopSignal, sinceBeginMs: () => 0 };
  const message =
    "Odradek 0 is ready: node 1 of cluster c, after 1 ms\n  PLAINTEXT  localhost:9092\n  console    http://127.0.0.1:1";
  const spawn: SpawnNode = (_argv, said, ready) => {
    said("not JSON");
    said(jsonLine({ timeMs: 0, level: "info", component: "server", message }).trimEnd());
    ready({ address: "localhost:9092", consoleUrl: "http://127.0.0.1:1" });
    stop("SIGTERM");
    return { ended: Promise.resolve(0), stop() {} };
  };
  const args = parseArguments(["start", "--nodes", "1", "--override", "odradek.log.format=json"]) as StartArguments;
  const ports = machinePorts(() => ({ debug() {}, info() {}, warn() {}, error() {} }));
  expect(await supervise(1, args, { ports, terminal, spawn })).toBe(0);
  rmSync(workingDirectory, { recursive: true });
  expect(printed.map((line) => JSON.parse(line))).toMatchObject([
    { node: 1, message: "not JSON" },
    { node: 1, message },
    { message: "All 1 nodes are ready: --bootstrap-server localhost:9092" },
    { message: "Console: http://127.0.0.1:1" },
  ]);
});
