/** Partition assigners in the shape that applications write them in, and the bytes that they exchange. */
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import { ConsumerProtocolAssignment } from "../../../../protocol/generated/records/group/consumer-protocol-assignment.ts";
import { ConsumerProtocolSubscription } from "../../../../protocol/generated/records/group/consumer-protocol-subscription.ts";
import type { RecordSchema } from "../../../../protocol/message.ts";
import { type Assignor, assign, assignors, type CustomAssignor, inTiers } from "../../consumer/assignors.ts";
import {
  assignmentUserData,
  decodeAssignment,
  decodeSubscriber,
  encodeAssignment,
  encodeSubscription,
  subscriptionUserData,
} from "../../requests/consumer-protocol.ts";
import { byTopic } from "../../topic-partitions.ts";
import { asBuffer } from "../bytes.ts";
import { expect, is } from "../options.ts";
import type { Cluster, MemberAssignment, MemberMetadata, PartitionAssigner } from "../types/consumer.ts";
import type { RetryPlan } from "./retry-plan.ts";

type WithOptionalUserData<Value> = Omit<Value, "userData"> & { userData?: Buffer };
const noBytes = Buffer.alloc(0);

/** The version is the assigner's own number, so the fields are always those of Kafka's version 0. */
function encode<Value>(schema: RecordSchema<Value>, version: number, value: Value): Buffer {
  const to = new Writer();
  to.int16(version);
  schema.write(to, value, 0);
  return asBuffer(to.finishBytes());
}

function decode<Value>(schema: RecordSchema<Value>, bytes: Uint8Array): (Value & { version: number }) | null {
  if (bytes.length === 0) return null;
  const from = new Reader(bytes);
  const version = from.int16();
  return { ...schema.read(from, 0), version };
}

/** Encodes and decodes what the members of a classic consumer group exchange, for custom assigners. */
export const AssignerProtocol = {
  /** Converts a member's subscription to bytes and back. */
  MemberMetadata: {
    encode: ({ version, topics, userData = noBytes }: WithOptionalUserData<MemberMetadata>): Buffer =>
      encode(ConsumerProtocolSubscription, version, {
        topics,
        userData,
        ownedPartitions: [],
        generationId: -1,
        rackId: null,
      }),
    decode(bytes: Buffer): MemberMetadata | null {
      const value = decode(ConsumerProtocolSubscription, bytes);
      return value && { version: value.version, topics: value.topics, userData: asBuffer(value.userData ?? noBytes) };
    },
  },
  /** Converts a member's assigned partitions to bytes and back. */
  MemberAssignment: {
    encode({ version, assignment, userData = noBytes }: WithOptionalUserData<MemberAssignment>): Buffer {
      const assignedPartitions = Object.entries(assignment).map(([topic, partitions]) => ({ topic, partitions }));
      return encode(ConsumerProtocolAssignment, version, { assignedPartitions, userData });
    },
    decode(bytes: Buffer): MemberAssignment | null {
      const value = decode(ConsumerProtocolAssignment, bytes);
      if (value === null) return null;
      const assignment = Object.fromEntries(
        value.assignedPartitions.map(({ topic, partitions }) => [topic, partitions]),
      );
      return { version: value.version, assignment, userData: asBuffer(value.userData ?? noBytes) };
    },
  },
};

const named = (name: string): Assignor => [...assignors.values()].find((each) => each.name === name) as Assignor;

const partitionCounts = (cluster: Cluster, topics: readonly string[]): Map<string, number> =>
  new Map(topics.map((topic) => [topic, cluster.findTopicPartitionMetadata(topic).length]));

/** The first is the one that an application gets if it calls the assigner itself. */
const builtIns = new Map<PartitionAssigner, readonly Assignor[]>();

function builtIn(first: Assignor, ...others: Assignor[]): PartitionAssigner {
  const assigner: PartitionAssigner = ({ cluster }) => ({
    name: first.name,
    version: 0,
    protocol: ({ topics }) => ({ name: first.name, metadata: asBuffer(encodeSubscription(topics, [], -1, null)) }),
    async assign({ members, topics }) {
      const subscribers = members.map(({ memberId, memberMetadata: metadata }) =>
        decodeSubscriber({ memberId, groupInstanceId: null, metadata }),
      );
      return Array.from(assign(first, subscribers, partitionCounts(cluster, topics)), ([{ memberId }, partitions]) => ({
        memberId,
        memberAssignment: asBuffer(encodeAssignment(partitions)),
      }));
    },
  });
  builtIns.set(assigner, [first, ...others]);
  return assigner;
}

