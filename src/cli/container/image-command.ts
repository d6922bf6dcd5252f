/** The image's default command, and the steps into which the scripts of Confluent's and Bitnami's images divide it. */
import { defaultsWithoutFile, type Setting } from "../../broker/config/static.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { type Container, readContainer } from "./environment.ts";
import type { ContainerHost } from "./host.ts";
import type { Outcome, ProgramParts } from "./programs.ts";
import { serviceOf } from "./stand-ins/detect.ts";
import { ownNameFinder } from "./stand-ins/names.ts";
import { IMAGE_DATA_DIRECTORY } from "./volumes.ts";
import { checkUnreadFile, editsOf, writeConfig } from "./written-config.ts";

/** A single node that listens on every interface. The variables replace these. */
export const imageDefaults: readonly Setting[] = [
  ["log.dirs", IMAGE_DATA_DIRECTORY],
  ["listeners", "PLAINTEXT://:9092,CONTROLLER://localhost:9093"],
  ["advertised.listeners", "PLAINTEXT://localhost:9092"],
];

const CONFLUENT_FILE = "/etc/kafka/kafka.properties";

export const containerOf = (host: ContainerHost): Container => readContainer(imageDefaults, null, host);

/** Confluent's images of the other services have the same scripts, but their variables are not a broker's settings. */
const isBroker = async (host: ContainerHost): Promise<boolean> =>
  (await serviceOf(host, ownNameFinder(host))) === "broker";

const asOverrides = (settings: readonly Setting[]): string[] =>
  settings.flatMap(([name, value]) => ["--override", `${name}=${value}`]);

/** `run [FILE]`: starts the node from the variables, and from the edits to the file that `configure` has written. */
export async function run([path]: readonly string[], { host, terminal }: ProgramParts): Promise<Outcome> {
  const start = ["start", ...asOverrides(imageDefaults), "--environment"];
  if (path === undefined || !(await isBroker(host))) return start;
  const warnings: string[] = [];
  const settings = fileSettings(containerOf(host));
  // A file of the user's at Bitnami's path is read, as a mounted one.
  if (path === CONFLUENT_FILE) checkUnreadFile(host, path, settings, warnings);
  const edits = editsOf(host, path, settings, warnings);
  for (const warning of warnings) terminal.printError(`${warning}\n`);
  return [...start, ...asOverrides(edits)];
}

/** `configure FILE` */
export async function configure([path]: readonly string[], { host, terminal }: ProgramParts): Promise<Outcome> {
  if (path === undefined) throw new ConfigError("odradek container configure needs the path of a file.");
  if (!(await isBroker(host))) return 0;
  const warning = writeConfig(host, path, fileSettings(containerOf(host)));
  if (warning !== null) terminal.printError(`${warning}\n`);
  return 0;
}

/** With the defaults that a node has only when it starts without a file. */
function fileSettings({ overrides }: Container): Setting[] {
  return [...new Map([...defaultsWithoutFile(new Map(overrides)), ...overrides])];
}
