/** `odradek compare`: checks the tables of a JDBC or Iceberg sink against those of its change capture source. */

import { statSync } from "node:fs";
import { messageOf } from "../../../base/message-of.ts";
import { ConfigError } from "../../connect/api/errors.ts";
import type { RawConfig } from "../../connect/api/settings.ts";
import type { Result } from "../../connect/compare/compare.ts";
import { type ComparisonRequest, compareConnectors } from "../../connect/compare/request.ts";
import { CLASS_NAME } from "../../connect/connectors/iceberg-sink/settings.ts";
import type { ConnectorFile } from "../../connect/herder/connect-herder.ts";
import type { ComparisonState } from "../../connect/rest/comparisons.ts";
import { isCaptureSource } from "../../connect/settings/reread-requests.ts";
import { surroundingsOf, Variables } from "../../connect/worker/config/variables.ts";
import type { ToolContext } from "../frame/context.ts";
import { CommandFailed, jsonOption, type OptionValues, ToolError, tool } from "../frame/tool.ts";
import { callWorker, connectorPath, workerOf, workerOptions } from "./common/connect-worker.ts";
import { connectorsIn } from "./common/connector-files.ts";
import { isUncompared, reportOf, shown, stateLine } from "./compare-report.ts";
import { type ReportedState, reportedStates, requestReread } from "./reread.ts";

const options = {
  source: {
    value: "name|file",
    required: true,
    help: "The PostgreSQL, MySQL or MariaDB source: a connector of the worker, or a file of properties, JSON or YAML.",
  },
  sink: { value: "name|file", help: "The JDBC or Iceberg sink. Default: the one in the source's file." },
  file: { value: "file", short: "f", help: "A file of `odradek apply`, whose connectors --source and --sink name." },
  warehouse: {
    value: "location",
    conflicts: ["sink"],
    help: "Instead of --sink, for the tables of `odradek iceberg`: its warehouse.",
  },
  "catalog-uri": { value: "url", onlyWith: ["warehouse"], help: "Its REST catalog, if it has one." },
  namespace: { value: "name", onlyWith: ["warehouse"], help: "Its namespace. Default: kafka." },
  topics: { value: "name,...", help: "Compare only the tables of these topics, as named before any transform." },
  "ignore-columns": {
    value: "name,...",
    help: "Columns to leave out, such as one that a transform fills with the time.",
  },
  "wait-ms": {
    value: "ms",
    type: "int",
    help: "How long the copy may be behind. Default: 30000, plus an Iceberg sink's commit interval.",
  },
  "max-rows": { value: "count", type: "int", default: 10, help: "How many differing rows of a table are named." },
  repair: { help: "Ask the source to read each table that differs again, as `odradek reread` does." },
  ...workerOptions,
  url: {
    ...workerOptions.url,
    help: `${workerOptions.url.help} It compares the connectors that it runs, and shows their tables' states.`,
  },
  "worker-config": { value: "file", help: "The worker's settings, if the configs use its config providers." },
  ...jsonOption(),
} as const;

type Options = OptionValues<typeof options>;

interface Outcome {
  readonly names: readonly [source: string, sink: string];
  readonly result: Result;
}

const listOf = (text: string | undefined): string[] => text?.split(",").map((each) => each.trim()) ?? [];

export const command = tool({
  options,
  async run(given, context) {
    if (Math.min(given["wait-ms"] ?? 0, given["max-rows"]) < 0) {
      throw new ToolError("--wait-ms and --max-rows must not be negative.");
    }
    const request: ComparisonRequest = {
      topics: listOf(given.topics),
      ignoredColumns: listOf(given["ignore-columns"]),
      waitMs: given["wait-ms"] ?? null,
      differencesMax: given["max-rows"],
    };
    const isAtWorker = given.file === undefined && !isFile(given.source, context);
    const comparing = (isAtWorker ? compareAtWorker : compareFiles)(request, given, context);
    const { names, result } = await comparing.finally(() => context.progress(null));
    const { tables } = result;
    const differing = tables.filter(({ error, differingCount }) => error === null && differingCount > 0);
    const topics = differing.flatMap((table) => (table.canBeReread ? table.topics : []));
    const keyless = differing.flatMap((table) => (table.canBeReread ? [] : shown(table.table)));
    const hasWorker = isAtWorker || given.repair || (given.url ?? context.io.env.ODRADEK_CONNECT_URL) !== undefined;
    const states = hasWorker ? await statesOf(names, given, context) : null;
    if (given.json) context.printJson({ ...result, states });
    else for (const line of [...reportOf(result), ...(states ?? []).map(stateLine)]) context.print(line);
    if (given.repair && topics.length > 0) {
      await requestReread({ ...workerOf(given, context), connector: names[0] }, topics);
      if (!given.json) context.print(`Asked ${names[0]} to read again: ${topics.join(", ")}`);
    } else if (!given.json && topics.length > 0) context.print(`To repair: odradek reread ${topics.join(" ")}`);
    if (!given.json && keyless.length > 0)
      context.print(`A snapshot needs a key. First add a primary key to the source of: ${keyless.join(", ")}`);
    return differing.length > 0 || tables.some(isUncompared) ? 1 : 0;
  },
});

