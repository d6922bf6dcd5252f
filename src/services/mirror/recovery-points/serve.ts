/**
 * Takes a recovery point of this cluster for a mirror or a backup. If transactions get in the way, it asks every broker
 * to hold them for a moment. That only makes an attempt succeed: `tryReadPoint` proves each point by itself.
 */

import { MirrorPeer } from "../../../../protocol/own/messages/mirrors.ts";
import type { MayDescribe } from "../../../broker/apis/handler/mirrors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { unfencedBrokerIds } from "../../../broker/metadata/topic-view.ts";
import { holdLimitMs } from "../../../broker/txn/hold.ts";
import type { Client } from "../../../client/client.ts";
import { offsetsWithin } from "../../cluster-state/offsets.ts";
import { checkedScope } from "../validate.ts";
import { checkSeesTransactions, type PointScope, type RecoveryPoint, tryReadPoint, withProducerIds } from "./point.ts";

type PointHost = Pick<Services, "nodeId" | "clock" | "config" | "image" | "transactions">;

const TIMEOUT_MS = 2_000;
/** Before each attempt, the last commits get this long to write their markers. */
const MARKERS_MS = 2;
/** Those commits may spoil the first attempt, and the load varies. */
const ATTEMPTS_PER_HOLD = 4;

async function readWhileHolding(
  services: PointHost,
  peers: Peers,
  client: Client,
  scope: PointScope,
  attemptMs: number,
): Promise<RecoveryPoint | null> {
  const { nodeId, clock, config, image, transactions } = services;
  const neededMs = ATTEMPTS_PER_HOLD * attemptMs;
  const limitMs = holdLimitMs(config, neededMs);
  if (!transactions.hold.begin(limitMs)) return null;
  const deadlineMs = clock.ticksMs() + limitMs;
  const others = unfencedBrokerIds(image()).filter((id) => id !== nodeId);
  const options = { clientId: `broker-${nodeId}-transaction-hold`, timeoutMs: TIMEOUT_MS };
  const send = (holdsTransactions: boolean): Promise<unknown> =>
    Promise.allSettled(others.map((id) => peers.send(id, MirrorPeer, { holdsTransactions, neededMs }, 0, options)));
  try {
    await send(true);
    let point: RecoveryPoint | null = null;
    while (point === null && clock.ticksMs() < deadlineMs) {
      await client.sleep(MARKERS_MS);
      point = await tryReadPoint(client, scope);
    }
    return point;
  } finally {
    transactions.hold.end();
    void send(false);
  }
}

/** The result has only the topics and groups that the caller may describe. @throws KafkaError */
export async function servePoint(
  services: PointHost,
  peers: Peers,
  openClient: (timeoutMs: number) => Client,
  request: unknown,
  mayDescribe: MayDescribe,
): Promise<RecoveryPoint | null> {
  const scope = checkedScope(request);
  const client = openClient(TIMEOUT_MS);
  try {
    await checkSeesTransactions(client);
    const startMs = services.clock.ticksMs();
    const point =
      (await tryReadPoint(client, scope)) ??
      (await readWhileHolding(services, peers, client, scope, services.clock.ticksMs() - startMs));
    if (point === null) return null;
    const topics = point.topics.filter(({ name }) => mayDescribe("TOPIC", name));
    const groups = point.groups.filter(({ groupId }) => mayDescribe("GROUP", groupId));
    const visible = { ...point, topics, groups: offsetsWithin(groups, new Set(topics.map(({ name }) => name))) };
    const { needsProducerIds } = request as { readonly needsProducerIds?: unknown };
    return needsProducerIds === false ? visible : await withProducerIds(client, visible);
  } finally {
    client.close();
  }
}
