/** A rolling upgrade from the last released commit, under load. It needs the git history, so it is a long test. */
import { expect, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../base/testing/long.ts";
import { LATEST_METADATA_VERSION } from "../../src/metadata/features.ts";
import { LoadTool } from "../cluster/load.ts";
import { RELEASE } from "../lib/java.ts";
import { odradekProgram } from "../lib/launch.ts";
import { apacheAvailable, root, temporary } from "../lib/place.ts";
import { script } from "../lib/tools.ts";
import { Scenario } from "./scenario.ts";
import { metadataVersionOn } from "./views.ts";

const RELEASED_COMMIT = "56436a6";
const RELEASED_METADATA_VERSION = 30;

/** Returns its main program. */
async function checkOutRelease(directory: string): Promise<string> {
  await Bun.$`git -C ${root} archive ${RELEASED_COMMIT} | tar -x -C ${directory}`;
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  return join(directory, "src/main.ts");
}

async function upgradeUnderLoad(on: Scenario): Promise<void> {
  const { nodes, bootstrap } = on.cluster;
  const replace = async (id: number, program?: string) => {
    expect(await on.cluster.node(id).stop()).toBe(0);
    await on.progress();
    await on.cluster.node(id).start("odradek", program);
    await on.inSync();
    await on.preferredLeaders();
    await on.progress();
  };
  const upgradeFeatures = () =>
    script("kafka-features", ["--bootstrap-server", bootstrap, "upgrade", "--release-version", RELEASE]);

  await replace(1, odradekProgram);
  await replace(1); // a rollback
  await replace(1, odradekProgram);
  await replace(2, odradekProgram);
  const refused = await upgradeFeatures();
  expect(refused.stdout + refused.stderr).toContain(" 3 only supports versions");
  await replace(3, odradekProgram);
  for (const node of nodes) expect(await metadataVersionOn(node)).toBe(RELEASED_METADATA_VERSION);

  expect((await upgradeFeatures()).exitCode).toBe(0);
  for (const node of nodes) while ((await metadataVersionOn(node)) !== LATEST_METADATA_VERSION) await on.progress();
  await replace(2, odradekProgram);
  expect(await on.verdict()).toEqual([]);
}

if (isLong) {
  test.skipIf(!apacheAvailable())(
    "a rolling upgrade loses nothing, and keeps the feature levels until they are upgraded",
    async () => {
      const { path, remove } = temporary("released");
      let on: Scenario | undefined;
      try {
        on = await Scenario.start(new LoadTool(), [], 3, { program: await checkOutRelease(path) });
        await upgradeUnderLoad(on);
      } finally {
        await on?.dispose();
        remove();
      }
    },
    600_000,
  );
}
