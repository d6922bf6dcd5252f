/** /api/v1/topics: topics, their partitions and their groups. */

import type { FastifyPluginAsync } from "fastify";
import { inSlices, mapSteps } from "../../../../base/slices.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../../protocol/generated/describe-log-dirs.ts";
import { createTopics } from "../../../broker/apis/19-create-topics.ts";
import { deleteTopics } from "../../../broker/apis/20-delete-topics.ts";
import { createPartitions } from "../../../broker/apis/37-create-partitions.ts";
import { RECORDS_PER_OPERATION_MAX } from "../../../broker/metadata/controller/state.ts";
import type { PartitionRegistration, TopicImage } from "../../../broker/metadata/image.ts";
import { isStateTopic } from "../../../broker/metadata/state-topics.ts";
import { checked, checkedFor } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import type { TopicSortKey } from "../admin-types.ts";
import type { TopicPartition, TopicSummary } from "../api-types.ts";
import { offsetBounds } from "../kafka/offset-bounds.ts";
import { describeTopic, partitionsOf, visibleTopics } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { flag, INT32_MAX, integer, name as nameSchema, object } from "../requests/schemas.ts";
import { problemOf, unhealthyPartitions } from "./health.ts";
import { readOnlyOf } from "./read-only.ts";
import { known, pageOf, pageQuery, type Resource, route } from "./route.ts";
import { settingsOf, settingValue } from "./settings.ts";
import { sortedPage, sortQuery } from "./sorting.ts";
import { type ActivityOf, noActivity, topicActivity } from "./topic-activity.ts";

const { timeoutMs } = limits;
const BROKER_DEFAULT = -1;
const sortKeys: readonly TopicSortKey[] = [
  ...(["name", "partitions", "records", "unhealthyPartitions", "sizeBytes", "groups"] as const),
  ...(["recordsInPerSecond", "bytesInPerSecond", "bytesOutPerSecond"] as const),
];

const newTopic = object(
  {
    name: nameSchema,
    partitions: integer(1, INT32_MAX),
    replicationFactor: integer(1, 0x7fff),
    settings: settingsOf("string"),
  },
  ["name"],
);

export const topics: Resource = async (app, { history }) => {
  const list = { summary: "List topics", query: { ...sortQuery(sortKeys), internal: flag } };
  route(app, "GET /api/v1/topics", list, async ({ session, query }) => {
    const all = (await visibleTopics(session)).filter(
      ({ name }) => query.internal || !isStateTopic(session.image, name),
    );
    const activityOf = await topicActivity(session, history, null);
    const valueAt = (topic: TopicImage, key: TopicSortKey): string | number | null => {
      if (key === "name") return topic.name;
      if (key === "partitions") return topic.partitions.size;
      return key === "unhealthyPartitions" ? unhealthyPartitions(session, topic).length : activityOf(topic)[key];
    };
    const { items, total } = sortedPage(all, query, ({ name }) => name, valueAt);
    return { items: await summarize(session, items, activityOf), total };
  });

  route(
    app,
    "POST /api/v1/topics",
    { summary: "Create a topic", body: newTopic, authorize: requireCreate, status: 201 },
    async ({ session, body }) => {
      const {
        name,
        partitions: numPartitions = BROKER_DEFAULT,
        replicationFactor = BROKER_DEFAULT,
        settings = {},
      } = body;
      const configs = Object.entries(settings).map(([key, value]) => ({
        name: key,
        value: settingValue("topic", key, value),
      }));
      const topic = { name, numPartitions, replicationFactor, assignments: [], configs };
      const created = checked(
        (await session.call(createTopics, { topics: [topic], timeoutMs, validateOnly: false })).topics[0],
      );
      // The response omits both figures for a caller without DESCRIBE_CONFIGS.
      const stored = session.may("DESCRIBE", "TOPIC", name) ? session.image.topicsByName.get(name) : undefined;
      return {
        ...noActivity,
        name,
        id: created.topicId,
        internal: isStateTopic(session.image, name),
        unhealthyPartitions: 0,
        records: 0,
        partitions: stored?.partitions.size ?? Math.max(created.numPartitions, numPartitions),
        replicationFactor: stored
          ? replicationFactorOf(stored)
          : Math.max(created.replicationFactor, replicationFactor),
      };
    },
  );

  route(app, "GET /api/v1/topics/:topic", { summary: "Describe a topic" }, async ({ session, name }) => {
    const topic = await describeTopic(session, name);
    return (await summarize(session, [topic], await topicActivity(session, history, name)))[0] as TopicSummary;
  });

  route(app, "DELETE /api/v1/topics/:topic", { summary: "Delete a topic", status: 204 }, async ({ session, name }) => {
    const request = { topics: [{ name, topicId: ZERO_UUID }], topicNames: [], timeoutMs };
    checkedFor(name, (await session.call(deleteTopics, request)).responses[0]);
    return null;
  });

  await app.register(partitionRoutes);
};

