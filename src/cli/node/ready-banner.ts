/** The ready banner: the addresses of the node, its data directories, and a command to try it. */

import { formatAddress } from "../../client/errors.ts";
import { type Endpoint, isLoopback } from "../../common/config/endpoints.ts";
import { shellWord } from "../frame/program-name.ts";
import type { Listening } from "../frame/running-node.ts";
import type { ReadyNode } from "../frame/terminal.ts";

export interface StartFacts {
  readonly version: string;
  readonly nodeId: number;
  readonly clusterId: string;
  readonly formatted: boolean;
  /** A node that is only a controller has no broker listeners. */
  readonly listeners: { readonly broker: readonly Listening[]; readonly controller: readonly Listening[] };
  readonly logDirs: readonly string[];
  readonly httpUrl?: string;
  /** Of `odradek.schema.registry.listener`. */
  readonly schemaRegistryUrl?: string;
  readonly metricsUrl?: string;
  readonly zooKeeper?: Listening;
  /** False: bun:ffi did not load. */
  readonly mapped: boolean;
  readonly readyMs: number;
  /** What a shell in the working directory needs in front of a command's name. */
  readonly program: string;
  /** `auto.create.topics.enable` */
  readonly createsTopics: boolean;
}

export function startBlock(facts: StartFacts): string {
  const { version, nodeId, clusterId, formatted, listeners, logDirs } = facts;
  const addresses = [
    ...(facts.zooKeeper === undefined ? [] : [facts.zooKeeper]),
    ...listeners.broker,
    ...listeners.controller,
  ];
  const rows: [label: string, text: string][] = [
    ...addresses.map((each): [string, string] => [each.name, formatAddress(each)]),
    ["data", `${logDirs.join(", ")}${formatted ? " (new)" : ""}`],
  ];
  if (facts.httpUrl !== undefined) rows.push([listeners.broker.length > 0 ? "console" : "http", facts.httpUrl]);
  else if (listeners.broker.length > 0)
    rows.push(["console", "off; set odradek.http.listener=HOST:8092 for it and the schema registry"]);
  const registryUrl = facts.schemaRegistryUrl ?? (listeners.broker.length > 0 ? facts.httpUrl : undefined);
  if (registryUrl !== undefined) rows.push(["registry", registryUrl]);
  if (facts.metricsUrl !== undefined) rows.push(["metrics", facts.metricsUrl]);
  if (!facts.mapped)
    rows.push(["note", "bun:ffi is unavailable: files are not memory-mapped, and log directories are not locked"]);
  const first = listeners.broker.find(isPlaintext) ?? listeners.broker[0];
  if (first !== undefined) rows.push(["try it", commandToTry(first, facts)]);
  const width = Math.max(...rows.map(([label]) => label.length));
  const ready = `${Math.round(facts.readyMs)} ms`;
  const head = `Odradek ${version} is ready: node ${nodeId} of cluster ${clusterId}, after ${ready}`;
  return `${[head, ...rows.map(([label, text]) => `  ${label.padEnd(width)}  ${text}`)].join("\n")}\n`;
}

export function readyNode({ listeners: { broker }, httpUrl }: StartFacts): ReadyNode {
  return broker[0] === undefined ? {} : { address: formatAddress(broker[0]), consoleUrl: httpUrl };
}

function isPlaintext({ securityProtocol = 0 }: Listening): boolean {
  return securityProtocol === 0;
}

function commandToTry(listener: Listening, { program, createsTopics }: StartFacts): string {
  const to = `-b ${shellWord(formatAddress(listener))}`;
  const login = isPlaintext(listener) ? "" : " --command-config FILE   # a client's TLS and SASL settings";
  return createsTopics
    ? `echo hi | ${program} produce hello ${to}${login}`
    : `${program} topics --create hello ${to}${login}`;
}

/** PLAINTEXT listeners that other machines can reach. */
export function openListeners(listeners: readonly Endpoint[]): readonly Endpoint[] {
  return listeners.filter(({ protocol, host }) => protocol === "PLAINTEXT" && !isLoopback(host));
}
