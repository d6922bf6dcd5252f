/**
 * Reads a replica's log in whichever tier has the offset. `Log.read` knows only the local segments, so any reader of a
 * user's topic comes here. Fetch alone asks the tiers itself, because it parks on downloads and sends from files.
 */
import type { Clock } from "../../../base/ports.ts";
import type { ReadRequest } from "../../../storage/log/reads.ts";
import { emptyRead, type LogRead } from "../../../storage/segment/log-read.ts";
import { isRemote, logReadOf, type RemoteRecords, type RemoteWait } from "./remote-tier.ts";
import type { Replica } from "./replica.ts";

/** After this long `prepare` resolves without the records, which go on loading. */
const WAIT_MS = 500;

/** Empty while remote records are not in memory; `copy` then throws the error of a failed download. */
export function openRead(clock: Clock, replica: Replica, request: ReadRequest, withAborted: boolean): LogRead {
  const { offset, maxBytes, upToOffset, minOneBatch } = request;
  const tier = isRemote(replica, offset) ? replica.tier : null;
  if (tier === null) return replica.log.read(offset, maxBytes, upToOffset, minOneBatch);
  return remoteLogRead(clock, () => tier.read(replica, request, withAborted));
}

/**
 * A copy of the committed batch that has the offset, or of the next one; empty if there is none. It waits for the disk
 * or the store. @throws KAFKA_STORAGE_ERROR while the store fails; OFFSET_OUT_OF_RANGE; DiskError
 */
export async function readBatch(replica: Replica, offset: number): Promise<Uint8Array> {
  for (let isPrepared = false; ; isPrepared = true) {
    const { log, tier, highWatermark: upToOffset } = replica;
    if (tier !== null && isRemote(replica, offset)) {
      const result = tier.read(replica, { offset, maxBytes: 1, upToOffset, minOneBatch: true }, false);
      if ("records" in result) {
        const copy = new Uint8Array(result.records);
        result.release?.();
        return copy;
      }
      // The error of an earlier download stays until the next one has ended.
      if (result.error !== null && isPrepared) throw result.error;
      await result.ready;
    } else if (isPrepared) return log.readCopy(offset, 1, upToOffset, true);
    else {
      const read = log.read(offset, 1, upToOffset, true);
      const preparing = read.prepare(false);
      read.release();
      await preparing;
    }
  }
}

function remoteLogRead(clock: Clock, read: () => RemoteRecords | RemoteWait): LogRead {
  const result = read();
  if ("records" in result) return logReadOf(result);
  const copy = (): Uint8Array => {
    if (result.error !== null) throw result.error;
    return new Uint8Array(0);
  };
  return { ...emptyRead(0), copy, prepare: () => whenLoaded(clock, result, read) };
}

async function whenLoaded(clock: Clock, first: RemoteWait, read: () => RemoteRecords | RemoteWait): Promise<void> {
  const late = Promise.withResolvers<"late">();
  const cancel = clock.after(WAIT_MS, () => late.resolve("late"));
  try {
    for (let result: RemoteRecords | RemoteWait = first; "ready" in result; result = read()) {
      if ((await Promise.race([result.ready, late.promise])) === "late") return;
    }
  } finally {
    cancel();
  }
}