const partitionRoutes: FastifyPluginAsync = async (app) => {
  const partitions = { summary: "List a topic's partitions", query: pageQuery };
  route(app, "GET /api/v1/topics/:topic/partitions", partitions, async ({ session, name, query }) => {
    const topic = await describeTopic(session, name);
    const page = pageOf(partitionsOf(topic), query);
    const [starts, ends] = await offsetBounds(session, page.items);
    const { tier } = session.services.replicas;
    const localSizes = tier === undefined ? null : await leaderSizes(session, topic, page.items);
    const items = page.items.map((each) => {
      const registration = topic.partitions.get(each.partition) as PartitionRegistration;
      const { leader, leaderEpoch, replicas, isr } = registration;
      return {
        partition: each.partition,
        leader: known(leader),
        leaderEpoch,
        replicas,
        isr,
        startOffset: starts.get(each),
        endOffset: ends.get(each),
        problem: problemOf(session, name, registration),
        localBytes: localSizes?.get(each.partition) ?? null,
        remoteBytes: tier?.sizeOf(topic.id, each.partition).bytes ?? null,
      };
    });
    return { ...page, items };
  });

  const grow = {
    summary: "Add partitions",
    body: object({ count: integer(1, INT32_MAX) }, ["count"]),
    authorize: (session: Session, topic: string) => session.require("ALTER", "TOPIC", topic),
    status: 204,
  } as const;
  route(app, "POST /api/v1/topics/:topic/partitions", grow, async ({ session, name, body: { count } }) => {
    const request = { topics: [{ name, count, assignments: null }], timeoutMs, validateOnly: false };
    const [result] = (await session.call(createPartitions, request)).results;
    // The controller reports its limit as Apache Kafka does, without the number.
    if (result?.errorCode === code("POLICY_VIOLATION") && count > RECORDS_PER_OPERATION_MAX) {
      throw new KafkaError("INVALID_PARTITIONS", `One request adds at most ${RECORDS_PER_OPERATION_MAX} partitions.`);
    }
    checkedFor(name, result);
    return null;
  });
};

/** The topic's name is in the body, so any topic will do. @throws KafkaError */
function requireCreate(session: Session): void {
  const { services, caller } = session;
  if (session.may("CREATE", "CLUSTER") || services.authorizer?.allowsSomewhere(caller, "CREATE", "TOPIC")) return;
  throw new KafkaError("TOPIC_AUTHORIZATION_FAILED", `${caller.principal} lacks CREATE permission on any topic.`);
}

/** By partition: the size of the log on its leader, as far as the caller may know it. */
async function leaderSizes(
  session: Session,
  topic: TopicImage,
  partitions: readonly TopicPartition[],
): Promise<Map<number, number>> {
  const indexes = partitions.map(({ partition }) => partition);
  const byLeader = Map.groupBy(indexes, (index) => topic.partitions.get(index)?.leader ?? -1);
  const leaders = session.may("DESCRIBE", "CLUSTER") ? session.liveBrokers.filter((id) => byLeader.has(id)) : [];
  const responses = await Promise.all(
    leaders.map((id) => {
      const topics = [{ topic: topic.name, partitions: byLeader.get(id) as number[] }];
      return session.client.send(id, DescribeLogDirs, { topics });
    }),
  );
  const replicas = responses.flatMap(({ results }) => results.flatMap((each) => each.topics[0]?.partitions ?? []));
  return new Map(replicas.filter((each) => !each.isFutureKey).map((each) => [each.partitionIndex, each.partitionSize]));
}

function replicationFactorOf({ partitions }: TopicImage): number {
  const { replicas = [], addingReplicas = [] } = partitions.get(0) ?? {};
  return replicas.length - addingReplicas.length;
}

async function summarize(
  session: Session,
  images: readonly TopicImage[],
  activityOf: ActivityOf,
): Promise<TopicSummary[]> {
  const [starts, ends] = await offsetBounds(
    session,
    images.values().flatMap((topic) => partitionsOf(topic)),
  );
  const summaries = mapSteps(images, (topic) => {
    const counts = partitionsOf(topic).map((each) => (ends.get(each) ?? Number.NaN) - (starts.get(each) ?? Number.NaN));
    const records = counts.reduce((sum, each) => sum + each, 0);
    const unhealthy = unhealthyPartitions(session, topic);
    const offlinePartitions = unhealthy.filter(({ problem }) => problem.state === "offline").length;
    return {
      ...activityOf(topic),
      ...readOnlyOf(session, topic.name),
      name: topic.name,
      id: topic.id,
      internal: isStateTopic(session.image, topic.name),
      partitions: topic.partitions.size,
      replicationFactor: replicationFactorOf(topic),
      unhealthyPartitions: unhealthy.length,
      ...(offlinePartitions > 0 && { offlinePartitions }),
      records: Number.isNaN(records) ? null : records,
    };
  });
  return inSlices(session.services.clock, "topic listing", summaries);
}
