/**
 * Fills one simulated node with topics, groups, offsets, ACLs and transactional ids, and finds the longest turn of its
 * event loop in each phase: a request of every API, time for all periodic tasks, a restart and bulk deletions.
 */
import { ZERO_UUID } from "../../../base/uuid.ts";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../protocol/acls.ts";
import { requestFrame } from "../../../protocol/frame.ts";
import { CreateAcls } from "../../../protocol/generated/create-acls.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { FindCoordinator } from "../../../protocol/generated/find-coordinator.ts";
import { InitProducerId } from "../../../protocol/generated/init-producer-id.ts";
import { OffsetCommit } from "../../../protocol/generated/offset-commit.ts";
import type { AnyApi } from "../../broker/apis/handler/api.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { deleteTopics } from "../../client/admin/topics.ts";
import { ClientCluster } from "../client/client-cluster.ts";
import { PORT, type SimNode } from "../node.ts";
import { Life } from "../world.ts";
import { anyRequest } from "./any-request.ts";

export interface TurnLength {
  readonly steps: number;
  readonly busiestFile: string;
}

const PER_REQUEST = 100;
const REQUEST_MS = 300;
/** Longer than the default interval of every periodic task. */
const IDLE_MS = 660_000;
/** These would remove the node, which the later phases need. */
const destructive = /^Unregister|^RemoveRaftVoter$/;

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
  "max.request.partition.size.limit": "50",
  "offsets.topic.num.partitions": "4",
  "offsets.retention.minutes": "15",
  "transactional.id.expiration.ms": "900000",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "600000",
  "metadata.log.max.snapshot.interval.ms": "600000",
  "metadata.max.idle.interval.ms": "60000",
  "replica.high.watermark.checkpoint.interval.ms": "300000",
  "replica.lag.time.max.ms": "600000",
  "log.flush.offset.checkpoint.interval.ms": "300000",
  "log.flush.start.offset.checkpoint.interval.ms": "300000",
  "log.cleaner.backoff.ms": "300000",
};

/** `takeCount` returns the steps since its last call. */
export function longestTurns(size: number, takeCount: () => TurnLength): Record<string, TurnLength> {
  const longest: Record<string, TurnLength> = {};
  ClientCluster.run({ settings }, async (cluster) => {
    const { world, site } = cluster;
    const node = site.nodes[0] as SimNode;
    const phase = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      takeCount();
      longest[name] ??= { steps: 0, busiestFile: "" };
      world.afterEachEvent = () => {
        const turn = takeCount();
        if (turn.steps > (longest[name] as TurnLength).steps) longest[name] = turn;
      };
      await work();
      world.afterEachEvent = null;
    };
    await fill(cluster, size);
    const services = node.current?.broker?.services as Services;
    for (const api of services.apis.filter(({ message }) => !destructive.test(message.name))) {
      const { id } = services.image().topicsByName.get("small") ?? { id: ZERO_UUID };
      for (const named of [null, { name: "small", id }]) {
        await phase(api.message.name, () => send(cluster, api, anyRequest(api, api.versions[1], named)));
        // The first check after a change indexes it, which would otherwise count toward the next API.
        await phase("indexing changed ACLs", async () => {
          services.authorizer?.listedGroupsOf("");
          await world.sleep(0);
        });
      }
    }
    await phase("periodic tasks", () => world.sleep(IDLE_MS));
    await phase("shutdown", () => node.stop());
    await phase("startup", () => cluster.restart());
    await phase("loading the coordinators", () => world.sleep(5_000));
    await phase("deleting a topic with offsets", () =>
      deleteTopics(site.client, ["read"]).then(() => world.sleep(5_000)),
    );
    await phase("expiring groups and transactional ids", () => world.sleep(IDLE_MS));
  });
  return longest;
}

/** The response is not decoded, because the client's work would count too. */
async function send({ site, world }: ClientCluster, api: AnyApi, request: unknown): Promise<void> {
  const frame = requestFrame(api.message, request, api.versions[1], { correlationId: 1, clientId: "steps" });
  const address = { host: (site.nodes[0] as SimNode).host, port: api.listeners.includes("broker") ? PORT : PORT + 1 };
  const link = site.network.forProcess(new Life("client"), "10.1.0.101").connect(address, (opened) => ({
    opened: () => void opened.write(Buffer.concat(frame)),
    data() {},
    drain() {},
    closed() {},
  }));
  await world.sleep(REQUEST_MS);
  link.destroy();
}

async function fill(cluster: ClientCluster, size: number): Promise<void> {
  const { site } = cluster;
  const { client } = site;
  await site.createTopic("small", 1);
  await site.createTopic("read", 4);
  for (const keyType of [0, 1]) {
    const find = () => client.sendToAny(FindCoordinator, { key: "", keyType, coordinatorKeys: ["first"] });
    await cluster.until("a coordinator exists", async () => (await find()).coordinators[0]?.errorCode === 0);
  }
  await cluster.world.sleep(1_000);
  const member = { generationIdOrMemberEpoch: -1, memberId: "", groupInstanceId: null, retentionTimeMs: -1 };
  const partitions = [0, 1, 2, 3].map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 0,
    committedLeaderEpoch: -1,
    committedMetadata: "",
  }));
  const topicId = site.leader("read", 0)?.topicId as string;
  const rule = { principal: "User:other", host: "*", operation: operations.ALL, permissionType: permissionTypes.ALLOW };
  const producer = {
    transactionTimeoutMs: 1_000,
    producerId: -1,
    producerEpoch: -1,
    enable2Pc: false,
    keepPreparedTxn: false,
  };
  for (let from = 0; from < size; from += PER_REQUEST) {
    const names = Array.from({ length: PER_REQUEST }, (_, n) => `name-${from + n}`);
    const topics = names.map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    const creations = names.map((name) => ({
      resourceType: resourceTypes.GROUP,
      resourceName: `other-${name}`,
      resourcePatternType: patternTypes.LITERAL,
      ...rule,
    }));
    const results = [
      ...(await client.sendToAny(CreateTopics, { topics, timeoutMs: 60_000, validateOnly: false })).topics,
      ...(await client.sendToAny(CreateAcls, { creations })).results,
      ...(await Promise.all(
        names.map((transactionalId) => client.sendToAny(InitProducerId, { transactionalId, ...producer })),
      )),
      ...(
        await Promise.all(
          names.map((groupId) =>
            client.sendToAny(OffsetCommit, { groupId, ...member, topics: [{ name: "read", topicId, partitions }] }),
          ),
        )
      ).flatMap((each) => each.topics[0]?.partitions ?? []),
    ];
    const failed = results.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) throw new Error(`Failed to fill the node: ${JSON.stringify(failed)}`);
  }
}
