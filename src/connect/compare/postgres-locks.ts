/** A migration that waits for a slow scan makes every other query of its table wait too, so the scan gives way. */
import type { Client } from "pg";
import { type ConnectionOptions, connect, destroy } from "../connectors/postgres/connection.ts";
import { Postponed } from "./sides.ts";

const CHECK_MS = 500;

/** Passes on the batches that `scan` reads in the open transaction of `reader`. @throws Postponed */
export async function* givingWay<T>(
  options: ConnectionOptions,
  reader: Client,
  scan: AsyncIterable<T>,
): AsyncGenerator<T> {
  const pid = Number((await reader.query("SELECT pg_catalog.pg_backend_pid() AS pid")).rows[0].pid);
  const waiting = `SELECT FROM pg_catalog.pg_locks WHERE NOT granted AND ${pid} = ANY (pg_catalog.pg_blocking_pids(pid))`;
  let watcher: Client | undefined;
  let checkedMs = performance.now();
  try {
    for await (const batch of scan) {
      yield batch;
      if (performance.now() - checkedMs < CHECK_MS) continue;
      watcher ??= await connect(options);
      if ((await watcher.query(waiting)).rowCount) throw new Postponed("another session needs a lock on the table");
      checkedMs = performance.now();
    }
  } finally {
    if (watcher !== undefined) destroy(watcher);
  }
}
