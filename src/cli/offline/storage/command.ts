/**
 * `odradek storage …`: Apache's `kafka-storage`, with its sub-commands, options, output and exit codes, so that a
 * cluster over several machines needs no JVM to be formatted.
 */
import type { Clock, Disk, Random } from "../../../../base/ports.ts";
import { randomUuid } from "../../../../base/uuid.ts";
import { sentenceOf } from "../../frame/failure.ts";
import { readStorageSettings, settingsHost } from "../../frame/node-settings.ts";
import type { Terminal } from "../../frame/terminal.ts";
import type { StorageCommandArguments } from "../arguments.ts";
import { type FormatOptions, parseStorageArguments, type StorageArguments, StorageUsageError } from "./arguments.ts";
import { featureDependencies, versionMapping } from "./features.ts";
import { format } from "./format.ts";
import { info } from "./info.ts";

export interface StorageParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly terminal: Pick<Terminal, "workingDirectory" | "print" | "printError">;
}

/** Resolves to the exit code. */
export async function storage({ argv }: StorageCommandArguments, parts: StorageParts): Promise<number> {
  const { terminal } = parts;
  try {
    const args = parseStorageArguments(argv);
    if (typeof args !== "string") return await run(args, parts);
    terminal.print(args);
    return 0;
  } catch (failure) {
    terminal.printError(`${usageMessageOf(failure)}\n`);
    return 1;
  }
}

/** Without an added full stop, because some messages must equal Apache's. */
function usageMessageOf(failure: unknown): string {
  if (failure instanceof StorageUsageError) return failure.message;
  if (failure instanceof Error && failure.constructor === Error) return failure.message;
  const sentence = sentenceOf(failure);
  if (sentence === null) throw failure;
  return sentence;
}

async function run(args: StorageArguments, parts: StorageParts): Promise<number> {
  const { disk, random, terminal } = parts;
  const print = (text: string) => terminal.print(text);
  const settings = (file: string) => readStorageSettings(file, disk, terminal.workingDirectory);
  switch (args.command) {
    case "random-uuid":
      print(`${randomUuid(random)}\n`);
      return 0;
    case "version-mapping":
      print(versionMapping(args.options["release-version"]));
      return 0;
    case "feature-dependencies":
      for (const feature of args.options.feature) print(featureDependencies(feature));
      return 0;
    case "info":
      return info(settings(args.options.config), disk, print);
    case "format":
      await format(await inImage(args.options, parts), settings(args.options.config), { ...parts, print });
      return 0;
  }
}

async function inImage(options: FormatOptions, { disk, terminal }: StorageParts): Promise<FormatOptions> {
  const host = settingsHost(disk, terminal.workingDirectory);
  if (!host.environment.ODRADEK_IMAGE_SCRIPT) return options;
  return (await import("./in-image.ts")).withVariables(options, host);
}
