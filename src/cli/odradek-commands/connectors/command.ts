/** `odradek connectors`: shows and manages the connectors of a Connect cluster, through a worker's REST API. */
import { compareText } from "../../../../base/compare-text.ts";
import { printable } from "../../../../base/printable.ts";
import type { ConnectorInfo, ConnectorStatus } from "../../../connect/herder/herder.ts";
import { withRequestsOf } from "../../../services/apply/connectors.ts";
import { CommandFailed, jsonOption, type Tool, ToolError, type ToolGroup, tool } from "../../frame/tool.ts";
import { callWorker, connectorPath, type WorkerAddress, workerOf, workerOptions } from "../common/connect-worker.ts";
import { connectorsIn } from "../common/connector-files.ts";
import { printTable } from "../common/print-table.ts";
import { lagOf, overallState, statusLines, tablesOf } from "./report.ts";

const options = { ...workerOptions, ...jsonOption() } as const;

const namesAt = (worker: WorkerAddress): Promise<string[]> => callWorker(worker, "GET", "/connectors");

/** All names are checked before anything is done to one of them. */
async function checkNames(worker: WorkerAddress, names: readonly string[]): Promise<void> {
  if (names.length === 0) throw new ToolError("Name a connector. `odradek connectors list` prints the names.");
  const known = await namesAt(worker);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw new CommandFailed(`There is no connector ${unknown}. The worker has ${known.sort().join(", ") || "none"}.`);
}

const list = tool({
  summary: "Print each connector's state, and how many of its tables are not complete.",
  options,
  async run(given, context) {
    type Expanded = Record<string, { readonly status?: ConnectorStatus }>;
    const all = await callWorker<Expanded>(workerOf(given, context), "GET", "/connectors?expand=status");
    const statuses = Object.values(all)
      .flatMap(({ status }) => status ?? [])
      .sort((a, b) => compareText(a.name, b.name));
    if (given.json) return context.printJson(statuses);
    if (statuses.length === 0) return context.print("The worker has no connectors.");
    const count = (state: string) => (status: ConnectorStatus) =>
      tablesOf(status).filter((table) => table.state === state).length;
    printTable<ConnectorStatus>(
      context,
      {
        NAME: ({ name }) => name,
        TYPE: ({ type }) => type,
        STATE: overallState,
        TASKS: ({ tasks }) => tasks.length,
        LAG: lagOf,
        INCOMPLETE: count("incomplete"),
        SNAPSHOTTING: count("snapshotting"),
      },
      statuses,
    );
  },
});

const show = tool({
  summary: "Print a connector's tasks, and each table that is not complete, with the cause and the remedy.",
  operands: "NAME",
  options: { ...options, settings: { help: "Also print its settings, without passwords. --json always has them." } },
  async run(given, context) {
    const [worker, [name = "", ...others]] = [workerOf(given, context), context.operands];
    if (others.length > 0) throw new ToolError("Name one connector.");
    await checkNames(worker, context.operands);
    const status = await callWorker<ConnectorStatus>(worker, "GET", `${connectorPath(name)}/status`);
    const { config } = await callWorker<ConnectorInfo>(worker, "GET", connectorPath(name));
    if (given.json) return context.printJson({ ...status, config });
    for (const line of statusLines(status)) context.print(line);
    if (!given.settings) return;
    for (const key of Object.keys(config).sort()) context.print(printable(`${key}=${config[key]}`));
  },
});

const create = tool({
  summary: "Create the connectors of files: properties, JSON, or the YAML of `odradek apply`.",
  operands: "FILE...",
  options: { ...options, replace: { help: "Give a connector that exists the file's settings. It keeps its offsets." } },
  async run(given, context) {
    if (context.operands.length === 0) throw new ToolError("Name a file with a connector's settings.");
    const files = context.operands.flatMap((path) => connectorsIn(path, context));
    const twice = files.find((file, at) => files.findIndex(({ name }) => name === file.name) < at);
    if (twice !== undefined) throw new ToolError(`The files define connector ${twice.name} twice.`);
    const worker = workerOf(given, context);
    const existing = await namesAt(worker);
    const taken = files.find(({ name }) => existing.includes(name));
    if (taken !== undefined && !given.replace) {
      throw new CommandFailed(
        `Connector ${taken.name} exists. To give it the settings of ${taken.path}, add --replace.`,
      );
    }
    const done: { readonly name: string; readonly action: string }[] = [];
    for (const { name, config, initialState } of files) {
      const path = `${connectorPath(name)}/config`;
      const exists = existing.includes(name);
      if (exists) await callWorker(worker, "PUT", path, withRequestsOf(await callWorker(worker, "GET", path), config));
      else {
        const state = initialState === "RUNNING" ? {} : { initial_state: initialState };
        await callWorker(worker, "POST", "/connectors", { name, config, ...state });
      }
      done.push({ name, action: exists ? "replaced" : "created" });
      if (!given.json) context.print(printable(exists ? `Replaced the settings of ${name}.` : `Created ${name}.`));
    }
    if (given.json) context.printJson(done);
  },
});

const set = tool({
  summary: "Change some settings of a connector, which restarts its tasks.",
  operands: "NAME SETTING=VALUE...",
  options,
  async run(given, context) {
    const [worker, [name = "", ...words]] = [workerOf(given, context), context.operands];
    const entries = words.map((word) => /^([^=]+)=(.*)$/s.exec(word)?.slice(1) ?? []);
    // A word may have a password, so the message does not quote it.
    if (words.length === 0 || entries.some(({ length }) => length === 0)) {
      throw new ToolError("Give a connector's name, and then each change as SETTING=VALUE.");
    }
    await checkNames(worker, [name]);
    await callWorker(worker, "PATCH", `${connectorPath(name)}/config`, Object.fromEntries(entries));
    if (given.json) context.printJson([{ name, action: "set" }]);
    else context.print(printable(`Changed ${entries.map(([setting]) => setting).join(", ")} of ${name}.`));
  },
});

/** One request for each name. `outcome` is printed when the worker has accepted it. */
function change(action: string, summary: string, method: string, suffix: string, outcome: string): Tool {
  return tool({
    summary,
    operands: "NAME...",
    options,
    async run(given, context) {
      const [worker, names] = [workerOf(given, context), [...new Set(context.operands)]];
      await checkNames(worker, names);
      for (const name of names) {
        await callWorker(worker, method, connectorPath(name) + suffix);
        if (!given.json) context.print(printable(`Connector ${name} ${outcome}.`));
      }
      if (given.json) context.printJson(names.map((name) => ({ name, action })));
    },
  });
}

export const command: ToolGroup = {
  parser: "argparse4j",
  options,
  subcommands: {
    list,
    show,
    create,
    set,
    pause: change("pause", "Pause connectors. Their tasks keep their connections.", "PUT", "/pause", "is pausing"),
    stop: change("stop", "End the tasks of connectors, as before a change of offsets.", "PUT", "/stop", "is stopping"),
    resume: change("resume", "Resume paused or stopped connectors.", "PUT", "/resume", "is resuming"),
    restart: change(
      "restart",
      "Restart connectors and their tasks.",
      "POST",
      "/restart?includeTasks=true",
      "is restarting",
    ),
    delete: change(
      "delete",
      "Delete connectors.",
      "DELETE",
      "",
      "is deleted. Its offsets, and a source's replication slot, stay",
    ),
  },
};
