/**
 * Notices a *twin*: another running process with this node's cluster id and node id, which was started from a copy of
 * its files. Each would delete remote segments that the other still needs (ADR 89).
 *
 * The node reads one small object at each task interval, and then overwrites it with a random id of its process. It
 * deletes nothing until it has read no other id for three intervals. After a restart it reads its predecessor's id
 * once; a twin's id comes back again and again.
 */

import { messageOf } from "../../../base/message-of.ts";
import { type ObjectStore, StoreError } from "../../../base/object-store.ts";
import { crc32c } from "../../../protocol/records/crc32c.ts";
import { storeLocation } from "../config/remote-storage.ts";
import type { TierContext } from "./context.ts";

const QUIET_INTERVALS = 3;
const INTERVAL_MS_MIN = 200;
/** A write that the predecessor had sent may still arrive after this process's first one. */
const SIGHTINGS_OF_TWIN = 3;
const OBJECT_BYTES_MAX = 256;

const withChecksum = (text: string): string => `${text} ${crc32c(Buffer.from(text))}\n`;

interface TwinWatchOptions extends Pick<TierContext, "nodeId" | "clock" | "random" | "logger" | "config"> {
  readonly clusterId: string;
  readonly store: ObjectStore;
}

export class TwinWatch {
  mayDelete = false;
  /** Why deletions are stopped, unless that is only the wait after a restart. */
  problem: string | null = null;
  /** Set while deletions wait because the check itself fails. */
  failure: string | null = null;
  private readonly options: TwinWatchOptions;
  private readonly processId: string;
  private checkedMs = Number.NEGATIVE_INFINITY;
  private quietAtMs = Number.NEGATIVE_INFINITY;
  private sightings = 0;
  private hasWritten = false;
  /** A process that has never been alone may be the copy. It must not begin to delete when the original stops. */
  private hasBeenAlone = false;

  constructor(options: TwinWatchOptions) {
    this.options = options;
    this.processId = Buffer.from(options.random.bytes(8)).toString("hex");
  }

  /** Does nothing if the last check was recent. @throws Error if the store fails */
  async check(): Promise<void> {
    const { store, clock, config, clusterId, nodeId } = this.options;
    const intervalMs = Math.max(INTERVAL_MS_MIN, config.get("remote.log.manager.task.interval.ms"));
    const startMs = clock.ticksMs();
    if (startMs - this.checkedMs < intervalMs / 2) return;
    // Apache's LocalTieredStorage expects only partitions in its folder, so in a directory the object lies beside that.
    const isDirectory = storeLocation((name) => config.get(name)).kind === "file";
    const key = `${isDirectory ? "../" : ""}odradek-nodes/${clusterId}-${nodeId}`;
    const own = Buffer.from(withChecksum(`${this.processId} ${intervalMs}`));
    try {
      const found = await store.get(key, 0, OBJECT_BYTES_MAX);
      if (found === null || own.equals(found)) this.sawNoOther(startMs);
      else this.sawOther(new TextDecoder().decode(found), intervalMs);
      await store.put(key, own.length, () => [new Uint8Array(own)]);
    } catch (cause) {
      this.failure = this.mayDelete
        ? null
        : `No remote segment is deleted until this node can read and overwrite ${key}: ${messageOf(cause)}`;
      // The task logs no StoreError, and these requests do not pass the store's own monitor.
      throw cause instanceof StoreError ? new Error(cause.message) : cause;
    }
    this.failure = null;
    this.hasWritten = true;
    this.checkedMs = startMs;
  }

  private sawNoOther(readMs: number): void {
    if (readMs < this.quietAtMs || (this.problem !== null && !this.hasBeenAlone)) return;
    if (this.problem !== null) this.options.logger.info("The copy of this node is gone; remote deletions continue");
    this.problem = null;
    this.sightings = 0;
    this.mayDelete = true;
    this.hasBeenAlone = true;
  }

  private sawOther(text: string, intervalMs: number): void {
    const { clock, logger, nodeId } = this.options;
    const [processId, theirIntervalMs] = text.split(" ");
    const isValid = text === withChecksum(`${processId} ${theirIntervalMs}`);
    if (processId === this.processId || (!isValid && this.hasBeenAlone)) return;
    this.mayDelete = false;
    this.quietAtMs = clock.ticksMs() + QUIET_INTERVALS * Math.max(intervalMs, isValid ? Number(theirIntervalMs) : 0);
    // Without a write in between, this is the same sighting as the last one.
    if (isValid && (this.hasWritten || this.sightings === 0)) this.sightings++;
    this.hasWritten = false;
    if (this.sightings < SIGHTINGS_OF_TWIN || this.problem !== null) return;
    this.problem =
      `Another process uses the store as node ${nodeId} of this cluster, so one was started from a copy of the other's ` +
      `files. No remote segment is deleted. Stop the copy${this.hasBeenAlone ? "" : "; if this node is the original, restart it then"}`;
    logger.error(this.problem);
  }
}
