/** odradek streams: runs a file that uses `odradek/streams`, or compares it with what is deployed. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { KafkaError } from "../../../protocol/errors.ts";
import { ClientError } from "../../client/errors.ts";
import * as library from "../../streams/index.ts";
import { platformPorts } from "../../streams/platform.ts";
import { connect } from "../../streams/runtime/connection.ts";
import { compareDeployed, type Deployment } from "../../streams/runtime/deployment.ts";
import { inspection, runningApplications } from "../../streams/streams.ts";
import type { ToolContext } from "../frame/context.ts";
import { jsonOption, ToolError, type ToolGroup, tool } from "../frame/tool.ts";

/** The exit code of `compare`. */
const REFUSED = 2;
const stopSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Resolves when nothing is left to run, or when a signal has closed the applications. */
async function runFile(path: string, args: readonly string[], { io }: ToolContext): Promise<void> {
  // Both from this program: a second copy of the client would have a `Decimal` class of its own, unknown to the stores.
  const modules = { "odradek/streams": library, "odradek/client": await io.loadClientLibrary?.() };
  Bun.plugin({
    name: "odradek",
    setup(build) {
      for (const [name, exports] of Object.entries(modules))
        if (exports !== undefined) build.module(name, () => ({ exports: { ...exports }, loader: "object" }));
    },
  });
  process.argv = [process.execPath, path, ...args];
  const { promise: ended, resolve: end, reject } = Promise.withResolvers<unknown>();
  process.once("beforeExit", end).on("uncaughtException", reject).on("unhandledRejection", reject);
  for (const signal of stopSignals) {
    process.on(signal, () => {
      if (signal === "SIGHUP" && process.env.ODRADEK_HANGUP === "ignore") return;
      // A program with a handler of its own closes what it wants to.
      if (process.listenerCount(signal) > 1) return;
      Promise.all(Array.from(runningApplications, (each) => each.close())).then(end, reject);
    });
  }
  import(pathToFileURL(path).href).catch(reject);
  await ended;
}

/** The stack trace that matters is that of the user's code. */
function describeFailure(failure: unknown): string {
  if (failure instanceof ClientError || failure instanceof KafkaError) return failure.message;
  if (!(failure instanceof library.StreamsError)) return Bun.inspect(failure);
  const { message, cause } = failure;
  return failure instanceof library.RecordError && cause instanceof Error ? `${message}\n${cause.stack}` : message;
}

/** Runs the file up to its first `start()`. Resolves with the exit code. */
async function compareFile(path: string, args: readonly string[], context: ToolContext, asJson: boolean) {
  const applications: Pick<Deployment, "plan" | "settings">[] = [];
  const started = new Promise<void>((resolve) => {
    inspection.onStart = (plan, settings) => {
      applications.push({ plan, settings });
      resolve();
    };
  });
  await Promise.race([started, runFile(path, args, context)]);
  if (applications.length === 0) throw new library.StreamsError(`${path} starts no application.`);
  const warn = (message: string): void => context.warn(message);
  const results = [];
  for (const { plan, settings } of applications) {
    const ports = platformPorts();
    const client = await connect(settings.consumer, warn, ports);
    const changes = await compareDeployed({ client, ports, plan, settings, warn }).finally(() => client.close());
    results.push({ applicationId: settings.applicationId, isSafe: changes.every(({ refusal }) => !refusal), changes });
  }
  if (asJson) context.printJson(results);
  for (const { applicationId, isSafe, changes } of asJson ? [] : results) {
    for (const { outcome, name } of changes) context.print(`${outcome.padEnd(10)}${name}`);
    for (const { refusal } of changes) if (refusal !== null) context.print(refusal);
    context.print(`This version of ${applicationId} ${isSafe ? "can be deployed" : "would be refused"}.`);
  }
  return results.every(({ isSafe }) => isSafe) ? 0 : REFUSED;
}

async function withFile(context: ToolContext, use: (path: string, args: string[]) => Promise<number>): Promise<number> {
  const [file, ...args] = context.operands;
  if (file === undefined) throw new ToolError("Give the file of the application, such as app.ts.");
  const path = resolve(context.io.workingDirectory, file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) throw new ToolError(`${path} is not a file.`);
  process.chdir(context.io.workingDirectory);
  try {
    return await use(path, args);
  } catch (failure) {
    context.printError(describeFailure(failure));
    await Promise.allSettled(Array.from(runningApplications, (each) => each.close()));
    return 1;
  }
}

export const command: ToolGroup = {
  options: {},
  subcommands: {
    run: tool({
      summary: "Run an application until Ctrl-C. Arguments after -- go to it.",
      operands: "FILE [-- ARGUMENT...]",
      options: {},
      run: (_options, context) =>
        withFile(context, (path, args) => runFile(path, args, context).then(() => Number(process.exitCode ?? 0))),
    }),
    compare: tool({
      summary: "Say which of the deployed stores a file keeps, adds and loses. Exits with 2 if it would be refused.",
      operands: "FILE [-- ARGUMENT...]",
      options: jsonOption(),
      run: ({ json }, context) => withFile(context, (path, args) => compareFile(path, args, context, json)),
    }),
  },
};
