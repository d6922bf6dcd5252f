/** /api/v1/groups: members, offsets, lag and history of classic, consumer, share and streams groups. */

import type { FastifyPluginAsync } from "fastify";
import { compareText } from "../../../../base/compare-text.ts";
import { DeleteGroups } from "../../../../protocol/generated/delete-groups.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { checked, orElse } from "../../../common/http/errors.ts";
import type { TimeSlices } from "../../../common/http/time-slices.ts";
import type { GroupMember, GroupOffset, TopicPartition } from "../api-types.ts";
import {
  coordinatorOf,
  findGroup,
  type ListedGroup,
  listGroups,
  membershipOf,
  storedOffsets,
} from "../kafka/groups.ts";
import { measureLag, type PartitionLag, totalLag, withAllPartitions } from "../kafka/lag.ts";
import { describeTopic, LATEST, listOffsets } from "../kafka/partitions.ts";
import { Session } from "../kafka/session.ts";
import { LAG_INTERVAL_MS } from "../monitor/monitor.ts";
import { hasOnlySkippedRecords } from "./blocked.ts";
import { resetOffsets, resetSchema } from "./reset-offsets.ts";
import { type Gateway, idQuery, pageOf, type Resource, route, searchQuery } from "./route.ts";
import { sortedPage, sortQuery } from "./sorting.ts";
import { stallsOf } from "./stalls.ts";
import { readersOf } from "./topic-activity.ts";
import { blockingTransaction } from "./transactions.ts";

export const groups: Resource = async (app, { monitor, history }) => {
  route(
    app,
    "GET /api/v1/groups",
    { summary: "List groups with their lag", query: sortQuery(["id", "lag"]) },
    async ({ session, work, query }) => {
      const { groups: all, missingBrokers } = await listGroups(session);
      const lagOf = query.sort === "lag" ? await lagsOf(session, work.slices, all, query.search) : undefined;
      const page = sortedPage(
        all,
        query,
        ({ id }) => id,
        ({ id }, key) => (key === "id" ? id : (lagOf?.get(id) ?? null)),
      );
      // DESCRIBE on the cluster lists groups that the caller may not describe.
      const details = await work.slices.map(page.items, (group) =>
        session.may("DESCRIBE", "GROUP", group.id)
          ? Promise.all([
              membershipOf(session, group).catch(orElse(null)),
              storedOffsets(session, group).catch(orElse([])),
            ])
          : ([null, []] as const),
      );
      const lags = await measureLag(
        session,
        details.map(([, offsets]) => offsets),
        monitor.timestamps,
      );
      const stallOf = await stallsOf(session);
      const items = page.items.map((group, index) => {
        const members = details[index]?.[0]?.members;
        const own = lags[index] ?? [];
        return {
          ...group,
          members: members?.length ?? null,
          topics: topicsOf([...own, ...assigned(session, members ?? [])]),
          ...totalLag(own),
          stall: stallOf(group.id, own),
        };
      });
      return { items, total: page.total, missingBrokers };
    },
  );

  route(
    app,
    "GET /api/v1/groups/:group",
    { summary: "Describe a group", query: idQuery },
    async ({ session, work, name }) => {
      const group = await findGroup(session, name);
      const [membership, stored] = await Promise.all([membershipOf(session, group), storedOffsets(session, group)]);
      const [lags = []] = await measureLag(session, [stored], monitor.timestamps);
      const offsets = await offsetsOf(session, work.slices, lags, membership.members);
      const stall = (await stallsOf(session))(name, lags);
      const { assignor, members } = membership;
      return { ...group, assignor, members, topics: topicsOf(offsets), offsets, ...totalLag(lags), stall };
    },
  );

  await app.register(topicGroups, { monitor, history });
  await app.register(groupActions, { history });
};

const topicGroups: FastifyPluginAsync<Pick<Gateway, "monitor" | "history">> = async (app, { monitor, history }) => {
  const readers = { summary: "List the groups that have offsets for a topic", query: searchQuery };
  route(app, "GET /api/v1/topics/:topic/groups", readers, async ({ session, work, name, query }) => {
    await describeTopic(session, name);
    const { groups: all, missingBrokers } = await readersOf(session, history, name);
    const page = pageOf(all, query, ({ id }) => id);
    const offsets = await work.slices.map(page.items, (group) => storedOffsets(session, group).catch(orElse([])));
    const inTopic = offsets.map((own) => own.filter(({ topic }) => topic === name));
    const [lags, stallOf] = await Promise.all([measureLag(session, inTopic, monitor.timestamps), stallsOf(session)]);
    const items = page.items.map(({ id, type }, index) => {
      return { id, type, ...totalLag(lags[index] ?? []), stall: stallOf(id, offsets[index] ?? []) };
    });
    return { items, total: page.total, missingBrokers };
  });
};

