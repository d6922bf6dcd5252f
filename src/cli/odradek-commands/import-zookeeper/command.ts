/** `odradek import-zookeeper`: converts the directories of a stopped ZooKeeper-mode broker to KRaft, in place. */
import { hostname } from "node:os";
import { DiskError } from "../../../../base/ports.ts";
import { directoriesOf } from "../../../broker/config/static.ts";
import { parseVoter, type Voter } from "../../../common/config/endpoints.ts";
import { fromJaasFile } from "../../../common/config/jaas-file.ts";
import { resolvePlaceholders } from "../../../common/config/providers.ts";
import { booleanOf } from "../../../common/config/value.ts";
import { parseOverride } from "../../../common/files/properties.ts";
import { lineLogger } from "../../../common/runtime/logger.ts";
import { machinePorts } from "../../../common/runtime/ports.ts";
import { digestLogin } from "../../../services/zookeeper/protocol/digest-login.ts";
import { containerOf } from "../../container/image-command.ts";
import type { ToolContext } from "../../frame/context.ts";
import { sentenceOf } from "../../frame/failure.ts";
import { readConfigFile, type SettingsHost, settingsHost } from "../../frame/node-settings.ts";
import { CommandFailed, ToolError, tool } from "../../frame/tool.ts";
import { connectZooKeeper } from "../../frame/zookeeper.ts";
import { convert, undo } from "./convert.ts";
import { hasStarted, readDirectories } from "./directories.ts";
import { asBroker, requireStopped, writeSettings } from "./machine.ts";
import { someNames } from "./old-cluster.ts";
import { type ImportPlan, planImport } from "./plan.ts";
import { controllersText, planLines } from "./print.ts";
import { readZnodes, type Znodes } from "./znodes.ts";

/** Compose may start ZooKeeper together with this command. This is Kafka's default for the first connection. */
const CONNECT_TIMEOUT_MS = 18_000;

export const command = tool({
  operands: "[server.properties]",
  options: {
    execute: { help: "Make the changes. Without it, only print the plan." },
    "accept-new-access": { help: "Import although the plan lists clients that gain access." },
    undo: {
      conflicts: ["controllers", "fingerprint", "output"],
      help: "Return the directories to the old broker, before the first start. It also needs --execute.",
    },
    controllers: {
      value: "id@host:port,...",
      help: "For a cluster: the brokers that also become controllers, alike on every machine.",
    },
    fingerprint: {
      value: "hex",
      help: "Refuse unless the plan has this fingerprint, which the first machine has printed.",
    },
    output: {
      value: "file",
      help: "Where to write the new settings. Default: NAME.kraft.properties beside the old file.",
    },
    override: {
      value: "name=value",
      repeatable: true,
      help: "Replace a setting, such as zookeeper.connect. An empty value removes it.",
    },
  },
  async run(options, context) {
    const [file, extra] = context.operands;
    if (extra !== undefined) throw new ToolError(`Expected one properties file, but got ${file} and ${extra}.`);
    const controllers = options.controllers === undefined ? null : parseControllers(options.controllers);
    const overrides = options.override.map(parseOverride);
    const { host, settings } = oldSettings(file, context);
    const { disk, workingDirectory } = host;
    const resolved = new Map([...settings, ...overrides]);
    for (const [name, value] of overrides) if (value === "") resolved.delete(name);
    resolvePlaceholders(resolved, host, []);
    if (!options.undo || file === undefined) requireZooKeeperMode(resolved, file);
    const paths = directoriesOf(resolved, workingDirectory).logDirs;
    if (!options.undo && hasStarted(disk, paths))
      return context.print("This node was imported, and has run since. There is nothing to do.");
    requireStopped(disk, paths);
    const isUnchanged = readDirectories(disk, paths).every(({ state }) => state === "zookeeper");
    if (options.undo) {
      if (options.execute) await asBroker(disk, paths, () => undo(disk, paths)).catch(explainDiskError);
      if (isUnchanged) return context.print("The directories are in ZooKeeper mode. There is nothing to undo.");
      return context.print(
        options.execute
          ? "The import is undone. The old broker can start with its old settings."
          : `Nothing was changed. If no node of the cluster has served clients, add --execute to undo the import of ${paths.join(", ")}.`,
      );
    }

    const input = {
      host,
      hostName: hostname(),
      isContainer: file === undefined,
      settings,
      overrides,
      paths,
      controllers,
    };
    const plan = planImport(input, await readZooKeeper(resolved, host, context));
    requireFingerprint(plan, options.fingerprint);
    const named = options.output ?? file?.replace(/(\.properties)?$/, ".kraft.properties");
    const output = named === undefined ? null : context.path(named);
    for (const line of planLines(plan, `The new ${output ?? "settings"}`)) context.print(line);
    if (!options.execute) return context.print("Nothing was changed. Add --execute to import.");
    if (!options["accept-new-access"] && plan.accessChanges.some(({ isGain }) => isGain)) {
      throw new CommandFailed(
        'Clients would gain the access that the plan lists under "New access". Nothing was changed. Correct the ACLs ' +
          "or settings of the old cluster first, or add --accept-new-access.",
      );
    }
    if (output !== null) await writeSettings(disk, output, plan.settings, paths);
    await asBroker(disk, paths, () => convert(disk, plan, Date.now())).catch(explainDiskError);
    for (const line of nextSteps(plan, output)) context.print(line);
  },
});

