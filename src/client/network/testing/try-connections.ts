/** A program for Node and Bun: sends one request to each peer of its argument, and prints how each attempt ended. */
import type { Net, TlsClient } from "../../../../base/ports.ts";
import { ApiVersions } from "../../../../protocol/generated/api-versions.ts";
import { ownVersionsRequest } from "../../../../protocol/versions-request.ts";
import { BunClock } from "../../../common/runtime/bun-clock.ts";
import { BunRandom } from "../../../common/runtime/bun-random.ts";
import { BunNet } from "../../../common/runtime/net/bun-net.ts";
import { nodeNet } from "../../../common/runtime/net/node-net.ts";
import { platformPorts } from "../../api/platform.ts";
import { isOutage } from "../../errors.ts";
import { Channel } from "../channel.ts";
import type { ChannelError } from "../channel-error.ts";

export type TransportName = "commands" | "libraries" | "public client";

const [transport, trusted = "", peers = "{}"] = process.argv.slice(2);
const tls: TlsClient = { identity: null, trusted, versions: ["TLSv1.2", "TLSv1.3"], ciphers: null, checksHost: true };
const nets: Record<TransportName, () => Net> = {
  commands: () => new BunNet(),
  libraries: () => nodeNet,
  "public client": () => platformPorts({ brokers: [], ssl: { ca: trusted } }).net,
};

async function attempt(port: number): Promise<string> {
  const net = nets[transport as TransportName]();
  const channel = new Channel({
    net: { connect: (address, events) => net.connect(address, events, tls) },
    clock: new BunClock(),
    random: new BunRandom(),
    address: { host: "localhost", port },
    clientId: "test",
    settings: { setupTimeoutMs: 60_000, requestTimeoutMs: 60_000 },
  });
  try {
    await channel.send(ApiVersions, ownVersionsRequest);
    return "connected";
  } catch (failure) {
    const { step, message } = failure as ChannelError;
    return `${isOutage(failure) ? "retried" : "final"} at ${step}: ${message}`;
  } finally {
    channel.close();
  }
}

async function main(): Promise<void> {
  const outcomes: Record<string, string> = {};
  for (const [name, port] of Object.entries<number>(JSON.parse(peers))) outcomes[name] = await attempt(port);
  console.log(JSON.stringify(outcomes));
}

void main();
