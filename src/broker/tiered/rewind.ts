/**
 * A leader's truncation into the remote tier, as in a failback. With remote segments 0-99 and 100-199 and a truncation
 * to 150, the second segment leaves the log's lineage. The local log therefore restarts at 100, with the producers and
 * epochs that the first segment ends with, and gets 100-149 back from the second. They are later uploaded again.
 */
import * as batch from "../../../protocol/records/batch.ts";
import type { Rewind } from "../partition/remote-tier.ts";
import type { MonitoredStore } from "./monitored-store.ts";
import { NotLoaded, type RangeCache, retriable } from "./read/range-cache.ts";
import { BLOCK_BYTES, loadHistory, SegmentReader } from "./read/segment-reader.ts";
import type { RemoteLog } from "./remote-log.ts";

/** It changes nothing, and fails unless the store has returned what the restart needs. */
export async function planRewind(
  store: MonitoredStore,
  cache: RangeCache,
  remote: RemoteLog,
  upToOffset: number,
): Promise<Rewind> {
  const { replica } = remote;
  const index = remote.indexFor(upToOffset);
  const [previous, cut] = [remote.segments[index - 1], remote.segments[index]];
  if (cut === undefined) throw retriable(`No remote segment has offset ${upToOffset} of ${replica.name}`);
  const read = async (offset: number): Promise<Uint8Array> => {
    const request = { offset, maxBytes: BLOCK_BYTES, upToOffset, minOneBatch: true };
    for (let hasWaited = false; ; hasWaited = true) {
      try {
        return new Uint8Array(new SegmentReader(store, cache, cut).batches(request).bytes);
      } catch (cause) {
        if (!(cause instanceof NotLoaded)) throw cause;
        if (cause.error !== null && hasWaited) throw cause.error;
        await cause.ready;
      }
    }
  };
  const { logStartOffset } = replica.log;
  if (previous !== undefined) {
    const history = await loadHistory(store, previous);
    return { read, restart: () => replica.log.tiered.startAfter({ ...history, logStartOffset }) };
  }
  // The log may start inside a batch.
  const first = await read(logStartOffset);
  const startOffset = first.length === 0 ? upToOffset : Math.min(logStartOffset, batch.baseOffset(first, 0));
  return { read, restart: () => replica.log.truncateFullyAndStartAt(startOffset) };
}