/** From the file, or else from the variables and mounts, as the image reads them. */
function oldSettings(
  file: string | undefined,
  { io }: ToolContext,
): { host: SettingsHost; settings: ReadonlyMap<string, string> } {
  const { disk } = machinePorts((clock) => lineLogger("silent", clock, () => {}));
  const host = settingsHost(disk, io.workingDirectory, io.env);
  if (file !== undefined) {
    // As Kafka has read it, in Latin-1. Otherwise a password or a principal outside ASCII would change.
    const { settings, previous: inLatin1 } = readConfigFile(file, host);
    return {
      host,
      settings: withoutEmptyEntries([...settings].map(([name, value]) => [name, inLatin1.get(name) ?? value])),
    };
  }
  const { environment, overrides } = containerOf(host);
  return { host: { ...host, environment }, settings: withoutEmptyEntries(overrides) };
}

/** Kafka 3 runs in ZooKeeper mode with an empty `process.roles`, and ignores a comma at the end of `log.dirs`. */
function withoutEmptyEntries(given: Iterable<readonly [string, string]>): Map<string, string> {
  const settings = new Map(given);
  if (settings.get("process.roles")?.trim() === "") settings.delete("process.roles");
  const directories = settings.get("log.dirs");
  return directories === undefined ? settings : settings.set("log.dirs", directories.replace(/,\s*$/, ""));
}

function requireZooKeeperMode(settings: ReadonlyMap<string, string>, file: string | undefined): void {
  if (settings.get("zookeeper.connect")?.trim() && !settings.has("process.roles")) return;
  throw new ToolError(
    file === undefined
      ? "Name the old broker's server.properties. In a container, set the old broker's variables instead."
      : `${file} is not the file of a ZooKeeper-mode broker, which has zookeeper.connect and no process.roles.`,
  );
}

function parseControllers(text: string): Voter[] {
  const invalid = new ToolError(
    `--controllers needs distinct broker ids with distinct, reachable addresses, such as 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093, but is "${text}".`,
  );
  let voters: Voter[];
  try {
    voters = text.split(",").map((entry) => parseVoter(entry.trim()));
  } catch {
    throw invalid;
  }
  const isDistinct =
    new Set(voters.flatMap(({ id, host, port }) => [id, `${host}:${port}`])).size === 2 * voters.length;
  if (!isDistinct || voters.some(({ id, host, port }) => id < 0 || port === 0 || ["", "0.0.0.0", "::"].includes(host)))
    throw invalid;
  return voters;
}

