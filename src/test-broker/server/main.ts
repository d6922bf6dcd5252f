/** `odradek start --test`: a throwaway cluster with a control API. Prints one JSON line; logs go to standard error. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stackOf } from "../../../base/stack.ts";
import { sentenceOf } from "../../cli/frame/failure.ts";
import { settingsHost } from "../../cli/frame/node-settings.ts";
import type { TestArguments } from "../../cli/frame/start-arguments.ts";
import type { Terminal } from "../../cli/frame/terminal.ts";
import { parseOverride } from "../../common/files/properties.ts";
import { BunDisk } from "../../common/runtime/disk/bun-disk.ts";
import type { StartupApply } from "../../services/apply/startup.ts";
import type { BrokerInfo } from "../kit/types.ts";
import { actionsOf } from "./actions.ts";
import { TestCluster } from "./cluster.ts";
import { serveControl } from "./control-server.ts";
import { ClusterData } from "./data.ts";
import { Faults } from "./faults.ts";
import type { FetchObservers } from "./group-readiness.ts";
import { interceptedApis } from "./intercept.ts";
import { RequestLog } from "./request-log.ts";
import { ControlError, type Options, optionsSchema, parse, parseJson } from "./schemas.ts";
import { checkSettings, securityProtocolOf } from "./settings.ts";

/** Resolves to the exit code. The data is thrown away, so the process ends without a shutdown of its nodes. */
export async function runTestServer(args: TestArguments, terminal: Terminal): Promise<number> {
  const exit = Promise.withResolvers<number>();
  let hasFailed = false;
  const onFatal = (failure: unknown): void => {
    const reason =
      failure instanceof ControlError ? withFullStop(failure.message) : (sentenceOf(failure) ?? stackOf(failure));
    if (!hasFailed) terminal.printError(`${reason}\n`);
    hasFailed = true;
    exit.resolve(1);
  };
  process.on("uncaughtException", onFatal);
  process.on("unhandledRejection", onFatal);
  terminal.onStopSignal(() => exit.resolve(0));
  try {
    const options = optionsOf(args);
    if (args.exitsWithStdin) void Bun.stdin.bytes().then(() => exit.resolve(0));
    const directory = mkdtempSync(join(tmpdir(), "odradek-test-"));
    process.on("exit", () => rmSync(directory, { recursive: true, force: true }));
    start(options, directory, terminal, onFatal).then((info) => terminal.print(`${JSON.stringify(info)}\n`), onFatal);
  } catch (failure) {
    onFatal(failure);
  }
  return exit.promise;
}

/** A message that quotes the broker's may have one already. */
const withFullStop = (message: string): string => (message.endsWith(".") ? message : `${message}.`);

async function start(
  options: Options,
  directory: string,
  { workingDirectory, printError: log }: Terminal,
  onFatal: (failure: unknown) => void,
): Promise<BrokerInfo> {
  const warnings: string[] = [];
  const files = await filesOf(options, workingDirectory, warnings);
  const certificates = options.tls ? await (await import("./certificates.ts")).generateCertificates() : null;
  const tls = certificates && { ca: certificates.ca, caFile: join(directory, "ca.pem") };
  if (tls !== null) writeFileSync(tls.caFile, tls.ca);
  const faults = new Faults();
  const requests = new RequestLog();
  const fetchObservers: FetchObservers = new Set();
  const apis = interceptedApis({ faults, requests, fetchObservers, realFetchWait: options.realFetchWait });
  const dataDirectory = join(directory, "data");
  const cluster = new TestCluster({ options, dataDirectory, certificates, workingDirectory, apis, log, onFatal });
  const data = new ClusterData(cluster, options, dataDirectory, files);
  await cluster.startAll();
  await data.populate();
  return {
    brokers: cluster.addresses,
    bootstrapServers: cluster.addresses.join(","),
    schemaRegistryUrl: cluster.schemaRegistryUrls[0]!,
    schemaRegistryUrls: cluster.schemaRegistryUrls,
    controlUrl: serveControl(actionsOf({ cluster, data, faults, requests, fetchObservers })),
    warnings: [...cluster.warnings, ...warnings],
    securityProtocol: securityProtocolOf(options),
    tls,
    clusterId: cluster.clusterId,
    directory,
    pid: process.pid,
  };
}

/** @throws ConfigError */
async function filesOf(options: Options, workingDirectory: string, warnings: string[]): Promise<StartupApply | null> {
  if (options.apply === undefined) return null;
  const { StartupApply } = await import("../../services/apply/startup.ts");
  return new StartupApply({
    paths: [options.apply].flat(),
    secretsDirectory: options.applySecrets,
    host: settingsHost(new BunDisk(null), workingDirectory),
    replicasMax: options.nodes,
    warn: (message) => warnings.push(message),
  });
}

/** @throws ControlError */
function optionsOf(args: TestArguments): Options {
  const given = parse(optionsSchema, parseJson("--options", args.options));
  const settings = { ...given.settings, ...Object.fromEntries(args.overrides.map(parseOverride)) };
  if (args.logLevel !== undefined) settings["odradek.log.level"] = args.logLevel;
  const options = parse(optionsSchema, { ...given, settings, nodes: Number(args.nodes ?? given.nodes) });
  checkSettings(options);
  return options;
}
