/** odradek nodes: lists the nodes of this machine, or changes their number while the cluster runs. */
import { ListenError } from "../../../../base/ports.ts";
import { counted } from "../../../../base/text.ts";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import { formatAddress } from "../../../client/errors.ts";
import { byMachine, idsOfMember, indexBeside, NODES_SETTING, nodeIdAt } from "../../../common/config/machines.ts";
import { Rejected } from "../../../services/balancer/cluster/access.ts";
import { describeOnBrokers } from "../../../services/balancer/cluster/client-access.ts";
import { onlineDirectories } from "../../../services/balancer/cluster/sizes.ts";
import { prepareUndrain } from "../../../services/balancer/operations.ts";
import { httpSettings } from "../../../services/http/settings.ts";
import { trustSettings } from "../../../services/trust/settings.ts";
import type { ToolContext } from "../../frame/context.ts";
import { sentenceOf } from "../../frame/failure.ts";
import { directoryAt, indexesOf, nodeCountOf, PORTS_PER_NODE } from "../../frame/machine-nodes.ts";
import { Execution } from "../../frame/partition-moves/execution.ts";
import { moveOptions } from "../../frame/partition-moves/options.ts";
import { checkSystemd, run } from "../../frame/systemd/system.ts";
import { CommandFailed, type Tool, ToolError, tool } from "../../frame/tool.ts";
import { checkStop, poll, removeNodes, type StepParts } from "../common/node-steps.ts";
import { readNodeSettings } from "../controllers/node-files.ts";
import { changeSetting, checkNodeCount, configOption, directoriesOf, formatFurtherNodes, ownFile } from "./machine.ts";
import { hasUnitFor, writeUnit } from "./service.ts";

const START_WAIT_MS = 60_000;

interface NodeChange extends StepParts {
  readonly file: string;
  readonly config: StaticConfig;
  readonly count: number;
  /** The user accepts that the restart interrupts clients. */
  readonly isForced: boolean;
}

export const command: Tool = tool({
  operands: "[COUNT]",
  options: {
    ...configOption,
    throttle: moveOptions.throttle,
    force: { help: "Restart this machine's nodes although that interrupts clients, as for a topic with one replica." },
  },
  async run(options, context) {
    const [given, ...others] = context.operands;
    if (others.length > 0 || !/^\d*$/.test(given ?? "")) throw new ToolError("Give the number of nodes, such as 4.");
    const file = ownFile(context, options.config);
    const config = readNodeSettings(context, file);
    if (!config.values.get("odradek.certificates.dir")?.value)
      throw new ToolError(
        `${file} is not of odradek init or join. See "Several nodes on one machine" in docs/clusters.md.`,
      );
    if (given === undefined) return printNodes(context, config, nodeCountOf(config));
    const count = Number(given);
    checkNodeCount(count);
    if (hasUnitFor(file)) checkSystemd("This command");
    const connection = { "command-config": file.replace(/[^/]*$/, "commands.properties") };
    const client = await context.connect(connection);
    return Execution.run(client, { throttle: options.throttle, wait: true }, context, async (execution) => {
      const parts = { client, execution, context, connection, wait: true };
      await changeNodes({ ...parts, file, config, count, isForced: options.force });
      printNodes(context, config, count);
      return 0;
    });
  },
});

function printNodes(context: ToolContext, config: StaticConfig, count: number): void {
  const [clients] = config.advertisedBrokerListeners;
  for (const index of indexesOf(count)) {
    const address = clients && formatAddress({ ...clients, port: clients.port + index * PORTS_PER_NODE });
    const directories = config.logDirs.map((path) => directoryAt(path, index));
    context.print(`Node ${nodeIdAt(config.nodeId, index)}: ${address}, ${directories.join(", ")}`);
  }
}