/** Null if the worker does not respond: the comparison holds without it. */
async function statesOf(
  connectors: readonly string[],
  given: Options,
  context: ToolContext,
): Promise<ReportedState[] | null> {
  const wanted = listOf(given.topics);
  try {
    const states = await reportedStates(workerOf(given, context), connectors);
    return states.filter(({ topic }) => wanted.length === 0 || wanted.includes(topic));
  } catch (error) {
    context.warn(`The states of the tables are not shown. ${messageOf(error)}`);
    return null;
  }
}

function icebergSinkOf(warehouse: string, given: Options, context: ToolContext): RawConfig {
  const { "catalog-uri": uri, namespace = "kafka" } = given;
  const isPath = uri === undefined && !/^[a-z][a-z\d]*:/i.test(warehouse);
  return {
    "connector.class": CLASS_NAME,
    "topics.regex": ".*",
    "iceberg.catalog.warehouse": isPath ? context.path(warehouse) : warehouse,
    ...(uri !== undefined && { "iceberg.catalog.uri": uri }),
    "odradek.iceberg.namespace": namespace,
    "iceberg.control.commit.interval-ms": "10000",
  };
}

/** A directory may have a connector's name, such as the warehouse `lake`. */
function isFile(word: string, context: ToolContext): boolean {
  const found = statSync(context.path(word), { throwIfNoEntry: false });
  return found === undefined ? /\.(json|properties|ya?ml)$/i.test(word) : !found.isDirectory();
}

async function compareAtWorker(request: ComparisonRequest, given: Options, context: ToolContext): Promise<Outcome> {
  const { source, sink } = given;
  if (sink === undefined || isFile(sink, context)) {
    throw new ToolError(`There is no file ${source}. If it is a connector's name, give --sink a connector's name too.`);
  }
  const [worker, path] = [workerOf(given, context), `${connectorPath(sink)}/comparisons`];
  const { id } = await callWorker<{ id: string }>(worker, "POST", path, { ...request, source });
  for (;;) {
    const { progress, warnings, result, error } = await callWorker<ComparisonState>(worker, "GET", `${path}/${id}`);
    if (error !== undefined) throw new CommandFailed(error);
    context.progress(progress);
    if (result === undefined) continue;
    for (const warning of warnings) context.warn(warning);
    return { names: [source, sink], result };
  }
}

const isCopySink = (config: RawConfig): boolean =>
  /(Jdbc|Iceberg)Sink(Connector)?$/.test(config["connector.class"] ?? "");

/** `word` is a file, or the name of one of `declared`. Without it, those must have exactly one of the role. */
function chosen(
  role: "source" | "sink",
  word: string | undefined,
  declared: readonly ConnectorFile[],
  context: ToolContext,
): ConnectorFile {
  const named = declared.find(({ name }) => name === word);
  if (named !== undefined) return named;
  if (word !== undefined && !isFile(word, context)) {
    throw new ToolError(`${word} is neither a file nor a connector in ${declared[0]?.path}.`);
  }
  const all = word === undefined ? declared : connectorsIn(word, context);
  if (word !== undefined && all.length === 1) return all[0] as ConnectorFile;
  const [only, ...others] = all.filter(({ config }) => (role === "source" ? isCaptureSource : isCopySink)(config));
  if (only !== undefined && others.length === 0) return only;
  const path = all[0]?.path;
  if (only === undefined) {
    const remedy = role === "sink" ? " Give --sink, or --warehouse for the tables of odradek iceberg." : "";
    throw new ToolError(`${path} has no ${role} that can be compared.${remedy}`);
  }
  const names = [only, ...others].map(({ name }) => name).join(", ");
  throw new ToolError(
    `${path} has the ${role}s ${names}. Give --file ${path}, and a name each to --source and --sink.`,
  );
}

async function compareFiles(request: ComparisonRequest, given: Options, context: ToolContext): Promise<Outcome> {
  const declared = connectorsIn(given.file ?? given.source, context);
  const worker = given["worker-config"] === undefined ? [] : context.readProperties(given["worker-config"]);
  const surroundings = { ...surroundingsOf(context.io.workingDirectory), environment: context.io.env };
  const variables = new Variables(Object.fromEntries(worker), surroundings);
  const redactions: ((message: string) => string)[] = [];
  const redacted = (message: string): string => redactions.reduce((text, redact) => redact(text), message);
  const resolved = ({ name, config: written }: ConnectorFile): RawConfig => {
    const { config, errors, redact } = variables.resolve({ name, ...written }, true);
    if (errors[0] !== undefined) throw errors[0];
    redactions.push(redact);
    return config;
  };
  try {
    // The source's file may be a pipe, which can be read only once.
    const isRead = given.file === undefined;
    const source = resolved(
      isRead && declared.length === 1
        ? (declared[0] as ConnectorFile)
        : chosen("source", isRead ? undefined : given.source, declared, context),
    );
    const sink =
      given.warehouse === undefined
        ? resolved(chosen("sink", given.sink, declared, context))
        : icebergSinkOf(given.warehouse, given, context);
    const result = await compareConnectors(source, sink, request, {
      progress: (status) => context.progress(status),
      warn: (message) => context.warn(message),
    });
    const tables = result.tables.map((each) => ({ ...each, error: each.error && redacted(each.error) }));
    return { names: [source.name ?? "", sink.name ?? ""], result: { ...result, tables } };
  } catch (cause) {
    if (cause instanceof ToolError) throw cause;
    throw new (cause instanceof ConfigError ? ToolError : CommandFailed)(redacted(messageOf(cause)), { cause });
  }
}
