/** The coordinators and the committed offsets of many groups, in a few round trips. */
import { inParallel } from "../../../base/parallel.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/generated/find-coordinator.ts";
import { OffsetFetch, type OffsetFetchResponse } from "../../../protocol/generated/offset-fetch.ts";
import type { Client, ClusterNode } from "../client.ts";
import { failureOf, isRetriable, nullIfUnsupported } from "../errors.ts";
import { BY_NAME, type CommittedOffset, fetchedOffsets, offsetFetchRequest } from "../requests/group-offsets.ts";

const GROUPS_PER_REQUEST = 250;
const REQUESTS_AT_ONCE = 4;
/** Before Kafka 3.0 a request has one group, and only pipelining saves round trips. */
const SINGLES_AT_ONCE = 50;
const FindCoordinators: typeof FindCoordinator = { ...FindCoordinator, versions: [4, FindCoordinator.versions[1]] };
const OffsetFetchOfMany: typeof OffsetFetch = { ...OffsetFetch, versions: [8, BY_NAME.versionMax] };

function inChunks(groupIds: readonly string[], ask: (some: string[]) => Promise<void>): Promise<void> {
  const chunks: string[][] = [];
  for (let at = 0; at < groupIds.length; at += GROUPS_PER_REQUEST)
    chunks.push(groupIds.slice(at, at + GROUPS_PER_REQUEST));
  return inParallel(chunks, REQUESTS_AT_ONCE, ask);
}

function resultOf(response: OffsetFetchResponse): CommittedOffset[] | KafkaError {
  const group = response.groups[0] ?? response;
  if (group.errorCode === code("GROUP_ID_NOT_FOUND")) return [];
  const failed = [group, ...group.topics.flatMap(({ partitions }) => partitions)].find(
    ({ errorCode }) => errorCode !== 0,
  );
  return (failed && failureOf(failed)) ?? fetchedOffsets(response);
}

/** One attempt, with a result for each group. `isStable`: an offset that an open transaction holds is an error. */
export async function offsetsAtCoordinator(
  client: Client,
  coordinator: ClusterNode | number,
  groupIds: readonly string[],
  isStable: boolean,
): Promise<Map<string, CommittedOffset[] | KafkaError>> {
  const omitted = new KafkaError("UNKNOWN_SERVER_ERROR", "The coordinator left the group out of its response.");
  const results = new Map<string, CommittedOffset[] | KafkaError>(groupIds.map((groupId) => [groupId, omitted]));
  await inChunks(groupIds, async (some) => {
    const groups = some.map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }));
    const request = { groupId: "", topics: [], groups, requireStable: isStable };
    const response = await client.send(coordinator, OffsetFetchOfMany, request, BY_NAME).catch(nullIfUnsupported);
    if (response !== null) {
      for (const group of response.groups) results.set(group.groupId, resultOf({ ...response, groups: [group] }));
      return;
    }
    await inParallel(some, SINGLES_AT_ONCE, async (groupId) => {
      const single = offsetFetchRequest(groupId, null, isStable);
      results.set(groupId, resultOf(await client.send(coordinator, OffsetFetch, single, BY_NAME)));
    });
  });
  return results;
}

/** One attempt, with a result for each group. */
async function coordinatorsOf(client: Client, groupIds: readonly string[]): Promise<Map<string, ClusterNode | Error>> {
  const found = new Map<string, ClusterNode | Error>();
  await inChunks(groupIds, async (coordinatorKeys) => {
    const request = { key: "", keyType: 0, coordinatorKeys };
    const response = await client.sendToAny(FindCoordinators, request, { isLookup: true }).catch(nullIfUnsupported);
    for (const each of response?.coordinators ?? []) found.set(each.key, failureOf(each) ?? each);
    const left = coordinatorKeys.filter((key) => !found.has(key));
    await inParallel(left, SINGLES_AT_ONCE, async (key) => {
      found.set(key, await client.coordinator("group", key).catch((failure: Error) => failure));
    });
  });
  return found;
}

export type OnGroupFailure = (groupId: string, failure: unknown) => void;

/**
 * By group, with retries. `ask` makes one attempt for some groups of one coordinator.
 * @throws the first lasting failure, unless `onFailure` takes the groups that are left
 */
export async function askCoordinators<Result>(
  client: Client,
  groupIds: readonly string[],
  onFailure: OnGroupFailure | undefined,
  ask: (coordinator: ClusterNode, groupIds: string[]) => Promise<Iterable<readonly [string, Result | KafkaError]>>,
): Promise<Map<string, Result>> {
  const found = new Map<string, Result>();
  const failures = new Map<string, unknown>();
  const left = (): string[] => groupIds.filter((groupId) => !found.has(groupId));
  const askSome = async (coordinator: ClusterNode, ids: string[]): Promise<void> => {
    try {
      for (const [groupId, result] of await ask(coordinator, ids)) {
        if (result instanceof KafkaError) failures.set(groupId, result);
        else found.set(groupId, result);
      }
    } catch (failure) {
      for (const groupId of ids) failures.set(groupId, failure);
    }
  };
  const attempt = async (): Promise<void> => {
    failures.clear();
    const byNode = new Map<number, [ClusterNode, string[]]>();
    for (const [groupId, node] of await coordinatorsOf(client, left())) {
      if (node instanceof Error) failures.set(groupId, node);
      else byNode.getOrInsert(node.nodeId, [node, []])[1].push(groupId);
    }
    await Promise.all(Array.from(byNode.values(), ([node, ids]) => inChunks(ids, (some) => askSome(node, some))));
    const all = [...failures.values()];
    // One group that is denied must not end the retries for the others.
    if (all.length > 0) throw (onFailure && all.find((each) => isRetriable(each))) ?? all[0];
  };
  await client.retry(attempt).catch((failure) => {
    if (onFailure === undefined) throw failure;
    for (const groupId of left()) onFailure(groupId, failures.get(groupId) ?? failure);
  });
  return found;
}

/** As `askCoordinators`. A group that does not exist has no offsets. */
export function committedOffsetsOf(
  client: Client,
  groupIds: readonly string[],
  onFailure?: OnGroupFailure,
): Promise<Map<string, CommittedOffset[]>> {
  return askCoordinators(client, groupIds, onFailure, (node, ids) => offsetsAtCoordinator(client, node, ids, false));
}