async function readZooKeeper(
  settings: ReadonlyMap<string, string>,
  host: SettingsHost,
  context: ToolContext,
): Promise<Znodes> {
  if (booleanOf(settings.get("zookeeper.ssl.client.enable")) === true) {
    throw new CommandFailed(
      "The import cannot reach ZooKeeper over TLS. Give one server a private clientPort, and add --override " +
        "zookeeper.connect=HOST:PORT/CHROOT --override zookeeper.ssl.client.enable=false.",
    );
  }
  const [login] = fromJaasFile(host, host.workingDirectory, (sections, flags) => {
    if (booleanOf(flags.get("zookeeper.sasl.client")) === false) return [];
    return (sections.get(flags.get("zookeeper.sasl.clientconfig") ?? "Client") ?? []).map(({ options }) => options);
  });
  const [user, password] = [login?.get("username"), login?.get("password")];
  const connect = () =>
    connectZooKeeper(context, (settings.get("zookeeper.connect") as string).trim(), {
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
  let { client, chroot } = await connect();
  try {
    if (user !== undefined && password !== undefined && !(await digestLogin(client, user, password))) {
      // Kafka goes on too. A znode that needs the login then stops the import.
      context.warn(`ZooKeeper has not accepted the user ${user} of the JAAS file. Reading without authentication.`);
      client.destroy();
      ({ client } = await connect());
    }
    context.progress("Reading ZooKeeper...");
    return await readZnodes((op, fields) => client.request(op, fields), chroot);
  } finally {
    await client.close();
  }
}

function requireFingerprint(plan: ImportPlan, expected: string | undefined): void {
  const { brokerId, firstBrokerId, snapshot } = plan;
  const { fingerprint, voters } = snapshot;
  // No machine sees the --controllers of the others. If each named only itself, each would start a cluster of its own.
  const namesOnlyItself = voters.every(({ id }) => id === brokerId);
  if (expected === undefined && namesOnlyItself && (firstBrokerId ?? brokerId) !== brokerId) {
    throw new CommandFailed(
      "--controllers names only this broker, but must be the same on every machine, or each starts a cluster of its " +
        `own. Use the --controllers and the --fingerprint of broker ${firstBrokerId}. If broker ${brokerId} is to be the ` +
        `only controller, begin on broker ${firstBrokerId} all the same, and name broker ${brokerId} there.`,
    );
  }
  if (expected === undefined || expected === fingerprint) return;
  throw new CommandFailed(
    `The fingerprint is ${fingerprint}, not ${expected}. Either --controllers or Odradek's release differs from the ` +
      "first machine's, or ZooKeeper has changed since. In that case, repeat the import on every machine.",
  );
}

function explainDiskError(cause: unknown): never {
  if (!(cause instanceof DiskError)) throw cause;
  throw new CommandFailed(`${sentenceOf(cause)} No record was changed. Remove the cause, and repeat the command.`, {
    cause,
  });
}

function nextSteps(plan: ImportPlan, output: string | null): string[] {
  const { brokerId, otherBrokerIds, snapshot } = plan;
  const done = `Broker ${brokerId} is imported. Until the first start, --undo --execute returns it to the old broker.`;
  if (otherBrokerIds.length === 0) {
    const inContainer =
      plan.addedNames.length === 0
        ? "Start the container with the same variables."
        : `Before you start the container, change its variables for these settings, or it runs without the change: ${plan.addedNames.join(", ")}`;
    return [done, output === null ? inContainer : `Start it with: odradek start ${output}`];
  }
  return [
    done,
    `If you have not yet, import the other brokers (${someNames(otherBrokerIds)}), each with its own settings and:`,
    `  --controllers ${controllersText(plan)} --fingerprint ${snapshot.fingerprint} --execute`,
    `Then start all of them, this one with${output === null ? " the new settings as its variables." : `: odradek start ${output}`}`,
  ];
}
