/** Which groups of a shard read some topics, by their offsets or by their subscriptions. */
import { NameMap, NameSet } from "../../../base/name-map.ts";
import { eachFew, type Steps } from "../../../base/slices.ts";
import { subscribedTopics as classicTopics } from "./classic/subscription.ts";
import { subscribedTopics } from "./consumer/group.ts";
import { listedGroups } from "./describe.ts";
import type { CommittedOffset } from "./offsets/store.ts";
import { noPartitionsYet } from "./share/partitions.ts";
import type { GroupState } from "./state.ts";
import { isInUse } from "./streams/group.ts";

export interface ReadingGroup {
  readonly group: string;
  readonly topic: string;
  /** The share coordinator has the offsets of such a group. */
  readonly isShare: boolean;
  readonly offsets: readonly (readonly [partition: number, offset: number])[];
  /** A coordinator on 1.0.0-rc.1 does not report it. */
  readonly hasMembers?: boolean;
}

interface GroupSubscription {
  readonly members: readonly { readonly clientId: string }[];
  /** True for every topic if the subscription is not known. */
  has(topic: string): boolean;
}

export function* readingGroups(
  state: GroupState,
  topics: readonly string[],
  readerTest: (group: string) => (topic: string, committed: CommittedOffset) => boolean,
): Steps<ReadingGroup[]> {
  const found: ReadingGroup[] = [];
  const statesById = new NameMap<string>();
  yield* eachFew(state.offsets.keys(), (group) => statesById.set(group, "Empty"));
  yield* eachFew(listedGroups([state]), ({ groupId, groupState }) => statesById.set(groupId, groupState));
  for (const [group, groupState] of statesById) {
    const { has } = subscriptionOf(state, group);
    const counts = readerTest(group);
    const facts = { group, isShare: state.shareGroups.has(group), hasMembers: groupState !== "Empty" };
    yield* eachFew(topics, (topic) => {
      const offsets = [...(state.offsets.get(group)?.get(topic) ?? [])]
        .filter(([, committed]) => committed.offset >= 0 && counts(topic, committed))
        .map(([partition, { offset }]) => [partition, offset] as const);
      if (offsets.length > 0 || has(topic)) found.push({ ...facts, topic, offsets });
    });
    yield;
  }
  return found;
}

/** A group with members, and its offsets in the topics to which they subscribe. */
export interface ActiveGroup {
  readonly group: string;
  /** Of any member. */
  readonly clientId: string;
  readonly offsets: { topic: string; partition: number; offset: number; committedMs: number; metadata?: string }[];
}

export function* activeGroups(
  state: GroupState,
  hides: (topic: string, committed: CommittedOffset) => boolean,
): Steps<ActiveGroup[]> {
  const found: ActiveGroup[] = [];
  for (const group of state.offsets.keys()) {
    yield;
    const { members, has } = subscriptionOf(state, group);
    if (members[0] === undefined) continue;
    const offsets: ActiveGroup["offsets"] = [];
    for (const [topic, partitions] of state.offsets.get(group) ?? []) {
      yield* eachFew(has(topic) ? partitions : [], ([partition, committed]) => {
        const { offset, committedMs, metadata } = committed;
        if (offset >= 0 && !hides(topic, committed)) offsets.push({ topic, partition, offset, committedMs, metadata });
      });
    }
    found.push({ group, clientId: members[0].clientId, offsets });
  }
  return found;
}

/** The metadata with which the workers of Kafka Connect have joined their groups. */
export function* connectMembers(state: GroupState): Steps<Uint8Array[]> {
  const found: Uint8Array[] = [];
  yield* eachFew(state.groups.values(), ({ protocolType, members }) => {
    if (protocolType !== "connect") return;
    for (const { protocols } of members.values()) found.push(protocols[0]?.metadata ?? new Uint8Array());
  });
  return found;
}

function subscriptionOf(state: GroupState, groupId: string): GroupSubscription {
  const share = state.shareGroups.get(groupId);
  if (share !== undefined) {
    const { initialized, initializing } = share.partitions ?? noPartitionsYet;
    const names = new NameSet([...initialized.values(), ...initializing.values()].map(({ name }) => name));
    return { members: [], has: (topic) => names.has(topic) || share.subscribers.has(topic) };
  }
  const streams = state.streamsGroups.get(groupId);
  if (streams !== undefined)
    return {
      members: Array.from(streams.members.values(), ({ metadata }) => metadata),
      has: (topic) => isInUse(streams, topic),
    };
  const consumer = state.consumerGroups.get(groupId);
  if (consumer !== undefined) {
    const isResolved = [...consumer.subscribersOfPatterns.keys()].every((pattern) => consumer.patterns.has(pattern));
    const names = subscribedTopics(consumer);
    const members = Array.from(consumer.members.values(), ({ subscription }) => subscription);
    return { members, has: (topic) => !isResolved || names.has(topic) };
  }
  const classic = state.groups.get(groupId);
  const members = classic?.usesConsumerProtocol ? [...classic.members.values()] : [];
  // During a rebalance no protocol is chosen yet, so the subscriptions of all protocols count.
  const names = classicTopics(members.flatMap(({ protocols }) => protocols.map(({ metadata }) => metadata)));
  return { members, has: (topic) => names?.has(topic) ?? true };
}
