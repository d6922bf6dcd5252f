/**
 * Makes the only broker of a ZooKeeper endpoint a cluster of its own, after the endpoint has lost its data. Like every
 * broker, it has kept a copy of the metadata log on its own volume.
 */

import { JOINED_FILE } from "../../../../storage/files/own-files.ts";
import { removeFile } from "../../../../storage/files/remove-tree.ts";
import { LOCK_FILE } from "../../../../storage/log-dir/log-dir.ts";
import type { StaticConfig } from "../../config/static-config.ts";
import { allDirectories } from "../data-location.ts";
import type { RepairPorts } from "./metadata-files.ts";
import { CannotRecover, executeRecovery, planRecovery } from "./quorum-recovery.ts";

/**
 * `config` is that of a standalone node. Resolves with false, and changes nothing, unless the stored metadata knows no
 * other broker: each of several would become a cluster with the same id.
 */
export async function leaveClusterIfOnlyBroker(ports: RepairPorts, config: StaticConfig): Promise<boolean> {
  const { disk } = ports;
  const lock = disk.lock(`${config.metadataLogDir}/${LOCK_FILE}`);
  if (lock === null) return false;
  try {
    const plan = planRecovery(ports, config);
    const { image, end, committedOffset } = plan.stored;
    const isComplete = end.offset >= committedOffset;
    if (!isComplete || image.brokers.size !== 1 || !image.brokers.has(config.nodeId)) return false;
    await executeRecovery(ports, plan);
    // Last, so that the next startup repeats an interrupted recovery.
    for (const directory of allDirectories(config)) {
      if (disk.info(`${directory}/${JOINED_FILE}`) === null) continue;
      removeFile(disk, `${directory}/${JOINED_FILE}`);
      await disk.syncDirectory(directory);
    }
    return true;
  } catch (failure) {
    if (failure instanceof CannotRecover) return false;
    throw failure;
  } finally {
    lock.release();
  }
}
