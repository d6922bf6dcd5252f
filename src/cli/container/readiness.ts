/** `cub`, `dub` and `ub`: the checks with which scripts for Confluent's images wait for another service. */
import { accessSync, constants } from "node:fs";
import { connect } from "node:net";
import { sleep } from "../../../base/sleep.ts";
import { describeCluster } from "../../client/admin/cluster.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { ToolContext } from "../frame/context.ts";
import type { ToolIo } from "../frame/io.ts";
import { type OptionValues, UsageError } from "../frame/options/syntax.ts";
import { optionValues } from "../frame/options/values.ts";
import { readWords } from "../frame/options/words.ts";
import { processIo } from "../frame/process-io.ts";
import { ToolError } from "../frame/tool.ts";
import { brokersAt, connectZooKeeper } from "../frame/zookeeper.ts";
import type { ProgramParts } from "./programs.ts";

const RETRY_MS = 250;
const SECONDS_MAX = 86_400;

const syntax = {
  options: {
    bootstrap_broker_list: { value: "host:port,...", short: "b", aliases: ["bootstrap-servers"] },
    zookeeper_connect: { value: "host:port,...", short: "z", aliases: ["zookeeper-connect"] },
    config: { value: "file", short: "c" },
    security_protocol: { value: "protocol", short: "s", aliases: ["security"] },
    secure: {},
    ignore_cert: { aliases: ["ignore-cert"] },
    username: { value: "name" },
    password: { value: "password" },
  },
  operands: "…",
  parser: "argparse4j",
} as const;

type Options = OptionValues<typeof syntax.options>;

interface Check {
  /** The last operand of a check that waits is SECONDS. */
  readonly operands: string;
  /** @throws with the reason why the check does not pass yet */
  attempt(operands: readonly string[], options: Options, context: ToolContext): Promise<void> | void;
}

const httpService = (path: string): Check => ({
  operands: "HOST PORT SECONDS",
  attempt: ([host, port], options) =>
    respondsAt(`${options.secure ? "https" : "http"}://${host}:${port}${path}`, options),
});

const checks: Readonly<Record<string, Check>> = {
  "kafka-ready": { operands: "BROKERS SECONDS", attempt: hasBrokers },
  "zk-ready": {
    operands: "CONNECT_STRING SECONDS",
    attempt: async ([servers = ""], _, context) => (await connectZooKeeper(context, servers)).client.close(),
  },
  "sr-ready": httpService("/config"),
  "kr-ready": httpService("/topics"),
  "connect-ready": httpService("/"),
  "ksql-server-ready": httpService("/info"),
  "http-ready": { operands: "URL SECONDS", attempt: ([url = ""], options) => respondsAt(url, options) },
  wait: { operands: "HOST PORT SECONDS", attempt: ([host = "", port]) => acceptsConnections(host, Number(port)) },
  "path-wait": { operands: "PATH SECONDS", attempt: ([path = ""]) => accessSync(path) },
  path: { operands: "PATH MODE", attempt: ([path = "", mode = ""]) => accessSync(path, accessMode(mode)) },
  ensure: {
    operands: "VARIABLE",
    attempt([name = ""], _, { io }) {
      if (!io.env[name]) throw new Error(`${name} is required.`);
    },
  },
};

export function readiness(args: readonly string[], { terminal }: ProgramParts): Promise<number> {
  return runCheck(args, processIo(terminal.version, terminal.workingDirectory));
}

/** Resolves to the exit code. */
export async function runCheck([name = "", ...args]: readonly string[], io: ToolIo): Promise<number> {
  let context: ToolContext | undefined;
  try {
    const check = Object.hasOwn(checks, name) ? checks[name] : undefined;
    if (check === undefined) throw new UsageError(`Expected one of ${Object.keys(checks).join(", ")}.`);
    const words = readWords(args, syntax);
    const options = optionValues(words, syntax, name);
    const own = new ToolContext(io, {}, false, words);
    context = own;
    const { operands } = own;
    if (operands.length !== check.operands.split(" ").length) throw new UsageError(`Expected ${check.operands}.`);
    const attempt = async (): Promise<void> => check.attempt(operands, options, own);
    await (check.operands.endsWith("SECONDS") ? retry(attempt, seconds(operands.at(-1)), io) : attempt());
    return 0;
  } catch (failure) {
    io.writeError(`${name}: ${(failure as Error).message}\n`);
    return 1;
  } finally {
    context?.close();
    await io.flush();
  }
}

function seconds(text = ""): number {
  const value = /^\d+(\.\d+)?s?$/.test(text) ? Number.parseFloat(text) : Number.NaN;
  if (value <= SECONDS_MAX) return value;
  throw new UsageError(`The timeout must be a number of seconds up to ${SECONDS_MAX}, not ${text}.`);
}

/** An attempt that is still running at the timeout is abandoned. Wrong arguments and settings are not retried. */
async function retry(
  attempt: () => Promise<void>,
  timeoutSeconds: number,
  { ports: { clock } }: ToolIo,
): Promise<void> {
  const timeout = Promise.withResolvers<"timeout">();
  const cancel = clock.after(timeoutSeconds * 1000, () => timeout.resolve("timeout"));
  let reason = "There was no response.";
  const onFailure = async (failure: Error): Promise<"failed"> => {
    if ([UsageError, ToolError, ConfigError].some((type) => failure instanceof type)) throw failure;
    reason = failure.message;
    await sleep(clock, RETRY_MS);
    return "failed";
  };
  try {
    for (;;) {
      const result = await Promise.race([attempt().catch(onFailure), timeout.promise]);
      if (result === "timeout") throw new Error(`Not ready after ${timeoutSeconds} s. ${reason}`);
      if (result !== "failed") return;
    }
  } finally {
    cancel();
  }
}

async function hasBrokers([expected = ""]: readonly string[], options: Options, context: ToolContext): Promise<void> {
  const { bootstrap_broker_list: brokers, zookeeper_connect: zooKeeper, config } = options;
  if (!/^\d+$/.test(expected)) throw new UsageError(`The number of brokers must be a number, not ${expected}.`);
  if (brokers === undefined && zooKeeper === undefined) throw new UsageError("Give -b BROKERS or -z ZOOKEEPER.");
  const servers = brokers ?? (await brokersAt(context, zooKeeper as string, options.security_protocol ?? "PLAINTEXT"));
  const client = await context.connect({ "bootstrap-server": servers, "command-config": config });
  try {
    const { length } = (await describeCluster(client)).nodes;
    if (length < Number(expected)) throw new Error(`Expected ${expected} brokers, but found ${length}.`);
  } finally {
    client.close();
  }
}

async function respondsAt(url: string, { username, password = "", ignore_cert }: Options): Promise<void> {
  const credentials = Buffer.from(`${username}:${password}`).toString("base64");
  const response = await fetch(url, {
    headers: username === undefined ? {} : { authorization: `Basic ${credentials}` },
    tls: { rejectUnauthorized: !ignore_cert },
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The response has status ${response.status}.`);
}

function acceptsConnections(host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port }, () => {
      socket.destroy();
      resolve();
    }).on("error", reject);
  });
}

const accessModes: ReadonlyMap<string, number> = new Map([
  ["exists", constants.F_OK],
  ["existence", constants.F_OK],
  ["readable", constants.R_OK],
  ["writable", constants.W_OK],
  ["executable", constants.X_OK],
]);

function accessMode(name: string): number {
  const mode = accessModes.get(name);
  if (mode === undefined) throw new UsageError(`MODE is one of ${[...accessModes.keys()].join(", ")}, not ${name}.`);
  return mode;
}
