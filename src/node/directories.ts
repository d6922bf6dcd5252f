/** The startup stage that locks the log directories. Their logs are loaded later, once the metadata is known. */

import { allFinished } from "../../base/cleanup.ts";
import type { Ports } from "../../base/ports.ts";
import { LogDirectory } from "../../storage/log-dir/log-dir.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import type { Identity } from "../broker/identity/identity.ts";
import { DiskWatch } from "../broker/lifecycle/health/disk-watch.ts";
import { METADATA_TOPIC } from "../broker/raft/driver.ts";
import { DirectoryFailures } from "./directory-failures.ts";
import { loadProgressLines } from "./load-progress.ts";
import { directoryOptions } from "./settings.ts";

export interface LockedDirectories {
  readonly all: readonly LogDirectory[];
  readonly failures: DirectoryFailures;
  /** By path: of the log directories, and of the metadata log's directory. */
  readonly watches: ReadonlyMap<string, DiskWatch>;
  /** Set once the metadata log is open: its recovery point is checkpointed with those of the partitions. */
  metadataRecoveryPoint: (() => number) | null;
  /** For the clean-shutdown marker; -1 while the broker is not registered. A controller keeps the one that it found. */
  brokerEpoch: number;
}

export async function lockDirectories(
  config: LiveConfig,
  ports: Ports,
  identity: Identity,
  cleanup: AsyncDisposableStack,
): Promise<LockedDirectories> {
  const all: LogDirectory[] = [];
  const failures = new DirectoryFailures();
  const watching = { ...ports, flushesBeforeAck: config.get("odradek.flush.before.ack") };
  const paths = new Set([...config.static.logDirs, identity.metadataDirectory.path]);
  const watches = new Map(Array.from(paths, (path) => [path, new DiskWatch(watching)]));
  const locked: LockedDirectories = { all, failures, watches, metadataRecoveryPoint: null, brokerEpoch: -1 };
  cleanup.defer(async () => {
    await allFinished(all.map((directory) => directory.close(locked.brokerEpoch)));
  });
  for (const path of config.static.logDirs) {
    const failure = identity.failed.get(path);
    const alsoSynced = () => {
      if (locked.metadataRecoveryPoint === null || path !== identity.metadataDirectory.path) return [];
      return [{ topic: METADATA_TOPIC, partition: 0, offset: locked.metadataRecoveryPoint() }];
    };
    const { disk } = watches.get(path) as DiskWatch;
    const options = { ...directoryOptions(config, { ...ports, disk }), ...(failure === undefined ? {} : { failure }) };
    const onProgress = loadProgressLines(ports, path);
    all.push(await LogDirectory.lock({ ...options, path, onOffline: failures.report, onProgress, alsoSynced }));
  }
  if (!config.static.isBroker) locked.brokerEpoch = previousBrokerEpoch(all);
  return locked;
}

/** From the clean-shutdown markers; -1 where the directories disagree. */
export function previousBrokerEpoch(directories: readonly LogDirectory[]): number {
  const [epoch = -1, ...others] = new Set(directories.map((directory) => directory.previousBrokerEpoch));
  return others.length === 0 ? epoch : -1;
}
