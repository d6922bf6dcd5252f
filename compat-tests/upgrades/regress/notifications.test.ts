/** The gate's ordinary day on a sound cluster sends no notification. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { runInOwnNetwork } from "../../../tests/harness/own-network.ts";
import { folder, temporary } from "../../../tests/harness/place.ts";
import { planOf } from "./plan.ts";
import { buildWorkingTree } from "./programs.ts";
import { canRunSeeds, SIDE_TIMEOUT_MS } from "./run-seed.ts";

longOnly(test.skipIf(isLong && !canRunSeeds()))(
  "traffic, a purge, short cuts and a rolling restart send nothing",
  async () => {
    using cleanup = new DisposableStack();
    const [tree, data] = [temporary("candidate"), temporary("regress", "/dev/shm")];
    for (const { remove } of [tree, data]) cleanup.defer(remove);
    const tested = await buildWorkingTree(tree.path);
    // A full budget is worth a message.
    const plan = { ...planOf(4), hasBudget: false };
    const job = { plan, baseline: tested, tested, home: folder(data.path, "cluster"), logs: data.path };
    const side = (more) =>
      runInOwnNetwork(join(import.meta.dir, "side.ts"), [JSON.stringify({ ...job, ...more })], SIDE_TIMEOUT_MS);
    await side({ task: "build" });
    // A tenth of the default, because the day lasts only minutes.
    const { failure, messages, pings } = await side({ task: "day", notificationDelay: "30s" });
    expect({ failure, messages }).toEqual({ failure: null, messages: [] });
    expect(pings).toBeGreaterThan(2);
  },
  SIDE_TIMEOUT_MS,
);
