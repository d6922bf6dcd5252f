/**
 * The topics of Metadata responses. After a leader change, every client asks for the same, so each topic is described
 * once for each image of it, and the list of all topics is ordered and encoded once.
 */
import { javaHash } from "../../../../base/java-hash.ts";
import { mutableHashOrderSteps } from "../../../../base/scala-order.ts";
import { eachFew, type Steps } from "../../../../base/slices.ts";
import { code } from "../../../../protocol/errors.ts";
import {
  type MetadataResponsePartition,
  type MetadataResponseTopic,
  writeMetadataResponseTopic,
} from "../../../../protocol/generated/metadata.ts";
import type { MetadataImage, PartitionRegistration, TopicImage } from "../../metadata/image.ts";
import { isInternalTopic } from "../../metadata/topic-names.ts";
import { isReachable, leaderEndpoint, offlineReplicas } from "../../metadata/topic-view.ts";
import type { RequestContext } from "../handler/api.ts";
import { encodeAhead, LARGE_ARRAY_LENGTH } from "../responses/large-arrays.ts";
import { operationsOmitted } from "../security/authorized-operations.ts";

const NO_LEADER_ID = -1;
const LISTENER_NOT_FOUND_SINCE = 6;

type View = Pick<RequestContext, "apiVersion" | "listener" | "output">;

interface Listing {
  /** The image's topics, if the client could see all of them. */
  readonly of: MetadataImage["topicsByName"] | null;
  /** In the order of the image. */
  readonly visible: readonly TopicImage[];
  readonly topics: MetadataResponseTopic[];
}

/** What clients of one listener are told while the brokers stay the same. */
interface Shared {
  readonly partitions: WeakMap<TopicImage, MetadataResponsePartition[]>;
  /** The last list of all topics, by the version that it is encoded in. */
  readonly listings: Map<number, Listing>;
}

const sharedByBrokers = new WeakMap<MetadataImage["brokers"], Map<string, Shared>>();

/** A caller in this process gets the objects themselves and may change them, so it shares none. */
function sharedFor({ brokers }: MetadataImage, { apiVersion, listener, output }: View): Shared {
  const empty = (): Shared => ({ partitions: new WeakMap(), listings: new Map() });
  if (output === undefined) return empty();
  const errorsSince = apiVersion >= LISTENER_NOT_FOUND_SINCE ? LISTENER_NOT_FOUND_SINCE : Math.min(apiVersion, 1);
  return sharedByBrokers
    .getOrInsertComputed(brokers, () => new Map())
    .getOrInsertComputed(`${errorsSince} ${listener}`, empty);
}

/** The list of all topics for a client that may see all, if it is ready. */
export function knownListing(image: MetadataImage, view: View): MetadataResponseTopic[] | null {
  const known = sharedFor(image, view).listings.get(view.apiVersion);
  return known?.of === image.topicsByName ? known.topics : null;
}

/** The topics that the client may see, in Apache's order. `operationsOn` is null unless it asked for its permissions. */
export function* listTopics(
  image: MetadataImage,
  view: View,
  mayDescribe: (name: string) => boolean,
  operationsOn: ((name: string) => number) | null,
): Steps<MetadataResponseTopic[]> {
  const { listings } = sharedFor(image, view);
  const known = operationsOn === null ? listings.get(view.apiVersion) : undefined;
  const visible: TopicImage[] = [];
  let isSame = true;
  yield* eachFew(image.topicsByName.values(), (topic) => {
    if (!mayDescribe(topic.name)) return;
    isSame &&= known?.visible[visible.length] === topic;
    visible.push(topic);
  });
  if (isSame && known?.visible.length === visible.length) return known.topics;
  const topics: MetadataResponseTopic[] = [];
  yield* eachFew(yield* mutableHashOrderSteps(visible, ({ name }) => javaHash(name)), (topic) => {
    topics.push(describeTopic(topic, operationsOn?.(topic.name)));
  });
  yield* describePartitions(image, topics, view);
  const of = visible.length === image.topicsByName.size ? image.topicsByName : null;
  if (operationsOn === null) listings.set(view.apiVersion, { of, visible, topics });
  return topics;
}

/** `describePartitions` fills in the partitions. */
export function describeTopic(
  { name, id }: TopicImage,
  topicAuthorizedOperations = operationsOmitted,
): MetadataResponseTopic {
  const isInternal = isInternalTopic(name);
  return { errorCode: code("NONE"), name, topicId: id, isInternal, partitions: [], topicAuthorizedOperations };
}

/** Also encodes a large response. It does not yield for a small one. */
export function* describePartitions(image: MetadataImage, topics: readonly MetadataResponseTopic[], view: View): Steps {
  const shared = sharedFor(image, view);
  let count = 0;
  for (const described of topics) {
    const topic = described.errorCode === code("NONE") ? image.topicsById.get(described.topicId) : undefined;
    const known = topic && shared.partitions.get(topic);
    if (known !== undefined) {
      described.partitions = known;
      count += known.length;
      if (count > LARGE_ARRAY_LENGTH) yield;
    } else if (topic !== undefined) {
      for (const [index, partition] of topic.partitions) {
        described.partitions.push(describePartition(image, index, partition, view));
        if (++count > LARGE_ARRAY_LENGTH) yield;
      }
      shared.partitions.set(topic, described.partitions);
    }
  }
  if (count <= LARGE_ARRAY_LENGTH || view.output === undefined) return;
  yield* encodeAhead(topics, 1, (to, topic) => writeMetadataResponseTopic(to, topic, view.apiVersion));
}

function describePartition(
  image: MetadataImage,
  partitionIndex: number,
  partition: PartitionRegistration,
  { apiVersion, listener }: View,
): MetadataResponsePartition {
  // In v0 an offline replica is an error. Later clients see that its broker is missing from the broker list.
  const visible = (ids: readonly number[]) =>
    apiVersion === 0 ? ids.filter((id) => isReachable(image, id, listener)) : [...ids];
  const replicaNodes = visible(partition.replicas);
  const isrNodes = visible(partition.isr);
  const hasLeader = leaderEndpoint(image, partition, listener) !== undefined;
  const complete = replicaNodes.length === partition.replicas.length && isrNodes.length === partition.isr.length;
  const withLeader = complete ? code("NONE") : code("REPLICA_NOT_AVAILABLE");
  return {
    errorCode: hasLeader ? withLeader : noLeaderError(image, partition, apiVersion),
    partitionIndex,
    leaderId: hasLeader ? partition.leader : NO_LEADER_ID,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes,
    isrNodes,
    offlineReplicas: offlineReplicas(image, partition, listener),
  };
}

function noLeaderError(image: MetadataImage, { leader }: PartitionRegistration, version: number): number {
  const lacksListener = image.brokers.has(leader) && version >= LISTENER_NOT_FOUND_SINCE;
  return code(lacksListener ? "LISTENER_NOT_FOUND" : "LEADER_NOT_AVAILABLE");
}
