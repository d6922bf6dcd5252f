/**
 * Installs and starts examples/shop for a test file. `SHOP_FOLDER=/tmp/shop` keeps the shop's logs and data there, and
 * installs the package only if that folder has none yet.
 */
import { afterAll, beforeAll } from "bun:test";
import { chmodSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { RunContext } from "../../../base/testing/model.ts";
import { available, temporary } from "../../harness/place.ts";
import { hasPostgres } from "../../harness/postgres.ts";
import { NGINX_STREAM_MODULE } from "../../harness/proxies.ts";
import { hasReaders, PythonReaders } from "../iceberg/support.ts";
import { copyExample, installPackage } from "./install.ts";
import { Oracle } from "./oracle.ts";
import { Run } from "./run.ts";
import { Shop } from "./shop.ts";
import { Writes } from "./writes.ts";

/** Expected failures, by name. The first history must show each, so a fault that is fixed must leave this list. */
export const KNOWN_FAULTS: Record<string, RegExp> = {};

export const HISTORY_TIMEOUT_MS = 20 * 60_000;
const isKnown = (fault: string) => Object.values(KNOWN_FAULTS).some((pattern) => pattern.test(fault));
export const canRunShop =
  hasPostgres() && available("nginx's stream module", existsSync(NGINX_STREAM_MODULE)) && hasReaders();

/** Call it inside `describe`. Returns the function that starts a new shop. */
export function installShop() {
  const kept = process.env.SHOP_FOLDER;
  let place: ReturnType<typeof temporary>;

  beforeAll(async () => {
    // PostgreSQL's user may not be able to enter root's own TMPDIR.
    place = kept ? { path: kept, remove() {} } : temporary("shop", process.getuid?.() === 0 ? "/tmp" : undefined);
    mkdirSync(place.path, { recursive: true });
    chmodSync(place.path, 0o755);
    if (!existsSync(join(place.path, "node_modules"))) await installPackage(place.path);
  }, HISTORY_TIMEOUT_MS);
  afterAll(() => place?.remove(), 60_000);

  return async function start({ dice, defer }: RunContext): Promise<Run> {
    copyExample(place.path);
    const shop = await Shop.launch(place.path);
    defer(() => shop.stop());
    const readers = new PythonReaders();
    defer(() => readers[Symbol.asyncDispose]());
    const run = new Run(shop, new Writes(shop, dice), new Oracle(shop, readers), isKnown);
    await shop.untilPrinted("Applied 001");
    for (let count = 0; count < 4; count++) await run.writes.probe();
    await shop.untilPrinted("The shop is running");
    await run.settle("start");
    return run;
  };
}

export function expectNoNewFault({ faults, shop }: Run): void {
  const unknown = faults.filter((fault) => !isKnown(fault));
  if (unknown.length > 0) throw new Error(`${unknown.join("\n")}\n${shop.logs()}`);
}
