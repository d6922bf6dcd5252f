/** The backup model finds its mutants. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { backupMutants } from "./mutants.ts";

const root = join(import.meta.dir, "../../..");

const fast = { transactionVersion: 1, timestamps: "now", pauseMs: 0, commitsOffsets: false };
const round = [
  { kind: "produce", ms: 100 },
  { kind: "backup", killAfterMs: null, storeFailures: 0, storeMs: 0.5 },
];
/** Fast producers that keep their epoch leave many transactions in doubt. Few random histories have only those. */
const inDoubt = {
  setup: {
    nodes: 1,
    producers: [fast, fast, fast],
    distanceMs: 0,
    skewMs: 0,
    keepMs: null,
    checkpointMs: 30_000,
    tombstoneMs: 86_400_000,
  },
  steps: [...round, ...round, ...round],
};

/** In a child process, because a module is loaded only once. Without a `history`, each seed generates its own. */
function isFound(name: string, history = null): void {
  const script = `
    (await import("./tools/simulator/mutants.ts")).plant(${JSON.stringify(backupMutants.find((each) => each.name === name))});
    const { checkModel } = await import("./base/testing/model.ts");
    const { backupModel } = await import("./src/sim/backup/model.ts");
    const history = ${JSON.stringify(history)};
    const model = history === null ? backupModel : { ...backupModel, generate: () => history };
    await checkModel(model, { seeds: 60, shrinkMs: 0, env: {} }).catch(({ message }) => console.log(message));`;
  const { stdout } = Bun.spawnSync([process.execPath, "-e", script], { cwd: root });
  expect(stdout.toString()).toMatch(/^Seed \d+ failed: V\d/);
}

const [cascade, ...others] = backupMutants.map(({ name }) => name);
test.each([cascade])("%s: is found", (name) => isFound(name, inDoubt), 600_000);
test.skipIf(!isLong).each(others)(`%s: is found ${LONG_ONLY}`, (name) => isFound(name), 600_000);
