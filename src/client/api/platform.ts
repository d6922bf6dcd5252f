/** The ports of the public client under Node and Bun. */
import { AsyncLocalStorage } from "node:async_hooks";
import { connect, isIP, type OnReadOpts, type Socket } from "node:net";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { BunRandom } from "../../common/runtime/bun-random.ts";
import { FileDisk } from "../../common/runtime/disk/file-disk.ts";
import { withKnownAddresses } from "../../common/runtime/net/known-addresses.ts";
import { nodeNetOver, tlsModule } from "../../common/runtime/net/node-net.ts";
import type { ClientPorts } from "../client.ts";
import { logLevel } from "./constants.ts";
import type { ISocketFactory, ISocketFactoryArgs, KafkaConfig } from "./types/config.ts";

const KEEP_ALIVE_MS = 60_000;

const READ_BYTES = 64 << 10;
let readBuffer: Buffer | undefined;

/**
 * Node allocates 64 KiB for each read, and passes the bytes through its streams. For a small response that costs more
 * than decoding it, so all sockets read into one buffer and emit a copy.
 */
function directReads(socket: () => Socket): { onread?: OnReadOpts } {
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return {};
  readBuffer ??= Buffer.allocUnsafeSlow(READ_BYTES);
  const callback = (length: number, buffer: Uint8Array): boolean => {
    socket().emit("data", Buffer.from(buffer.subarray(0, length)));
    return true;
  };
  return { onread: { buffer: readBuffer, callback } };
}

const defaultSocketFactory: ISocketFactory = ({ host, port, ssl, onConnect }) =>
  withKnownAddresses(host, (lookup) => {
    const options = { host, port, ...lookup, ...directReads(() => socket) };
    const socket: Socket =
      ssl === null
        ? connect(options, onConnect)
        : tlsModule().connect({ ...options, ...(isIP(host) === 0 && { servername: host }), ...ssl }, onConnect);
    return socket.setKeepAlive(true, KEEP_ALIVE_MS);
  });

export function platformPorts(config: KafkaConfig): ClientPorts {
  const ssl = config.ssl === true ? {} : config.ssl || null;
  // A key or certificate that cannot be read fails here, and not in the middle of a retry.
  if (ssl !== null) tlsModule().createSecureContext(ssl);
  const open = config.socketFactory ?? defaultSocketFactory;
  const net = nodeNetOver(({ host, port }, onConnect) =>
    open({ host, port, ssl: ssl as ISocketFactoryArgs["ssl"], onConnect }),
  );
  // The user's sockets may go through a proxy, to names that mean nothing here.
  if (open !== defaultSocketFactory) delete net.expect;
  return { clock: new BunClock(), random: new BunRandom(), net, disk: new FileDisk() };
}

/** Runs a function in the asynchronous context that was current when it was captured. */
export type InContext = <Result>(work: () => Result) => Result;

export const captureContext = (): InContext => AsyncLocalStorage.snapshot();

/** A value that follows asynchronous calls. It costs nothing until its first `run`. */
export const contextVariable = <Value>(): AsyncLocalStorage<Value> => new AsyncLocalStorage();

/** KAFKAJS_LOG_LEVEL overrides the configured level. */
export function environmentLogLevel(): logLevel | undefined {
  const name = process.env.KAFKAJS_LOG_LEVEL?.toUpperCase() ?? "";
  return Object.hasOwn(logLevel, name) ? logLevel[name as keyof typeof logLevel] : undefined;
}
