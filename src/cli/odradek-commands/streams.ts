/** odradek streams run: runs a TypeScript or JavaScript file that uses `odradek/streams`, with nothing installed. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as library from "../../streams/index.ts";
import { runningApplications } from "../../streams/streams.ts";
import { ToolError, type ToolGroup, tool } from "../frame/tool.ts";

const stopSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Resolves when nothing is left to run, or when a signal has closed the applications. */
async function runFile(path: string, args: readonly string[]): Promise<void> {
  Bun.plugin({
    name: "odradek/streams",
    setup: (build) => void build.module("odradek/streams", () => ({ exports: { ...library }, loader: "object" })),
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
  if (!(failure instanceof library.StreamsError)) return Bun.inspect(failure);
  const { message, cause } = failure;
  return failure instanceof library.RecordError && cause instanceof Error ? `${message}\n${cause.stack}` : message;
}

export const command: ToolGroup = {
  options: {},
  subcommands: {
    run: tool({
      summary: "Run an application until Ctrl-C. Arguments after -- go to it.",
      operands: "FILE [-- ARGUMENT...]",
      options: {},
      async run(_options, context) {
        const [file, ...args] = context.operands;
        if (file === undefined) throw new ToolError("Give the file of the application, such as app.ts.");
        const path = resolve(context.io.workingDirectory, file);
        if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) throw new ToolError(`${path} is not a file.`);
        process.chdir(context.io.workingDirectory);
        try {
          await runFile(path, args);
          return Number(process.exitCode ?? 0);
        } catch (failure) {
          context.printError(describeFailure(failure));
          await Promise.allSettled(Array.from(runningApplications, (each) => each.close()));
          return 1;
        }
      },
    }),
  },
};
