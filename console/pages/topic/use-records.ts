/** Runs the search of a query, and follows the topic while the view is live. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ErrorBody } from "../../../src/common/http/error-body.ts";
import type { DeletedRecords, StoredRecord } from "../../../src/services/http/api-types.ts";
import type { SearchSummary } from "../../../src/services/search/types.ts";
import { ApiError, topicPath } from "../../lib/api.ts";
import { ROOT_URL } from "../../lib/base-path.ts";
import { plural } from "../../lib/format.ts";
import { generation } from "../../lib/resource.ts";
import { withQuery } from "../../lib/router.ts";
import { type Progress, search } from "../../lib/search.ts";
import { Store, useStore } from "../../lib/store.ts";
import type { RecordQuery } from "./record-query.ts";

/** A row shows only the start of a record, so large records cost no more than small ones. */
const PREVIEW_BYTES = 256;
const QUICK_MS = 3000;
const RECONNECT_MS = 3000;
const RENDER_INTERVAL_MS = 200;
/** A cursor grows with the number of partitions. Beyond this it may not fit a URL, and the tail starts at the end. */
const CURSOR_LENGTH_MAX = 8000;

export interface Found {
  /** In the order of the search. */
  readonly records: readonly StoredRecord[];
  readonly progress: Progress | null;
  /** Null while the search runs, and after it was stopped or has failed. */
  readonly summary: SearchSummary | null;
  /** Up to which the records are current. */
  readonly timeMs?: number;
  readonly isRunning: boolean;
  /** The live tail is connected. */
  readonly isTailing?: boolean;
  /** The tail has added records. It gets them a partition at a time, so they are not in the order of their times. */
  readonly isAsReceived?: boolean;
  readonly error: Error | null;
}

const starting: Found = { records: [], progress: null, summary: null, isRunning: true, error: null };

function received(added: readonly StoredRecord[], { records }: Found, limit: number): Partial<Found> {
  return { records: [...added.toReversed(), ...records].slice(0, limit), isAsReceived: true, timeMs: Date.now() };
}

const repeats = new Store(0);
export const searchAgain = (): void => repeats.set(repeats.value + 1);

/** Pausing keeps the records on the screen. */
export function useRecords(
  query: RecordQuery,
  isLive: boolean,
  truncate: number = PREVIEW_BYTES,
): Found & { stop(): void; readonly searchCount: number } {
  const [state, setState] = useState(starting);
  const { topic, filters, start, limit, isFiltered } = query;
  const preview = { format: "base64", truncate };
  const parameters = { ...filters, ...start, ...preview, limit };
  const url = withQuery(topic, parameters);
  // A search can take minutes, so a change elsewhere on the page repeats it only if it was quick.
  const changes = useStore(generation);
  const [wasQuick, followed] = [useRef(false), useRef(changes)];
  if (!isFiltered || wasQuick.current) followed.current = changes;
  const searchCount = useStore(repeats);
  const [reconnects, setReconnects] = useState(0);
  const version = `${followed.current} ${searchCount} ${reconnects} ${url}`;
  const shown = useRef("");
  const stop = useRef(() => {});
  // A layout effect, so that the records of the last query are never shown under the next one.
  useLayoutEffect(() => {
    if (!isLive && shown.current === version) return void setState((last) => ({ ...last, isRunning: false }));
    if (isFiltered || !shown.current.endsWith(url)) setState(starting);
    shown.current = version;
    const [scan, view] = [new AbortController(), new AbortController()];
    const startMs = Date.now();
    wasQuick.current = false;
    let found: Found = { ...starting, timeMs: startMs };
    let rendered = found;
    const render = (): void => {
      if (!view.signal.aborted && found !== rendered) setState(found);
      rendered = found;
    };
    const change = (changed: Partial<Found>): void => {
      found = { ...found, ...changed };
    };
    const end = (changed: Partial<Found>): void => {
      change({ ...changed, isRunning: false });
      render();
    };
    // The browser reconnects only a tail that it has opened, and not after a proxy or a starting node has refused it.
    let reconnectTimer = 0;
    const reconnect = (): void => {
      reconnectTimer = setTimeout(() => setReconnects(reconnects + 1), RECONNECT_MS);
    };
    const follow = (origin: string): void => {
      const cursor = origin.length > CURSOR_LENGTH_MAX ? null : origin;
      const path = withQuery(`${topicPath(topic)}/records`, { ...filters, ...preview, cursor, decode: true });
      const onRecords = (added: StoredRecord[]): void => change(received(added, found, limit));
      tail(path, limit, { onRecords, onChange: change, onRefused: reconnect }, view.signal);
    };
    const onProgress = (progress: Progress): void => {
      if (isLive && found.progress === null) follow(progress.origin);
      change({ progress });
    };
    const onRecord = (record: StoredRecord): void => change({ records: [...found.records, record].slice(0, limit) });
    search(topic, parameters, { signal: scan.signal, onRecord, onProgress }).then(
      (summary) => {
        wasQuick.current = Date.now() - startMs < QUICK_MS;
        end({ summary, progress: summary });
      },
      (error) => {
        end(scan.signal.aborted ? {} : { error });
        const isRejected = error instanceof ApiError && error.status !== null && error.status < 500;
        if (isLive && found.progress === null && !scan.signal.aborted && !isRejected) reconnect();
      },
    );
    stop.current = () => scan.abort();
    const timer = setInterval(render, RENDER_INTERVAL_MS);
    return () => {
      view.abort();
      scan.abort();
      clearInterval(timer);
      clearTimeout(reconnectTimer);
    };
  }, [version, isLive]);
  return { ...state, searchCount, stop: () => stop.current() };
}

interface TailEvents {
  /** The oldest first. */
  onRecords(added: StoredRecord[]): void;
  onChange(changed: Pick<Found, "error" | "isTailing">): void;
  /** The browser has given up. */
  onRefused(): void;
}

/** The browser reconnects by itself and resumes after the last event. */
function tail(url: string, limit: number, events: TailEvents, signal: AbortSignal): void {
  const source = new EventSource(ROOT_URL + url);
  let pending: string[] = [];
  source.onmessage = ({ data }) => {
    if (pending.push(data) > 2 * limit) pending = pending.slice(-limit);
  };
  source.onopen = () => events.onChange({ error: null, isTailing: true });
  source.onerror = () => {
    const isClosed = source.readyState === EventSource.CLOSED;
    const error = new Error(isClosed ? "The node refused the live tail." : "The live tail is reconnecting.");
    events.onChange({ error, isTailing: false });
    if (isClosed) events.onRefused();
  };
  source.addEventListener("deleted", ({ data }) => {
    const { partition, records }: DeletedRecords = JSON.parse(data);
    const error = new Error(`The live tail has missed ${plural(records, "deleted record")} of partition ${partition}.`);
    events.onChange({ error });
  });
  source.addEventListener("failure", ({ data }) => {
    const { error, message }: ErrorBody = JSON.parse(data);
    source.close();
    events.onChange({ error: new ApiError(error, message), isTailing: false });
  });
  const timer = setInterval(() => {
    if (pending.length > 0) events.onRecords(pending.splice(0).map((text) => JSON.parse(text)));
  }, RENDER_INTERVAL_MS);
  signal.addEventListener("abort", () => {
    source.close();
    clearInterval(timer);
  });
}
