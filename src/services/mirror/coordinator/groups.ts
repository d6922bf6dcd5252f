/** Copies committed offsets. They go without a leader epoch, so a consumer takes them as they are. */

import { messageOf } from "../../../../base/message-of.ts";
import { inParallel } from "../../../../base/parallel.ts";
import { DescribeGroups } from "../../../../protocol/generated/describe-groups.ts";
import { type ListedGroup, ListGroups } from "../../../../protocol/generated/list-groups.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import { alterOffsets } from "../../../client/admin/groups.ts";
import { committedOffsetsOf, offsetsAtCoordinator } from "../../../client/admin/many-groups.ts";
import type { Client, ClusterNode } from "../../../client/client.ts";
import { isError } from "../../../client/consumer/membership.ts";
import { check } from "../../../client/errors.ts";
import type { CommittedOffset } from "../../../client/requests/group-offsets.ts";
import type { Change } from "../../../client/table/topic-table.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { firstNames, LOCAL_REQUESTS } from "../context.ts";
import { sourceMetadata } from "../source.ts";
import { row } from "../state.ts";
import { patternOf } from "../validate.ts";
import type { Mirror, Survey } from "./mirror.ts";

/** Offsets that have not changed on the source may have expired here. */
const COMPARE_ALL_MS = 60_000;

export interface GroupsResult {
  /** Only of a final copy: they have offsets for the topics, and members on the source. */
  readonly running: string[];
  /** They have members here and are behind the source, so their offsets were not written. */
  readonly active: string[];
  /** They have consumed further here than on the source, and keep their offsets. */
  readonly ahead: string[];
  /** The source's share groups that match. Nothing of them is copied. */
  readonly shareGroups: string[];
}

/** ListGroups has the state from Kafka 2.6 on. */
async function withMembers(source: Client, broker: ClusterNode, listed: readonly ListedGroup[]): Promise<string[]> {
  const groups = listed.filter(({ groupState }) => groupState === "").map(({ groupId }) => groupId);
  const request = { groups, includeAuthorizedOperations: false };
  const described = groups.length === 0 ? [] : (await source.send(broker, DescribeGroups, request)).groups;
  return [...listed, ...described].flatMap(({ groupId, groupState }) =>
    /^(|empty|dead)$/i.test(groupState) ? [] : groupId,
  );
}

/** For `catch` of a commit: the group has members. */
function falseIfActive(failure: unknown): false {
  if (isError(failure, "UNKNOWN_MEMBER_ID")) return false;
  throw failure;
}

class GroupCopy {
  readonly result: GroupsResult = { running: [], active: [], ahead: [], shareGroups: [] };
  readonly changes: Change[] = [];
  /** By group: the offsets that may differ here. */
  readonly wanted = new Map<string, CommittedOffset[]>();
  readonly #mirror: Mirror;
  readonly #survey: Survey;
  readonly #comparesAll: boolean;

  constructor(mirror: Mirror, survey: Survey, comparesAll: boolean) {
    this.#mirror = mirror;
    this.#survey = survey;
    this.#comparesAll = comparesAll;
  }

  /** Notes the source's offsets of a group. Returns whether any is for a topic of the survey. */
  add(groupId: string, offsets: readonly CommittedOffset[]): boolean {
    const { context, name } = this.#mirror;
    const { state } = context;
    const wanted = offsets.flatMap((each) => {
      const status = this.#survey.get(each.topic)?.[each.partition];
      if (status === undefined) return [];
      // An offset outside the copy would be out of range, and the group would skip records after a failover.
      const first = state.get("start", "", status.topicId)?.[each.partition] ?? 0;
      return { ...each, offset: Math.min(Math.max(each.offset, first), status.highWatermark) };
    });
    const written = state.get("group", name, groupId) ?? {};
    const isChanged = (each: CommittedOffset): boolean =>
      this.#comparesAll || written[partitionName(each)] !== each.offset;
    if (wanted.some(isChanged) || (wanted.length > 0 && this.#mirror.unfollowedGroups.has(groupId)))
      this.wanted.set(groupId, wanted);
    return wanted.length > 0;
  }

  async commit(groupId: string, own: readonly CommittedOffset[]): Promise<void> {
    const { context, name } = this.#mirror;
    const wanted = this.wanted.get(groupId) ?? [];
    const written = context.state.get("group", name, groupId) ?? {};
    const here = new Map(own.map((each) => [partitionName(each), each.offset]));
    const offsetHere = (each: CommittedOffset): number => here.get(partitionName(each)) ?? -1;
    const hasMovedOn = (each: CommittedOffset): boolean =>
      offsetHere(each) > each.offset && offsetHere(each) !== (written[partitionName(each)] ?? offsetHere(each));
    const followed = wanted.filter((each) => !hasMovedOn(each));
    const changed = followed.filter((each) => offsetHere(each) !== each.offset);
    if (changed.length > 0 && (await alterOffsets(context.client, groupId, changed).catch(falseIfActive)) === false) {
      this.result[changed.some((each) => offsetHere(each) < each.offset) ? "active" : "ahead"].push(groupId);
      // From now on its offsets count as its own.
      this.#note(groupId, { ...Object.fromEntries(changed.map((each) => [partitionName(each), -1])), ...written });
      return;
    }
    if (followed.length < wanted.length) this.result.ahead.push(groupId);
    this.#note(groupId, {
      ...written,
      ...Object.fromEntries(followed.map((each) => [partitionName(each), each.offset])),
    });
  }

