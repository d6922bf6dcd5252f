/** A migration that waits for a slow scan makes every other query of its table wait too, so the scan gives way. */
import type { Client } from "pg";
import { isLockTimeout, type MysqlConnection } from "../connectors/mysql/connection.ts";
import { type ConnectionOptions, connect, destroy } from "../connectors/postgres/connection.ts";
import { Postponed } from "./sides.ts";

const CHECK_MS = 500;

/** A second connection, because the scan's own is busy. */
interface LockWatcher {
  isAwaited(): Promise<boolean>;
  close(): void;
}

async function* givingWay<T>(scan: AsyncIterable<T>, openWatcher: () => Promise<LockWatcher>): AsyncGenerator<T> {
  let watcher: LockWatcher | undefined;
  let checkedMs = performance.now();
  try {
    for await (const batch of scan) {
      yield batch;
      if (performance.now() - checkedMs < CHECK_MS) continue;
      watcher ??= await openWatcher();
      if (await watcher.isAwaited()) throw new Postponed("another session needs a lock on the table");
      checkedMs = performance.now();
    }
  } finally {
    watcher?.close();
  }
}

/** Passes on the batches that `scan` reads in the open transaction of `reader`. @throws Postponed */
export async function* givingWayInPostgres<T>(
  options: ConnectionOptions,
  reader: Client,
  scan: AsyncIterable<T>,
): AsyncGenerator<T> {
  const pid = Number((await reader.query("SELECT pg_catalog.pg_backend_pid() AS pid")).rows[0].pid);
  const waiting = `SELECT FROM pg_catalog.pg_locks WHERE NOT granted AND ${pid} = ANY (pg_catalog.pg_blocking_pids(pid))`;
  yield* givingWay(scan, async () => {
    const client = await connect(options);
    return { isAwaited: async () => Boolean((await client.query(waiting)).rowCount), close: () => destroy(client) };
  });
}

/**
 * A list of the waiting sessions needs privileges that a connector lacks. So this tests whether a new query of the
 * table has to wait, as it does behind a migration or a backup's FLUSH TABLES. @throws Postponed
 */
export function givingWayInMysql<T>(
  open: () => Promise<MysqlConnection>,
  quotedTable: string,
  scan: AsyncIterable<T>,
): AsyncGenerator<T> {
  return givingWay(scan, async () => {
    const connection = await open();
    return {
      async isAwaited() {
        try {
          await connection.query("SET lock_wait_timeout = 1");
          await connection.query(`SELECT 1 FROM ${quotedTable} LIMIT 0`);
          return false;
        } catch (error) {
          if (isLockTimeout(error)) return true;
          throw error;
        }
      },
      close: () => connection.close(),
    };
  });
}
