/** Schedules the periodic work of the online log directories: retention, producer expiration and checkpoints. */

import { expiryTimeMs } from "../../../../base/expiry-time.ts";
import { HIGH_WATERMARKS_FILE, LOG_CHECKPOINTS } from "../../../../storage/files/checkpoint.ts";
import { ignoreDiskFull } from "../../../../storage/files/disk-full.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { PeriodicTasks } from "../periodic-tasks.ts";
import type { ReplicaManagerOptions } from "../replica-manager-options.ts";

export interface DirectoryTasksHost {
  readonly options: ReplicaManagerOptions;
  readonly tasks: PeriodicTasks;
  onlineDirectories(): LogDirectory[];
  /** Creates the logs that could not be created because the disk was full. */
  retryAfterDiskFull(): void;
  logFailure(work: Promise<void>): void;
}

export class DirectoryTasks {
  private readonly host: DirectoryTasksHost;
  /** False on a node that is only a controller, which keeps its logs unchanged. */
  private appliesRetention = false;

  constructor(host: DirectoryTasksHost) {
    this.host = host;
  }

  startAll(): void {
    const { host } = this;
    const { clock, initialTaskDelayMs, retentionCheckMs, producerExpirationCheckMs } = host.options;
    this.appliesRetention = true;
    const applyRetention = (): void => {
      for (const directory of host.onlineDirectories()) void directory.applyRetention(expiryTimeMs(clock));
    };
    host.tasks.every(retentionCheckMs, applyRetention, initialTaskDelayMs);
    host.tasks.every(producerExpirationCheckMs, () => {
      for (const directory of host.onlineDirectories())
        void directory.expireProducers(expiryTimeMs(clock), host.options.onProducerExpired);
    });
    this.startCheckpoints();
  }

  startCheckpoints(): void {
    const { host } = this;
    const { clock, initialTaskDelayMs, checkpointMs } = host.options;
    for (const file of LOG_CHECKPOINTS) {
      const ofReplicas = file === HIGH_WATERMARKS_FILE; // has no initial task delay
      const write = (): void => {
        if (ofReplicas) host.retryAfterDiskFull();
        for (const directory of host.onlineDirectories()) {
          // A full disk is logged once, and the next checkpoint makes up for this one.
          host.logFailure(directory.checkpoint([file]).catch(ignoreDiskFull));
          // Deleted records should not keep it full until the next retention check.
          if (ofReplicas && this.appliesRetention && directory.reserve.isFull)
            void directory.applyRetention(expiryTimeMs(clock));
        }
      };
      host.tasks.every(checkpointMs[file], write, ofReplicas ? checkpointMs[file] : initialTaskDelayMs);
    }
  }
}