  #note(groupId: string, offsets: Record<string, number>): void {
    const { context, name } = this.#mirror;
    const before = context.state.get("group", name, groupId) ?? {};
    const isChanged = Object.entries(offsets).some(([key, offset]) => before[key] !== offset);
    if (isChanged) this.changes.push(row("group", name, groupId, offsets));
  }
}

/**
 * Copies the offsets for the topics of the survey. `isFinal`: it fails while a transaction holds offsets.
 * @throws the first failure, after the other groups have been copied
 */
export async function followGroups(
  mirror: Mirror,
  source: Client,
  survey: Survey,
  isFinal = false,
): Promise<GroupsResult> {
  const { context, name } = mirror;
  const nowMs = context.ports.clock.ticksMs();
  const comparesAll = isFinal || nowMs - mirror.comparedGroupsMs >= COMPARE_ALL_MS;
  const copy = new GroupCopy(mirror, survey, comparesAll);
  if (survey.size === 0) return copy.result;
  const pattern = patternOf(mirror.row.settings.groups, "groups");
  const failures: string[] = [];
  const failed = (subject: string) => (cause: unknown) =>
    void failures.push(`${subject}: ${messageOf(source.explain(cause))}`);
  const { brokers, topics } = await sourceMetadata(source, mirror.row.sourceClusterId, [CONSUMER_OFFSETS]);
  if (topics[0]?.partitions.some(({ leaderId }) => leaderId < 0))
    failures.push("some groups: they have no coordinator.");
  const listed = new Set<string>();
  const copyFrom = async (broker: ClusterNode): Promise<void> => {
    const response = await source.send(broker, ListGroups, { statesFilter: [], typesFilter: [] });
    check(response);
    const matching: ListedGroup[] = [];
    for (const group of response.groups.filter(({ groupId }) => pattern.matches(groupId))) {
      if (group.protocolType === "share") copy.result.shareGroups.push(group.groupId);
      else matching.push(group);
    }
    const copied = new Set<string>();
    for (const [id, offsets] of await offsetsAtCoordinator(
      source,
      broker,
      matching.map(({ groupId }) => groupId),
      isFinal,
    )) {
      listed.add(id);
      if (offsets instanceof Error) failed(`group ${id}`)(offsets);
      else if (copy.add(id, offsets)) copied.add(id);
    }
    const groups = isFinal ? matching.filter(({ groupId }) => copied.has(groupId)) : [];
    for (const id of await withMembers(source, broker, groups)) copy.result.running.push(id);
  };
  await Promise.all(brokers.map((broker) => copyFrom(broker).catch(failed(`the groups of broker ${broker.nodeId}`))));
  const here = await committedOffsetsOf(context.client, [...copy.wanted.keys()], (id, cause) =>
    failed(`group ${id}`)(cause),
  );
  await inParallel([...here], LOCAL_REQUESTS, async ([id, own]) => {
    if (!source.isClosed) await copy.commit(id, own).catch(failed(`group ${id}`));
  });
  if (source.isClosed) failures.push("all groups: another command has interrupted the copy.");
  const gone =
    failures.length > 0 || !comparesAll
      ? []
      : [...context.state.all("group", name).keys()].filter((id) => !listed.has(id));
  await context.state.write([...copy.changes, ...gone.map((id) => row("group", name, id, null))]);
  if (failures.length > 0) throw new Error(`Cannot copy the offsets of ${failures[0]}`);
  const unfollowed = [...copy.result.active, ...copy.result.ahead].sort();
  const warning = `The offsets of ${firstNames(unfollowed)} do not follow: the group has members in this cluster, or is further here.`;
  mirror.unfollowedGroups = new Set(unfollowed);
  mirror.warnings.set("groups", unfollowed.length === 0 ? [] : [warning]);
  if (comparesAll) mirror.comparedGroupsMs = nowMs;
  return copy.result;
}