const groupActions: FastifyPluginAsync<Pick<Gateway, "history">> = async (app, { history }) => {
  const remove = { summary: "Delete an empty group", query: idQuery, status: 204 } as const;
  route(app, "DELETE /api/v1/groups/:group", remove, async ({ session, name }) => {
    session.require("DELETE", "GROUP", name);
    checked(
      (await session.client.send(coordinatorOf(session, name), DeleteGroups, { groupsNames: [name] })).results[0],
    );
    return null;
  });

  const past = { summary: "A group's lag in the last hour, and its recent rebalances", query: idQuery };
  route(app, "GET /api/v1/groups/:group/history", past, async ({ session, name }) => {
    const { coordinator } = await findGroup(session, name);
    const { lag, rebalances = [] } = await history.read(coordinator, name);
    const isVisible = lag?.topics.every((topic) => session.may("DESCRIBE", "TOPIC", topic));
    return { intervalMs: LAG_INTERVAL_MS, lag: lag && isVisible ? lag.samples : [], rebalances };
  });

  const reset = {
    summary: "Reset an empty group's offsets, or preview that",
    query: idQuery,
    body: resetSchema,
    authorize: (session: Session, id: string) => session.require("DESCRIBE", "GROUP", id),
  };
  route(app, "POST /api/v1/groups/:group/reset-offsets", reset, ({ session, name, body }) =>
    resetOffsets(session, name, body),
  );
};

/** The lag in records of each group that matches the search, without the reads that its age would need. */
async function lagsOf(
  session: Session,
  slices: TimeSlices,
  all: readonly ListedGroup[],
  search = "",
): Promise<Map<string, number | null>> {
  const wanted = all.filter(
    ({ id }) => id.toLowerCase().includes(search.toLowerCase()) && session.may("DESCRIBE", "GROUP", id),
  );
  const offsets = await slices.map(wanted, (group) => storedOffsets(session, group).catch(orElse([])));
  const lags = await measureLag(session, offsets, null);
  return new Map(
    wanted.map(({ id }, index) => {
      const { lag, knownLag } = totalLag(lags[index] ?? []);
      return [id, lag ?? knownLag?.lag ?? null];
    }),
  );
}

const topicsOf = (partitions: readonly TopicPartition[]): string[] =>
  [...new Set(partitions.map(({ topic }) => topic))].sort();

function assigned(session: Session, members: readonly GroupMember[]): (TopicPartition & { memberId: string })[] {
  return members
    .flatMap(({ id, assignment }) => assignment.map((each) => ({ ...each, memberId: id })))
    .filter(({ topic }) => session.may("DESCRIBE", "TOPIC", topic));
}

async function offsetsOf(
  session: Session,
  slices: TimeSlices,
  lags: readonly PartitionLag[],
  members: readonly GroupMember[],
): Promise<GroupOffset[]> {
  const owners = new Map(assigned(session, members).map((each) => [partitionName(each), each]));
  const measured = new Set(lags.map(partitionName));
  const unstarted = withAllPartitions(session, [...owners.values(), ...lags]).filter(
    (each) => !measured.has(partitionName(each)),
  );
  const lagging = lags.filter(({ lag }) => lag !== 0);
  const [ends, stable] = await Promise.all([
    listOffsets(session, unstarted, LATEST),
    listOffsets(session, lagging, LATEST, true),
  ]);
  const ownerOf = (each: TopicPartition): string | null => owners.get(partitionName(each))?.memberId ?? null;
  // The result shows no record, so the node may read on behalf of a caller that has only DESCRIBE.
  const own = Session.own(session.services, session.peers);
  const withOffset = await slices.map(lags, async (each): Promise<GroupOffset> => {
    const lastStable = stable.get(each) ?? Infinity;
    const isBlocked =
      lastStable < (each.endOffset ?? 0) && (await hasOnlySkippedRecords(own, slices, each, lastStable));
    const blockedBy = isBlocked ? await blockingTransaction(session, each, lastStable) : null;
    return { ...each, memberId: ownerOf(each), blockedBy };
  });
  const unknown = { offset: null, startOffset: null, lag: null, lagSeconds: null, blockedBy: null };
  const withoutOffset = unstarted.map((each): GroupOffset => {
    return { ...each, ...unknown, endOffset: ends.get(each), memberId: ownerOf(each) };
  });
  return [...withOffset, ...withoutOffset].sort((a, b) => compareText(a.topic, b.topic) || a.partition - b.partition);
}
