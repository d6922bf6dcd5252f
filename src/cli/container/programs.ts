/**
 * `odradek container NAME …`: the programs behind the image's default command and its scripts (deploy/image). They are
 * for those scripts only, so the help does not list them.
 */
import { environment } from "../../common/runtime/process-inputs.ts";
import { sentenceOf } from "../frame/failure.ts";
import type { Terminal } from "../frame/terminal.ts";
import type { ContainerHost } from "./host.ts";

/** An exit code, or the arguments of the `odradek` command that this process goes on with. */
export type Outcome = number | readonly string[];

export interface ProgramParts {
  readonly terminal: Terminal;
  readonly host: ContainerHost;
}

export type Program = (args: readonly string[], parts: ProgramParts) => Outcome | Promise<Outcome>;

const programs: Readonly<Record<string, () => Promise<Program>>> = {
  run: async () => (await import("./image-command.ts")).run,
  configure: async () => (await import("./image-command.ts")).configure,
  cub: async () => (await import("./readiness.ts")).readiness,
  dub: async () => (await import("./readiness.ts")).readiness,
  ub: async () => (await import("./readiness.ts")).readiness,
  "confluent-hub": async () => (await import("./stand-ins/confluent-hub.ts")).confluentHub,
};

export async function runProgram([name = "", ...args]: readonly string[], terminal: Terminal): Promise<Outcome> {
  const load = Object.hasOwn(programs, name) ? programs[name] : undefined;
  if (load === undefined) {
    terminal.printError(`odradek container needs one of ${Object.keys(programs).join(", ")}.\n`);
    return 1;
  }
  const [program, { settingsHost }, { machinePorts }, { lineLogger }] = await Promise.all([
    load(),
    import("../frame/node-settings.ts"),
    import("../../common/runtime/ports.ts"),
    import("../../common/runtime/logger.ts"),
  ]);
  const { disk } = machinePorts((clock) => lineLogger("silent", clock, terminal.print));
  try {
    return await program(args, { terminal, host: settingsHost(disk, terminal.workingDirectory, environment) });
  } catch (failure) {
    const sentence = sentenceOf(failure);
    if (sentence === null) throw failure;
    terminal.printError(`${sentence}\n`);
    return 1;
  }
}
