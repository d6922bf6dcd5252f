/** The configs and dependencies of a log directory. Its logs share its ports. */
import type { DiskError } from "../../base/ports.ts";
import type { PartitionOffset } from "../files/checkpoint.ts";
import type { LogPorts, LogSettings } from "../settings.ts";
import type { LoadProgress } from "./load-progress.ts";
import type { LogDirectory } from "./log-dir.ts";

export interface LogDirectoryOptions extends LogPorts {
  readonly path: string;
  /** The live settings of a topic's logs. */
  readonly settingsFor: (topic: string) => LogSettings;
  /** Logs loaded at a time (`num.recovery.threads.per.data.dir`). */
  readonly concurrency?: () => number;
  /** Recovery points of logs here that another component has opened. They go into the same checkpoint. */
  readonly alsoSynced?: () => readonly PartitionOffset[];
  /** Topics whose logs another component opens; by default the metadata log. */
  readonly skipTopics?: ReadonlySet<string>;
  /** `odradek.disk.reserve.bytes` (default 0) */
  readonly reserveBytes?: () => number;
  /** `odradek.set.aside.bytes` (default -1: a tenth of the disk) */
  readonly setAsideBytes?: () => number;
  /** `odradek.on.corruption=directory`: corruption takes the directory offline. By default only its reads fail. */
  readonly corruptionIsFailure?: () => boolean;
  /** `odradek.recovery.point.bytes` */
  readonly recoveryPointBytes?: () => number;
  /** `odradek.journal.bytes` (default 0: no journal is written). One that is found is replayed in any case. */
  readonly journalBytes?: number;
  /** How many files its logs keep open, not counting those that are being synced (default 4096). */
  readonly openFilesMax?: number;
  readonly onProgress?: (progress: LoadProgress) => void;
  /** Set if the directory has failed already: it is offline from the start, and its disk is not used. */
  readonly failure?: DiskError;
  /** Called once, when the directory fails. */
  readonly onOffline?: (directory: LogDirectory, error: DiskError) => void;
}
