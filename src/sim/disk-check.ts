/** Checks of a node's files while it is down. */
import * as batch from "../../protocol/records/batch.ts";
import { forEachBatch } from "../../protocol/records/cursor.ts";
import { verifyDirectory } from "../cli/offline/verify/command.ts";
import { SimClock, WallClock } from "./clock.ts";
import type { SimDisk } from "./disk.ts";
import { ProcessDisk } from "./process-disk.ts";
import { Life, type World } from "./world.ts";

const METADATA_LOG = "/data/__cluster_metadata-0";
export const ELECTION = `${METADATA_LOG}/quorum-state`;

/** R5: the vote is fsynced before any record of its epoch is written, so no epoch can have two leaders. */
export function checkVote(world: World, disk: SimDisk): void {
  if (disk.info(METADATA_LOG) === null) return;
  let newest = 0;
  for (const [path, file] of disk.filesBelow(METADATA_LOG)) {
    if (!path.endsWith(".log")) continue;
    const bytes = file.read(0, file.sizeBytes);
    forEachBatch(bytes, (at, sizeBytes) => {
      const isWhole = sizeBytes >= batch.HEADER_SIZE && batch.isValid(bytes.subarray(at, at + sizeBytes), 0);
      if (isWhole) newest = Math.max(newest, batch.partitionLeaderEpoch(bytes, at));
    });
  }
  const epoch = electionEpoch(disk.contentOf(ELECTION));
  if (epoch >= newest) return;
  world.fail("R5 a vote is durable before it counts", `quorum-state has epoch ${epoch}, the log has ${newest}`);
}

/** Runs `odradek verify` on the files of a node after a clean shutdown. */
export async function verifyStopped(world: World, disk: SimDisk, directory: string): Promise<void> {
  const life = new Life("verify");
  const processDisk = new ProcessDisk(disk, life, () => {});
  const clock = new SimClock(world, life, new WallClock(world), world.dice("verify"));
  const report = await verifyDirectory(directory, { disk: processDisk, clock, columns: null });
  const corruption = report.findings.find(({ severity }) => severity === "damage");
  if (corruption !== undefined)
    world.fail("a stopped node's files are valid", `${corruption.path}: ${corruption.message}`);
}

/** The leader epoch in a `quorum-state` file; 0 if there is no file. */
export function electionEpoch(content: Uint8Array | null): number {
  if (content === null) return 0;
  return (JSON.parse(new TextDecoder().decode(content)) as { leaderEpoch: number }).leaderEpoch;
}
