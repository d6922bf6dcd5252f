/** Where a broker's disk space is heading, and what another retention would delete. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { NO_LEADER } from "../../../broker/metadata/image.ts";
import { checked, orElse } from "../../../common/http/errors.ts";
import { DescribeSpace, describeSpace, type SpaceRequest, type SpaceResponse } from "../../space/apis.ts";
import { blockedText, needsWarning, trendText, visibleOutlook } from "../../space/warnings.ts";
import type { RetentionPreview, RetentionQuery } from "../admin-types.ts";
import { describeTopic } from "../kafka/partitions.ts";
import { findReaders } from "../kafka/readers.ts";
import type { Session } from "../kafka/session.ts";
import { integer } from "../requests/schemas.ts";
import { type Resource, route } from "./route.ts";

export const space: Resource = async (app) => {
  const ofBroker = { summary: "A broker's disk space: its limit, its forecast and the largest topics" };
  route(app, "GET /api/v1/brokers/:broker/space", ofBroker, async ({ session, name }) => {
    session.require("DESCRIBE", "CLUSTER");
    if (!session.image.brokers.has(Number(name)))
      throw new KafkaError("RESOURCE_NOT_FOUND", `Broker ${name} does not exist.`);
    const { outlooks = [] } = await ask(session, Number(name), { topic: null, retentionMs: -1, retentionBytes: -1 });
    const items = outlooks.map((whole) => {
      const outlook = visibleOutlook(whole, (type, each) => session.may("DESCRIBE", type, each));
      const { blocked: _, ...fields } = outlook;
      return {
        ...fields,
        isWarning: needsWarning(outlook),
        summary: `${trendText(outlook)} ${blockedText(outlook)}`.trim(),
      };
    });
    return { items };
  });

  const ofTopic = {
    summary: "What is beyond a retention now, and which groups have not committed that",
    query: { retentionMs: integer(-1), retentionBytes: integer(-1) },
  };
  route(app, "GET /api/v1/topics/:topic/retention-preview", ofTopic, ({ session, name, query }) =>
    preview(session, name, query),
  );
};

async function ask({ services, peers }: Session, brokerId: number, request: SpaceRequest): Promise<SpaceResponse> {
  if (brokerId === services.nodeId) return describeSpace(services, request);
  return checked(await peers.send(brokerId, DescribeSpace, request, 0));
}

async function preview(session: Session, name: string, query: RetentionQuery): Promise<RetentionPreview> {
  const { retentionMs = -1, retentionBytes = -1 } = query;
  const topic = await describeTopic(session, name);
  const leaders = new Set(Array.from(topic.partitions.values(), ({ leader }) => leader));
  leaders.delete(NO_LEADER);
  const responses = await Promise.all(
    [...leaders].map((id) => ask(session, id, { topic: name, retentionMs, retentionBytes })),
  );
  const cuts = responses.flatMap((each) => each.cuts ?? []);
  if (cuts.length !== topic.partitions.size)
    throw new KafkaError("LEADER_NOT_AVAILABLE", `A partition of ${name} has no leader.`);
  // Where a group has no offset, its position is unknown. As in its lag, that partition is in no total.
  const recordsFrom = (offsets: ReadonlyMap<number, number>): number =>
    cuts.reduce(
      (sum, { partition, fromOffset, toOffset }) =>
        sum + Math.max(0, toOffset - Math.max(fromOffset, offsets.get(partition) ?? Infinity)),
      0,
    );
  const readers = await findReaders(session.services, session.peers).catch(orElse(null));
  const losers = (readers?.get(topic.id) ?? [])
    .map(({ group, offsets }) => ({ id: group, records: recordsFrom(offsets) }))
    .filter(({ records }) => records > 0)
    .sort((a, b) => b.records - a.records);
  const groups = losers.filter(({ id }) => session.may("DESCRIBE", "GROUP", id));
  const bytes = cuts.reduce((sum, cut) => sum + cut.bytes, 0);
  return {
    records: recordsFrom(new Map(cuts.map(({ partition }) => [partition, 0]))),
    bytes,
    groups,
    hasAllGroups: readers !== null && groups.length === losers.length,
  };
}
