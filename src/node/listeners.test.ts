/** What a node tells others of its listeners. */
import { expect, test } from "bun:test";
import { MemoryNet } from "../../base/testing/memory-net.ts";
import { parseStatic } from "../broker/config/static.ts";
import { Gate } from "../broker/server/gate.ts";
import { bindListeners } from "./listeners.ts";

async function told(listeners: string, advertised?: string): Promise<string[]> {
  const overrides: [string, string][] = [["listeners", listeners]];
  if (advertised !== undefined) overrides.push(["advertised.listeners", advertised]);
  const net = Object.assign(new MemoryNet(), { hostName: async () => "kafka7.example.org" });
  const config = parseStatic({ file: null, overrides, workingDirectory: "/" });
  const { advertised: bound } = await bindListeners(config, new Gate(net, 1), () => null, new AsyncDisposableStack());
  return [...bound.broker, ...bound.controller].map(({ name, host, port }) => `${name} ${host}:${port}`);
}

test("a listener on every interface is told with the name of the machine, not with localhost", async () => {
  const names = await told("PLAINTEXT://:9092,CONTROLLER://:9093");
  expect(names).toEqual(["PLAINTEXT kafka7.example.org:9092", "CONTROLLER kafka7.example.org:9093"]);
});

test("what is advertised is told as it is, with the port that was bound where it is 0", async () => {
  const names = await told("PLAINTEXT://:9092,CONTROLLER://127.0.0.1:0", "PLAINTEXT://one.example.org:19092");
  expect(names).toEqual(["PLAINTEXT one.example.org:19092", "CONTROLLER 127.0.0.1:40000"]);
});
