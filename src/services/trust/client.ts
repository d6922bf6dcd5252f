/** Sends the commands of `administration.ts` to a cluster. */
import { code } from "../../../protocol/errors.ts";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import { askNode, describeCluster } from "../../client/admin/cluster.ts";
import { describeConfigs } from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import { ClientError } from "../../client/errors.ts";
import { idsOfMember, indexBeside } from "../../common/config/machines.ts";
import type { TrustCommand, TrustReport } from "./administration.ts";
import { ManageTrust, TRUST_VERSION_SETTING } from "./messages.ts";

/** Whether `odradek init` has made the cluster. Any other would close the connection at a ManageTrust request. */
export async function managesTrust(client: Client): Promise<boolean> {
  const defaults = (await describeConfigs(client, "broker", [""])).get("") ?? [];
  return defaults.some(({ name }) => name === TRUST_VERSION_SETTING);
}

/** @throws ClientError for a refusal */
export async function sendTrustCommand(client: Client, command: TrustCommand): Promise<TrustReport> {
  if (!(await managesTrust(client))) {
    throw new ClientError('odradek init has not made this cluster. See "Add a broker" in docs/nodes.md.');
  }
  // A node cannot be trusted to lock itself out, and one that is being replaced may not respond.
  const target = command.action === "lock-out" ? command.nodeId : command.action === "invite" ? command.replaces : null;
  const ids = (await describeCluster(client)).nodes.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
  const other = ids.find((id) => target === null || indexBeside(target, id) === null);
  const reply = await askNode(client, other ?? ids[0] ?? -1, ManageTrust, command);
  if (reply.errorCode === code("INVALID_REQUEST")) throw new ClientError(reply.errorMessage ?? "");
  return resultOf(reply);
}

/** The HTTP port of each member, by its id. One that does not respond is taken to have that of the node in `report`. */
export async function httpPortsOf(client: Client, report: TrustReport): Promise<Map<number, number | undefined>> {
  const portOf = async ({ id, state }: TrustReport["nodes"][number]): Promise<[number, number | undefined]> => {
    const ask = async (): Promise<TrustReport> => resultOf(await client.send(id, ManageTrust, { action: "describe" }));
    const own = state === "running" ? await ask().catch(() => report) : report;
    return [id, own.httpPort];
  };
  return new Map(await Promise.all(report.nodes.map(portOf)));
}

/** Adds the further nodes of each machine whose first node is among `ids`. `known` are the ids of all brokers. */
export async function withNodesBeside(
  client: Client,
  ids: readonly number[],
  known: readonly number[],
): Promise<number[]> {
  if (!ids.some((first) => known.some((id) => indexBeside(first, id))) || !(await managesTrust(client)))
    return [...ids];
  const { nodes } = await sendTrustCommand(client, { action: "describe" });
  const members = ids.filter((id) => nodes.some((node) => node.id === id));
  return [...new Set([...ids, ...members.flatMap((id) => idsOfMember(id, known))])];
}

/** Locks out those of the nodes that are still members, and returns their ids. */
export async function lockOutRemoved(client: Client, ids: readonly number[]): Promise<number[]> {
  if (ids.length === 0 || !(await managesTrust(client))) return [];
  const { nodes } = await sendTrustCommand(client, { action: "describe" });
  const members = ids.filter((id) => nodes.some((node) => node.id === id));
  for (const nodeId of members) await sendTrustCommand(client, { action: "lock-out", nodeId, force: false });
  return members;
}
