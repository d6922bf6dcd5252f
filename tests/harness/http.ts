/** A preset of `startCluster`: nodes with an HTTP gateway in this process, and HTTP and Kafka clients for them. */

import { connect } from "node:net";
import { isLong } from "../../base/testing/long.ts";
import { Client } from "../../src/client/client.ts";
import { ClientProperties } from "../../src/client/properties.ts";
import { lineLogger } from "../../src/common/runtime/logger.ts";
import { machinePorts, watchEventLoop } from "../../src/common/runtime/ports.ts";
import { startCluster } from "./cluster.ts";
import { until } from "./wait.ts";

const internalTopics = ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"];
const plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required";
export const passwordOf = (user) => `${user}-secret`;
export const basic = (user, password = passwordOf(user)) => ({ authorization: `Basic ${btoa(`${user}:${password}`)}` });

/** SASL/PLAIN for clients, with ACLs; `admin` and the brokers are super users. */
export const withUsers = (users) => ({
  "listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "listener.name.client.plain.sasl.jaas.config": `${plainModule} ${["admin", ...users].map((user) => `user_${user}="${passwordOf(user)}"`).join(" ")};`,
  "connection.failed.authentication.delay.ms": "0",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:admin;User:ANONYMOUS",
});

/** The listeners of a node, so that clients can authenticate differently from brokers. */
export const threeListeners = ({ bootstrap, controller }, internalPort = 0) => ({
  listeners: `CLIENT://${bootstrap},INTERNAL://127.0.0.1:${internalPort},CONTROLLER://${controller}`,
  "listener.security.protocol.map": "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
  "inter.broker.listener.name": "INTERNAL",
});

const commonSettings = (count) => ({
  ...Object.fromEntries(internalTopics.map((name) => [`${name}.replication.factor`, "1"])),
  ...Object.fromEntries(internalTopics.map((name) => [`${name}.num.partitions`, String(count)])),
  "transaction.state.log.min.isr": "1",
  "share.coordinator.state.topic.min.isr": "1",
  // The nodes share one event loop, which a gateway blocks at its first request. An election during that request would
  // repeat it on the new controller, where a topic that it has created "already exists".
  "controller.quorum.fetch.timeout.ms": "10000",
  "controlled.shutdown.enable": "false",
  "group.streams.initial.rebalance.delay.ms": "0",
  "odradek.flush.before.ack": "false",
  "odradek.log.level": "error",
  "odradek.http.listener": "127.0.0.1:0",
});

export async function startHttpCluster(
  count,
  settings = {},
  byNode = [],
  clusterId = "4L6g3nShT-eMCtK--X86sw",
  work = null,
) {
  const errors = [];
  const ports = machinePorts((clock) => lineLogger("error", clock, (line) => errors.push(line)));
  if (work !== null) ports.work = work;
  if ("odradek.event.loop.stall.ms" in settings) watchEventLoop(ports);
  const foundations = [];
  const attach = async (foundation) => void foundations.push(foundation);
  const cluster = await startCluster({
    nodes: count,
    inProcess: ({ config }) => ({
      config,
      ports,
      clusterId,
      attach,
      onFatal: (error) => ports.logger.error(`${error}`),
    }),
    sharedLog: errors,
    own: (node) => ({ ...threeListeners(node), ...commonSettings(count), ...settings, ...byNode[node.id - 1] }),
    format() {},
  });
  const nodes = cluster.nodes.map(({ broker }) => broker);
  await until(() =>
    nodes.every(({ services }) => [...services.image().brokers.values()].filter((b) => !b.fenced).length === count),
  );
  const clients = [];
  const stop = () => {
    for (const client of clients) client.close();
    return cluster.dispose();
  };
  return {
    nodes,
    foundations,
    /** What the nodes logged as errors. */
    errors,
    expectErrors: (...patterns) => cluster.expectErrors(...patterns),
    expectCorruption: (...patterns) => cluster.expectCorruption(...patterns),
    http: nodes.map(({ httpUrl }) => httpClient(httpUrl)),
    /** Resolves when every node has the metadata that any had. */
    settled() {
      const offsets = () => nodes.map(({ services }) => services.image().provenance.offset);
      const newest = Math.max(...offsets());
      return until(() => Math.min(...offsets()) >= newest);
    },
    async client(user, settings = {}) {
      const login = user && {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": `${plainModule} username="${user}" password="${passwordOf(user)}";`,
      };
      const servers = nodes.map(({ listeners }) => `127.0.0.1:${listeners.broker[0].port}`).join(",");
      const properties = new ClientProperties(
        new Map(Object.entries({ "bootstrap.servers": servers, ...login, ...settings })),
      );
      clients.push(await Client.create({ ports, properties, readFile: () => null }));
      return clients.at(-1);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/**
 * `call("GET /topics")`: a path that is not at the root is under /api/v1. A string body is sent as it is. The long lane
 * runs every test again without keep-alive.
 */
export function httpClient(url) {
  return async (route, body, headers = {}, init = {}) => {
    const [method, path] = route.split(" ");
    const response = await fetch(path.startsWith("//") ? url + path.slice(1) : `${url}/api/v1${path}`, {
      method,
      headers: {
        ...(isLong && { connection: "close" }),
        ...(body !== undefined && { "content-type": "application/json" }),
        ...headers,
      },
      body: typeof body === "object" ? JSON.stringify(body) : body,
      ...init,
    });
    const text = await response.text();
    const isJson = response.headers.get("content-type")?.match(/[/+]json/) && text !== "";
    return { status: response.status, headers: response.headers, text, body: isJson ? JSON.parse(text) : undefined };
  };
}

/** A connection for requests that fetch cannot send. `statuses` are those of all responses so far. */
export function rawConnection({ httpUrl }) {
  const connection = {
    text: "",
    socket: connect(Number(new URL(httpUrl).port), "127.0.0.1").on("error", () => {}),
    statuses: () => (connection.text.match(/(?<=HTTP\/1.1 )\d+/g) ?? []).map(Number),
    /** Resolves with the next status; undefined if the node closes the connection instead. */
    async send(text) {
      const count = connection.statuses().length;
      connection.socket.write(text);
      await until(() => connection.socket.closed || connection.statuses().length > count);
      return connection.statuses()[count];
    },
    [Symbol.dispose]: () => connection.socket.destroy(),
  };
  connection.socket.on("data", (bytes) => (connection.text += bytes));
  return connection;
}

/** Opens a live tail. `next` resolves with the next event that has data, or null at the end. */
export async function openTail(node, path, headers = {}) {
  const abort = new AbortController();
  const init = { headers: { accept: "text/event-stream", ...headers }, signal: abort.signal };
  const response = await fetch(`${node.httpUrl}/api/v1${path}`, init);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  const next = async () => {
    while (!text.includes("\n\n")) {
      const { value, done } = await reader.read();
      if (done) return null;
      text += value;
    }
    const block = text.slice(0, text.indexOf("\n\n"));
    text = text.slice(block.length + 2);
    const fields = Object.fromEntries(block.split("\n").map((line) => /^(\w+): (.*)$/s.exec(line).slice(1)));
    return fields.data === undefined ? next() : { ...fields, data: JSON.parse(fields.data) };
  };
  return { status: response.status, next, close: () => abort.abort() };
}