/**
 * The built-in assigners. `roundRobin` deals out the partitions of all topics in turn, and `range` gives each member
 * consecutive partitions of each topic. With `cooperativeSticky`, members keep their partitions through a rebalance.
 */
export const PartitionAssigners: Readonly<Record<"roundRobin" | "range" | "cooperativeSticky", PartitionAssigner>> = {
  roundRobin: builtIn({ ...named("roundrobin"), name: "RoundRobinAssigner" }, named("roundrobin")),
  range: builtIn(named("range")),
  cooperativeSticky: builtIn(named("cooperative-sticky")),
};

/**
 * The assignors of the client layer, in order of preference. Retry topics are nearly idle, so their partitions must not
 * count toward a member's share of the source partitions.
 */
export function assignorsOf(
  assigners: readonly PartitionAssigner[],
  context: Parameters<PartitionAssigner>[0],
  retryPlan: RetryPlan | null = null,
): (Assignor | CustomAssignor)[] {
  return assigners.flatMap((create): readonly (Assignor | CustomAssignor)[] => {
    const known = builtIns.get(create);
    if (known !== undefined)
      return retryPlan === null ? known : known.map((each) => inTiers(each, retryPlan.failureCountOf));
    expect("partition assigner", create, is.function);
    const assigner = create(context);
    const custom: CustomAssignor = {
      name: assigner.name,
      isCooperative: false,
      subscription: (topics) => assigner.protocol({ topics: [...topics] }).metadata,
      async assign(joined, topics) {
        const members = joined.map(({ memberId, metadata }) => ({ memberId, memberMetadata: asBuffer(metadata) }));
        const assignments = await assigner.assign({ members, topics });
        return assignments.map(({ memberId, memberAssignment }) => ({ memberId, assignment: memberAssignment }));
      },
    };
    return [retryPlan === null ? custom : forSourcesOnly(custom, retryPlan, context.cluster)];
  });
}

/** An application's assigner sees only the source topics. The partitions of the retry topics are dealt out in turn. */
function forSourcesOnly(custom: CustomAssignor, plan: RetryPlan, cluster: Cluster): CustomAssignor {
  const isRetry = (topic: string): boolean => plan.failureCountOf(topic) > 0;
  const versionOf = (bytes: Uint8Array): number => (bytes.length === 0 ? 0 : new Reader(bytes).int16());
  const assignAll: CustomAssignor["assign"] = async (joined, topics) => {
    if (!topics.some(isRetry)) return custom.assign(joined, topics);
    const members = joined.map((member) => {
      const metadata = AssignerProtocol.MemberMetadata.encode({
        version: versionOf(member.metadata),
        topics: decodeSubscriber(member).topics.filter((topic) => !isRetry(topic)),
        userData: asBuffer(subscriptionUserData(member.metadata) ?? noBytes),
      });
      return { ...member, metadata };
    });
    const sources = await custom.assign(
      members,
      topics.filter((topic) => !isRetry(topic)),
    );
    const retries = assign(
      named("roundrobin"),
      joined.map(decodeSubscriber),
      partitionCounts(cluster, topics.filter(isRetry)),
    );
    return Array.from(retries, ([{ memberId }, added]) => {
      const given = sources.find((each) => each.memberId === memberId)?.assignment ?? noBytes;
      const all = [...decodeAssignment(given).filter(({ topic }) => !isRetry(topic)), ...added];
      const assignment = AssignerProtocol.MemberAssignment.encode({
        version: versionOf(given),
        assignment: Object.fromEntries(byTopic(all, (topic, own) => [topic, own.map(({ partition }) => partition)])),
        userData: asBuffer(assignmentUserData(given) ?? noBytes),
      });
      return { memberId, assignment };
    });
  };
  return { ...custom, assign: assignAll };
}
