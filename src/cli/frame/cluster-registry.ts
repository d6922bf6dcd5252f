/** Finds the schema registry of the cluster that a command connects to. */
import { hash } from "node:crypto";
import { messageOf } from "../../../base/message-of.ts";
import { code } from "../../../protocol/errors.ts";
import { RelayHttp } from "../../../protocol/own/messages/relay-http.ts";
import { SCHEMAS } from "../../broker/metadata/topic-names.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { REGISTRY_SETTING } from "../../common/config/client-file.ts";
import { isOdradek } from "../../services/doctor/event-loop.ts";
import type { ToolContext } from "./context.ts";

/** The registry's settings in the command's client file or profile. Empty if that names no registry. */
export async function clusterRegistry(context: ToolContext): Promise<Map<string, string>> {
  const { connection } = context;
  const file = connection["command-config"];
  if (file === undefined || context.isScript) return new Map();
  const settings = context.readProperties(file);
  if (settings.has("schema.registry.url")) return new Map([...settings].filter(([key]) => REGISTRY_SETTING.test(key)));
  const node = await context.profileNode(connection);
  return node === null ? new Map() : serveRelay(await context.connect(connection), node.id);
}

/**
 * The registry of a cluster without authentication, such as the node of `npm start`, which a command reaches over its
 * Kafka connection. Null if it serves no registry, and without `mayBeEmpty` if it has no schemas.
 */
export async function openRegistry(client: Client, mayBeEmpty = false): Promise<Map<string, string> | null> {
  const { brokers, topics } = await client.retry(() => client.metadata([SCHEMAS]));
  const nodeId = brokers[0]?.nodeId;
  const isEmpty = topics[0]?.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION");
  if (nodeId === undefined || (isEmpty ? !mayBeEmpty : topics[0]?.errorCode !== 0)) return null;
  const relays = async (): Promise<boolean> =>
    (await isOdradek(client, nodeId)) && (await relay(client, nodeId, new Request("http://localhost/"))).ok;
  // A node without the relay closes the connection.
  return (await relays().catch(() => false)) ? serveRelay(client, nodeId) : null;
}

/**
 * A node's key has no password for the HTTP listener, so its requests travel over a Kafka connection. Converters and
 * formatters take only a URL, so they get a loopback port, with a token that is valid while this process runs.
 */
function serveRelay(client: Client, nodeId: number | undefined): Map<string, string> {
  const token = crypto.randomUUID();
  const expected = hash("sha256", `Bearer ${token}`);
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 60,
    fetch: (request) =>
      hash("sha256", request.headers.get("authorization") ?? "") === expected
        ? relay(client, nodeId, request)
        : new Response(null, { status: 401 }),
    error: (cause) => Response.json({ error_code: 503, message: messageOf(client.explain(cause)) }, { status: 503 }),
  });
  server.unref();
  return new Map([
    ["schema.registry.url", server.url.origin],
    ["bearer.auth.token", token],
  ]);
}

async function relay(client: Client, nodeId: number | undefined, request: Request): Promise<Response> {
  const { pathname, search } = new URL(request.url);
  const ids = (await client.retry(() => client.metadata([]))).brokers.map((broker) => broker.nodeId);
  const response = await client.send(ids.find((id) => id === nodeId) ?? ids[0] ?? -1, RelayHttp, {
    service: "schema-registry",
    method: request.method,
    url: pathname + search,
    headers: Object.fromEntries(request.headers),
    body: await request.bytes(),
  });
  check(response);
  return new Response(Buffer.from(response.body), { status: response.status });
}
