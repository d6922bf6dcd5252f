/** Odradek's own APIs, with which the HTTP gateway and the budget ask other brokers. ApiVersions does not list them. */

import { earliestKnownMs } from "../../../base/expiry-time.ts";
import { newDescribeLastReset } from "../../../protocol/generated/own/describe-last-reset.ts";
import { newDescribeSpace } from "../../../protocol/generated/own/describe-space.ts";
import type { Message } from "../../../protocol/message.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import type { SpaceOutlook } from "../../../protocol/own/messages/space-report.ts";
import type { RetentionLimits } from "../../../storage/log/retention.ts";
import { type AnyApi, ownApi } from "../../broker/apis/handler/api.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { onCluster } from "../../broker/apis/security/access.ts";
import type { RecordedReset } from "../../broker/groups/offsets/resets.ts";
import { DescribeReaders, describeReaders, type ReadersRequest } from "./describe-readers.ts";
import type { SpaceHost } from "./host.ts";
import { PauseProducers, type PauseRequest, pauseProducers } from "./pause-producers.ts";
import { firstRetained, forEachReplica, localBytesFrom } from "./replicas.ts";

/** Without a topic, the response has only the outlooks. */
export interface SpaceRequest extends RetentionLimits {
  readonly topic: string | null;
}

/** What the limits would delete of a partition that the broker leads. */
export interface RetentionCut {
  readonly partition: number;
  readonly fromOffset: number;
  readonly toOffset: number;
  /** On the disks of all its replicas. */
  readonly bytes: number;
}

export interface SpaceResponse {
  readonly errorCode: number;
  readonly outlooks?: readonly SpaceOutlook[];
  readonly cuts?: readonly RetentionCut[];
}

export interface LastResetResponse {
  readonly errorCode: number;
  readonly reset?: RecordedReset | undefined;
}

export const DescribeSpace: Message<SpaceRequest, SpaceResponse> = newDescribeSpace();

export const DescribeLastReset: Message<string, LastResetResponse> = newDescribeLastReset();

export async function describeSpace(
  services: SpaceHost & Pick<Services, "space">,
  request: SpaceRequest,
): Promise<SpaceResponse> {
  if (request.topic === null) return { errorCode: 0, outlooks: (await services.space?.describe())?.outlooks ?? [] };
  const led = [...services.replicas.all()].filter(({ topic, isLeader }) => topic === request.topic && isLeader);
  const cuts: RetentionCut[] = [];
  await forEachReplica(services, led, async (replica) => {
    const { log, partition, replicaIds } = replica;
    const fromOffset = log.logStartOffset;
    const toOffset = await firstRetained(replica, request, earliestKnownMs(services.clusterClock));
    const bytes = (localBytesFrom(log, fromOffset) - localBytesFrom(log, toOffset)) * replicaIds.length;
    cuts.push({ partition, fromOffset, toOffset, bytes });
  });
  return { errorCode: 0, cuts };
}

export function describeLastReset({ groups }: Pick<Services, "groups">, groupId: string): LastResetResponse {
  return { errorCode: 0, reset: groups.resets.last.get(groupId) };
}

const betweenBrokers = {
  access: [onCluster("CLUSTER_ACTION")],
  errorResponse: (_: unknown, errorCode: number) => ({ errorCode }),
} as const;

export const spaceApis: readonly AnyApi[] = [
  ownApi<SpaceRequest, SpaceResponse>({ ...betweenBrokers, message: DescribeSpace, handle: describeSpace }),
  ownApi<string, LastResetResponse>({ ...betweenBrokers, message: DescribeLastReset, handle: describeLastReset }),
  ownApi<PauseRequest, Reply>({ ...betweenBrokers, message: PauseProducers, handle: pauseProducers }),
  ownApi<ReadersRequest, Reply>({
    ...betweenBrokers,
    message: DescribeReaders,
    handle: async (services, request) => ({ errorCode: 0, result: await describeReaders(services, request) }),
  }),
];
