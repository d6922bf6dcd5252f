/** A mirror with a delete delay follows each deletion on its source, and none before its own delay has passed. */
import { allOffsets, deleteRecords, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import type { ClusterNode } from "../../../tests/harness/cluster.ts";
import { connect } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import { addressOf, type UsedDeployment } from "./deployment.ts";
import { DELETE_DELAY_MS, DRAFTS_TOPIC } from "./used-state.ts";

const PLACE = { topic: DRAFTS_TOPIC, partition: 0 };

/** The second deletion comes within the delay of the first. A slow machine can only make the standby later. */
export async function earlyDeletions({ client }: UsedDeployment, standby: ClusterNode): Promise<string[]> {
  const reader = await connect(addressOf(standby));
  using _ = { [Symbol.dispose]: () => reader.close() };
  const startOfCopy = async (): Promise<number> =>
    [...allOffsets(await listOffsets(reader, [PLACE], offsetTimes.earliest)).values()][0] ?? 0;
  const follow = async (offset: number, afterMs: number): Promise<string[]> => {
    await Bun.sleep(afterMs);
    const deletedMs = performance.now();
    allOffsets(await deleteRecords(client, [{ ...PLACE, offset }]));
    const options = { what: "the standby to follow a deletion", intervalMs: 200, timeoutMs: TIMEOUT_MS };
    await until(startOfCopy, { holds: (start) => start >= offset, ...options });
    const delayMs = Math.round(performance.now() - deletedMs);
    return delayMs >= DELETE_DELAY_MS ? [] : [`a deletion was followed after ${delayMs} of ${DELETE_DELAY_MS} ms`];
  };
  return (await Promise.all([follow(1, 0), follow(2, DELETE_DELAY_MS * 0.6)])).flat();
}
