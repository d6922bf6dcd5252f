/** Copies committed offsets. They go without a leader epoch, so a consumer takes them as they are. */

import { messageOf } from "../../../../base/message-of.ts";
import { inParallel } from "../../../../base/parallel.ts";
import { code } from "../../../../protocol/errors.ts";
import { ListGroups } from "../../../../protocol/generated/list-groups.ts";
import { OffsetFetch } from "../../../../protocol/generated/offset-fetch.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import { alterOffsets } from "../../../client/admin/groups.ts";
import type { Client, ClusterNode } from "../../../client/client.ts";
import { isError } from "../../../client/consumer/membership.ts";
import { check } from "../../../client/errors.ts";
import {
  BY_NAME,
  type CommittedOffset,
  fetchedOffsets,
  offsetFetchRequest,
} from "../../../client/requests/group-offsets.ts";
import type { Change } from "../../../client/table/topic-table.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { sourceMetadata } from "../source.ts";
import { row } from "../state.ts";
import { patternOf } from "../validate.ts";
import type { Mirror, Survey } from "./mirror.ts";

const GROUPS_AT_ONCE = 8;
/** Offsets that have not changed on the source may have expired here. */
const COMPARE_ALL_MS = 60_000;

export interface GroupsResult {
  /** Groups with offsets for the topics, by their coordinator on the source. */
  readonly copied: Map<string, ClusterNode>;
  /** They have members here and are behind the source, so their offsets were not written. */
  readonly active: string[];
  /** They have consumed further here than on the source, and keep their offsets. */
  readonly ahead: string[];
}

async function committed(
  client: Client,
  coordinator: ClusterNode,
  groupId: string,
  isStable: boolean,
): Promise<CommittedOffset[]> {
  const response = await client.send(coordinator, OffsetFetch, offsetFetchRequest(groupId, null, isStable), BY_NAME);
  const group = response.groups[0] ?? response;
  if (group.errorCode === code("GROUP_ID_NOT_FOUND")) return [];
  check(group);
  for (const { partitions } of group.topics) partitions.forEach(check);
  return fetchedOffsets(response);
}

/** For `catch` of a commit: the group has members. */
function falseIfActive(failure: unknown): false {
  if (isError(failure, "UNKNOWN_MEMBER_ID")) return false;
  throw failure;
}

class GroupCopy {
  readonly result: GroupsResult = { copied: new Map(), active: [], ahead: [] };
  readonly changes: Change[] = [];
  readonly #mirror: Mirror;
  readonly #survey: Survey;
  readonly #comparesAll: boolean;

  constructor(mirror: Mirror, survey: Survey, comparesAll: boolean) {
    this.#mirror = mirror;
    this.#survey = survey;
    this.#comparesAll = comparesAll;
  }

  async copy(groupId: string, from: ClusterNode, offsets: readonly CommittedOffset[]): Promise<void> {
    const { context, name } = this.#mirror;
    const { client, state } = context;
    // An offset beyond the copy would be out of range, and after a failover would skip new records.
    const wanted = offsets.flatMap((each) => {
      const status = this.#survey.get(each.topic)?.[each.partition];
      return status === undefined ? [] : { ...each, offset: Math.min(each.offset, status.highWatermark) };
    });
    if (wanted.length === 0) return;
    this.result.copied.set(groupId, from);
    const written = state.get("group", name, groupId) ?? {};
    if (!this.#comparesAll && wanted.every((each) => written[partitionName(each)] === each.offset)) return;
    await client.retry(async () => {
      const coordinator = await client.coordinator("group", groupId);
      const here = new Map(
        (await committed(client, coordinator, groupId, false)).map((each) => [partitionName(each), each.offset]),
      );
      const offsetHere = (each: CommittedOffset): number => here.get(partitionName(each)) ?? -1;
      const hasMovedOn = (each: CommittedOffset): boolean =>
        offsetHere(each) > each.offset && offsetHere(each) !== (written[partitionName(each)] ?? offsetHere(each));
      const followed = wanted.filter((each) => !hasMovedOn(each));
      const changed = followed.filter((each) => offsetHere(each) !== each.offset);
      if (
        changed.length > 0 &&
        (await alterOffsets(client, groupId, changed, coordinator).catch(falseIfActive)) === false
      ) {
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
    const groupIds = response.groups
      .filter(({ protocolType }) => protocolType !== "share")
      .map(({ groupId }) => groupId);
    const matching = groupIds.filter((groupId) => pattern.matches(groupId));
    await inParallel(matching.reverse(), GROUPS_AT_ONCE, async (id) => {
      if (source.isClosed) return;
      listed.add(id);
      await committed(source, broker, id, isFinal)
        .then((offsets) => copy.copy(id, broker, offsets))
        .catch(failed(`group ${id}`));
    });
  };
  await Promise.all(brokers.map((broker) => copyFrom(broker).catch(failed(`the groups of broker ${broker.nodeId}`))));
  if (source.isClosed) failures.push("all groups: another command has interrupted the copy.");
  const gone =
    failures.length > 0 || !comparesAll
      ? []
      : [...context.state.all("group", name).keys()].filter((id) => !listed.has(id));
  await context.state.write([...copy.changes, ...gone.map((id) => row("group", name, id, null))]);
  if (failures.length > 0) throw new Error(`Cannot copy the offsets of ${failures[0]}`);
  if (comparesAll) mirror.comparedGroupsMs = nowMs;
  return copy.result;
}
