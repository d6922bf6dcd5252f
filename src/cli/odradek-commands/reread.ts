/** `odradek reread`: asks a change capture source to read tables again, through a Connect worker's REST API. */
import { randomUUID } from "node:crypto";
import type { RawConfig } from "../../connect/api/settings.ts";
import type { TableState } from "../../connect/api/table-state.ts";
import { isCaptureSource, mayWriteTopic, REREAD_REQUEST, routersOf } from "../../connect/settings/reread-requests.ts";
import { CommandFailed, ToolError, tool } from "../frame/tool.ts";
import { callWorker, connectorPath, type WorkerAddress, workerOf, workerOptions } from "./common/connect-worker.ts";

interface SourceAddress extends WorkerAddress {
  /** Without it, the source whose `topic.prefix` the topic has. */
  readonly connector?: string | undefined;
}

type Connectors = Record<string, { readonly info?: { readonly config?: Readonly<Record<string, string>> } }>;

async function sourceOf(topic: string, connectors: Connectors, worker: SourceAddress): Promise<string> {
  const [names, wanted] = [[] as string[], worker.connector];
  const hasRouted = async (name: string, config: RawConfig): Promise<boolean> => {
    if (routersOf(config).length === 0) return false;
    const used = await callWorker(worker, "GET", `${connectorPath(name)}/topics`);
    return (used as Record<string, { topics: string[] }>)[name]?.topics.includes(topic) === true;
  };
  for (const [name, { info }] of Object.entries(connectors)) {
    const config = info?.config ?? {};
    if (!isCaptureSource(config)) continue;
    if (wanted === undefined ? mayWriteTopic(config, topic) || (await hasRouted(name, config)) : name === wanted)
      names.push(name);
  }
  if (names.length === 1) return names[0] as string;
  if (names.length > 1)
    throw new CommandFailed(`${names.join(" and ")} may write ${topic}: choose one with --connector.`);
  if (wanted !== undefined) throw new CommandFailed(`The worker has no PostgreSQL, MySQL or MariaDB source ${wanted}.`);
  throw new CommandFailed(
    `No source of the worker has the topic.prefix of ${topic}. Give the topic as PREFIX.SCHEMA.TABLE, before any transform.`,
  );
}

/** Resolves with the topics of each source, once the worker has stored the requests. */
export async function requestReread(worker: SourceAddress, topics: readonly string[]): Promise<Map<string, string[]>> {
  const invalid = topics.find((topic) => !/^[\w.-]{1,249}$/.test(topic));
  if (invalid !== undefined) throw new ToolError(`${JSON.stringify(invalid)} is not the name of a topic.`);
  const connectors = (await callWorker(worker, "GET", "/connectors?expand=info")) as Connectors;
  const sources = await Promise.all(topics.map((topic) => sourceOf(topic, connectors, worker)));
  const bySource = Map.groupBy(topics, (_, at) => sources[at] as string);
  for (const [name, own] of bySource) {
    const changes = Object.fromEntries(own.map((topic) => [REREAD_REQUEST + topic, randomUUID()]));
    await callWorker(worker, "PATCH", `${connectorPath(name)}/config`, changes);
  }
  return bySource;
}

export type ReportedState = TableState & { readonly connector: string };

/** The tables that the tasks of these connectors do not report as complete. */
export async function reportedStates(worker: WorkerAddress, connectors: readonly string[]): Promise<ReportedState[]> {
  type Statuses = Record<string, { status?: { tasks: readonly { tables?: readonly TableState[] }[] } }>;
  const statuses = (await callWorker(worker, "GET", "/connectors?expand=status")) as Statuses;
  return connectors.flatMap((connector) => {
    const tables = statuses[connector]?.status?.tasks.flatMap((task) => task.tables ?? []) ?? [];
    return [...new Map(tables.map((each) => [`${each.state} ${each.table}`, { connector, ...each }])).values()];
  });
}

export const command = tool({
  operands: "topic...",
  options: {
    ...workerOptions,
    connector: { value: "name", help: "The source. Default: the one whose topic.prefix the topic has." },
  },
  async run(options, context) {
    if (context.operands.length === 0) throw new ToolError("Name the topic of at least one table.");
    const worker = { ...workerOf(options, context), connector: options.connector };
    for (const [name, topics] of await requestReread(worker, context.operands))
      context.print(`Asked ${name} to read again: ${topics.join(", ")}`);
    context.print("The task's status lists each table until its snapshot has ended.");
  },
});
