/** Decides whether a machine with a valid token may join, and under which id. */

import * as v from "valibot";
import { isReserved } from "../../broker/metadata/controller/brokers.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import { hasTieredTopics } from "../../broker/metadata/state-topics.ts";
import { idsOfMember, indexBeside } from "../../common/config/machines.ts";
import { firstPortSchema, hostSchema, type Invitation, nodeIdSchema, refusal, type TrustState } from "./state.ts";

const word = v.pipe(v.string(), v.regex(/^[\w.+-]{1,64}$/));

export const applicationSchema = v.object({
  secret: word,
  release: word,
  host: hostSchema,
  port: firstPortSchema,
  hasTieredStorage: v.optional(v.boolean()),
  /** How many nodes the machine runs. */
  nodes: v.optional(v.number()),
  /** Whose data the machine's directory has; null if it is empty. */
  data: v.nullable(v.object({ clusterId: word, nodeId: nodeIdSchema })),
  /** The ids of the first directories that the machine has of its further nodes. */
  furtherDirectories: v.optional(v.array(word)),
});

export type JoinApplication = v.InferOutput<typeof applicationSchema>;

const TOPICS_NAMED = 5;
export const TIERED_HINT =
  "Give the settings of their storage, as --override remote.log.storage.system.enable=true " +
  "--override odradek.remote.storage.url=URL and so on.";

export const isRunning = ({ brokers }: MetadataImage, id: number): boolean => brokers.get(id)?.fenced === false;

/** The ids of a member's node, and of the registered nodes that share its key. */
export const nodesOfMember = ({ brokers }: MetadataImage, id: number): number[] => idsOfMember(id, brokers.keys());

export const runsAnyNode = (image: MetadataImage, id: number): boolean =>
  nodesOfMember(image, id).some((each) => isRunning(image, each));

/** A broker whose key is no longer trusted is cut off, although its session may not have expired yet. */
export const isRunningMember = ({ members }: Pick<TrustState, "members">, image: MetadataImage, id: number): boolean =>
  runsAnyNode(image, id) && members.some((each) => each.id === id);

const minorOf = (release: string): string => release.split(".").slice(0, 2).join(".");

/** Returns the node's id. @throws KafkaError with the reason */
export function admit(
  { state, image, release }: { readonly state: TrustState; readonly image: MetadataImage; readonly release: string },
  { replaces, acceptsDataLoss }: Invitation,
  application: JoinApplication,
): number {
  const { host, port, data, release: theirs, hasTieredStorage, nodes = 1 } = application;
  if (minorOf(theirs) !== minorOf(release)) {
    throw refusal(`This machine has Odradek ${theirs}, and the cluster runs ${release}. Install that release here.`);
  }
  if (data !== null && data.clusterId !== state.clusterId) {
    throw refusal(`The data directory belongs to another cluster, ${data.clusterId}. Choose another with --data-dir.`);
  }
  if (data !== null && data.nodeId !== replaces) {
    throw refusal(`The data directory belongs to node ${data.nodeId}. ${replacingHint(data.nodeId)}`);
  }
  if (!hasTieredStorage && hasTieredTopics(image)) throw refusal(`The cluster has tiered topics. ${TIERED_HINT}`);
  const twin = state.members.find((each) => each.id !== replaces && each.host === host && each.port === port);
  if (twin !== undefined) throw refusal(`Node ${twin.id} has this address. ${replacingHint(twin.id)}`);
  if (replaces === null) {
    const firsts = [...image.brokers.keys()].filter((id) => !state.members.some((each) => indexBeside(each.id, id)));
    return Math.max(state.lastNodeId, ...firsts, ...image.controllers.keys()) + 1;
  }
  if (isRunningMember(state, image, replaces))
    throw refusal(`Node ${replaces} is running, so it cannot be replaced. Stop it first.`);
  const needed = (indexBeside(replaces, nodesOfMember(image, replaces).at(-1) as number) as number) + 1;
  if (nodes < needed) throw refusal(`The machine of node ${replaces} has ${needed} nodes. Give --nodes ${needed}.`);
  const emptyNodes = nodesWithoutData(image, replaces, application);
  const lost = acceptsDataLoss ? [] : topicsOnlyOn(image, emptyNodes);
  if (lost.length > 0) {
    const more = lost.length > TOPICS_NAMED ? ` and ${lost.length - TOPICS_NAMED} more topics` : "";
    throw refusal(
      `Node ${emptyNodes[0]} has the only complete copy of partitions of ${lost.slice(0, TOPICS_NAMED).join(", ")}${more}. ` +
        "If its disk has survived, join with that data directory. To give those records up, make a token with " +
        `odradek invite --replace ${replaces} --accept-data-loss.`,
    );
  }
  return replaces;
}

/** The node's log directories. One that has gone offline is no longer registered, but its replicas still name it. */
export function directoriesOfNode({ brokers, topicsByName }: MetadataImage, id: number): string[] {
  const found = new Set(brokers.get(id)?.directories);
  for (const { partitions } of topicsByName.values()) {
    for (const { replicas, directories } of partitions.values()) {
      const directory = directories[replicas.indexOf(id)];
      if (directory !== undefined && !isReserved(directory)) found.add(directory);
    }
  }
  return [...found];
}

/** Those of a member's nodes whose data the machine lacks. */
export function nodesWithoutData(image: MetadataImage, id: number, application: JoinApplication): number[] {
  const { data, furtherDirectories = [] } = application;
  const hasSurvived = (node: number): boolean =>
    node === id ? data !== null : directoriesOfNode(image, node).some((each) => furtherDirectories.includes(each));
  return nodesOfMember(image, id).filter((node) => !hasSurvived(node));
}

const replacingHint = (id: number): string => `To take its place, make a token with odradek invite --replace ${id}.`;

function topicsOnlyOn(image: MetadataImage, ids: readonly number[]): string[] {
  const isReplaced = (id: number): boolean => ids.includes(id);
  return [...image.topicsByName.values()]
    .filter(({ partitions }) =>
      [...partitions.values()].some(
        ({ replicas, isr, elr }) => replicas.some(isReplaced) && [...isr, ...elr].every(isReplaced),
      ),
    )
    .map(({ name }) => name)
    .sort();
}