/** Each step reads its state from the cluster, so that the command can be repeated after an interruption. */
async function changeNodes(change: NodeChange): Promise<void> {
  const { execution, context, config, count, file } = change;
  const wanted = indexesOf(count).map((index) => nodeIdAt(config.nodeId, index));
  const brokers = await execution.access.brokers();
  const machine = brokers.find(({ id }) => id === config.nodeId)?.machine;
  const own = brokers.filter(({ id }) => indexBeside(config.nodeId, id) !== null);
  const foreign = own.find((each) => each.machine !== machine);
  if (foreign !== undefined) throw new Rejected(`Broker ${foreign.id} at ${foreign.host} has an id of this machine.`);
  const surplus = own.flatMap(({ id }) => (wanted.includes(id) ? [] : id)).sort((a, b) => a - b);
  const areLive = (all: typeof brokers): boolean =>
    wanted.every((id) => all.some((each) => each.id === id && each.isLive));
  const before = nodeCountOf(config);
  // After an interrupted removal, nodes that the file no longer counts may still run.
  const running = own.flatMap(({ id, isLive }) => (isLive && wanted.includes(id) ? id : []));
  await undrain(change, running);
  if (count > before) await checkGrowth(change, Math.max(before, running.length));
  // With the present count, this is the remedy for a further node that has lost its directory.
  const firstNew = count === before ? 1 : before;
  if (count > firstNew)
    await formatFurtherNodes(context, { directories: directoriesOf(config), file }, count, firstNew);
  if (surplus.length > 0) {
    const removals = await removeNodes(change, surplus, () => restart(change));
    if (removals.some(({ next }) => next !== null)) throw new Rejected("Stopped waiting. Run this command again.");
    const unused = surplus.flatMap((id) =>
      directoriesOf(config).map((path) => directoryAt(path, indexBeside(config.nodeId, id) as number)),
    );
    context.print(`You may now delete ${unused.join(" ")}`);
  } else if (count !== before || !areLive(brokers)) await restart(change);
  const { clock } = execution.access;
  const endMs = hasUnitFor(file) ? clock.ticksMs() + START_WAIT_MS : Infinity;
  const isFinal = (isUp: boolean): boolean => isUp || clock.ticksMs() > endMs;
  if (!(await poll(execution, true, async () => areLive(await execution.access.brokers()), isFinal)))
    throw new Rejected("Not all nodes run yet. See odradek status, and this machine's log.");
  await undrain(change, wanted); // those that were stopped before
  if (count > before) context.print("The balancer gives the new nodes their share of the partitions after a minute.");
}

/** Removes the cordons that an interrupted removal has left. A machine that is drained as a whole keeps them. */
async function undrain({ execution, config }: NodeChange, ids: readonly number[]): Promise<void> {
  const cordoned: number[] = [];
  for (const id of ids) {
    const directories = await onlineDirectories(execution.access, id, []);
    if (directories?.length && directories.every(({ isCordoned }) => isCordoned)) cordoned.push(id);
  }
  if (cordoned.length === 0 || cordoned.includes(config.nodeId)) return;
  await execution.start(await prepareUndrain(execution.access, cordoned));
}

/** @throws Rejected or CommandFailed */
async function checkGrowth({ client, context, config, count }: NodeChange, before: number): Promise<void> {
  if (config.originals.get("odradek.sni.routing.listeners")?.trim())
    throw new Rejected("Routing by server name needs a name for each node, so a machine can have only one.");
  const [budget] = await describeOnBrokers(client, [config.nodeId], "odradek.disk.budget");
  if (budget) {
    throw new Rejected(
      "The nodes of a machine get equal parts of its disk budget, which the present ones would exceed at once. Remove " +
        "odradek.disk.budget, add the nodes, and set it again when the balancer has finished.",
    );
  }
  const http = httpSettings(config, false)?.address;
  const listeners = config.listeners.filter(({ name }) => !config.controllerListenerNames.includes(name));
  const addresses = indexesOf(count)
    .slice(before)
    .flatMap((index) => [
      ...listeners.map(({ host, port }) => ({ host, port: port + index * PORTS_PER_NODE })),
      ...(http ? [{ host: http.host, port: http.port + index }] : []),
    ]);
  const held: { close(): void }[] = [];
  try {
    for (const address of addresses)
      held.push(await context.io.ports.net.listen(address, () => ({ data() {}, drain() {}, closed() {} })));
  } catch (cause) {
    if (!(cause instanceof ListenError)) throw cause;
    throw new CommandFailed(`${sentenceOf(cause)} ${counted(count, "node")} need that port.`, { cause });
  } finally {
    for (const listener of held) listener.close();
  }
}

/** Stores the number once the machine may stop, so that no earlier restart applies it. */
async function restart(change: NodeChange): Promise<void> {
  const { execution, context, config, file, count } = change;
  const brokers = await execution.access.brokers();
  const ids = idsOfMember(
    config.nodeId,
    brokers.map(({ id }) => id),
  );
  // An only machine is never safe to stop. Its clients retry meanwhile.
  if (byMachine(brokers).length > 1 && !change.isForced) {
    context.print("Waiting until this machine is safe to stop. With --force, it is restarted at once.");
    if (!(await checkStop(change, ids)).isSafe) throw new Rejected("Stopped waiting. Run this command again.");
  }
  await changeSetting(file, NODES_SETTING, String(count));
  const isService = hasUnitFor(file);
  context.print(
    isService ? "Restarting the service..." : "Now stop odradek start on this machine, and start it again.",
  );
  await context.io.flush();
  if (!isService) return;
  // The nodes that are running must stop under the unit that has started them.
  run("systemctl", "stop", "odradek");
  const changed = readNodeSettings(context, file);
  await writeUnit({ propertiesFile: file, certificatesDir: trustSettings(changed).directory }, changed);
  run("systemctl", "start", "odradek");
}
