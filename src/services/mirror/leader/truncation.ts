/**
 * Truncates the leader's log of a mirror topic, which is a topic that is replicated from another cluster, its *source*.
 * The leaders of other topics never truncate.
 */
import { assert } from "../../../../base/assert.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { appendFetched } from "../../../broker/partition/follower/append.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import type { MirrorContext } from "../context.ts";

const STORE_RETRY_MS = 1_000;

/**
 * Runs `change` on the leader's log while metadata updates are held back. Otherwise the replica could become a follower
 * meanwhile, and its replica fetcher would change the log too.
 */
export function rewrite(
  { replicas }: Pick<MirrorContext, "replicas">,
  replica: Replica,
  change: () => Promise<unknown>,
): Promise<void> {
  return replicas.betweenUpdates(async () => {
    const moves = replicas.directories.flatMap((directory) => replicas.moves.into(directory));
    if (moves.some(({ topicId, partition }) => topicId === replica.topicId && partition === replica.partition)) {
      throw new KafkaError("REPLICA_NOT_AVAILABLE", `${replica.name} is moving to another log directory.`);
    }
    await change();
    replica.mirrorMoved();
  });
}

/**
 * Removes the records from `offset` on, and keeps all earlier ones, local or in tiered storage. That may need records
 * to be read back from a remote segment. If the leader changes meanwhile, the log ends below `offset`, and the rest is
 * fetched from the source cluster again.
 *
 * Example: this log ends at 200, but the source cluster has lost its records from 150 on. If only a remote segment has
 * 100 to 199, the local log restarts at 100, and gets the offsets 100 to 149 back from that segment.
 */
export async function truncateBothTiers(
  context: MirrorContext,
  replica: Replica,
  offset: number,
  isAllowed: () => boolean,
): Promise<void> {
  const { tier } = replica;
  const rewind = tier !== null && offset < replica.logEndOffset ? await tier.planRewind(replica, offset) : null;
  const { localLogStartOffset } = replica.log;
  await rewrite(context, replica, async () => {
    if (!isAllowed()) return;
    assert(!replica.rules.isMirrorStopped, "a copy is not truncated to its source once its promotion has begun");
    if (rewind !== null) await rewind.restart();
    else if (replica.log.localLogStartOffset === localLogStartOffset) await replica.log.truncateTo(offset);
    else throw new KafkaError("REPLICA_NOT_AVAILABLE", `Retention has changed ${replica.name} meanwhile.`);
  });
  while (rewind !== null && replica.logEndOffset < offset && isAllowed() && !context.client.isClosed) {
    // A failed read is retried below. The remote store has already logged the error.
    const bytes = await rewind.read(replica.logEndOffset).catch(() => null);
    if (bytes?.length === 0 || !isAllowed()) return;
    if (bytes === null) await context.client.sleep(STORE_RETRY_MS);
    else replica.mirrored(appendFetched(replica.log, bytes, replica.leaderEpoch, 0, replica.flushesBeforeAck));
    await context.replicas.pressure.relief();
  }
}
