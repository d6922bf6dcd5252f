/** Which failures of a TLS connection are retried, with every transport and under both runtimes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BunNet } from "../../common/runtime/net/bun-net.ts";
import { Authority } from "../../common/security/testing/certificates.ts";
import { FakePeer } from "./testing/fake-peer.ts";

const authority = new Authority();
const folder = mkdtempSync(join(tmpdir(), "odradek-transport-"));
const stops: (() => void)[] = [];

async function broker(issuer = authority, more = {}): Promise<number> {
  const issued = issuer.issue({ subject: [{ shortName: "CN", value: "broker" }], hosts: ["localhost"], ...more });
  const identity = { key: issued.key, certificates: issued.certificate };
  const tls = {
    identity,
    trusted: authority.certificate,
    versions: ["TLSv1.2", "TLSv1.3"],
    ciphers: null,
    clientAuth: "none",
  };
  const listen = async (address, accept) => {
    const listener = await new BunNet().listen(address, accept, () => tls);
    stops.push(() => listener.close());
    return listener;
  };
  return (await FakePeer.listen({ listen }, [])).port;
}

async function server(accept: (socket: Socket) => void): Promise<number> {
  const listener: Server = createServer((socket) => accept(socket.on("error", () => {})));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  stops.push(() => listener.close());
  return listener.address().port;
}

const afterHello = (act: (socket: Socket) => void) => () => server((socket) => socket.once("data", () => act(socket)));

/** A load balancer whose broker dies after `bytes` of its part of the handshake. */
const relayUntil = (bytes: number, end: "end" | "resetAndDestroy") => async () => {
  const port = await broker();
  return server((client) => {
    const upstream = connect(port, "127.0.0.1").on("error", () => {});
    client.pipe(upstream);
    upstream.once("data", (flight) => {
      client.write(flight.subarray(0, bytes), () => client[end]());
      upstream.destroy();
    });
  });
};

const alert = (level: number, description: number) => Uint8Array.of(21, 3, 3, 0, 2, level, description);

const cases: [string, () => Promise<number>, RegExp][] = [
  ["a trusted broker", () => broker(), /^connected$/],
  ["a proxy without a broker closes at once", () => server((socket) => socket.end()), /^retried at handshake/],
  // The reset can arrive before the client has seen its connection open.
  ["a proxy resets at once", () => server((socket) => socket.resetAndDestroy()), /^retried at (handshake|connect)/],
  ["a close after the ClientHello", afterHello((socket) => socket.end()), /^retried at handshake/],
  ["a reset after the ClientHello", afterHello((socket) => socket.resetAndDestroy()), /^retried at handshake/],
  ["a close_notify after the ClientHello", afterHello((socket) => socket.end(alert(1, 0))), /^retried at handshake/],
  ["a close inside a record's header", relayUntil(3, "end"), /^retried at handshake/],
  ["a close inside the ServerHello", relayUntil(60, "end"), /^retried at handshake/],
  ["a close inside the certificate", relayUntil(600, "end"), /^retried at handshake/],
  ["a reset inside the certificate", relayUntil(600, "resetAndDestroy"), /^retried at handshake/],
  ["a close after the handshake", relayUntil(Infinity, "end"), /^retried at (handshake|versions)/],
  ["an unknown CA", () => broker(new Authority("Stranger")), /^final at tls/],
  ["an expired certificate", () => broker(authority, { days: -1 }), /^final at tls/],
  ["a certificate for another host", () => broker(authority, { hosts: ["other.example"] }), /^final at tls/],
  ["a handshake_failure alert", afterHello((socket) => socket.end(alert(2, 40))), /^final at tls/],
  ["an HTTP server", afterHello((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n")), /^final at tls/],
];

const ports: Record<string, number> = {};

beforeAll(async () => {
  for (const [name, start] of cases) ports[name] = await start();
  const entrypoints = [join(import.meta.dir, "testing/try-connections.ts")];
  await Bun.build({
    entrypoints,
    outdir: folder,
    naming: "try.cjs",
    target: "node",
    format: "cjs",
    packages: "external",
  });
});

afterAll(() => {
  for (const stop of stops) stop();
  rmSync(folder, { recursive: true });
});

describe.each([
  ["commands", "Bun"],
  ["libraries", "Bun"],
  ["libraries", "Node"],
  ["public client", "Bun"],
  ["public client", "Node"],
])("the transport of the %s under %s", (transport, runtime) => {
  let outcomes: Record<string, string>;
  beforeAll(async () => {
    const program = [runtime === "Node" ? "node" : process.execPath, join(folder, "try.cjs")];
    const child = Bun.spawn([...program, transport, authority.certificate, JSON.stringify(ports)]);
    outcomes = await child.stdout.json();
  }, 120_000);

  test.each(cases)("%s", (name, _, expected) => {
    expect(outcomes[name]).toMatch(expected);
  });
});
