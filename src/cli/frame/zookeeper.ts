/** Connects a command to a ZooKeeper endpoint, and finds the brokers for `--zookeeper`. */
import { systemProperties } from "../../common/config/jvm-flags.ts";
import { type ClientOptions, ConnectError, ZooKeeperClient } from "../../services/zookeeper/protocol/client.ts";
import { type ConnectString, parseConnectString } from "../../services/zookeeper/protocol/connect-string.ts";
import { ZooKeeperError } from "../../services/zookeeper/protocol/errors.ts";
import type { ToolContext } from "./context.ts";
import { CommandFailed, ToolError } from "./tool.ts";

/** Scripts wait longer, because they are often run right after the server was started. */
const CONNECT_TIMEOUT_MS = { script: 30_000, command: 3_000 };

const AFTER_IMPORT =
  "A cluster that has left ZooKeeper, as with odradek import-zookeeper, needs --bootstrap-server instead.";

const TLS_FLAG = "zookeeper.client.secure";

/** @throws ToolError for an invalid connect string, CommandFailed if no server opens a session */
export async function connectZooKeeper(
  context: ToolContext,
  connectString: string,
  options: Pick<ClientOptions, "sessionTimeoutMs" | "connectTimeoutMs" | "onEvent" | "onState"> = {},
): Promise<{ readonly client: ZooKeeperClient; readonly chroot: string }> {
  if (systemProperties(context.io.env, ["JVMFLAGS", "CLIENT_JVMFLAGS"]).get(TLS_FLAG)?.toLowerCase() === "true") {
    throw new ToolError(`The JVM option -D${TLS_FLAG} is not supported: connections to ZooKeeper have no TLS.`);
  }
  let parsed: ConnectString;
  try {
    parsed = parseConnectString(connectString);
  } catch (cause) {
    throw new ToolError(`${(cause as Error).message}.`, { cause });
  }
  const { ports } = context.io;
  const connectTimeoutMs = CONNECT_TIMEOUT_MS[context.isScript ? "script" : "command"];
  const cancel = ports.clock.after(CONNECT_TIMEOUT_MS.command + 1_000, () =>
    context.printError(`WARN No ZooKeeper server has opened a session at ${connectString}. Retrying.`),
  );
  try {
    const client = await ZooKeeperClient.connect({ ports, servers: parsed.servers, connectTimeoutMs, ...options });
    return { client, chroot: parsed.chroot };
  } catch (cause) {
    if (!(cause instanceof ConnectError)) throw cause;
    const hint = cause.isListening ? "is that ZooKeeper's client port" : "is zookeeper-server-start.sh running";
    throw new CommandFailed(`${cause.message}; ${hint}?`, { cause });
  } finally {
    cancel();
  }
}

/** The addresses of all registered brokers, as the value of `--bootstrap-server`. @throws ToolError, CommandFailed */
export async function brokersAt(context: ToolContext, connectString: string, protocol: string): Promise<string> {
  const { client, chroot } = await connectZooKeeper(context, connectString).catch((cause: unknown) => {
    throw cause instanceof CommandFailed
      ? new CommandFailed(`${cause.message} ${AFTER_IMPORT}`, { cause: cause.cause })
      : cause;
  });
  const path = `${chroot}/brokers/ids`;
  const absent = (cause: unknown): null => {
    if (!(cause instanceof ZooKeeperError)) throw cause;
    if (cause.code !== "NONODE") throw new CommandFailed(`Cannot read ${path} at ${connectString}: ${cause.code}.`);
    return null;
  };
  try {
    const ids = (await client.request("getChildren", { path, watch: false }).catch(absent))?.children ?? [];
    const nodes = await Promise.all(
      ids.map((id) => client.request("getData", { path: `${path}/${id}`, watch: false }).catch(absent)),
    );
    const addresses = nodes.flatMap((node) => addressIn(node?.data ?? null, protocol) ?? []);
    if (addresses.length > 0) return addresses.join(",");
    throw new CommandFailed(
      `No broker is registered at ${connectString}; start one with that zookeeper.connect. ${AFTER_IMPORT}`,
    );
  } finally {
    await client.close();
  }
}

/** Of the first listener with the security protocol, or else of the first listener; undefined for other data. */
function addressIn(data: Uint8Array | null, protocol: string): string | undefined {
  try {
    const registration = JSON.parse(new TextDecoder().decode(data ?? undefined));
    const endpoints = (registration.endpoints as string[]).map((each) => each.split("://") as [string, string]);
    const matching = endpoints.find(
      ([name]) => (registration.listener_security_protocol_map?.[name] ?? name) === protocol,
    );
    return (matching ?? endpoints[0])?.[1];
  } catch {
    return undefined;
  }
}
