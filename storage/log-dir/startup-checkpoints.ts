/** The checkpoint files of a log directory as the last shutdown left them, and what recovery may conclude from them. */
import {
  CLEANER_OFFSETS_FILE,
  HIGH_WATERMARKS_FILE,
  isLeftByApache,
  LOG_STARTS_FILE,
  RECOVERY_POINTS_FILE,
  readOffsets,
} from "../files/checkpoint.ts";
import type { LogOptions } from "../log/log-options.ts";
import type { FoundLog } from "./find-logs.ts";
import type { HeldBack } from "./log-checkpoints.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";

/** By "topic-partition"; null if the file is missing or malformed. */
type Offsets = ReadonlyMap<string, number> | null;

export class StartupCheckpoints {
  readonly leftByApache: boolean;
  private readonly cleanShutdown: boolean;
  private readonly recoveryPoints: Offsets;
  private readonly logStarts: Offsets;
  private readonly highWatermarks: Offsets;
  /** A string if the file is malformed. */
  private readonly compacted: Offsets | string;
  private readonly missingSegments: Offsets;

  /** `missingSegments` are from the journal, which proves that they had a durable record. */
  constructor({ disk, path, logger }: LogDirectoryOptions, cleanShutdown: boolean, missingSegments: Offsets = null) {
    this.missingSegments = missingSegments;
    const read = (file: string, consequence: string): Offsets => {
      const offsets = readOffsets(disk, `${path}/${file}`);
      if (typeof offsets !== "string") return offsets;
      logger.warn(`Ignoring malformed checkpoint ${path}/${file} (${offsets}): ${consequence}`);
      return null;
    };
    this.cleanShutdown = cleanShutdown;
    this.leftByApache = isLeftByApache(disk, path);
    this.recoveryPoints = read(RECOVERY_POINTS_FILE, "resetting the recovery points to 0");
    this.logStarts = read(LOG_STARTS_FILE, "each log starts at its first segment");
    this.highWatermarks = read(HIGH_WATERMARKS_FILE, "resetting the high watermarks to the log start offsets");
    this.compacted = readOffsets(disk, `${path}/${CLEANER_OFFSETS_FILE}`);
  }

  /** Whether the directory was never loaded. */
  get areMissing(): boolean {
    return this.recoveryPoints === null && this.highWatermarks === null;
  }

  /** The names of the logs that had committed records. */
  get logsWithRecords(): string[] {
    return [...(this.highWatermarks ?? [])].flatMap(([name, offset]) => (offset > 0 ? [name] : []));
  }

  highWatermark(name: string): number {
    return this.highWatermarks?.get(name) ?? 0;
  }

  private durableOffset(name: string): number {
    return Math.max(this.highWatermark(name), (this.missingSegments?.get(name) ?? -1) + 1);
  }

  optionsFor(name: string): Partial<LogOptions> {
    const { cleanShutdown, leftByApache, recoveryPoints, compacted } = this;
    // Apache does not fsync up to its high watermarks, except at a clean shutdown.
    const highWatermarkIsFsynced = cleanShutdown || !leftByApache;
    return {
      cleanShutdown,
      recoveryPoint: recoveryPoints?.get(name) ?? 0,
      gapsAreLosses: recoveryPoints !== null && !leftByApache,
      logStartOffset: this.logStarts?.get(name) ?? 0,
      ...(highWatermarkIsFsynced ? { highWatermark: this.durableOffset(name) } : {}),
      compactedTo: typeof compacted === "string" ? Number.POSITIVE_INFINITY : (compacted?.get(name) ?? 0),
    };
  }

  /** The entries that later checkpoints must keep for a log that failed to load. */
  entriesOf({ name, topic, partition }: FoundLog): HeldBack {
    return {
      recoveryPoint: { topic, partition, offset: this.recoveryPoints?.get(name) ?? 0 },
      logStart: { topic, partition, offset: this.logStarts?.get(name) ?? 0 },
      highWatermark: { topic, partition, offset: this.durableOffset(name) },
    };
  }
}
